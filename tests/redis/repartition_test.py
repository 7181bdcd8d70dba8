"""Keyspaces with --routing redis-cluster are repartitioned under clients, backed up, cloned and used as caches."""

import concurrent.futures
import os
import threading
from collections.abc import Callable
from typing import Any

import cluster
import grpc
import plain_grpc
from cluster import DONE, PATIENCE_S, REFUSED, wait_until
from resp_client import Client, Error, Word

HOUR_S = 3600
TAGS = "abcdefgh"
ROUNDS_MAX = 1_000_000
MEMBERS = [f"{i:0100}" for i in range(60)]  # they need several pages
READS: dict[str, tuple[Word, ...]] = {
    "string": ("GET",), "list": ("LRANGE", 0, -1), "hash": ("HGETALL",), "set": ("SMEMBERS",),
    "zset": ("ZRANGE", 0, -1, "WITHSCORES"), "stream": ("XRANGE", "-", "+")}
KEPT = sorted(f"kept:{kind}:{tag}".encode() for kind in READS for tag in TAGS)


class RepartitionTest(cluster.ClusterTest):

    def start(self, nodes: int, *policy: str) -> Client:
        self.cluster = self.new_cluster(nodes)
        self.cluster.enable_resp()
        self.cluster.start_and_init()
        self.cluster.create_keyspace("redis", "--routing", "redis-cluster", "--partitions", "2", *policy)
        return self.connect()

    def connect(self, node: int = 0, keyspace: str = "redis") -> Client:
        client = self.enterContext(Client(self.cluster.nodes[node].resp_port))
        wait_until(lambda: client.call("AUTH", keyspace, "none") == "OK" and isinstance(client.call("DBSIZE"), int),
                   PATIENCE_S, f"{keyspace} is served")
        return client

    def kvctl(self, words: str, code: int = DONE) -> cluster.Result:
        result: cluster.Result = self.cluster.kvctl_again(*words.split())
        self.assertEqual(result.code, code, f"{words}: {result}")
        return result

    def stored_bytes(self) -> int:
        return int(self.kvctl("keyspace stats redis").json()["keyspaces"][0]["bytes"])

    def run_all(self, client: Client, commands: list[tuple[Word, ...]]) -> list[Any]:
        replies = client.pipeline(commands)
        self.assertEqual([reply for reply in replies if isinstance(reply, Error)], [])
        return replies

    def fill(self, client: Client) -> list[Any]:
        pairs = [str(word) for pair in enumerate(MEMBERS) for word in pair]
        for tag in TAGS:
            self.run_all(client, [
                ("SET", f"kept:string:{tag}", tag), ("RPUSH", f"kept:list:{tag}", *MEMBERS),
                ("HSET", f"kept:hash:{tag}", *pairs), ("SADD", f"kept:set:{tag}", *MEMBERS),
                ("ZADD", f"kept:zset:{tag}", *pairs),
                *(("XADD", f"kept:stream:{tag}", "*", "f", member) for member in MEMBERS)])
        self.run_all(client, [("EXPIRE", key, HOUR_S) for key in KEPT[::2]])
        return self.contents(client)

    def contents(self, client: Client) -> list[Any]:
        self.assertEqual(sorted(client.call("KEYS", "kept:*")), KEPT)
        ttls = self.run_all(client, [("TTL", key) for key in KEPT])
        self.assertTrue(all(HOUR_S / 2 < ttl < HOUR_S + PATIENCE_S for ttl in ttls[::2]), ttls)
        self.assertEqual(set(ttls[1::2]), {-1})
        return self.run_all(client, [(read[0], f"kept:{kind}:{tag}", *read[1:])
                                     for kind, read in READS.items() for tag in TAGS])

    def count(self, client: Client, turn: int) -> None:
        self.assertEqual(client.pipeline([("INCR", tag) for tag in TAGS] + [("MGET", *TAGS)]),
                         [turn] * len(TAGS) + [[b"%d" % turn] * len(TAGS)])

    def transact(self, client: Client, turn: int) -> None:
        replies = self.run_all(client, [("MULTI",), ("INCR", "{t}n"), ("RPUSH", "{t}log", turn), ("EXEC",),
                                        ("EVAL", "return redis.call('INCR', KEYS[1])", 1, "scripted")])
        self.assertEqual(replies[-2:], [[turn, turn], turn])

    def expire(self, client: Client, turn: int) -> None:
        self.run_all(client, [("RPUSH", f"brief:{turn}", *MEMBERS[:15]), ("PEXPIRE", f"brief:{turn}", 50),
                              *(("SET", f"{{{tag}}}{turn}", 1, "PX", 50) for tag in TAGS)])

    def repartition(self, client: Client, partitions: int) -> None:
        """A SCAN and a blocked pop begin before the cutover, and end after it."""
        blocked = self.connect(1)
        blocked.send("BLPOP", "jobs", 0)
        cursor, names = client.call("SCAN", 0, "MATCH", "kept:*")
        self.kvctl(f"keyspace alter redis --partitions {partitions} --wait")
        while cursor != b"0":
            cursor, more = client.call("SCAN", cursor, "MATCH", "kept:*", "COUNT", 500)
            names += more
        self.assertEqual(sorted(names), KEPT)
        client.call("RPUSH", "jobs", "job")
        self.assertEqual(blocked.read(), [b"jobs", b"job"])
        place = self.kvctl("locate redis foo").json()
        self.assertEqual((place["slot"], place["partition"]), (12182, 12182 * partitions // 16384))

    def test_clients_notice_no_cutover(self) -> None:
        client = self.start(3, "--scripts", "on")
        before = self.fill(client)
        is_done = threading.Event()

        def repeat(step: Callable[[Client, int], None], own: Client) -> None:
            for turn in range(1, ROUNDS_MAX):
                is_last = is_done.is_set()
                step(own, turn)
                if is_last:
                    return

        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            try:
                loads = [pool.submit(repeat, step, self.connect(node))
                         for node, step in enumerate((self.count, self.transact, self.expire))]
                for partitions in (8, 1, 4):
                    self.repartition(client, partitions)
                    self.assertEqual(self.contents(client), before)
            finally:
                is_done.set()
        for load in loads:
            load.result()
        self.assertEqual(client.pipeline([("FLUSHALL",), ("DBSIZE",), ("RANDOMKEY",)]), ["OK", 0, None])
        wait_until(lambda: self.stored_bytes() == 0, PATIENCE_S, "no page is left")

    def test_restores_and_clones_may_change_the_partitions_but_not_the_routing(self) -> None:
        before = self.fill(self.start(1))
        store = os.path.join(self.cluster.folder, "backups")
        self.kvctl(f"backup create {store}")
        self.kvctl(f"backup verify {store}")
        for words, partitions in ((f"restore {store} --as", 1), (f"restore {store} --as", 8),
                                  ("keyspace clone redis", 4)):
            name = f"copy{partitions}"
            self.kvctl(f"{words} {name} --partitions {partitions}")
            self.assertEqual(self.kvctl(f"keyspace describe {name}").json()["routing"], "redis-cluster")
            client = self.connect(keyspace=name)
            self.assertEqual(self.contents(client), before)
            self.assertEqual(client.call("DBSIZE"), len(KEPT))
            self.assertIn(client.call("RANDOMKEY"), KEPT)
        for words in ("get redis a", "keyspace alter redis --replication quorum --yes",
                      "keyspace alter redis --ttl 1h"):
            self.assertIn("routing = redis-cluster", self.kvctl(words, REFUSED).errors)
        clone = plain_grpc.messages("admin").BeginRestoreRequest(
            name="single", source="s", clone_of="redis", policy={"routing": "ROUTING_REDIS"})
        channel = self.enterContext(grpc.insecure_channel(self.cluster.nodes[0].address, plain_grpc.CHANNEL_OPTIONS))
        with self.assertRaisesRegex(grpc.RpcError, "from or to redis"):
            channel.unary_unary("/kv.v1.Admin/BeginRestore")(clone.SerializeToString(), PATIENCE_S)

    def test_a_cache_keeps_its_budget_and_whole_collections(self) -> None:
        client = self.start(1, "--evict", "lru", "--budget", "512KiB", "--split-above", "1GiB")
        whole = [member.encode() for member in MEMBERS]
        for partitions in (4, 1):
            keys = [f"{partitions}:{i}" for i in range(200)]
            for key in keys:
                if key == keys[150]:
                    self.kvctl(f"keyspace alter redis --partitions {partitions} --wait")
                self.assertEqual(client.call("RPUSH", key, *MEMBERS), len(MEMBERS))
            wait_until(lambda: client.call("DBSIZE") < 90, PATIENCE_S, "the cache is within its budget")
            lists = self.run_all(client, [("LRANGE", key, 0, -1) for key in keys])
            self.assertGreater(lists.count(whole), 30)
            self.assertEqual(lists.count(whole) + lists.count([]), len(keys))
        self.assertEqual(self.kvctl("keyspace describe redis").json()["split_above_bytes"], 1 << 30)
