"""Who noticed, from what programs print and how they end. Small shell scripts stand for them."""

import os
import stat
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import killers  # noqa: E402
import mutant  # noqa: E402


class KillersTest(unittest.TestCase):

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.path = os.path.join(folder.name, "program")

    def program(self, script):
        with open(self.path, "w", encoding="utf-8") as stream:
            stream.write("#!/bin/sh\n" + script)
        os.chmod(self.path, os.stat(self.path).st_mode | stat.S_IXUSR)
        return self.path

    def test_names_the_test_that_failed_or_died(self):
        begun = "[ RUN      ] A.One\n[       OK ] A.One (0 ms)\n[ RUN      ] A.Two\n"
        self.assertEqual(killers.failed_test(begun), "A.Two")
        self.assertEqual(killers.failed_test(begun + "[  FAILED  ] A.Two (1 ms)\n"), "A.Two")
        self.assertEqual(killers.failed_test(""), "its start")

    def test_the_first_seed_that_fails(self):
        program = self.program('[ "$2" -lt 5 ] && exit 0\necho "FAILED: x: y"; echo "{}"; exit 1\n')
        verdict = killers.ask_simulation(program, "--moves", 10, 2)
        self.assertEqual((verdict.by, verdict.seeds, verdict.why), ("seed 5", 5, "x: y"))
        self.assertEqual(killers.ask_simulation(program, "", 4, 3).by, "")

    def test_a_run_without_end_kills_nothing(self):
        seconds_max = killers.SEED_SECONDS_MAX
        self.addCleanup(setattr, killers, "SEED_SECONDS_MAX", seconds_max)
        killers.SEED_SECONDS_MAX = 0.05
        verdict = killers.ask_simulation(self.program("exec sleep 5\n"), "", 1, 1)
        self.assertEqual((verdict.by, verdict.timed_out), ("", True))

    def test_what_has_to_be_built(self):
        self.assertEqual(killers.target_of(mutant.Killer("simulation", "--moves")), "cluster_sim")
        self.assertEqual(killers.target_of(mutant.Killer("raft_test")), "raft_test")


if __name__ == "__main__":
    unittest.main()
