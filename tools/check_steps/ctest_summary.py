"""Counts the tests of one ctest run from its junit file.

Usage: ctest_summary.py [--require-all] RESULT.xml COUNTS

Writes "passed failed skipped" to COUNTS and the names of skipped tests, with the reason, to a file
beside it that ends in .skipped. A test may be skipped only for a capability of the machine that is
listed here, named in its output as "missing capability: NAME"; any other skip counts as failed.
The exit code is 1 if a test failed or there was none, and 77 if all were skipped.
"""

import os
import re
import sys
import xml.etree.ElementTree as ElementTree

CAPABILITIES = {
    "address-randomisation": "personality(ADDR_NO_RANDOMIZE), for runs that must repeat exactly",
    "clocks": "libfaketime, for wall clocks that are wrong",
    "containers": "a container engine",
    "disks": "loop devices and the system's root, for power cuts",
    "iptables": "the program, for packets that are lost",
    "memory": "enough memory for the test",
    "network-namespaces": "network namespaces and iptables, which need root",
    "nfqueue": "a kernel with NFQUEUE, for packets that come late",
    "plain-user": "root can give up its rights, for directories that it may not read",
    "promtool": "a Debian mirror to fetch it from, for metrics and alert rules",
    "released-commit": "the history of the clone, to build the released programs from",
    "shells": "the shells that complete kvctl's commands",
    "strace": "tracing other processes, for system calls that fail",
}

_REASON = re.compile(r"missing capability: ([a-z-]+)")
# What programs say in the end that ran several test cases: GoogleTest's, and Python's of those that were skipped.
_SEVERAL = re.compile(r"^\[  (PASSED|SKIPPED) *\] (\d+) tests?[.,]", re.MULTILINE)
_PYTHON_SKIPPED = re.compile(r"^OK \(skipped=(\d+)\)", re.MULTILINE)
_CAUSE = re.compile(r"^(?:(?:FAIL|ERROR|[\w.]+Error): .*|gave .*|.*: Failure\n.*|  File .*, in test_.*)", re.MULTILINE)


def skip_reason(case, require_all):
    """The listed capabilities for want of which tests were skipped, else None."""
    found = set(_REASON.findall("".join(case.itertext())))
    return None if require_all or not found or found - CAPABILITIES.keys() else ", ".join(sorted(found))


def cases_in(case):
    """How many passed in it, and how many were skipped; Python's count as one that passed, if any ran."""
    output = "".join(case.itertext())
    found = {verdict: int(count) for verdict, count in _SEVERAL.findall(output)}
    skipped = found.get("SKIPPED", 0) + sum(int(count) for count in _PYTHON_SKIPPED.findall(output))
    if not skipped and (case.get("status") in ("notrun", "disabled") or case.find("skipped") is not None):
        return 0, 1
    if skipped and re.search(rf"^Ran (0|{skipped}) tests? in ", output, re.MULTILINE):
        return 0, skipped
    return found.get("PASSED", 1), skipped


def causes_in(case: ElementTree.Element) -> list[str]:
    """Returns the lines that say what failed. CI shows only the end of a log, which other tests fill."""
    return [line.strip()[:300] for line in _CAUSE.findall("".join(case.itertext()))[:8]]


def classify(case, require_all):
    """One of passed, failed or skipped, and the reason."""
    if case.find("failure") is not None or case.find("error") is not None or case.get("status") == "fail":
        return "failed", "failed"
    if cases_in(case)[1] == 0:
        return "passed", ""
    reason = skip_reason(case, require_all)
    return ("skipped", f"missing capability: {reason}") if reason else (
        "failed", "skipped without a capability that check knows")


def main(arguments):
    require_all = arguments[:1] == ["--require-all"]
    junit, counts_path = arguments[-2:]
    if not os.path.exists(junit):
        print(f"ctest wrote no {junit}: did it find any test?")
        return 1
    counts = {"passed": 0, "failed": 0, "skipped": 0}
    skipped = []
    for case in ElementTree.parse(junit).getroot().iter("testcase"):
        verdict, reason = classify(case, require_all)
        if verdict == "failed":
            counts["failed"] += 1
            print(f"{case.get('name')}: {reason}", *causes_in(case), sep="\n  ")
            continue
        passed, left_out = cases_in(case)
        counts["passed"] += passed
        counts["skipped"] += left_out
        if left_out:
            skipped.append(f"  {case.get('name')}: {reason}\n")
    with open(counts_path, "w", encoding="utf-8") as out:
        out.write("{passed} {failed} {skipped}\n".format(**counts))
    if skipped:
        with open(counts_path + ".skipped", "w", encoding="utf-8") as out:
            out.writelines(skipped)
        print("skipped:\n" + "".join(skipped), end="")
    if not sum(counts.values()):
        print("no test carries this label: what the step is for is not being tested")
        return 1
    if counts["failed"]:
        return 1
    return 0 if counts["passed"] else 77


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
