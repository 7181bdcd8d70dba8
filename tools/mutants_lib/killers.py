"""What is asked whether it notices a mutant: test programs, and seeds of the cluster simulation."""

import concurrent.futures
import dataclasses
import re
import subprocess

import mutant

SIMULATOR = "cluster_sim"
TEST_SECONDS_MAX = 280
SEED_SECONDS_MAX = 150
_FAILED = re.compile(r"^\[  FAILED  \] ([\w./]+)", re.MULTILINE)
_PASSED = re.compile(r"^\[  PASSED  \] [1-9]", re.MULTILINE)
_BEGUN = re.compile(r"^\[ RUN      \] ([\w./]+)", re.MULTILINE)


@dataclasses.dataclass(frozen=True)
class Verdict:
    """`by` names what noticed; `seeds` were run until then, or in vain. `passed`: a test ran, and none failed."""
    by: str = ""
    seeds: int = 0
    timed_out: bool = False
    why: str = ""
    passed: bool = False


def target_of(killer):
    return SIMULATOR if killer.program == mutant.SIMULATION else killer.program


def run(command, seconds_max):
    """(exit code, output); no code when it did not end in time."""
    try:
        done = subprocess.run(command, check=False, text=True, errors="replace",
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=seconds_max)
    except subprocess.TimeoutExpired:
        return None, ""
    return done.returncode, done.stdout


def failed_test(output):
    """The first test that failed; the last one that began when the program died in it."""
    failed = _FAILED.search(output)
    if failed:
        return failed.group(1)
    begun = _BEGUN.findall(output)
    return begun[-1] if begun else "its start"


def ask_tests(program: str, pattern: str) -> Verdict:
    """Runs the tests that match, or all of them, until the first failure."""
    code, output = run([program, "--gtest_fail_fast", *([f"--gtest_filter={pattern}"] if pattern else [])],
                       TEST_SECONDS_MAX)
    if code is None:
        return Verdict(timed_out=True, why=f"It did not end within {TEST_SECONDS_MAX} s.")
    if code:
        return Verdict(by=failed_test(output), why=output[-2000:])
    return Verdict(passed=bool(_PASSED.search(output)), why=output[-2000:])


def run_seed(program, seed, arguments):
    """The one place that knows how a seed of the simulation is run: (exit code, output)."""
    return run([program, "--seed", str(seed), *arguments.split()], SEED_SECONDS_MAX)


def reason_of(output):
    """The line that says what was wrong: the simulation's, or else the last, a failed assertion's."""
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    said = [line[len("FAILED: "):] for line in lines if line.startswith("FAILED: ")]
    return (said or lines[-1:] or ["it died without a word"])[0][:200]


def ask_simulation(program, arguments, seeds, jobs):
    """Runs seeds from 1 on, `jobs` at a time, until one fails."""
    timed_out = False
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        for begin in range(1, seeds + 1, jobs):
            some = range(begin, min(begin + jobs, seeds + 1))
            for seed, (code, output) in zip(some, pool.map(
                    lambda each: run_seed(program, each, arguments), some)):
                timed_out = timed_out or code is None
                if code:
                    return Verdict(by=f"seed {seed}", seeds=seed, why=reason_of(output))
    return Verdict(seeds=seeds, timed_out=timed_out)
