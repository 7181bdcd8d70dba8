"""kvd gives the space of deleted keys back by itself. space_reclaimer_test.cc has the cases, in virtual time."""

import base64
import contextlib
import json
import os
import unittest.mock

import cluster
from cluster import DONE, PATIENCE_S, ClusterTest, wait_until


def bytes_in(folder):
    total = 0
    for entry in os.scandir(folder):
        with contextlib.suppress(FileNotFoundError):  # just compacted
            total += entry.stat().st_size if entry.name.endswith(".sst") else 0
    return total


class ReclaimTest(ClusterTest):

    def test_deleted_keys_leave_the_disk_of_an_idle_node(self):
        nodes = self.new_cluster(1)
        nodes.start_and_init()
        nodes.create_keyspace("t", "--partitions", "1")
        self.enterContext(unittest.mock.patch.dict(os.environ, XDG_STATE_HOME=nodes.folder))
        node, = nodes.nodes
        data = os.path.join(node.data_dir, "data")
        lines = "".join(json.dumps({"key": f"k{number}", "value_b64": base64.b64encode(os.urandom(100_000)).decode()})
                        + "\n" for number in range(200))
        # A stop writes what is in memory, for which a running node waits minutes.
        for words, stdin in ((("import", "t", "-"), lines.encode()), (("del", "t", "--prefix", "k", "--yes"), b"")):
            self.assert_code(DONE, nodes.kvctl_again(*words, stdin=stdin))
            node.stop()
            held = bytes_in(data)
            node.start()
            node.wait_ready()
        self.assertTrue(held > 20_000_000 or "space_reclaimer/compacted" in node.log(), held)
        wait_until(lambda: bytes_in(data) < 2_000_000, PATIENCE_S, "the space is back")


if __name__ == "__main__":
    cluster.main()
