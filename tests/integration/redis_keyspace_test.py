"""Keyspaces with --routing redis, as an operator meets them: rules, rights, backups, moves and reports."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import select
import socket
import ssl
import subprocess
import tempfile
import urllib.parse
from typing import Any

import cluster
import grpc
import plain_grpc
from cluster import DONE, PATIENCE_S, REFUSED, ClusterTest, Result, run, wait_until
from resp_client import Client, Error, Word

KVCTL = os.path.join(cluster.BIN, "kvctl")
NOT_AUTHORISED = 7
HOUR_S = 3600
LONGEST_KEY = "k" * (4096 - 8)


def served(client: Client, *words: Word) -> Any:
    """The reply, once the node knows the keyspace and its leader."""
    replies = []

    def is_served() -> bool:
        replies.append(client.call(*words))
        return not isinstance(replies[-1], Error)

    wait_until(is_served, PATIENCE_S, f"{words} is served")
    return replies[-1]


class RedisKeyspaceTest(ClusterTest):

    def start(self, nodes: int = 1, replicas: int = 1) -> Client:
        self.cluster = self.new_cluster(nodes)
        self.cluster.enable_resp()
        self.cluster.start_and_init()
        self.cluster.create_keyspace("redis", "--routing", "redis", "--scripts", "on", replicas=replicas)
        client = self.enterContext(Client(self.cluster.nodes[0].resp_port))
        served(client, "SET", "lease", "1", "EX", HOUR_S)
        return client

    def kvctl(self, words: str, code: int = DONE, stdin: bytes = b"") -> Result:
        result: Result = self.cluster.kvctl_again(*words.split(), stdin=stdin)
        self.assertEqual(result.code, code, f"{words}: {result}")
        return result

    def assert_lease_runs(self, client: Client) -> None:
        self.assertTrue(HOUR_S / 2 < served(client, "TTL", "lease") <= HOUR_S)

    def test_stats_count_pages_and_scripts_only_as_bytes(self) -> None:
        client = self.start()
        self.cluster.create_keyspace("cache", "--routing", "redis", "--scripts", "on", "--evict", "lru",
                                     "--budget", "64MiB", replicas=1)
        for name in ("redis", "cache"):
            for words in (("AUTH", name, "-"), ("SELECT", 0), ("SET", "lease", 1), ("SCRIPT", "LOAD", "return 1"),
                          ("SELECT", 15), ("RPUSH", "list", *[bytes(100)] * 1000)):
                served(client, *words)
            size, = self.kvctl(f"keyspace stats {name}").json()["keyspaces"]
            self.assertEqual((size["keys"], size["exact"], size["bytes"] > 100_000), (2, True, True))

    def test_the_console_follows_no_redirect_to_an_unannounced_address(self) -> None:
        announced, other = (self.enterContext(socket.create_server(("127.0.0.1", 0))) for _ in range(2))
        nodes = self.new_cluster(1)
        nodes.enable_resp()
        nodes.start_and_init("--advertise-resp", f"127.0.0.1:{announced.getsockname()[1]}")
        nodes.create_keyspace("redis", "--routing", "redis")
        console = self.enterContext(subprocess.Popen(nodes.kvctl_command("console"), stdout=subprocess.PIPE))
        self.addCleanup(console.terminate)
        url = urllib.parse.urlsplit(json.loads(console.stdout.readline())["url"])
        page = self.enterContext(contextlib.closing(http.client.HTTPConnection(url.netloc, timeout=PATIENCE_S)))

        def connects() -> bool:
            page.close()
            page.request("POST", "/api/redis_get", '{"keyspace": "redis", "database": 0, "key_b64": ""}', {
                "Authorization": "Bearer " + url.fragment.removeprefix("token="), "Content-Type": "application/json"})
            return announced in select.select([announced, page.sock], [], [], PATIENCE_S)[0]
        wait_until(connects, PATIENCE_S, "the port is announced")
        with announced.accept()[0] as connection:
            for word, reply in ((b"AUTH", "+OK"), (b"ALL-SLOTS", "+OK"),
                                (b"TYPE", f"-MOVED 0 127.0.0.1:{other.getsockname()[1]}")):
                self.assertIn(word, connection.recv(4096))
                connection.sendall(f"{reply}\r\n".encode())
            self.assertEqual(select.select([other, page.sock], [], [], PATIENCE_S)[0], [page.sock])
        self.assertIn(b"no node announces", page.getresponse().read())

    def test_native_calls_and_other_shapes_are_refused(self) -> None:
        client = self.start()
        self.cluster.create_keyspace("plain", "--partitions", "1", "--scripts", "off")
        for words in ("get redis a", "put redis a 1", "del redis a", "incr redis a", "scan redis", "count redis",
                      "watch redis", "export redis", "lock redis a -- true",
                      *(f"keyspace alter redis {change}" for change in (
                          "--partitions 2", "--replication quorum --yes", "--ttl 1h", "--split-above 1GiB")),
                      "keyspace clone redis wide --partitions 2", "keyspace alter plain --scripts on"):
            self.assertIn("routing = redis", self.kvctl(words, REFUSED).errors, words)
        put = {"op": "put", "key": "a", "value": "1"}
        for words, lines in (("import redis -", [{"key": "a", "value": "1"}]), ("batch redis -", [put]),
                             ("transact -", [{**put, "keyspace": name} for name in ("plain", "redis")])):
            refused = self.kvctl(words, REFUSED, "\n".join(map(json.dumps, lines)).encode())
            self.assertIn("routing = redis", refused.output + refused.errors, words)
        self.kvctl("keyspace alter redis --scripts off --wait")
        self.assertIsInstance(client.call("EVAL", "return 1", 0), Error)

        admin = plain_grpc.messages("admin")
        channel = self.enterContext(grpc.insecure_channel(self.cluster.nodes[0].address, plain_grpc.CHANNEL_OPTIONS))
        for source, routing in (("redis", "ROUTING_TAG"), ("plain", "ROUTING_REDIS")):
            clone = admin.BeginRestoreRequest(name="copy", source="s", clone_of=source, policy={"routing": routing})
            with self.assertRaisesRegex(grpc.RpcError, "from or to redis"):
                channel.unary_unary("/kv.v1.Admin/BeginRestore")(clone.SerializeToString(), PATIENCE_S)

    def test_backups_clones_and_an_undrop_keep_keys_ttls_and_scripts(self) -> None:
        client = self.start()
        store = os.path.join(self.cluster.folder, "backups")
        script = client.call("SCRIPT", "LOAD", "return redis.call('MGET', 'count', 'gone')")
        self.assertEqual(client.pipeline([("MSET", "count", 1, "gone", 1), ("SET", LONGEST_KEY, 1, "EX", 10**11)]),
                         ["OK", "OK"])
        command = self.cluster.kvctl_command("backup", "follow", store, "--interval", "200ms")
        follow = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE))
        self.addCleanup(follow.kill)
        assert follow.stdout is not None
        first = json.loads(follow.stdout.readline())["time"]
        client.pipeline([("INCR", "count"), ("DEL", "gone"), ("EXPIRE", "count", HOUR_S), ("PERSIST", LONGEST_KEY)])

        def snapshots() -> int:
            client.call("INCR", "ticks")  # an idle keyspace gets no snapshots
            return len(list(pathlib.Path(store).glob("*/manifest-*")))

        before = snapshots()
        wait_until(lambda: snapshots() >= before + 2, PATIENCE_S, "a snapshot has begun after the writes")
        follow.kill()
        self.kvctl("keyspace clone redis copy")
        self.kvctl(f"backup verify {store}")
        self.kvctl(f"restore {store} --as wide --partitions 2", REFUSED)
        for words, is_new in (("keyspace undrop redis", True), (f"restore {store} --at {first}", False),
                              (f"restore {store}", True), ("keyspace clone copy redis", True)):
            self.kvctl("keyspace drop redis --yes")
            self.kvctl(words)
            self.assert_lease_runs(client)
            self.assertEqual(client.call("EVALSHA", script, 0), [b"2", None] if is_new else [b"1", b"1"], words)
            self.assertEqual([client.call("TTL", key) > 0 for key in ("count", LONGEST_KEY)], [is_new, not is_new])
            self.assertEqual(client.call("INCR", LONGEST_KEY), 2)

    def test_a_restore_or_clone_of_one_keyspace_can_make_it_a_cache(self) -> None:
        client = self.start()
        client.pipeline([("SET", i, "v" * 1000, "EX", HOUR_S) for i in range(100)])
        store = os.path.join(self.cluster.folder, "backups")
        cache = "--evict lfu --budget 20KiB --evict-only-ttl"
        self.kvctl(f"backup create {store}")
        self.kvctl(f"restore {store} {cache}", cluster.USAGE)
        for name, words in (("a", f"restore {store} redis --as"), ("b", "keyspace clone redis")):
            self.kvctl(f"{words} {name} {cache}")
            policy = self.kvctl(f"keyspace describe {name}").json()
            self.assertEqual((policy["evict"], policy["budget_bytes"], policy["evict_only_ttl"]), ("lfu", 20480, True))
            self.assertEqual(client.call("AUTH", name, "none"), "OK")
            wait_until(lambda: served(client, "DBSIZE") < 25, PATIENCE_S, f"{name} is within its budget")

    def test_it_moves_grows_and_is_recovered(self) -> None:
        client = self.start(5)
        self.kvctl("cluster set --balance off")
        holder = self.kvctl("locate redis a").json()["nodes"][0]
        self.kvctl(f"partition move redis 0 --from {holder} --to {holder % 5 + 1} --wait")
        self.assert_lease_runs(client)
        self.assertIn("without a copy", self.kvctl("keyspace alter redis --partitions 1 --replicas 3", REFUSED).errors)
        self.kvctl("keyspace alter redis --replicas 3 --wait")
        self.assertEqual(client.call("INCR", "lease"), 2)
        self.kvctl(f"health --wait {PATIENCE_S}s")

        wait_until(lambda: len(self.cluster.status()["meta_nodes"]) == 5, PATIENCE_S, "all nodes vote")
        nodes = {each["id"]: node for each in self.cluster.status()["nodes"] for node in self.cluster.nodes
                 if node.address == each["address"]}
        survivor, *lost = self.kvctl("locate redis a").json()["nodes"]
        self.kvctl(f"partition transfer-leader redis 0 --to {survivor}")
        for each in lost:
            nodes[each].kill()
        wait_until(lambda: self.cluster.kvctl("partition", "recover", "redis", "0", "--accept-loss").code == DONE,
                   PATIENCE_S, "the partition is recovered")
        client = self.enterContext(Client(nodes[survivor].resp_port))
        self.assert_lease_runs(client)
        self.assertEqual(client.call("INCR", "lease"), 3)

    def test_top_and_the_audit_log_name_the_users_keys(self) -> None:
        client = self.start()
        self.kvctl("audit redis writes")
        expected = {("read", False), ("[3] written", True)}

        def hot_keys() -> set[tuple[str, bool]]:
            client.pipeline([("GET", "read"), ("SELECT", 3), ("MULTI",), ("SET", "written", "secret"), ("EXEC",),
                             ("SELECT", 0)])
            return {(row["key"], row["writes_per_second"] > 0) for row in self.kvctl("top").json()["keys"]}

        wait_until(lambda: expected <= hot_keys(), PATIENCE_S, "top shows both keys")
        log = pathlib.Path(self.cluster.nodes[0].data_dir, "audit", "data.jsonl")
        wait_until(lambda: log.exists() and b"\n" in log.read_bytes(), PATIENCE_S, "the write is logged")
        self.assertIn({"op": "set", "db": 3, "keys": [{"key": "written"}]},
                      json.loads(log.read_bytes().splitlines()[0])["commands"])
        self.assertNotIn(b"secret", log.read_bytes())


class RedisDemoTest(ClusterTest):

    def demo(self, *words: str) -> str:
        """Starts a demo. Returns its advice, up to the line for redis-cli."""
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-"))
        process = self.enterContext(subprocess.Popen(
            [KVCTL, "demo", "--nodes", "1", *words], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True,
            env={**os.environ, "TMPDIR": self.folder}))
        self.addCleanup(process.terminate)
        advice = ""
        for line in process.stderr or ():
            advice += line
            if "redis-cli" in line:
                return advice
        self.fail(advice)

    def test_two_demos_print_lines_that_work(self) -> None:
        for advice in (self.demo(), self.demo("--secure")):
            flags = dict(re.findall(r"-(p|cacert|cert|key) (\S+)", advice.splitlines()[-1]))
            tls = ssl.create_default_context(cafile=flags["cacert"]) if "--tls" in advice else None
            if tls:
                tls.load_cert_chain(flags["cert"], flags["key"])
            with Client(int(flags["p"]), tls=tls) as client:
                self.assertEqual(client.call("EVAL", "return redis.call('INCR', 'visits')", 0), 1)

    def test_only_an_admin_of_all_turns_scripts_on(self) -> None:
        admin = ["env", *re.findall(r"export (\S+)", self.demo("--secure")), KVCTL, "--timeout", "120s"]
        token, store = (os.path.join(self.folder, name) for name in ("token", "backups"))
        for words in (f"user create anna --save {token}", "grant anna admin redis*", f"backup create {store} redis"):
            self.assert_code(DONE, run([*admin, *words.split()]))
        anna = [*admin, "--token-file", token]
        self.assert_code(DONE, run([*anna, "keyspace", "alter", "redis", "--lease", "on", "--wait"]))
        for words, on in (("keyspace create redis-new --routing redis", "--scripts on"),
                          ("keyspace alter redis-new", "--scripts on"), ("keyspace clone redis redis-clone", ""),
                          (f"restore {store} --as redis-restored", "")):
            refused = run([*anna, *words.split(), *on.split()])
            self.assert_code(NOT_AUTHORISED, refused)
            self.assertIn("--scripts off", refused.errors)
            self.assert_code(DONE, run([*anna, *words.split(), "--scripts", "off"]))
        self.assert_code(DONE, run([*admin, "keyspace", "alter", "redis-new", "--scripts", "on"]))


if __name__ == "__main__":
    cluster.main()
