"""Cache keyspaces on real nodes, for native and Redis clients."""

import json
from typing import Any

import cluster
from cluster import DONE, PATIENCE_S, REFUSED, ClusterTest, Result, wait_until
from resp_client import Client, Error

BUDGET = 256 << 10
VALUE = "v" * 1000


class CacheTest(ClusterTest):

    def start(self, name: str, flags: str, nodes: int = 1) -> Client:
        self.cluster = self.new_cluster(nodes)
        self.cluster.enable_resp()
        self.cluster.start_and_init()
        self.cluster.create_keyspace(name, "--budget", "256KiB", *flags.split(), replicas=nodes)
        return self.enterContext(Client(self.cluster.nodes[-1].resp_port))

    def kvctl(self, words: str, code: int = DONE, **options: Any) -> Result:
        result: Result = self.cluster.kvctl_again(*words.split(), **options)
        self.assertEqual(result.code, code, f"{words}: {result}")
        return result

    def stats_within(self, name: str, budget: int) -> Any:
        def stats() -> Any:
            return self.kvctl(f"keyspace stats {name}").json()["keyspaces"][0]

        wait_until(lambda: stats()["bytes"] <= budget, PATIENCE_S, "the cache is within its budget")
        return stats()

    def test_a_native_cache_keeps_its_budget_and_reports_its_hit_rate(self) -> None:
        self.start("pages", "--evict lfu --partitions 2")
        lines = "\n".join(json.dumps({"key": f"k{i}", "value": VALUE}) for i in range(2000))
        self.kvctl("import pages -", stdin=lines.encode())
        self.assertGreater(self.stats_within("pages", BUDGET)["bytes"], BUDGET * 0.9)
        self.kvctl("keyspace alter pages --budget 64KiB --wait")
        self.assertIsNone(self.stats_within("pages", 64 << 10)["hit_rate"])
        self.kvctl("keyspace alter pages --budget 10GiB --wait")
        self.kvctl("put pages new 1")
        for key in ("new", "new", "new", "absent"):
            self.cluster.kvctl("get", "pages", key)
        stats = self.stats_within("pages", BUDGET)
        self.assertEqual((stats["hit_rate"], stats["budget_bytes"]), (0.75, 10 << 30))
        self.assertEqual(stats["keys"] + stats["evictions"], 2001)
        self.cluster.create_keyspace("plain", "--partitions", "1")
        self.assertIn("75.0%", self.kvctl("keyspace stats", output="table").output)
        self.assertIn("least frequently", self.kvctl("keyspace describe pages", output="table").output)
        self.assertIn('quorate_cache_hits_total{keyspace="pages"} 3', self.cluster.nodes[0].get("/metrics")[1])
        for words, why in (("create x --evict lru", "needs a budget"), ("alter pages --budget 0", "needs a budget"),
                           ("alter plain --budget 1GiB", "is for caches"),
                           ("create x --evict-only-ttl", "is for caches"),
                           ("create x --evict lru --budget 1GiB --replication quorum", "undo evictions")):
            self.assertIn(why, self.kvctl(f"keyspace {words}", REFUSED).errors)

    def test_a_value_that_could_not_stay_is_refused_and_evicts_nothing(self) -> None:
        client = self.start("redis", "--evict lru --routing redis")
        wait_until(lambda: client.call("SET", "small", "1") == "OK", PATIENCE_S, "the keyspace is served")
        self.assertIn("exceeds maximum allowed size", str(client.call("SET", "large", "v" * BUDGET)))
        self.assertEqual(client.call("SET", "large", "v" * (BUDGET * 8 // 10)), "OK")
        self.assertEqual(client.call("EXISTS", "small", "large"), 2)
        self.cluster.create_keyspace("pages", "--evict", "lru", "--budget", "16KiB", "--partitions", "16", replicas=1)
        self.assertIn("raise --budget", self.kvctl(f"put pages large {VALUE}", REFUSED).errors)
        self.kvctl(f"put pages large {VALUE[:900]}")

    def test_a_redis_cache_keeps_hot_keys_and_scripts(self) -> None:
        client = self.start("redis", "--evict lru --routing redis --scripts on", nodes=3)
        wait_until(lambda: client.call("SET", "hot", "1") == "OK", PATIENCE_S, "the keyspace is served")
        script = client.call("SCRIPT", "LOAD", "return 7")
        for start in range(0, 2000, 20):
            client.pipeline([("SET", f"k{i}", VALUE, "EX", 3600) for i in range(start, start + 20)])
            self.assertEqual(client.call("MGET", "hot", "absent"), [b"1", None])
        stats = self.stats_within("redis", BUDGET)
        self.assertEqual(stats["hit_rate"], 0.5)
        self.assertGreater(stats["evictions"], 1500)
        for i in range(50):
            self.assertEqual(client.call("EVAL", f"return {i} -- {VALUE * 10}", 0), i)
        self.stats_within("redis", BUDGET)
        self.assertEqual(client.call("EVALSHA", script, 0), 7)

    def test_a_redis_cache_that_may_evict_nothing_refuses_only_new_data(self) -> None:
        client = self.start("redis", "--evict lru --routing redis --evict-only-ttl")
        wait_until(lambda: client.call("SETEX", "volatile", 3600, "1") == "OK", PATIENCE_S, "the keyspace is served")
        replies = [client.call("SET", f"k{i}", VALUE * 10) for i in range(27)]
        # An eviction that ended only above 110 % would let one more write in.
        wait_until(lambda: self.stats_within("redis", 2 * BUDGET)["evictions"] == 1, PATIENCE_S, "one key is evicted")
        replies += [client.call("SET", f"k{i}", VALUE * 10) for i in range(27, 32)]
        self.assertEqual([each.code if isinstance(each, Error) else each for each in replies],
                         ["OK"] * 29 + ["OOM"] * 3)
        self.assertEqual(client.pipeline([("SET", "a", "1"), ("DBSIZE",), ("DEL", "k0")])[1:], [29, 1])
        self.assertEqual(client.call("SET", "a", "1"), "OK")


if __name__ == "__main__":
    cluster.main()
