"""Judges mutants: a killer must pass in the unbroken copy of the tree, and fail in the broken one."""

import dataclasses
import shutil

import killers
import mutant
from source_tree import SourceTree

KILLED = "killed"
SURVIVED = "SURVIVED"
INVALID = "INVALID"


class BrokenBuild(Exception):
    """The tree does not build even without a mutant."""


@dataclasses.dataclass(frozen=True)
class Result:
    """`summary` fits on the mutant's line, and `details` is output to print below it."""
    outcome: str
    summary: str
    details: str = ""


class Hunt:
    """Call prepare() once with all killers, and then judge() for each mutant."""

    def __init__(self, tree: SourceTree, jobs: int, seeds: int) -> None:
        self.tree = tree
        self.jobs = jobs
        self.seeds = seeds
        self.unbroken_simulator = tree.program(killers.SIMULATOR) + ".unbroken"
        self.unfit: dict[mutant.Killer, Result] = {}  # the tests that the unbroken tree does not pass

    def prepare(self, wanted: set[mutant.Killer]) -> None:
        """Builds the unbroken programs, and runs each test once, however many mutants name it."""
        targets = sorted({killers.target_of(killer) for killer in wanted})
        if errors := self.tree.build(targets, self.jobs):
            raise BrokenBuild(errors[-4000:])
        if killers.SIMULATOR in targets:
            # Which seed to compare is known only once a mutant has failed it.
            shutil.copy2(self.tree.program(killers.SIMULATOR), self.unbroken_simulator)
        for killer in sorted(wanted, key=str):
            if killer.program != mutant.SIMULATION:
                verdict = killers.ask_tests(self.tree.program(killer.program), killer.arguments)
                if not verdict.passed:
                    self.unfit[killer] = Result(INVALID, f"the unbroken tree does not pass {killer}", verdict.why)

    def judge(self, one: mutant.Mutant, killer: mutant.Killer) -> Result:
        if killer in self.unfit:
            return self.unfit[killer]
        try:
            with self.tree.broken_by(one):
                if errors := self.tree.build([killers.target_of(killer)], self.jobs):
                    return Result(INVALID, "it does not build", errors[-2000:])
                return self._ask_simulation(killer) if killer.program == mutant.SIMULATION else self._ask_test(killer)
        except mutant.Unusable as error:
            return Result(INVALID, f"it does not apply: {error}")

    def _ask_test(self, killer: mutant.Killer) -> Result:
        program = self.tree.program(killer.program)
        verdict = killers.ask_tests(program, killer.arguments)
        if verdict.by:
            return Result(KILLED, f"{killer.program} {verdict.by}")
        if not verdict.passed:
            return Result(INVALID, f"{killer} gave no verdict", verdict.why)
        # Another test is only a hint for the header, since the unbroken tree may fail it too.
        other = killers.ask_tests(program, "").by
        return Result(SURVIVED, f"{killer} passes" + (f", but {other} fails" if other else ""))

    def _ask_simulation(self, killer: mutant.Killer) -> Result:
        verdict = killers.ask_simulation(self.tree.program(killers.SIMULATOR), killer.arguments, self.seeds, self.jobs)
        if verdict.by:
            code, output = killers.run_seed(self.unbroken_simulator, verdict.seeds, killer.arguments)
            if code != 0:
                return Result(INVALID, f"the unbroken tree does not pass {killer}, {verdict.by}", output[-2000:])
            return Result(KILLED, f"{killer}, {verdict.by}: {verdict.why}")
        if verdict.timed_out:
            return Result(INVALID, f"a seed of {killer} did not end")
        return Result(SURVIVED, f"{killer} passes {verdict.seeds} seeds")
