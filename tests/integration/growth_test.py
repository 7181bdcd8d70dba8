"""A cluster grows from one node to three and six, loses one for good, and shrinks to three, under checked load."""

import collections
import contextlib
import json
import math
import os
import re
import signal
import subprocess
import time

import cluster
from cluster import DONE, PATIENCE_S, ClusterTest, wait_until
from history import operations
from journal import check_stored, outcomes

PARTITIONS = 16
# Records of 8 KiB that nobody changes, so that they make up most of the bytes that move.
BALLAST = int(os.environ.get("QUORATE_GROWTH_RECORDS", "4000"))
SENT = ("quorate_snapshot_sent_bytes_total", "quorate_owner_copy_bytes_total")


class GrowthTest(ClusterTest):

    def kvctl(self, *words, **options):
        result = self.cluster.kvctl_again(*words, **options)
        self.assert_code(DONE, result)
        return result.json()

    def create(self, name, *words, replicas, ballast=False):
        self.cluster.create_keyspace(name, "--partitions", str(PARTITIONS), *words, replicas=replicas)
        if ballast:
            lines = (json.dumps({"key": f"b{i}", "value": os.urandom(4096).hex()}) for i in range(BALLAST))
            self.kvctl("import", name, "-", stdin="\n".join(lines).encode())

    def join(self, count):
        for _ in range(count):
            node = self.cluster.add_node(f"node-{len(self.cluster.extra) + 2}")
            node.join = [self.cluster.nodes[0].peer_address]
            node.start()
            self.cluster.nodes.append(node)
        for node in self.cluster.nodes:
            node.wait_ready()

    def begin(self, *command):
        load = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(load.kill)
        self.loads.append(load)

    def begin_journal(self, keyspace):
        self.begin(*self.cluster.kvctl_command("load", keyspace, "--clients", "1", "--value-bytes", "8", "--seconds",
                                               "3600", "--journal", os.path.join(self.cluster.folder, keyspace)))

    def counters(self):
        return {(node.name, line.split()[0]): float(line.split()[1]) for node in self.cluster.nodes
                for line in node.get("/metrics")[1].splitlines() if line.startswith(SENT)}

    def copies(self):
        """How many replicas the reconciler has had copied, by group, without the meta group."""
        steps = {step for node in {*self.cluster.nodes, *self.cluster.extra}
                 for step in re.findall(r'begin_move \{ group_id: (\d+) ([^"]*)" status=OK', node.log())}
        return collections.Counter(int(group) for group, rest in steps for _ in range(rest.count("to_nodes")))

    def placements(self):
        return {each["name"]: self.kvctl("partition", "list", each["name"])["partitions"]
                for each in self.kvctl("keyspace", "list")["keyspaces"]}

    def is_led_as_planned(self, balance):
        leaders = collections.Counter(partition["leader_node"] for name, partitions in self.placements().items()
                                      for partition in partitions if not name.startswith("quorum"))
        return all(node["leaders_min"] <= leaders[node["id"]] <= node["leaders_max"] for node in balance["nodes"])

    @contextlib.contextmanager
    def change(self, what, nodes):
        """Afterwards the cluster must come to rest within its bounds, and have copied little more than it had to."""
        def held():
            return collections.Counter((name, replica["node"]) for name, partitions in self.placements().items()
                                       for partition in partitions for replica in partition["replicas"])
        held_before, copies_before, counted, began = held(), self.copies(), self.counters(), time.monotonic()
        yield
        wait_until(lambda: len(self.kvctl("balance", "status")["nodes"]) == nodes, PATIENCE_S, f"{nodes} nodes")
        balance = self.kvctl("balance", "status", "--wait")
        for node in balance["nodes"]:
            self.assertTrue(node["replicas_min"] <= node["replicas"] <= node["replicas_max"], balance)
        wait_until(lambda: self.is_led_as_planned(balance), PATIENCE_S, "the leaders are within their bounds")
        sizes = {each["name"]: each["bytes"] / PARTITIONS for each in self.kvctl("keyspace", "stats")["keyspaces"]}
        least = sum(gained * sizes[name] for (name, _), gained in (held() - held_before).items())
        names = {each["group"]: name for name, partitions in self.placements().items() for each in partitions}
        moved = sum(sizes[names[group]] * copies for group, copies in (self.copies() - copies_before).items())
        sent = collections.Counter()
        for (node, metric), value in self.counters().items():
            sent[metric] += round((value - counted.get((node, metric), 0)) / 1e6, 1)
        print(f"{what}: {time.monotonic() - began:.0f} s; replicas of {moved / 1e6:.1f} MB moved, and at least "
              f"{least / 1e6:.1f} had to; MB sent: {dict(sent)}", flush=True)
        self.assertTrue(least / 2 < moved <= 1.25 * least)

    def report_latency(self, history, windows):
        def p99(window):
            took = sorted(end["time"] - begin["time"] for begin, end in operations(history)
                          if end and window[0] <= begin["time"] / 1e9 <= window[1])
            return took[len(took) * 99 // 100] / 1e6 if took else math.nan
        before, during = map(p99, windows)
        print(f"p99 before the moves {before:.1f} ms, during them {during:.1f} ms: {during / before:.2f}", flush=True)

    def watch_moves(self):
        """When the cluster was waiting to balance, and when its replicas moved."""
        times = [time.monotonic()]
        for is_over in (lambda each: not each["waits_for"], lambda each: each["moves_left"] == 0):
            wait_until(lambda: is_over(self.kvctl("balance", "status")) or time.sleep(0.3), PATIENCE_S, "moves")
            times.append(time.monotonic())
        return times[:2], times[1:]

    def test_one_three_six_three(self):
        self.cluster, self.loads = self.new_cluster(1), []
        self.cluster.start_and_init()
        self.assertEqual(self.kvctl("status")["settings"],
                         {"balance": True, "replace_after_ms": 300_000, "keep_dropped_ms": 86_400_000})
        self.kvctl("cluster", "set", "--replace-after", "15s")
        self.create("raft-ballast", replicas=1, ballast=True)
        self.create("raft", replicas=1)
        self.create("registers", replicas=1)
        history = os.path.join(self.cluster.folder, "history")
        self.begin(os.path.join(cluster.BIN, "history_load"), self.cluster.nodes[0].address, "registers", history, "1",
                   "--users", "2")
        self.begin_journal("raft")
        with self.change("1 → 3", nodes=3):
            self.join(2)
            for name in ("raft-ballast", "raft", "registers"):
                self.assertTrue(self.kvctl("keyspace", "alter", name, "--replicas", "3", "--wait")["through"])
        self.create("quorum-ballast", "--replication", "quorum", replicas=3, ballast=True)
        self.create("quorum", "--replication", "quorum", replicas=3)
        self.begin_journal("quorum")
        with self.change("3 → 6", nodes=6):
            self.join(3)
            windows = self.watch_moves()
        self.assertTrue(self.kvctl("what-if", "lose", "node=1")["repairs_itself"])
        with self.change("6 → 5, killed", nodes=5):
            self.cluster.extra.append(self.cluster.nodes.pop(0))
            self.cluster.extra[-1].kill()
        with self.change("5 → 3, drained", nodes=3):
            for node in ("2", "3"):
                self.kvctl("node", "drain", node)
        for load in self.loads:
            self.assertIsNone(load.poll(), "the load ended early")
            load.send_signal(signal.SIGINT)
        for load in self.loads:
            errors = load.communicate(timeout=PATIENCE_S)[1]
            self.assertEqual(load.returncode, DONE, errors.decode())
        self.report_latency(history, windows)
        for name in ("raft", "quorum"):
            written = outcomes(os.path.join(self.cluster.folder, name))
            self.assertGreater(len(written["acknowledged"]), 500)
            check_stored(self, written, self.cluster.export(name))
            self.assertEqual(self.kvctl("count", name + "-ballast")["count"], BALLAST)


if __name__ == "__main__":
    cluster.main()
