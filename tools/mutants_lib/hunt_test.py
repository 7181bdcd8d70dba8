"""Runs mutants in a tree whose build only copies a shell script, which stands for the test programs."""

import contextlib
import io
import os
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import hunt  # noqa: E402
import killers  # noqa: E402
import main  # noqa: E402
import mutant  # noqa: E402
from source_tree import SourceTree  # noqa: E402

PROGRAM = """#!/bin/sh
bug=none
echo "$bug $*" >> "${0%/*}/calls"
case "$bug $*" in
  *=A.Failing | "seen "*=A.Sharp) echo "[  FAILED  ] ${2#*=}"; exit 1;;
  "seen --gtest_fail_fast") echo "[  FAILED  ] A.Sharp"; exit 1;;
  *=A.Missing) echo "[  PASSED  ] 0 tests.";;
  "hangs "*) exec sleep 5;;
  "seen --seed 3 --sharp" | *"--seed 2 --failing") echo "FAILED: a write is lost"; exit 1;;
  *) echo "[  PASSED  ] 1 test.";;
esac
"""


class ScriptTree(SourceTree):

    def build(self, targets, _jobs):
        text = mutant.reader(self.copy)("program")
        if "bug=typo" in text:
            return "a syntax error"
        for target in targets:
            path = pathlib.Path(self.program(target))
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
            path.chmod(0o755)
        return ""


def patch(bug, *tries, before="none"):
    header = "breaks: x\n" + "".join(f"try: {each}\n" for each in tries)
    return mutant.parse(bug, f"{header}--- a/program\n+++ b/program\n@@ @@\n-bug={before}\n+bug={bug}\n")


class HuntTest(unittest.TestCase):

    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.source = pathlib.Path(folder, "program")
        self.source.write_text(PROGRAM, encoding="utf-8")
        self.tree = ScriptTree(folder, folder)

    def expect(self, code, pattern, *mutants, simulation=False):
        output = io.StringIO()
        with contextlib.redirect_stdout(output), contextlib.redirect_stderr(output):
            found = main.judge_all(hunt.Hunt(self.tree, jobs=2, seeds=4), list(mutants), simulation)
        self.assertRegex(output.getvalue(), pattern)
        self.assertEqual(found, code)

    def test_a_mutant_runs_one_test_and_shares_the_unbroken_run(self):
        one = patch("seen", "a_test A.Sharp", "simulation --sharp")
        self.expect(0, r"(killed +seen .* a_test A.Sharp\n){2}2 of 2 ", one, one)
        calls = pathlib.Path(self.tree.program("calls")).read_text(encoding="utf-8").splitlines()
        self.assertEqual([call.split()[0] for call in calls], ["none", "seen", "seen"])

    def test_a_survivor_fails_the_run_but_does_not_end_it(self):
        self.expect(1, r"SURVIVED unseen .* passes\nkilled +seen .*\n1 of 2 .*\nNot killed: unseen\n",
                    patch("unseen", "a_test A.Sharp"), patch("seen", "a_test A.Sharp"))

    def test_suggests_another_test_for_a_survivor(self):
        self.expect(1, "SURVIVED .* A.Blunt passes, but A.Sharp fails", patch("seen", "a_test A.Blunt"))

    def test_a_test_counts_only_if_it_runs_and_passes_in_the_unbroken_tree(self):
        for test in ("A.Failing", "A.Missing"):
            self.expect(1, f"INVALID .* the unbroken tree does not pass a_test {test}", patch("seen", f"a_test {test}"))

    def test_a_mutant_that_does_not_apply_or_build_is_invalid(self):
        self.expect(1, "INVALID .* does not apply", patch("seen", "a_test A.Sharp", before="gone"))
        self.expect(1, "INVALID .* does not build\na syntax error", patch("typo", "a_test A.Sharp"))

    def test_a_hang_kills_nothing(self):
        with mock.patch.multiple(killers, TEST_SECONDS_MAX=0.2, SEED_SECONDS_MAX=0.2):
            self.expect(1, "INVALID +hangs", patch("hangs", "a_test A.Sharp"))
            self.expect(1, "INVALID +hangs", patch("hangs", "simulation"))

    def test_the_unbroken_tree_must_build(self):
        self.source.write_text("bug=typo\n", encoding="utf-8")
        self.expect(1, "The unbroken tree does not build", patch("seen", "a_test A.Sharp"))

    def test_a_seed_counts_only_if_the_unbroken_tree_passes_it(self):
        self.expect(0, "killed .* seed 3: a write is lost", patch("seen", "simulation --sharp"))
        self.expect(1, "INVALID .* does not pass simulation --failing, seed 2", patch("seen", "simulation --failing"))

    def test_the_simulation_can_take_the_place_of_the_test(self):
        self.expect(0, "killed .* seed 3", patch("seen", "a_test A.Blunt", "simulation --sharp"), simulation=True)
        self.expect(1, "SURVIVED .* simulation passes 4 seeds", patch("seen", "a_test A.Sharp"), simulation=True)


if __name__ == "__main__":
    unittest.main()
