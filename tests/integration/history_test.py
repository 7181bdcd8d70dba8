"""Lists and accounts under load while the leader of their partition is killed: what clients saw is
checked as the simulator checks its own histories."""

import json
import os
import signal
import subprocess
import tempfile
import time

import cluster
from cluster import PATIENCE_S, ClusterTest
from history import write_with_a_read_put_back
from metrics_test import parse

SECONDS = 4
# Far above what proves nothing.
OPERATIONS_MIN = {"append": {"read": 200, "append": 50},
                  "bank": {"read": 200, "scan": 50, "transfer": 50},
                  "append-across": {"read": 100, "get": 25, "scan": 10, "watched": 10, "append": 25},
                  "bank-across": {"read": 50, "transfer": 10}}
REQUESTS_MIN = 1000  # of each load, which is enough for those


class HistoryTest(ClusterTest):

    def program(self, *words):
        return [os.path.join(cluster.BIN, words[0]), *words[1:]]

    def begin_load(self, nodes, workload):
        nodes.create_keyspace(workload, "--partitions", "2")
        load = subprocess.Popen(self.program(
            "history_load", ",".join(node.address for node in nodes.nodes), workload,
            os.path.join(nodes.folder, workload), "1", "--workload", workload),
            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(load.kill)
        return load

    def await_requests(self, nodes, keyspace, load):
        """On a busy machine a load needs longer. Nodes count only since their last start."""
        def has_enough():
            time.sleep(0.2)
            self.assertIsNone(load.poll(), "the load ended early")
            families = [parse(node.get("/metrics")[1]) for node in nodes.nodes]
            return sum(value for family in families
                       for labels, value in family["quorate_requests_total"]["samples"]
                       if labels.get("keyspace") == keyspace) >= REQUESTS_MIN
        cluster.wait_until(has_enough, PATIENCE_S, f"{REQUESTS_MIN} requests for {keyspace}")

    def test_lists_and_accounts_while_nodes_are_killed(self):
        nodes = self.new_cluster(3)
        nodes.start_and_init()
        loads = {workload: self.begin_load(nodes, workload) for workload in OPERATIONS_MIN}
        for node in nodes.nodes[:2]:
            time.sleep(SECONDS / 2)
            node.kill()
            node.start()
            node.wait_ready()
        for workload, load in loads.items():
            self.await_requests(nodes, workload, load)
            load.send_signal(signal.SIGINT)
        for workload, load in loads.items():
            output, errors = load.communicate(timeout=PATIENCE_S)
            self.assertEqual(load.returncode, 0, errors.decode())
            counts = json.loads(output[output.index(b"{"):])
            print(f"{workload}: {counts}", flush=True)
            for what, at_least in OPERATIONS_MIN[workload].items():
                self.assertGreater(counts.get(what, 0), at_least, what)
            self.check_again(os.path.join(nodes.folder, workload), workload.removesuffix("-across"))

    def test_simulated_clients(self):
        """What the simulator's clients saw goes the same way."""
        folder = tempfile.TemporaryDirectory(prefix="quorate-test-")
        self.addCleanup(folder.cleanup)
        saw = os.path.join(folder.name, "saw")
        run = cluster.run(self.program("cluster_sim", "--workload", "append", "--set", "seconds=5",
                                       "--floors", "off", "--history", saw))
        self.assert_code(0, run)
        self.check_again(saw, "append")

    def check_again(self, saw, workload):
        """The file says the same, and no more once one read shows what was there long before."""
        result = cluster.run(self.program("history_check", saw))
        self.assert_code(0, result)
        self.assertIn(f"{workload}: right", result.output)
        changed = write_with_a_read_put_back(saw, saw + ".changed")
        self.assertIsNotNone(changed, "no read to put back")
        result = cluster.run(self.program("history_check", saw + ".changed"))
        self.assertEqual(result.code, 1, f"{changed}: not noticed")
        print(result.output, flush=True)


if __name__ == "__main__":
    cluster.main()
