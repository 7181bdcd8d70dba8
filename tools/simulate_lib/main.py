"""What tools/simulate does; its options are said there."""

import argparse
import concurrent.futures
import os
import resource
import subprocess
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))

from simulate_lib import runs, shrink, sums  # noqa: E402

BINARY = "build/dev/bin/cluster_sim"
FOUND = "build/simulate"
PROGRESS_EVERY_S = 20


def parse_arguments(words):
    """The options, `seeds` as a range."""
    parser = argparse.ArgumentParser(prog="tools/simulate", add_help=False)
    parser.add_argument("--help", "-h", action="store_true")
    parser.add_argument("--seeds", default="")
    parser.add_argument("--minutes", type=float, default=float("inf"))
    parser.add_argument("--kind")
    parser.add_argument("--workload")
    parser.add_argument("--set", action="append", default=[])
    parser.add_argument("--sums")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--shrink-minutes", type=float, default=5)
    parser.add_argument("--demand", action="store_true")
    parser.add_argument("--twice-every", type=int, default=20)
    parser.add_argument("--expect-failure", action="store_true")
    parser.add_argument("--binary")
    parser.add_argument("--shrink")
    parser.add_argument("--table")
    options = parser.parse_args(words)
    if options.help or not (options.seeds or options.shrink or options.table):
        with open("tools/simulate", encoding="utf-8") as file:
            print("".join(line[2:] or "\n" for line in file.readlines()[1:] if line[0] == "#"))
        sys.exit(0 if options.help else 2)
    first, _, last = options.seeds.partition("..")
    if options.seeds and not (first.isdigit() and (last or first).isdigit()):
        parser.error("--seeds wants a number, or two as in 1..100")
    options.seeds = range(int(first), int(last or first) + 1) if first else range(0)
    return options


def passed_on(options):
    """What cluster_sim is told beside the seed."""
    arguments = []
    for name, values in (("--kind", [options.kind]), ("--workload", [options.workload]),
                         ("--set", options.set)):
        for value in values:
            arguments += [name, value] if value else []
    return arguments


def run_seed(options, seed):
    """One seed, some of them again from their text: the text must be the run."""
    arguments = ["--seed", str(seed), *passed_on(options)]
    report = runs.run(options.binary, arguments)
    if not report["failures"] and options.twice_every and seed % options.twice_every == 0:
        again = runs.run_text(options.binary, runs.plan_of(options.binary, arguments))
        if again["hash"] != report["hash"]:
            report["failures"] = [f"not deterministic: hash {report['hash']}, "
                                  f"then {again['hash']} from the run's text"]
    report["seed"] = seed
    report["names"] = sorted(runs.names_of(report))
    return report


class Progress:
    """Says from time to time how far it is."""

    def __init__(self, seeds, total):
        self._seeds, self._total = seeds, total
        self._began = self._told = time.monotonic()
        self._cpu_before = self._cpu()

    @staticmethod
    def _cpu():
        used = resource.getrusage(resource.RUSAGE_CHILDREN)
        return used.ru_utime + used.ru_stime

    def line(self):
        """Speed by the clock, and by the processors' time, which others on the machine do not touch."""
        virtual = self._total.virtual_seconds
        elapsed = max(time.monotonic() - self._began, 0.001)
        cpu = max(self._cpu() - self._cpu_before, 0.001)
        failed = len({seed for seeds in self._total.found.values() for seed in seeds})
        return (f"{self._total.seeds} of {self._seeds} seeds, {virtual:.0f} virtual seconds in "
                f"{elapsed:.0f} s: {virtual / elapsed:.1f} a second, {virtual / cpu:.1f} a "
                f"core-second; {failed} failed")

    def tell(self):
        """At most every PROGRESS_EVERY_S."""
        if time.monotonic() - self._told >= PROGRESS_EVERY_S:
            self._told = time.monotonic()
            print(self.line(), flush=True)


def run_all(options, seeds, on_report):
    """All seeds on all processors, until the time is over."""
    end = time.monotonic() + options.minutes * 60
    waiting = iter(seeds)
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        under_way = set()
        while True:
            while len(under_way) < options.jobs and time.monotonic() < end:
                seed = next(waiting, None)
                if seed is None:
                    break
                under_way.add(pool.submit(run_seed, options, seed))
            if not under_way:
                return
            ended, under_way = concurrent.futures.wait(
                under_way, return_when=concurrent.futures.FIRST_COMPLETED)
            for future in ended:
                on_report(future.result())


def write_whole(path, text):
    """The file holds the old text or the new one, whenever this is interrupted."""
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path + ".new", "w", encoding="utf-8") as file:
        file.write(text)
    os.replace(path + ".new", path)


def keep_failure(options, text, failures, path):
    """Writes a run that fails as a file for tests/regressions/, and says how to see it again."""
    report = runs.run_text(options.binary, text)
    happened = [event for event in ("crashes", "crashes_at_disk_step", "clean_stops", "partitions",
                                    "pauses", "link_changes", "clock_changes", "failed_syncs",
                                    "full_disks", "messages_flipped", "move_finished", "transfers",
                                    "snapshot_installed", "joint_interrupted")
                if report["counts"].get(event)]
    head = [f"# {line}\n" for failure in failures for line in failure.splitlines()]
    head += [f"expect {event}\n" for event in happened]
    write_whole(path, "".join(head) + text)
    saw = os.path.splitext(path)[0] + ".history"
    command = runs.quoted([options.binary, "--plan", path, "--trace", "--history", saw])
    check = runs.quoted([os.path.join(os.path.dirname(options.binary), "history_check"), saw])
    print(f"{path}: {text.count(chr(10))} lines. See it with:\n\n  {command}\n\n"
          f"and what its clients saw, checked again, with:\n\n  {check}\n", flush=True)


def shrink_failure(options, text, name):
    """Smaller, as far as the time reaches. False when it does not fail."""
    def tell(line):
        print("  " + line, flush=True)

    path = os.path.join(FOUND, f"{name}.txt")
    print(f"shrinking, for {options.shrink_minutes:g} minutes at most; the smallest run so far is in "
          f"{path}", flush=True)
    small, failures = shrink.shrink_text(options.binary, text, options.jobs,
                                         options.shrink_minutes * 60, tell,
                                         lambda smaller: write_whole(path, smaller))
    if not failures:
        print("nothing was written: it passes as a plan, which demands no minimum of operations")
        return False
    for failure in failures:
        print(f"  {failure}")
    keep_failure(options, small, failures, path)
    return True


def tell_failure(report):
    """In full, with the command that runs it again."""
    print(f"seed {report['seed']} FAILED; again: {runs.quoted(report['command'])}")
    for failure in report["failures"]:
        print(f"  {failure}")
    print(report.get("output", ""), flush=True)


def simulate(options):
    """Runs the seeds and judges them."""
    kept = sums.Kept(options.sums)
    done = kept.seeds_with(passed_on(options))
    seeds = [seed for seed in options.seeds if seed not in done]
    total = sums.Sums()
    progress = Progress(len(seeds), total)
    failed = []

    def on_report(report):
        total.add(report)
        kept.add(report, passed_on(options))
        if report["failures"]:
            failed.append(report)
            if not options.expect_failure:
                tell_failure(report)
        progress.tell()

    run_all(options, seeds, on_report)
    print(progress.line())
    print("\n".join(total.lines()))
    if options.expect_failure:
        return 0 if failed else 1
    # One of each kind: the others are likely to be the same.
    names = set()
    for report in failed if options.shrink_minutes else []:
        if not names.issuperset(report["names"]):
            arguments = ["--seed", str(report["seed"]), *passed_on(options)]
            text = runs.plan_of(options.binary, arguments)
            shrink_failure(options, text, f"seed_{report['seed']}")
        names.update(report["names"])
    missing = total.missing() if options.demand else []
    if options.demand and total.seeds < len(seeds):
        missing.append(f"only {total.seeds} of {len(seeds)} seeds were begun in time")
    for line in missing:
        print(line)
    return 1 if failed or missing else 0


def build():
    """The simulator, where none is named."""
    subprocess.run("cmake --preset dev >/dev/null && "
                   "cmake --build --preset dev --target cluster_sim history_check",
                   shell=True, check=True, stdout=sys.stderr)


def main(words):
    """Decides what is asked for."""
    options = parse_arguments(words)
    runs.fix_addresses()
    if options.table:
        total = sums.Sums()
        for report in sums.Kept(options.table).reports:
            total.add(report)
        print("\n".join(total.lines()))
        return 0
    if not options.binary:
        build()
        options.binary = BINARY
    if options.shrink:
        with open(options.shrink, encoding="utf-8") as file:
            text = file.read()
        name = os.path.splitext(os.path.basename(options.shrink))[0] + "_small"
        return 0 if shrink_failure(options, text, name) else 1
    return simulate(options)


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
