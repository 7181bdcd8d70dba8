"""Breaks a copy of the tree with one patch of tests/mutants/ at a time, and checks that a test notices."""

import argparse
import fnmatch
import os
import sys
import time

import hunt
import mutant
import programs
from source_tree import SourceTree

COPY = "build/mutants/source"


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="tools/mutants", description=__doc__,
        epilog="Exit codes: 0 all were killed, 1 one survived or is invalid, 2 wrong use.")
    parser.add_argument("--only", action="append", default=[], metavar="NAME",
                        help="only this mutant; takes * and ?, and may be repeated")
    parser.add_argument("--simulation", action="store_true",
                        help="run the simulator instead of each mutant's test, to see which bugs it finds alone")
    parser.add_argument("--seeds", type=positive, default=40, metavar="N",
                        help="seeds of the simulator that a mutant must pass to survive (default: %(default)s)")
    parser.add_argument("--jobs", type=positive, default=os.cpu_count(), metavar="N",
                        help="compilers or seeds at a time (default: the number of processors)")
    parser.add_argument("--programs", metavar="DIR",
                        help="run nothing, and build the programs for tools/faults into DIR/NAME and DIR/unbroken")
    return parser.parse_args()


def killer_of(one: mutant.Mutant, simulation: bool) -> mutant.Killer:
    if not simulation:
        return one.killers[0]
    return next((each for each in one.killers if each.program == mutant.SIMULATION), mutant.Killer(mutant.SIMULATION))


def judge_all(judge: hunt.Hunt, chosen: list[mutant.Mutant], simulation: bool) -> int:
    """Prints a line for each mutant, and returns the exit code."""
    print("Building the unbroken tree and running its tests.", flush=True)
    try:
        judge.prepare({killer_of(one, simulation) for one in chosen})
    except hunt.BrokenBuild as error:
        print(f"The unbroken tree does not build:\n{error}", file=sys.stderr)
        return 1
    not_killed = []
    # Neighbours that patch the same file compile it anyway, so it need not be restored from the cache between them.
    for one in sorted(chosen, key=mutant.Mutant.paths):
        begun = time.monotonic()
        result = judge.judge(one, killer_of(one, simulation))
        print(f"{result.outcome:<8} {one.name:<42} {time.monotonic() - begun:5.1f} s  {result.summary}", flush=True)
        if result.details:
            print(result.details, flush=True)
        if result.outcome != hunt.KILLED:
            not_killed.append(one.name)
    print(f"{len(chosen) - len(not_killed)} of {len(chosen)} mutants were killed.")
    if not_killed:
        print("Not killed:", *not_killed)
    return 1 if not_killed else 0


def main() -> int:
    options = parse_arguments()
    root = os.getcwd()
    mutants, wrong = mutant.load(root)
    for name, why in wrong.items():
        print(f"{mutant.FOLDER}/{name}.patch: {why}", file=sys.stderr)
    if wrong:
        return 1
    patterns = options.only or ["*"]
    for pattern in patterns:
        if not any(fnmatch.fnmatch(one.name, pattern) for one in mutants):
            print(f"No mutant in {mutant.FOLDER} matches {pattern}.", file=sys.stderr)
            return 2
    chosen = [one for one in mutants if any(fnmatch.fnmatch(one.name, pattern) for pattern in patterns)]
    # These are the sources of all mutants, so that a run with --only shares the objects of a whole run.
    alone = sorted({path for one in mutants for path in one.paths() if path.endswith(".cc")})
    tree = SourceTree(root, os.path.join(root, COPY), alone)
    with tree.locked() as is_ours:
        if not is_ours:
            print("Another call of tools/mutants is under way here.", file=sys.stderr)
            return 2
        if options.programs:
            return programs.keep(tree, chosen, options.programs, options.jobs)
        tree.refresh()
        tree.configure()
        return judge_all(hunt.Hunt(tree, options.jobs, options.seeds), chosen, options.simulation)


if __name__ == "__main__":
    sys.exit(main())
