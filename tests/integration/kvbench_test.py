"""kvbench against a real cluster and its own echo server: that it works, not how fast."""

import json
import os
import re
import subprocess

import cluster
from cluster import DONE, PATIENCE_S, REFUSED, USAGE, ClusterTest, run, wait_until

KVBENCH = os.path.join(cluster.BIN, "kvbench")
KEYS = 200


class KvbenchTest(ClusterTest):

    @classmethod
    def setUpClass(cls):
        cls.cluster = cluster.Cluster(3)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.start_and_init()
        cls.cluster.create_keyspace("bench")

    def kvbench(self, *words):
        return run([KVBENCH, *words, "--output", "json"])

    def on_quorate(self, command, *words, keys=KEYS):
        endpoints = ",".join(node.address for node in self.cluster.nodes)
        return self.kvbench(command, "--target", "quorate", "--endpoints", endpoints, "--keys",
                            str(keys), *words)

    def short_run(self, operation, *words, keys=KEYS):
        pids = ",".join(str(node.process.pid) for node in self.cluster.nodes)
        results = []

        def runs():
            results.append(self.on_quorate("run", "--operation", operation, "--warm-up", "0.2",
                                           "--seconds", "1", "--clients", "8", "--server-pids",
                                           pids, *words, keys=keys))
            return results[-1].code == DONE and results[-1].json()["failures"] == 0
        # A node on a busy machine may lose its leaderships for a while, and then requests fail.
        wait_until(runs, PATIENCE_S, "a run without failures")
        figures = results[-1].json()
        self.assertGreater(figures["operations"], 0)
        self.assertGreater(figures["server_cpu_us"], 0)
        self.assertGreater(figures["client_cpu_us"], 0)
        self.assertLessEqual(figures["p50_us"], figures["p99_us"])
        self.assertLessEqual(figures["p99_us"], figures["max_us"])
        return figures

    def test_load_writes_every_key_and_runs_read_and_write_them(self):
        def loads():
            loaded = self.on_quorate("load", "--value-bytes", "7")
            return loaded.code == DONE and loaded.json()["operations"] == KEYS
        wait_until(loads, PATIENCE_S, "all keys are written")
        keys = {f"key-{number:012}" for number in range(KEYS)}
        self.assertEqual(self.cluster.export("bench"), {key: "v" * 7 for key in keys})

        self.assertEqual(self.short_run("get", "--connections", "2")["operation"], "get")
        self.short_run("put", "--value-bytes", "9")
        stored = self.cluster.export("bench")
        self.assertEqual(set(stored), keys)
        self.assertIn("v" * 9, stored.values())

    def test_with_passed_another_node_is_asked(self):
        def passed():
            return sum(float(line.split()[-1]) for node in self.cluster.nodes
                       for line in node.get("/metrics")[1].splitlines()
                       if line.startswith("quorate_requests_passed_total"))

        def nearly_all_are_passed():
            before = passed()
            loaded = self.on_quorate("load", "--passed")
            return loaded.code == DONE and passed() - before > 0.9 * KEYS
        wait_until(nearly_all_are_passed, PATIENCE_S, "the puts are passed on")

    def test_what_is_put_with_a_ttl_expires(self):
        self.cluster.create_keyspace("brief", "--partitions", "1")
        wait_until(lambda: self.on_quorate("load", "--keyspace", "brief", "--ttl", "1ms").code == DONE,
                   PATIENCE_S, "all keys are written")
        wait_until(lambda: not self.cluster.export("brief"), PATIENCE_S, "all keys are gone")

    def test_watchers_hear_of_the_puts(self):
        self.cluster.create_keyspace("watched", "--partitions", "1")

        def heard(watchers, watch):
            figures = self.short_run("put", "--keyspace", "watched", "--watchers", str(watchers), "--watch", watch)
            self.assertGreater(figures["server_memory_bytes"], 0)
            self.assertLessEqual(figures["event_p50_us"], figures["event_p99_us"])
            # Not all are early, so events are paired with their writes.
            return figures["events"] > figures["events_early"] and round(figures["events"] / figures["operations"])
        wait_until(lambda: heard(3, "all") == 3, PATIENCE_S, "each put is three events")
        wait_until(lambda: heard(KEYS, "own") == 1, PATIENCE_S, "each put is one event")
        result = self.on_quorate("run", "--operation", "put", "--watchers", "1")
        self.assert_code(REFUSED, result)
        self.assertIn("one partition", result.errors)

    def test_random_values_differ(self):
        self.cluster.create_keyspace("random", "--partitions", "1")
        self.assert_code(DONE, self.on_quorate("load", "--keyspace", "random", "--random-values"))
        values = set(self.cluster.export("random").values())
        self.assertEqual(len(values), KEYS)
        self.assertEqual(set("".join(values)), set("0123456789abcdef"))

    def test_each_workload_runs_and_only_d_and_e_add_keys(self):
        self.cluster.create_keyspace("mixed")
        self.assert_code(DONE, self.on_quorate("load", "--keyspace", "mixed"))
        for operation in ("conditional-put", *(f"ycsb-{letter}" for letter in "abcfde")):
            figures = self.short_run(operation, "--keyspace", "mixed", "--pipeline")
            self.assertEqual(figures["operation"], operation)
            self.assertEqual(len(self.cluster.export("mixed")) > KEYS, operation in ("ycsb-d", "ycsb-e"), operation)

    def test_increments_count(self):
        self.cluster.create_keyspace("counters")
        self.assert_code(DONE, self.on_quorate("load", "--keyspace", "counters", "--operation", "increment"))
        self.assertEqual(list(self.cluster.export("counters").values()), ["1"] * KEYS)
        figures = self.short_run("increment", "--keyspace", "counters")
        self.assertGreaterEqual(sum(map(int, self.cluster.export("counters").values())), KEYS + figures["operations"])

    def test_a_transaction_writes_two_keys(self):
        self.cluster.create_keyspace("pairs", "--partitions", "2")
        # One is due within the run.
        self.assert_code(DONE, self.on_quorate("run", "--operation", "transaction", "--keyspace", "pairs", "--rate", "1",
                                               "--warm-up", "0", "--seconds", "0.9"))
        self.assertEqual(len(self.cluster.export("pairs")), 2)

    def test_transfers_start_again_after_a_conflict(self):
        self.cluster.create_keyspace("accounts")
        self.assert_code(DONE, self.on_quorate("load", "--keyspace", "accounts"))
        # All eight clients want the same two accounts, so most attempts find them changed.
        figures = self.short_run("transfer", "--keyspace", "accounts", "--pipeline", "--value-bytes", "9", keys=2)
        self.assertGreater(figures["attempts_again"], figures["operations"])
        self.assertEqual(list(self.cluster.export("accounts").values()).count("v" * 9), 2)

    def test_reading_what_was_never_loaded_fails(self):
        self.cluster.create_keyspace("empty")
        result = self.on_quorate("run", "--operation", "get", "--keyspace", "empty", "--warm-up",
                                 "0", "--seconds", "0.2")
        self.assert_code(REFUSED, result)
        self.assertIn("0 done", result.errors)

    def test_a_key_with_too_many_siblings_is_not_tried_again(self):
        self.cluster.create_keyspace("carts", "--replication", "quorum", "--conflict", "siblings", replicas=1)
        for _ in range(32):
            self.assert_code(DONE, self.cluster.kvctl_again("put", "carts", f"key-{0:012}", "v"))
        result = self.on_quorate("load", "--keyspace", "carts", keys=1)
        self.assert_code(REFUSED, result)
        self.assertIn("too many concurrent values", result.errors)
        self.assertEqual(result.json()["attempts_again"], 0)

    def test_missing_keyspace_and_wrong_lines(self):
        result = self.on_quorate("load", "--keyspace", "nowhere")
        self.assert_code(REFUSED, result)
        self.assertIn("no keyspace 'nowhere'", result.errors)
        self.assert_code(USAGE, self.on_quorate("run"))

    def test_echo(self):
        with subprocess.Popen([KVBENCH, "echo-server"], stdout=subprocess.PIPE) as server:
            try:
                port = re.fullmatch(rb"listening on port (\d+)\n", server.stdout.readline())[1]
                result = self.kvbench("run", "--target", "echo", "--operation", "get",
                                      "--endpoints", f"127.0.0.1:{port.decode()}", "--warm-up",
                                      "0.1", "--seconds", "0.5", "--server-pids", str(server.pid))
            finally:
                server.terminate()
            self.assertEqual(server.wait(timeout=PATIENCE_S), 0)
        self.assert_code(DONE, result)
        self.assertGreater(result.json()["operations"], 0)


if __name__ == "__main__":
    cluster.main()
