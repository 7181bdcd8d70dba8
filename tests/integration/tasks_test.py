"""A node is lost: kvctl tasks, partition explain and node remove say what waits and what goes with it."""

import os
import pty
import subprocess
import unittest
from typing import Any

from cluster import (CONDITION_FALSE, DONE, NOT_FOUND, PATIENCE_S, REFUSED, REQUEST_S, USAGE, ClusterTest, Result,
                     wait_until)


class TasksTest(ClusterTest):

    def setUp(self) -> None:
        self.cluster = self.new_cluster(3)
        self.cluster.start_and_init()
        self.left = self.cluster.nodes
        wait_until(lambda: len(self.cluster.status()["meta_nodes"]) == 3, PATIENCE_S, "three voters")
        self.cluster.create_keyspace("single", "--partitions", "4", replicas=1)
        self.cluster.create_keyspace("carts", "--partitions", "2", "--replication", "quorum")

    def kvctl(self, *words: str, output: str = "json") -> Result:
        return self.cluster.kvctl_again(*words, endpoints=self.left, output=output)

    def tasks(self, kind: str = "") -> list[dict[str, Any]]:
        result = self.kvctl("tasks")
        self.assert_code(DONE, result)
        return [task for task in result.json()["tasks"] if kind in ("", task["kind"])]

    def metric_says(self, line: str) -> bool:
        return any(line in node.get("/metrics")[1].splitlines() for node in self.left)

    def assert_fits(self, *words: str) -> None:
        result = self.kvctl(*words, output="table")
        self.assert_code(DONE, result)
        print(result.output, flush=True)
        self.assertLessEqual(max(map(len, result.output.splitlines())), 80)

    def remove_on_a_terminal(self, node: str, typed: str) -> subprocess.CompletedProcess[str]:
        master, terminal = pty.openpty()
        self.addCleanup(os.close, master)
        self.addCleanup(os.close, terminal)
        os.write(master, f"{typed}\n".encode())
        command = self.cluster.kvctl_command("node", "remove", node, endpoints=self.left, timeout=120)
        return subprocess.run(command, stdin=terminal, capture_output=True, text=True, timeout=PATIENCE_S,
                              check=False)

    def test_a_drop_that_waits_for_a_lost_partition_is_purged(self) -> None:
        self.assert_code(DONE, self.kvctl("cluster", "set", "--keep-dropped", "0"))
        self.cluster.create_keyspace("other", "--partitions", "1")
        lines = b"""{"op":"put","key":"k","value":"1"}
                    {"op":"put","keyspace":"other","key":"k","value":"2","if_absent":true}"""
        for code in (DONE, CONDITION_FALSE):
            result = self.cluster.kvctl_again("--keyspace", "single", "transact", "-", stdin=lines, output="raw")
            self.assert_code(code, result)
        self.assertEqual([(row.split("\t")[1], row.split("\t")[-1]) for row in result.output.splitlines()],
                         [("single", "another operation failed"), ("other", "condition-false")])
        self.cluster.nodes[2].kill()
        self.left = self.cluster.nodes[:2]
        wait_until(lambda: self.kvctl("keyspace", "drop", "single", "--yes").code in (DONE, NOT_FOUND), PATIENCE_S,
                   "the keyspace is dropped")
        self.assertEqual([each["name"] for each in self.kvctl("keyspace", "list").json()["keyspaces"]],
                         ["carts", "other"])
        wait_until(lambda: any(task["stuck"] for task in self.tasks("drop")), PATIENCE_S, "the drop is stuck")
        self.assertIn("keyspace purge single", self.tasks("drop")[0]["waits_for"])
        self.assert_code(REFUSED, self.kvctl("keyspace", "purge", "single"))
        self.assertEqual(self.kvctl("keyspace", "purge", "single", "--dry-run").json(),
                         {"name": "single", "found": True, "purged": False})
        self.assertTrue(self.kvctl("keyspace", "purge", "single", "--accept-loss").json()["purged"])
        wait_until(lambda: not self.tasks("drop"), PATIENCE_S, "nothing is left of it")
        self.assertEqual(self.kvctl("get", "other", "k", output="raw").output, "2")

    def test_what_waits_for_a_lost_node_is_told(self) -> None:
        self.assert_code(DONE, self.kvctl("repair", "run"))
        wait_until(lambda: not self.tasks(), PATIENCE_S, "nothing is under way")
        absent = self.kvctl("partition", "explain", "none", "0")
        self.assert_code(NOT_FOUND, absent)
        self.assertLess(absent.seconds, REQUEST_S / 2, "it is not asked for again until the deadline")
        self.assert_code(REFUSED, self.kvctl("partition", "explain", "single", "4"))
        self.assert_fits("partition", "explain", "single", "0")
        lost = next(node["id"] for node in self.cluster.status()["nodes"]
                    if node["address"] == self.cluster.nodes[2].address)
        holders = {each: self.kvctl("partition", "explain", "single", str(each)).json()["nodes"][0]["node"]
                   for each in range(4)}
        last = [each for each, node in holders.items() if node == lost]
        self.assertTrue(last, holders)
        self.cluster.nodes[2].kill()
        self.left = self.cluster.nodes[:2]

        self.assert_code(DONE, self.kvctl("keyspace", "alter", "carts", "--write", "all"))
        wait_until(lambda: self.metric_says('quorate_tasks_stuck{kind="policy"} 1'), PATIENCE_S,
                   "the metric tells it, though nobody asks")
        self.assertIn(f"no word from node {lost}", self.tasks("policy")[0]["waits_for"])
        self.assertEqual(self.kvctl("tasks").json()["silent"], [lost])

        wait_until(lambda: self.kvctl("node", "remove", str(lost), "--dry-run").code == DONE, PATIENCE_S,
                   "the node counts as dead")
        planned = self.kvctl("node", "remove", str(lost), "--dry-run").json()
        self.assertEqual(planned["last_copies"], [{"keyspace": "single", "partition": each} for each in last])
        unasked = self.kvctl("node", "remove", str(lost), output="plain")
        self.assert_code(USAGE, unasked)
        self.assertIn(f"single/{last[0]}", unasked.errors)
        self.assertEqual(self.remove_on_a_terminal(str(lost), "yes").returncode, USAGE)
        self.assertFalse(self.tasks("drain"))
        removed = self.remove_on_a_terminal(str(lost), str(lost))
        self.assertEqual(removed.returncode, DONE, removed.stderr)
        self.assertLess(removed.stderr.index("LAST COPY"), removed.stderr.index("Type its number"))

        wait_until(lambda: any(task["keyspace"] == "single" for task in self.tasks("held-up")), PATIENCE_S,
                   "what is lost is held up")
        drain, = self.tasks("drain")
        self.assertEqual((drain["from_nodes"], drain["unit"], drain["stuck"]), ([lost], "replicas", True))
        self.assertIn("held up", self.kvctl("partition", "explain", "single", str(last[0])).json()["outlook"])
        self.assert_fits("tasks")
        for form in ("plain", "csv", "raw", "jsonl"):
            self.assertIn("held-up", self.kvctl("tasks", output=form).output)


if __name__ == "__main__":
    unittest.main()
