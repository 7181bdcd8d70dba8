"""A subscriber gets each message once and in order, whatever happens to the other nodes, or else it is closed."""

import concurrent.futures
import contextlib
import tempfile
import threading

import cluster
import resp_client
import served
from cluster import DONE, PATIENCE_S

CHANNELS = (b"a", b"b", b"c", b"d")  # a cluster of four partitions has one in each
ROUNDS_MAX = 1_000_000


def metric(node, name):
    return sum(float(line.split()[-1]) for line in node.get("/metrics")[1].splitlines() if line.startswith(name))


class PublishSubscribeTest(cluster.ClusterTest):

    def start(self, count, *settings, replicas=3):
        self.nodes = self.new_cluster(count)
        self.nodes.enable_resp()
        self.nodes.start_and_init(*served.FLAGS)
        self.nodes.create_keyspace("redis", "--scripts", "on", *settings, replicas=replicas)
        self.ids = served.ids_of(self.nodes)

    def kvctl(self, *words):
        self.assert_code(DONE, self.nodes.kvctl_again(*map(str, words)))

    def connect(self, node):
        return self.enterContext(resp_client.Client(node.resp_port, timeout=PATIENCE_S))

    def subscribe(self, node):
        client = self.connect(node)
        self.assertEqual(client.call("PSUBSCRIBE", "*"), [b"psubscribe", b"*", 1])
        return client

    @contextlib.contextmanager
    def traffic(self, *nodes):
        """Publishes each channel's counter as it rises, and checks it at each node. Yields a wait for more messages."""
        script = "local n = redis.call('incr', KEYS[1]) redis.call('publish', KEYS[1], n) return n"
        subscribers = [self.subscribe(node) for node in nodes]
        stop, done = threading.Event(), [0]

        def run():
            seen = dict.fromkeys(CHANNELS, 0)
            client = self.connect(nodes[0])
            for number in range(ROUNDS_MAX):
                channel = CHANNELS[number % len(CHANNELS)]
                while isinstance(count := client.call("EVAL", script, 1, channel), resp_client.Error):
                    self.assertIn(count.code, ("TRYAGAIN", "UNKNOWN"))
                    self.assertFalse(stop.is_set(), count)
                    client = self.connect(nodes[0])
                for expected in range(seen[channel] + 1, count + 1):
                    for subscriber in subscribers:
                        self.assertEqual(subscriber.read()[2:], [channel, b"%d" % expected])
                seen[channel] = count
                done[0] = number
                if stop.is_set():
                    return

        def wait_for_more():
            wanted = done[0] + 20
            cluster.wait_until(lambda: running.result() if running.done() else done[0] >= wanted, PATIENCE_S, "more")

        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            running = pool.submit(run)
            try:
                wait_for_more()
                yield wait_for_more
                wait_for_more()
            finally:
                stop.set()
            running.result()

    def test_subscribers_outlive_leaders_until_their_node_is_alone(self):
        self.start(4, "--routing", "redis")
        first, second, follower = served.holders_of(self.nodes)
        stranger, = set(self.nodes.nodes) - {first, second, follower}
        with self.traffic(follower, stranger) as wait_for_more:
            for victim in (first, second):
                def leads():
                    self.nodes.kvctl("partition", "transfer-leader", "redis", "0", "--to", str(self.ids[victim]))
                    return served.leader_of(self.nodes) is victim
                cluster.wait_until(leads, PATIENCE_S, "the victim leads")
                victim.kill()
                wait_for_more()
                victim.start(*served.FLAGS)
                victim.wait_ready()
        subscribers = [self.subscribe(node) for node in (follower, stranger)]
        first.kill()
        second.kill()
        for subscriber in subscribers:
            self.assertRaises(ConnectionError, subscriber.read)

    def test_subscribers_follow_the_only_replica(self):
        self.start(3, "--routing", "redis", replicas=1)
        with self.traffic(*self.nodes.nodes) as wait_for_more:
            for _ in range(3):
                source, = served.holders_of(self.nodes)
                target = self.nodes.nodes[self.nodes.nodes.index(source) - 1]
                self.kvctl("partition", "move", "redis", 0, "--from", self.ids[source], "--to", self.ids[target],
                           "--wait")
                wait_for_more()

    def test_repartitioning_and_backups_neither_lose_nor_store_messages(self):
        self.start(3, "--routing", "redis-cluster", "--partitions", "2")
        store = self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-"))
        with self.traffic(*self.nodes.nodes) as wait_for_more:
            for partitions in (4, 1):
                self.kvctl("keyspace", "alter", "redis", "--partitions", partitions, "--wait")
                wait_for_more()
            self.kvctl("backup", "create", store, "redis")
        self.kvctl("restore", store, "--as", "copy")
        client = self.connect(self.nodes.nodes[0])
        client.call("AUTH", "copy", "x")
        cluster.wait_until(lambda: client.call("DBSIZE") == len(CHANNELS), PATIENCE_S, "the copy has only the counters")

    def test_heavy_writes_close_only_who_does_not_read(self):
        self.start(3, "--routing", "redis")
        leader = served.leader_of(self.nodes)
        node = self.nodes.nodes[self.nodes.nodes.index(leader) - 1]
        client, fast, slow = self.connect(leader), self.subscribe(node), self.subscribe(node)
        large = b"x" * 1_000_000
        for _ in range(20):
            client.pipeline([("MULTI",), ("RPUSH", "list", large), ("PUBLISH", "a", ""), ("EXEC",)])
            self.assertEqual([fast.read()[3], slow.read()[3]], [b"", b""])
        self.assertLess(metric(leader, 'quorate_watch_memory_bytes{part="changes"}'), len(large))
        for _ in range(50):
            client.call("PUBLISH", "a", large)
            self.assertTrue(fast.read()[3] == large)
        self.assertRaises(ConnectionError, lambda: [slow.read() for _ in range(50)])
        self.assertEqual(metric(node, 'quorate_resp_subscribers_closed_total{cause="slow"}'), 1)

    def test_quiescence_a_stop_and_a_drop(self):
        self.start(3, "--routing", "redis")
        first, second, _ = self.nodes.nodes
        with self.subscribe(first) as subscriber:
            self.assertEqual(self.connect(first).call("PUBLISH", "a", "1"), 1)
            self.assertEqual(subscriber.read()[3], b"1")
        cluster.wait_until(lambda: metric(first, "quorate_quiet_replicas ") > 0, PATIENCE_S, "the partition is quiet")
        stopped, dropped = self.subscribe(first), self.subscribe(second)
        self.assertEqual(first.stop()[0], 0)
        self.assertRaises(ConnectionError, stopped.read)
        self.kvctl("keyspace", "drop", "redis", "--yes")
        self.assertRaises(ConnectionError, dropped.read)
