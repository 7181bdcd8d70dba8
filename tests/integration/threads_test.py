"""A cluster with much going on at the same time: writers, readers, scans, a watch, scrapes, a Redis
cache, keyspaces that come and go, a node that stops and returns. All processes must end as told, by
themselves and with exit code 0.

What it is for is the thread sanitizer: a race ends the process that ran it, and the report is in
its log."""

import concurrent.futures
import os
import subprocess
import threading
import time
import unittest.mock

import cluster
from cluster import DONE, ClusterTest
from resp_client import Client

LOAD_S = 8
CLIENTS = 8


def use_redis_cache(port: int, done: threading.Event) -> int:
    """Returns how many scripts ran. It connects again after each restart."""
    ran = 0
    while not done.wait(0.05):
        try:
            with Client(port) as client:
                for _ in range(5):
                    ran += client.pipeline([
                        *[("SET", f"{port}.{ran}.{i}", bytes(4000), "PX", 500 << i) for i in range(8)],
                        ("WATCH", "n"), ("MULTI",), ("INCR", "n"), ("EXEC",), ("SCAN", 0), ("GET", "n"),
                        ("CLIENT", "LIST"), ("EVAL", "redis.call('INCR', 'n') return 1", 0)])[-1] == 1
                client.send("INCR", "n")  # it leaves before the reply
        except ConnectionError:
            pass
    return ran


class ThreadsTest(ClusterTest):

    def test_much_at_once_and_a_clean_end(self):
        self.much_at_once()

    def test_the_same_with_several_loops_and_no_cache(self):
        self.enterContext(unittest.mock.patch.dict(os.environ, cluster.SEVERAL_LOOPS, KVD_CACHE_BYTES="0"))
        self.much_at_once()

    def much_at_once(self):
        nodes = self.new_cluster()
        nodes.enable_resp()
        nodes.start_and_init()
        nodes.create_keyspace("t")
        nodes.create_keyspace("redis", "--routing", "redis", "--scripts", "on", "--evict", "lru", "--budget", "64KiB")
        pool, done = self.enterContext(concurrent.futures.ThreadPoolExecutor()), threading.Event()
        self.addCleanup(done.set)
        scripts = [pool.submit(use_redis_cache, node.resp_port, done) for node in nodes.nodes]
        watch, events = self.watch(nodes)
        load = subprocess.Popen(
            nodes.kvctl_command("load", "t", "--seconds", str(LOAD_S), "--clients", str(CLIENTS)),
            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        try:
            self.disturb(nodes, time.monotonic() + LOAD_S)
            output, errors = load.communicate(timeout=cluster.PATIENCE_S)
        finally:
            load.kill()
        self.assertEqual(load.returncode, DONE, output[-800:] + errors[-800:])
        self.assertIsNone(watch.poll(), "the watch has ended")
        cluster.wait_until(lambda: os.path.getsize(events) > 1000, cluster.PATIENCE_S, "the watch tells of the load")
        for node in nodes.nodes:
            self.assertIsNone(node.process.poll(), f"{node.name} ended before it was told to")
        for node in nodes.nodes:
            code, seconds = node.stop()
            print(f"{node.name} ended after {seconds:.2f} s")
            self.assertEqual(code, 0)
        done.set()
        self.assertGreater(sum(each.result() for each in scripts), 0)

    def watch(self, nodes):
        """(process, where it writes); it is still open when the nodes stop."""
        path = os.path.join(nodes.folder, "events")
        command = nodes.kvctl_command("watch", "t", output="jsonl", timeout=cluster.PATIENCE_S)
        with open(path, "wb") as events:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=events)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process, path

    def disturb(self, nodes, until):
        rounds = 0
        while time.monotonic() < until or rounds == 0:
            for node in nodes.nodes:
                self.assertEqual(node.get("/metrics")[0], 200)
                self.assert_code(DONE, nodes.kvctl_again("status", endpoints=[node]))
            self.assert_code(DONE, nodes.kvctl_again("scan", "t", "--limit", "50", output="jsonl"))
            # Each restart leaves the counter on the disk.
            self.assert_code(DONE, nodes.kvctl_again("incr", "t", "counter"))
            self.assert_code(DONE, nodes.kvctl_again("keyspace", "create", f"k{rounds}"))
            self.assertIn(nodes.kvctl("keyspace", "drop", f"k{rounds}", "--yes").code, (DONE, cluster.UNKNOWN))
            victim = nodes.nodes[rounds % len(nodes.nodes)]
            code, _ = victim.stop()
            self.assertEqual(code, 0)
            victim.start()
            victim.wait_ready()
            rounds += 1
        print(f"{rounds} rounds")


if __name__ == "__main__":
    cluster.main()
