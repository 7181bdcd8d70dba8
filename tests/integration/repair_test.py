"""A node misses writes of a quorum keyspace; afterwards all owners hold the same, though nobody reads."""

import json
import threading
import unittest

from cluster import DONE, PATIENCE_S, REFUSED, ClusterTest, main, wait_until

RECORDS = 500


class RepairTest(ClusterTest):

    def setUp(self):
        self.cluster = self.new_cluster(3)
        self.cluster.start_and_init()
        self.cluster.create_keyspace("t", "--replication", "quorum", "--read", "one", "--write", "one",
                                     "--partitions", "4")

    def write(self, value):
        lines = "".join(
            json.dumps({"key": f"k{i}", "value": value}) + "\n" for i in range(RECORDS))
        self.assert_code(DONE, self.cluster.kvctl_again("import", "t", "-", stdin=lines.encode(),
                                                        endpoints=self.cluster.nodes[:2]))

    def sums(self):
        """Of each partition, what its owners come to."""
        result = self.cluster.kvctl_again("partition", "list", "t", "--checksum")
        self.assert_code(DONE, result)
        return [{each["checksum"] for each in partition["replicas"]}
                for partition in result.json()["partitions"]]

    def test_owner_that_was_away_gets_what_it_missed(self):
        self.write("before")
        self.cluster.nodes[2].kill()
        self.write("after")
        self.assertIn(f"node {self.cluster.nodes[2].address}: ",
                      self.cluster.kvctl("repair", "status", "t", timeout=20).errors)
        self.cluster.nodes[2].start()
        self.cluster.nodes[2].wait_ready()
        result = self.cluster.kvctl_again("repair", "run", "t", "--wait", timeout=PATIENCE_S)
        self.assert_code(DONE, result)
        self.assertEqual(result.json()["open"], 0)
        wait_until(lambda: all(len(owners) == 1 for owners in self.sums()), PATIENCE_S,
                   "all owners hold the same")
        status = self.cluster.kvctl("repair", "status", "t")
        self.assert_code(DONE, status)
        compared = status.json()["comparisons"]
        self.assertEqual(len(compared), 4 * 3 * 2, "each owner beside both others")
        self.assertGreater(sum(each["keys_mended"] for each in compared), 0)
        for form in ("table", "csv", "plain", "jsonl", "raw"):
            for verb in ("run", "status"):
                self.assert_code(DONE, self.cluster.kvctl("repair", verb, "t", output=form))

    def test_wait_ends_while_writes_go_on(self):
        ended = threading.Event()

        def keep_writing():
            while not ended.wait(0.1):
                self.write("again")

        writer = threading.Thread(target=keep_writing)
        writer.start()
        try:
            result = self.cluster.kvctl_again("repair", "run", "t", "--wait", timeout=PATIENCE_S)
            self.assertTrue(writer.is_alive())
        finally:
            ended.set()
            writer.join()
        self.assert_code(DONE, result)
        self.assertEqual(result.json()["open"], 0)

    def test_raft_keyspaces_are_refused_with_what_helps(self):
        self.cluster.create_keyspace("r")
        refused = self.cluster.kvctl("repair", "run", "r")
        self.assert_code(REFUSED, refused)
        self.assertIn("partition list r --checksum", refused.errors)


if __name__ == "__main__":
    main()
