"""Runs tools/check in a small tree that is not a git clone."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
CANNOT_RUN = "echo 'missing capability: containers'; exit 77"


class CheckTest(unittest.TestCase):

    def setUp(self):
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.tree / "tools" / "check_steps").mkdir(parents=True)
        for path in ("tools/check", "tools/check_steps/own-files", ".gitignore"):
            shutil.copy(ROOT / path, self.tree / path)

    def check(self, *words):
        done = subprocess.run([self.tree / "tools" / "check", *words], capture_output=True, text=True, check=False)
        return done.returncode, done.stdout

    def test_a_step_that_cannot_run_is_skipped_if_it_says_why(self):
        setup = self.tree / "tools" / "setup"
        setup.touch(0o755)
        for script, flags, result, totals in (
                ("true", [], "passed", "1 passed, 0 failed, 0 skipped"),
                (CANNOT_RUN, [], "skipped .* containers", "0 passed, 0 failed, 1 skipped"),
                (CANNOT_RUN, ["--require-all"], "FAILED", "0 passed, 1 failed, 0 skipped"),
                ("exit 77", [], "FAILED", "0 passed, 1 failed, 0 skipped")):
            with self.subTest(script=script, flags=flags):
                setup.write_text(f"#!/bin/sh\n{script}\n")
                code, output = self.check(*flags, "setup")
                self.assertRegex(output, f"\nsetup +{result}")
                self.assertEqual((code, output.splitlines()[-1]), (int(result == "FAILED"), totals))

    def test_slow_steps_run_with_full_or_by_name(self):
        def steps(*words):
            table = self.check(*words)[1].partition("remark\n")[2].partition("\ntotal")[0]
            return [row.split()[0] for row in table.splitlines()]

        listed = self.check("--list")[1].splitlines()
        self.assertEqual(steps("--full"), [row.split()[0] for row in listed if "(by name)" not in row])
        self.assertEqual(steps(), [row.split()[0] for row in listed if row.split()[1][0] != "("])
        self.assertEqual(steps("fuzz"), ["build-asan", "fuzz"])
        self.assertEqual(steps("sim"), ["build-programs", "build-tests", "sim"])
        self.assertEqual(steps("release"), ["release-mutants"])

    def test_steps_that_wait_run_beside_those_that_compute(self):
        """Each of the two steps ends only when it has met the other."""
        script = self.tree / "tools" / "check"
        steps = """step_build-programs() { mkfifo meeting; }
step_build-tests() { timeout 60 cat meeting && chrt --pid "${BASHPID}" | grep SCHED_IDLE; }
step_integration() { timeout 60 tee meeting; }
"""
        script.write_text(script.read_text().replace('\nmain "$@"', f'\n{steps}main "$@"')
                          .replace('"integration-old|', '"old|'))
        code, output = self.check("build-tests", "integration")
        self.assertEqual((code, output.splitlines()[-1]), (0, "3 passed, 0 failed, 0 skipped"), output)

    def test_a_linter_reads_the_files_of_a_source_archive_but_not_its_build(self):
        (self.tree / "build").mkdir()
        (self.tree / "build" / "a.cc").write_text("int  a;\n")
        self.assertEqual(self.check("format")[0], 0)
        (self.tree / "a.cc").write_text("int  a;\n")
        self.assertEqual(self.check("format")[0], 1)


if __name__ == "__main__":
    unittest.main()
