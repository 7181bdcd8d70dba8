"""kvd --resp over real sockets: other keyspaces, failovers, shutdown, access control and bad clients."""

import concurrent.futures
import contextlib
import re
import resource
import socket
import ssl
import time
from typing import Any

import cluster
from access_test import Secured
from cluster import PATIENCE_S, ClusterTest, wait_until
from resp_client import Client, Error, Word, encode

MEGABYTE = bytes(1_000_000)


def metric(node: cluster.Node, name: str) -> float:
    """Returns the sum of the metric's samples."""
    return sum(map(float, re.findall(rf"^{name}(?:{{.*}})? (\S+)$", node.get("/metrics")[1], re.MULTILINE)))


def codes(replies: list[Any]) -> list[Any]:
    return [reply.code if isinstance(reply, Error) else reply for reply in replies]


def read_to_end(client: Client) -> list[Any]:
    replies = []
    with contextlib.suppress(ConnectionError):
        for _ in range(10_000_000):
            replies.append(client.read())
    return replies


class Served(ClusterTest):
    def start(self, nodes: int, *flags: str) -> None:
        self.cluster = self.new_cluster(nodes)
        self.cluster.enable_resp()
        self.cluster.start_and_init(*flags)
        self.cluster.create_keyspace("redis", "--routing", "redis")
        self.node = self.cluster.nodes[0]

    def connect(self, keyspace: str = "default", node: cluster.Node | None = None) -> Client:
        client = self.enterContext(Client((node or self.node).resp_port))
        self.assertEqual(client.call("AUTH", keyspace, "any"), "OK")
        wait_until(lambda: codes([client.call("GET", "ready")]) != ["TRYAGAIN"], PATIENCE_S, "it serves")
        return client


class ThreeNodesTest(Served):
    def check(self, client: Client, *steps: tuple[str, Any]) -> None:
        self.assertEqual(codes(client.pipeline(line.split() for line, _ in steps)), [reply for _, reply in steps])

    def test_plain_commands_work_on_other_keyspaces(self) -> None:
        self.start(3)
        self.cluster.create_keyspace("raft", "--partitions", "4", "--read", "session")
        self.cluster.create_keyspace("quorum", "--partitions", "4", "--replication", "quorum")
        many = [f"k{i}" for i in range(40)]
        for keyspace in ("raft", "quorum"):
            client = self.connect(keyspace)
            self.check(client, ("set a one", "OK"), ("get a", b"one"), ("setex b 9000 two", "OK"), ("ttl a", -1),
                       ("ttl c", -2), ("exists a a c", 2), ("strlen a", 3), ("type a", "string"), ("append a x", "ERR"),
                       *((f"set {key} {key}", "OK") for key in many))
            self.assertIn(client.call("TTL", "b"), range(8000, 9010))
            self.assertEqual(client.call("MGET", "c", *many), [None, *(key.encode() for key in many)])
            self.assertEqual(client.call("DEL", "b", "b", "c", *many), 41)
            self.assertEqual(self.cluster.export(keyspace), {"a": "one"})
        self.check(self.connect("raft"), ("set a 1 nx", None), ("set n 1 xx", None), ("setnx n 5", 1), ("incr n", 6),
                   ("decrby n 7", -1), ("incr a", "ERR"), ("expire n 9000", 1), ("expire c 1", 0), ("expire n 0", 1),
                   ("get n", None))
        self.assertIn("raft", self.connect("quorum").call("INCR", "n").text)
        self.assertIn("kvctl keyspace create absent --routing redis", self.connect("absent").call("GET", "a").text)

    def leader_of(self, keyspace: str) -> cluster.Node | None:
        leader = self.cluster.kvctl_again("partition", "list", keyspace).json()["partitions"][0]["leader_node"]
        addresses = {node["id"]: node["address"] for node in self.cluster.status()["nodes"]}
        return next((node for node in self.cluster.nodes if node.address == addresses.get(leader)), None)

    def count_while_the_leader_dies(self, keyspace: str) -> None:
        wait_until(lambda: self.leader_of(keyspace), PATIENCE_S, "there is a leader")
        leader = self.leader_of(keyspace) or self.node
        follower = next(node for node in self.cluster.nodes if node is not leader)
        clients = [self.connect(keyspace, follower) for _ in range(8)]
        replies = []
        for turn in range(20):
            begin = time.monotonic()
            for client in clients:
                client.socket.sendall(encode("INCR", "n") * 5)
            for client in clients:
                replies.append(client.read())
                if turn == 10:
                    leader.kill()
                replies += [client.read() for _ in range(4)]
            if any(isinstance(reply, Error) for reply in replies):
                self.assertGreater(time.monotonic() - begin, 4, replies[-40:])
                self.skipTest("the machine is too busy for an election within 5 s")
        self.assertEqual(sorted(replies), list(range(1, 801)))
        leader.start()
        leader.wait_ready()
        self.assertEqual(self.connect(keyspace, leader).call("GET", "n"), b"800")

    def test_a_killed_leader_is_a_pause_and_a_lost_majority_an_error(self) -> None:
        self.start(3)
        self.cluster.create_keyspace("raft", "--partitions", "1")
        self.count_while_the_leader_dies("redis")
        self.count_while_the_leader_dies("raft")
        last = self.leader_of("redis") or self.node
        client = self.connect(node=last)
        for node in set(self.cluster.nodes) - {last}:
            node.kill()
        client.send("INCR", "n")
        client.socket.sendall(encode("SET", "a", MEGABYTE) * 20)  # unread input must not reset the connection
        last.stop()
        self.assertIn(codes(read_to_end(client))[0], ("UNKNOWN", "TRYAGAIN"))


class OneNodeTest(Served):
    def test_sigterm_answers_every_write_that_it_began(self) -> None:
        self.start(1)
        self.connect()  # it stays idle

        def count(client: Client) -> list[Any]:
            replies: list[Any] = []
            deadline = time.monotonic() + PATIENCE_S
            with client, contextlib.suppress(ConnectionError):
                client.socket.sendall(encode("INCR", "n") * 20)
                while time.monotonic() < deadline:
                    client.send("INCR", "n")
                    replies.append(client.read())
            return replies

        with concurrent.futures.ThreadPoolExecutor() as pool:
            counted = pool.map(count, [self.connect() for _ in range(4)])
            wait_until(lambda: metric(self.node, "quorate_resp_commands_total") > 1000, PATIENCE_S, "they count")
            self.assertEqual(self.node.stop()[0], 0)
            replies = codes([reply for each in counted for reply in each])
        self.node.start()
        self.node.wait_ready()
        done = sum(isinstance(reply, int) for reply in replies)
        self.assertIn(int(self.connect().call("GET", "n")) - done, range(replies.count("UNKNOWN") + 1))

    def test_bad_input_gets_an_error_and_a_huge_pipeline_its_replies(self) -> None:
        self.start(1)
        client = self.connect()
        self.assertEqual(client.pipeline([("ECHO", MEGABYTE)] * 40), [MEGABYTE] * 40)
        self.assertEqual(codes(client.pipeline([("SET", "a", MEGABYTE * 30), ("PING",)])), ["ERR", "PONG"])
        client.socket.sendall(b"*2000000000\r\n" + b"$0\r\n\r\n" * 1_000_000)
        self.assertIn("the command exceeds", client.read().text)
        client = self.connect()
        client.socket.sendall(b"incr n\r\n*x\r\n" + MEGABYTE * 10)
        self.assertEqual(read_to_end(client), [1, Error("ERR Protocol error: invalid multibulk length")])
        client = self.connect()
        client.socket.sendall(b"incr n\nkeys *\nincr n\n")
        client.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(read_to_end(client), [2, [b"n"], 3])

    def test_clients_that_never_read_or_never_finish_give_way(self) -> None:
        self.start(1, "--memory-limit-bytes", "768MiB", "--cache-bytes", "32MiB")  # buffers of 48 MiB
        good, endless = self.connect(), self.connect()
        self.assertEqual(good.call("SET", "large", MEGABYTE), "OK")
        self.assertEqual(good.call("MGET", *["large"] * 15), [MEGABYTE] * 15)
        endless.socket.sendall(encode("ECHO", MEGABYTE) * 100)
        self.assertEqual(codes(read_to_end(endless))[-1], "OOM")
        for client in [self.connect() for _ in range(6)]:
            client.socket.sendall(b"*1\r\n$16000000\r\n" + MEGABYTE * 15)
        wait_until(lambda: metric(self.node, "quorate_resp_connections_dropped_total") >= 4, PATIENCE_S, "three end")
        dropped = metric(self.node, "quorate_resp_connections_dropped_total")
        for client in [self.connect() for _ in range(6)]:
            client.socket.sendall(encode("MGET", *["large"] * 15) * 100)
        wait_until(lambda: metric(self.node, "quorate_resp_connections_dropped_total") > dropped, PATIENCE_S, "more")
        self.assertLess(metric(self.node, "quorate_resp_buffered_bytes"), 97 << 20)
        self.assertEqual(good.call("INCR", "n"), 1)

    def test_kept_messages_and_scripts_give_way_to_writes(self) -> None:
        self.start(1, "--memory-limit-bytes", "256MiB")
        for number in range(14):  # together they would keep more than the limit
            self.cluster.create_keyspace(f"k{number}", "--routing", "redis", "--scripts", "on")
            client = self.connect(f"k{number}")
            for script in range(14):
                self.call_until_done(client, "EVAL", f"return #'{script}{'x' * 900_000}'", 0)
            for _ in range(5):
                self.call_until_done(client, "PUBLISH", "news", MEGABYTE)
        self.assertLess(metric(self.node, "quorate_watch_memory_bytes"), 33 << 20)

    def call_until_done(self, client: Client, *command: Any) -> None:
        wait_until(lambda: not isinstance(client.call(*command), Error), PATIENCE_S, "the node takes writes")

    def test_ten_thousand_connections_are_served_and_the_next_is_told(self) -> None:
        files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        self.start(1)
        most = int(self.connect().call("CONFIG", "GET", "maxclients")[1])
        self.assertTrue(most == 10_000 or files < 20_000, most)
        before = metric(self.node, "process_resident_memory_bytes")
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(Client(self.node.resp_port)) for _ in range(most)]
            self.assertEqual(clients.pop().read(), Error("ERR max number of clients reached"))
            for client in clients:
                client.send("INCR", "n")
            self.assertEqual({client.read() for client in clients}, set(range(1, most)))
            self.assertLess(metric(self.node, "process_resident_memory_bytes") - before, 200 << 20)
        wait_until(lambda: metric(self.node, "quorate_resp_connections") == 1, PATIENCE_S, "they are closed")


class AccessTest(Secured):
    def new_cluster(self, nodes: int = 3) -> Any:
        made = super().new_cluster(nodes)
        made.enable_resp()
        return made

    def setUp(self) -> None:
        self.start(1)
        self.admin("keyspace", "create", "redis", "--routing", "redis", "--replicas", "1")

    def connect(self, certificate: str = "") -> Client:
        context = ssl.create_default_context(cafile=self.certs.ca)
        if certificate:
            context.load_cert_chain(self.certs.path(certificate + ".crt"), self.certs.path(certificate + ".key"))
        return self.enterContext(Client(self.node.resp_port, tls=context))

    def test_tokens_certificates_grants_and_audit(self) -> None:
        self.add_user("shop", ("write", "redis"), ("read", "k"))
        self.admin("audit", "redis", "writes")
        client = self.connect()
        self.assertEqual(client.call("PING"), "PONG")
        self.admin("auth", "enable")
        self.assertIn("requires TLS", self.enterContext(Client(self.node.resp_port)).call("PING").text)
        token = self.token("shop")
        self.assertEqual(codes(client.pipeline([("INFO",), ("GET", "a"), ("HELLO", 3), ("AUTH", "wrong"),
                                                ("AUTH", token), ("SET", "a", MEGABYTE), *[("GET", "a")] * 20])),
                         ["NOAUTH", "NOAUTH", "NOAUTH", "WRONGPASS", "OK", "OK", *[MEGABYTE] * 20])
        self.audit("data", {"call": "Execute", "user": "shop", "outcome": "done"})
        self.audit("refused", {"call": "AUTH", "reason": "NO_NAME"})
        self.admin("grant", "shop", "read", "redis")
        self.assertEqual(codes(client.pipeline([("DEL", "a"), ("EXISTS", "a")])), ["NOPERM", 1])
        self.assertEqual(client.call("HELLO", 3, "AUTH", "k", token)[b"proto"], 3)
        self.assertEqual(codes(client.pipeline([("DEL", "a"), ("GET", "a")])), ["NOPERM", b"1"])
        self.assertEqual(self.connect("admin").pipeline([("DEL", "a"), ("AUTH", "k", "any"), ("GET", "a"),
                                                         ("CLIENT", "KILL", "TYPE", "normal")]), [1, "OK", b"1", 0])
        self.assertEqual(codes(client.pipeline([("RESET",), ("PING",)])), ["RESET", "NOAUTH"])
        self.assertIn("no such user", self.connect("anna").call("PING").text)
        self.assertIn("unauthenticated bulk length", client.call("AUTH", MEGABYTE).text)

    def test_a_rate_quota_slows_and_a_full_keyspace_allows_deletes(self) -> None:
        client = self.connect()
        self.admin("quota", "set", "redis", "--operations", "100", "--stored", "100KB")
        begin = time.monotonic()
        self.assertEqual(client.pipeline([("INCR", "n")] * 250), list(range(1, 251)))
        self.assertGreater(time.monotonic() - begin, 1)
        self.assertEqual(client.call("SET", "large", MEGABYTE), "OK")
        wait_until(lambda: client.call("SET", "a", 1) != "OK", PATIENCE_S, "it is full")
        commands: list[tuple[Word, ...]] = [("INCR", "n"), ("GET", "n"), ("DEL", "large")]
        self.assertEqual(codes(client.pipeline(commands)), ["OOM", b"250", 1])


if __name__ == "__main__":
    cluster.main()
