"""Checks that each patch of tests/mutants/ still applies, and names a test that exists.

Usage: mutants.py

This finds a stale patch in the commit that moves its lines, without a build. tools/mutants runs the patches.
"""

import os
import pathlib
import re
import sys
from collections.abc import Iterator

import catalogue
import compile_commands

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "mutants_lib"))

import mutant  # noqa: E402

# Every change must keep the patches in step, and every release runs them all.
MUTANTS_MAX = 100
TEST_PROGRAM = re.compile(r"^\s*quorate_test\(\s*(\w+)([^)]*)\)", re.MULTILINE)
# A test with parameters is called PREFIX/Suite.Test/PARAMETER.
TEST_NAME = re.compile(r"(?:\w+/)?(\w+\.\w+)(?:/(\w+))?")
SCENARIO_TEST = "ScenarioTest.Holds"
SCENARIOS = "tests/scenarios/raft"


def tests_by_program(cmake_lists: list[pathlib.Path]) -> dict[str, set[str]]:
    """Returns the names, as Suite.Test, in the sources of each test program."""
    tests: dict[str, set[str]] = {}
    for path in cmake_lists:
        for program, arguments in TEST_PROGRAM.findall(path.read_text(encoding="utf-8")):
            sources = [path.parent / word for word in arguments.split() if word.endswith("_test.cc")]
            tests[program] = {f"{suite}.{test}" for source in sources if source.exists()
                              for suite, test in catalogue.GOOGLE_TEST.findall(source.read_text(encoding="utf-8"))}
    return tests


def header_findings(one: mutant.Mutant, tests: dict[str, set[str]], root: pathlib.Path) -> Iterator[str]:
    first, *others = one.killers
    if [each.program for each in others] not in ([], [mutant.SIMULATION]):
        yield 'only one "try: simulation …" may follow the first "try:"'
    if first.program == mutant.SIMULATION:
        return
    name = TEST_NAME.fullmatch(first.arguments)
    if first.program not in tests:
        yield f"there is no test program {first.program}"
    elif not name:
        yield f'"try: {first}" must name one test in full, such as Suite.Test'
    elif name[1] not in tests[first.program]:
        yield f"{first.program} has no test {name[1]}"
    elif name[1] == SCENARIO_TEST and not (root / SCENARIOS / f"{name[2]}.txt").exists():
        yield f"{SCENARIOS} has no scenario {name[2]}"


def findings(root: pathlib.Path, tests: dict[str, set[str]]) -> Iterator[str]:
    mutants, malformed = mutant.load(root)
    wrong = list(malformed.items())
    for one in mutants:
        wrong += [(one.name, why) for why in header_findings(one, tests, root)]
        try:
            mutant.apply(one, mutant.reader(root))
        except mutant.Unusable as error:
            wrong.append((one.name, f"does not apply: {error}"))
    yield from (f"{mutant.FOLDER}/{name}.patch: {why}" for name, why in wrong)
    if (count := len(mutants) + len(malformed)) > MUTANTS_MAX:
        yield f"{mutant.FOLDER}: {count} patches, but the limit is {MUTANTS_MAX}: delete those that matter least"


def main() -> int:
    tests = tests_by_program([pathlib.Path(path) for path in compile_commands.own_files("*CMakeLists.txt")])
    found = list(findings(pathlib.Path.cwd(), tests))
    print(*found, f"mutants: {len(found)} findings", sep="\n")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
