"""Server-sent events of three real nodes: a watch goes on at another node without a gap or a repeat."""

import http.client
import json

import cluster
from cluster import PATIENCE_S, wait_until
from http_data_test import Port

KEYS = "/v1/keyspaces/w/keys"
WATCH = "/v1/keyspaces/w/watch"


class Watcher:
    """Takes a message's events when its id has come, as a client must that wants none twice."""

    def __init__(self, query):
        self.query = query
        self.last_id = None
        self.events = []
        self.connection = self.answer = None

    def connect(self, port):
        def served():
            self.close()
            self.connection = http.client.HTTPConnection("127.0.0.1", port.number, timeout=PATIENCE_S)
            self.connection.request("GET", WATCH + self.query,
                                    headers={"Last-Event-ID": self.last_id} if self.last_id else {})
            self.answer = self.connection.getresponse()
            # 501: the nodes have not all told their level yet.
            assert self.answer.status in (200, 501, 503), self.answer.read()
            return self.answer.status == 200
        wait_until(served, PATIENCE_S, "the watch has begun")

    def close(self):
        if self.connection:
            self.connection.close()

    def next_event(self):
        fields = {}
        while line := self.answer.readline().decode().rstrip("\n"):
            name, value = line.split(": ", 1)
            fields[name] = value
        return fields["event"], json.loads(fields["data"]), fields.get("id")

    def read_until(self, condition, port):
        pending = []

        def step():
            kind, data, token = self.next_event()
            if kind == "error":
                # A busy machine may leave the partitions without leaders for a while.
                assert data["error"]["reason"] in ("NO_LEADER", "TOO_STALE"), data
                self.connect(port)
            elif kind != "progress":
                pending.append((kind, data))
            if token:
                self.events += pending
                self.last_id = token
                pending.clear()
            return condition()
        wait_until(lambda: condition() or step(), PATIENCE_S, "the events have come")

    def puts(self):
        return [(data["key"], data["version"]) for kind, data in self.events if kind == "put"]


class WatchHttpTest(cluster.ClusterTest):

    def write(self, port, numbers):
        """[(key, version)]; each key is written once, however often it is tried."""
        written = []
        for number in numbers:
            answers = []

            def settled():
                answers.append(port.put(f"{KEYS}/in/{number}", b"v", "-H", "If-None-Match: *"))
                return answers[-1].status in (201, 412)
            wait_until(settled, PATIENCE_S, "the key is there")
            written.append((f"in/{number}", answers[-1].headers["ETag"].strip('"')))
        return written

    def test_goes_on_at_another_node_after_a_kill_and_after_a_stop(self):
        nodes, ports = self.new_cluster(), [Port() for _ in range(3)]
        for node, port in zip(nodes.nodes, ports):
            node.start("--http-data", port.address)
        for node in nodes.nodes:
            node.wait_up()
        self.assert_code(cluster.DONE, nodes.kvctl_again("init", endpoints=nodes.nodes[:1]))
        for node in nodes.nodes:
            node.wait_ready()
        create = ("keyspace", "create", "w", "--replicas", "3", "--partitions", "4", "--changes", "1h")
        wait_until(lambda: nodes.kvctl_again(*create).code == cluster.DONE, PATIENCE_S, "all nodes have watches")
        nodes.create_keyspace("w", *create[5:])
        [before] = self.write(ports[2], ["before"])
        ports[2].put(f"{KEYS}/out", b"v")

        watcher = Watcher("?prefix=in/&fail_on_gap")
        self.addCleanup(watcher.close)
        watcher.connect(ports[0])
        watcher.read_until(lambda: ("ready", {}) in watcher.events, ports[0])
        self.assertEqual([(kind, data.get("key"), data.get("version")) for kind, data in watcher.events],
                         [("present", *before), ("ready", None, None)])
        written = self.write(ports[2], range(10))
        watcher.read_until(lambda: len(watcher.puts()) >= 5, ports[0])

        nodes.nodes[0].kill()
        written += self.write(ports[2], range(10, 20))
        watcher.connect(ports[1])
        watcher.read_until(lambda: len(watcher.puts()) >= len(written), ports[1])

        nodes.nodes[0].start("--http-data", ports[0].address)
        nodes.nodes[0].wait_ready()
        watcher.connect(ports[1])
        self.assertEqual(nodes.nodes[1].stop()[0], 0)
        while (event := watcher.next_event())[0] == "progress":
            pass
        self.assertIn(event[1]["error"]["reason"], ("SHUTTING_DOWN", "NO_LEADER", "TOO_STALE"))
        written += self.write(ports[2], range(20, 30))
        watcher.connect(ports[0])
        watcher.read_until(lambda: len(watcher.puts()) >= len(written), ports[0])

        self.assertCountEqual(watcher.puts(), written)
        self.assertEqual(len(watcher.events), 2 + len(written))
        for partition in range(4):
            versions = [data["version"] for kind, data in watcher.events[2:] if data["partition"] == partition]
            self.assertEqual(versions, sorted(versions))

    def test_a_client_that_breaks_off_within_the_current_state_is_reset(self):
        nodes, port = self.new_cluster(1), Port()
        nodes.nodes[0].start("--http-data", port.address)
        nodes.nodes[0].wait_up()
        self.assert_code(cluster.DONE, nodes.kvctl_again("init"))
        nodes.nodes[0].wait_ready()
        nodes.create_keyspace("w", "--partitions", "1", replicas=1)
        self.write(port, range(3))
        watcher = Watcher("")
        self.addCleanup(watcher.close)

        def kinds_until(last):
            """Keeps each id at once, as a browser's EventSource does."""
            watcher.connect(port)
            kinds = []
            while last not in kinds:
                kind, _, token = watcher.next_event()
                watcher.last_id = token or watcher.last_id
                kinds.append(kind)
            return [kind for kind in kinds if kind != "progress"]

        self.assertEqual(kinds_until("present"), ["present"])
        self.assert_code(cluster.DONE, nodes.kvctl_again("del", "w", "in/0"))
        self.assertEqual(kinds_until("ready"), ["reset", "present", "present", "ready"])
        self.write(port, [3])
        self.assertEqual(kinds_until("put"), ["put"])


if __name__ == "__main__":
    cluster.main()
