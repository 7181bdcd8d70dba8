"""A short soak of tools/faults with its upgrade, and that the soak's own checks notice what they are there for."""

import random
import sys
import tempfile
import types
import unittest
from unittest import mock

import cluster
import released
from faults_test import FAULTS  # it also makes the modules below known

import applications
import backup_follower
import overload
import resources
import soak
from run import Run, RunOptions


class SoakTest(cluster.ClusterTest):

    def test_everything_at_once_through_an_upgrade(self):
        out = self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-"))
        run = cluster.run([sys.executable, "-B", FAULTS, "--soak", "--upgrade-from", released.VERSION,
                           "--seconds", "60", "--nemesis", "kill,region,repartition,overload", "--seed", "1",
                           "--out", out], timeout=6 * cluster.PATIENCE_S)
        print(run.output, flush=True)
        self.assert_code(cluster.DONE, run)
        if "skipped: " in run.output:
            self.skipTest(run.output.partition("skipped: ")[2].splitlines()[0])
        self.assertEqual(run.output.count(" is upgraded"), 6)
        self.assertRegex(run.output.rpartition(" is upgraded")[2], r"mended: overload .* done, [1-9]\d* not")


class ChecksTest(unittest.TestCase):

    def setUp(self):
        self.soak = types.SimpleNamespace(rng=random.Random(1), endpoints="", keyspaces=["a"], path=str,
                                          cluster=types.SimpleNamespace(folder=""))
        self.driver = self.enterContext(mock.patch.object(applications, "Driver")).return_value

    def test_a_run_goes_on_until_an_overload_has_had_failures(self):
        run = Run(RunOptions("register", ["overload"], nodes=3, seconds=1, seed=1, endpoints="127.0.0.1:1"), "")
        self.enterContext(mock.patch.object(run, "say"))
        self.enterContext(mock.patch.object(overload, "create_keyspace"))
        load = self.enterContext(mock.patch.object(overload.children, "start")).return_value
        for output, missing in (("", {"overload"}), ('{"operations": 9, "failures": 0}\n', {"overload"}),
                                ('{"operations": 9, "failures": 1}\n', set())):
            load.communicate.return_value = output, ""
            fault = run.begin("overload")
            self.assertEqual(run.never_came(), {"overload"})
            run.end(fault)
            self.assertEqual(run.never_came(), missing)

    def test_a_counter_skips_only_increments_that_are_in_doubt(self):
        for sums, is_right in (([1, 2], True), ([1, 1], False), ([1, 3], False), ([1, None, 3], False),
                               ([1, "?", 3], True), ([1, "?", 2, 4], True), ([1, "?", 3, 5], False)):
            self.driver.ask.side_effect = [
                {"outcome": "unknown"} if each == "?" else {"outcome": "done", "sums": [each]} for each in sums]
            counter = applications.Counter(self.soak, "a", "python")
            for _ in sums:
                counter.step()
            self.assertEqual(not counter.wrong, is_right, sums)

    def test_a_cache_returns_only_what_was_put(self):
        for put, number, is_right in (("done", 0, True), ("unknown", 0, True), ("not-done", 0, False),
                                      ("done", 1, False)):
            user = applications.CacheUser(self.soak, "a")
            self.driver.ask.side_effect = [{"outcome": put}, {"outcome": "done", "value": user.value(number)}]
            user.step()
            self.assertEqual(not user.wrong, is_right, (put, number))

    def test_a_job_is_not_lost_repeated_or_overtaken(self):
        for left, pops_in_doubt, is_right in (("124", 0, True), ("142", 0, True), ("14", 0, True), ("4", 1, True),
                                              ("4", 0, False), ("1", 0, False), ("41", 1, False), ("114", 0, False),
                                              ("134", 0, False)):
            queue = applications.JobQueue(self.soak, "a")
            queue.counts["LPOP unknown"] = pops_in_doubt
            pushes = [(outcome, 0) for outcome in ("done", "unknown", "not-done", "done")]
            with mock.patch.object(queue, "call", side_effect=[*pushes, ("done", [job.encode() for job in left])]):
                for _ in pushes:
                    queue.step()
                queue.check()
            self.assertEqual(not queue.wrong, is_right, (left, pops_in_doubt))

    def test_an_evicted_key_does_not_come_back(self):
        user, done = applications.CacheUser(self.soak, "a"), {"outcome": "done"}
        self.driver.ask.side_effect = [done, done, done, {**done, "value": user.value(0)}]
        user.step()
        self.assertFalse(user.wrong)
        user.step()
        self.assertTrue(user.wrong)

    def test_clients_that_were_mostly_refused_prove_nothing(self):
        self.assertIsNone(soak.too_little({"read": 3, "write": 2, "failed": 3, "unknown": 1, "checkers": {}}))
        self.assertTrue(soak.too_little({"RPUSH done": 3, "RPUSH not-done": 3, "LPOP unknown": 1}))

    def test_a_restored_raft_keyspace_equals_its_source(self):
        for replication, copy, is_right in (("raft", {"a", "b"}, True), ("raft", {"a"}, False), ("quorum", {"a"}, True),
                                            ("quorum", set(), False)):
            follower, other = backup_follower.BackupFollower(self.soak, cluster.BIN), mock.Mock()
            other.kvctl_again().json.return_value = {"replication": replication}
            with mock.patch.object(backup_follower, "records", side_effect=[{"a", "b"}, copy]):
                follower.compare("a", other)
            self.assertEqual(not follower.wrong, is_right, (replication, copy))

    def test_only_an_earlier_backup_may_lack_keyspaces(self):
        whole, incomplete = {"ok": True, "faults": []}, {"ok": False, "faults": []}
        self.assertTrue(backup_follower.is_sound([incomplete, whole]))
        damaged, unchecked = {"ok": False, "faults": ["a"]}, {"ok": None, "faults": []}
        for backups in ([whole, incomplete], [damaged, whole], [unchecked, whole]):
            self.assertFalse(backup_follower.is_sound(backups), backups)

    def test_steady_growth_is_noticed_but_not_a_warm_up_or_a_peak(self):
        self.assertEqual(resources.growth("files", range(100, 400)), "files grew from 250 to 350")
        self.assertIsNone(resources.growth("files", [*range(100), *[100] * 180, *[1000] * 20]))


if __name__ == "__main__":
    cluster.main()
