"""Today's kvd starts a copy of the cluster that 0.3.0 left with a lagging follower (golden_cluster.py)."""

import json
import shutil
import urllib.request

import cluster
from cluster import DONE, PATIENCE_S, REQUEST_S, until_served, wait_until
from golden_cluster import LAGGING_ID, changes_of, wait_for_equal_replicas
from golden_directory import answer_of, in_days, metric_in
from golden_directory_test import FORMATS, GoldenTest

GOLDEN = FORMATS / "v0.3.0" / "cluster"


class GoldenClusterTest(GoldenTest):

    def setUp(self):
        self.recorded = json.loads((GOLDEN / "recorded.json").read_bytes())
        # The nodes get new addresses, and find each other through --join. Their ids are their places in the list.
        self.cluster = self.new_cluster(3)
        shutil.unpack_archive(GOLDEN / "nodes.tar.xz", self.cluster.folder)
        *self.others, self.lagging = self.cluster.nodes
        self.data_ports = dict(zip(self.cluster.nodes, cluster.free_ports(3)))

    def start(self, *nodes):
        for node in nodes:
            node.start("--http-data", f"{node.host}:{self.data_ports[node]}")

    def ask(self, command, **options):
        return answer_of(self.cluster.kvctl_again(*command.split(), output="jsonl", **options))

    def total(self, metric):
        return sum(metric_in(node.get("/metrics")[1], metric) for node in self.cluster.nodes)

    def wait_ready(self, nodes):
        for node in nodes:
            node.wait_ready()

    def assert_answers_are_those_of_the_release(self):
        for keyspace, records in self.recorded["raft"].items():
            self.assert_same(in_days(self.ask(f"scan {keyspace} --ttl")), records, keyspace)
        for question, recorded in self.recorded["answers"].items():
            # A change of a policy has waited for the follower, and now takes its further steps.
            self.assert_same(self.ask(question), recorded, question, ignored=("policy_epoch",))

    def assert_each_replica_has(self, keyspace, records):
        """kvctl would choose the replica, but a node's HTTP port reads its own."""
        for node, port in self.data_ports.items():
            url = f"http://{node.host}:{port}/v1/keyspaces/{keyspace}/keys?read=any&timeout={REQUEST_S}s"
            with urllib.request.urlopen(url, timeout=PATIENCE_S) as answer:
                self.assert_same(in_days([json.loads(line) for line in answer]), records, f"{keyspace} on {node.name}")

    def let_the_follower_lead_the_meta_group(self):
        """Of the two nodes that then run, only it has the last change."""
        first, second = self.others
        first.stop()
        self.ask("cluster set --balance off", endpoints=[second, self.lagging])
        second.kill()
        self.start(first)
        wait_until(lambda: self.cluster.status(self.lagging)["meta_leader"] == LAGGING_ID, PATIENCE_S, "it leads")

    def test_the_follower_makes_of_old_entries_what_the_release_did(self):
        self.start(*self.cluster.nodes)
        self.wait_ready(self.cluster.nodes)
        for keyspace, records in self.recorded["raft"].items():
            wait_for_equal_replicas(self.cluster, keyspace)
            self.assert_each_replica_has(keyspace, records)
        self.assertEqual(self.total("quorate_snapshots_installed_total"), 0, "the follower must apply the entries")
        wait_until(lambda: self.total("quorate_hints_brought_total") and not self.total("quorate_hints"), PATIENCE_S,
                   "the hints are delivered")
        wait_for_equal_replicas(self.cluster, "carts")

        # No checksum covers the request ids, the kept changes and the cluster state, so the follower must serve them.
        self.let_the_follower_lead_the_meta_group()
        self.start(self.others[1])
        self.wait_ready(self.cluster.nodes)
        for keyspace in self.recorded["raft"]:
            for partition in self.ask(f"partition list {keyspace}"):
                self.ask(f"partition transfer-leader {keyspace} {partition['partition']} --to {LAGGING_ID}")
        self.assert_retries_get_their_answers(self.cluster, self.recorded["requests"])
        self.assertEqual(changes_of(self.cluster, GOLDEN), self.recorded["changes"])
        self.assert_answers_are_those_of_the_release()

    def start_two_that_refuse(self):
        """They have a majority of every raft group, but the third node might still be started with 0.3.0."""
        def is_refused_for_the_follower(command):
            result = self.cluster.kvctl(*command.split(), endpoints=self.others, timeout=2)
            self.assertNotEqual(result.code, DONE, result)
            error = json.loads(result.errors)["error"]
            self.assertEqual(error["outcome"], "not-done", result)
            return f"node {LAGGING_ID}" in error["message"] and "0.4.0" in error["message"]

        self.start(*self.others)
        for command in ("get orders old", "put orders refused value"):
            wait_until(lambda: is_refused_for_the_follower(command), PATIENCE_S, f"{command} names the missing node")
        for node in self.others:
            # Their quorum replicas wait for the third node too, so only the reason shows the rule.
            wait_until(lambda: "0.4.0" in node.get("/readyz")[1], PATIENCE_S, f"{node.name} says why it is not ready")
            self.assertFalse(node.is_ready(), node.name)

    def assert_serves(self, nodes):
        self.wait_ready(nodes)
        self.assert_answers_are_those_of_the_release()
        self.ask("put orders new value")
        self.assertEqual(self.ask("get orders new")[0]["value"], "value")

    def test_two_nodes_serve_only_once_the_third_is_removed(self):
        self.start_two_that_refuse()
        # It is refused until the others have taken the node for dead.
        removal = until_served(lambda: self.cluster.kvctl("node", "remove", str(LAGGING_ID), "--yes"), PATIENCE_S,
                               again=range(1, 256))
        self.assert_code(DONE, removal)
        self.assert_serves(self.others)

    def test_two_nodes_serve_only_once_the_third_is_started(self):
        self.start_two_that_refuse()
        self.start(self.lagging)
        self.assert_serves(self.cluster.nodes)


if __name__ == "__main__":
    cluster.main()
