"""The keyspaces of docs/operating/regions.md on `kvctl demo --regions`, through kvctl, HTTP and the libraries."""

import json
import os
import subprocess
import urllib.error
import urllib.request

import cluster
import libraries
from cluster import CANNOT_SERVE, DONE, PATIENCE_S, REFUSED, ClusterTest, run, wait_until

KVCTL = os.path.join(cluster.BIN, "kvctl")
REGIONS = ("eu", "us", "ap")

PYTHON = """
import os, quorate
with quorate.connect(os.environ["KVCTL_ENDPOINTS"], region="us", timeout=100) as client:
    client.create_keyspace("py", partitions=1, replication="quorum", regions={"ap": 2, "us": 2}, conflict="siblings",
                           read_quorum="local", write_quorum="local")
    keys = client.keyspace("py")
    keys.put("k", "v")
    print(keys.read("k").receipt.region, keys.delete_prefix("k"))
"""
NODE = """
const client = require(process.argv[1]).connect(process.env.KVCTL_ENDPOINTS, { region: "us", timeoutMs: 100_000 });
(async () => {
  await require("node:assert").rejects(client.createKeyspace("js", { regions: { eu: 2, 1: 1 } }), /must be a Map/);
  await client.createKeyspace("map", { partitions: 1, regions: new Map([["us", 1], ["ap", 2]]) });
  await client.createKeyspace("js", { partitions: 1, replication: "quorum", regions: { ap: 2, us: 2 },
                                      conflict: "siblings", readQuorum: "local", writeQuorum: "local" });
  const keys = client.keyspace("js");
  await keys.put("k", "v");
  console.log((await keys.read("k")).receipt.region, await keys.deletePrefix("k"));
})();
"""


class RegionsTest(ClusterTest):

    @classmethod
    def setUpClass(cls):
        demo = subprocess.Popen([KVCTL, "demo", "--regions", "--output", "jsonl"], stdout=subprocess.PIPE,
                                env={**os.environ, "KVCTL_TIMEOUT": "100s"})
        cls.enterClassContext(demo)
        cls.addClassCleanup(demo.terminate)
        cls.ready = json.loads(demo.stdout.readline())
        cls.endpoints = ",".join(cls.ready["endpoints"])

    def kvctl(self, *words, code=DONE, node=None):
        result = run([KVCTL, "--endpoints", node or self.endpoints, "--timeout", "100s", "--output", "json", *words])
        self.assert_code(code, result)
        return result.json()

    def test_describe_and_what_if_say_what_a_region_pays_and_what_its_loss_costs(self):
        def outlooks():
            return {each["region"]: each for each in self.kvctl("keyspace", "describe", "orders")["by_region"]}

        wait_until(lambda: (outlooks()["ap"]["write_ms"] or 0) >= 150, PATIENCE_S, "the round trips are measured")
        self.assertEqual({name: (each["read_ms"], each["loss_stops_writes"], each["loss_loses_writes"])
                          for name, each in outlooks().items()},
                         {"eu": (0, True, True), "us": (0, False, False), "ap": (0, False, False)})
        lost = {each["name"]: (each["writable"], each["may_lose_writes"], each["stopped_regions"])
                for each in self.kvctl("what-if", "lose", "region=eu", code=CANNOT_SERVE)["keyspaces"]}
        self.assertEqual([lost[name] for name in ("users", "orders", "carts")],
                         [(4, 0, []), (0, 4, []), (4, 4, ["eu"])])

    def test_regions_change_online(self):
        def placement(name, node):
            replicas = self.kvctl("partition", "describe", name, "0", node=node)["replicas"]
            return (self.kvctl("keyspace", "describe", name, node=node)["regions"],
                    [REGIONS[(each["node"] - 1) % 3] for each in replicas])

        for name, words in (("moved", ()), ("copied", ("--replication", "quorum"))):
            self.kvctl("keyspace", "create", name, "--partitions", "1", "--regions", "eu=3", *words)
            self.kvctl("put", name, "k", "v")
            self.kvctl("keyspace", "alter", name, "--regions", "us=2,ap=1", "--home", "ap", "--wait")
            # Each node describes its own copy of the cluster state, and a distant one may not have heard yet.
            self.assertIn(("ap=1,us=2", ["ap", "us", "us"]),
                          (placement(name, node) for node in self.ready["endpoints"]))
            self.assertEqual(self.kvctl("get", name, "k")["value"], "v")

    def test_the_libraries_name_regions(self):
        environment = {**libraries.ENVIRONMENT, "KVCTL_ENDPOINTS": self.endpoints}
        for name, command in (("py", [*libraries.PYTHON, "-c", PYTHON]),
                              ("js", ["node", "-e", NODE, os.path.join(cluster.TREE, "client/node")])):
            self.assertEqual(subprocess.check_output(command, env=environment, text=True, timeout=PATIENCE_S), "us 1\n")
            self.assertEqual(self.kvctl("keyspace", "describe", name)["regions"], "ap=2,us=2")
        self.assertEqual(self.kvctl("keyspace", "describe", "map")["regions"], "us=1,ap=2")

    def test_staleness_and_tune_answer_for_each_region(self):
        def curves():
            for number in range(10):
                self.kvctl("--region", "eu", "put", "carts", f"k{number}", "v")
                for region in REGIONS:
                    run([KVCTL, "--endpoints", self.endpoints, "--region", region, "get", "carts", f"k{number}"])
            report = self.kvctl("staleness", "carts")
            return {each["region"]: each["curve"][0]["estimate"] for each in report["regions"] if each["curve"]}

        wait_until(lambda: curves().keys() == set(REGIONS), PATIENCE_S, "all regions have samples")
        at_once = curves()
        self.assertGreater(at_once["eu"], at_once["ap"])
        tuned = run([KVCTL, "--endpoints", self.endpoints, "--output", "json", "tune", "carts"]).json()
        settings = {each["flags"]: {there["region"]: there for there in each["regions"]} for each in tuned["settings"]}
        self.assertGreaterEqual(settings["--read local --write each"]["eu"]["write"]["p50_ms"], 150)


class HttpTest(ClusterTest):

    def test_a_request_names_its_region_whichever_node_takes_it(self):
        nodes, ports = self.new_cluster(4), cluster.free_ports(4)
        for number, node in enumerate(nodes.nodes):
            node.start("--zone", f"{REGIONS[number % 2]}/{number}", "--http-data", f"127.0.0.1:{ports[number]}")
        for node in nodes.nodes:
            node.wait_up()
        self.assert_code(DONE, nodes.kvctl_again("init", endpoints=nodes.nodes[:1]))
        for node in nodes.nodes:
            node.wait_ready()
        nodes.create_keyspace("carts", "--partitions", "1", "--replication", "quorum", "--regions", "eu=2,us=2",
                              "--read", "local", "--write", "local", replicas=4)

        def counted_region(node, method, query):
            url = f"http://127.0.0.1:{ports[node]}/v1/keyspaces/carts/keys/k?timeout=100s{query}"
            request = urllib.request.Request(url, b"v" if method == "PUT" else None, method=method)
            with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
                return answer.headers["Quorate-Region"]

        self.assertEqual(counted_region(0, "PUT", "&region=us"), "us")
        self.assertEqual(counted_region(2, "GET", "&region=us"), "us")
        self.assertEqual(counted_region(1, "PUT", ""), "eu")
        self.assertIsNone(counted_region(1, "GET", "&quorum=each"))
        for mistyped in ("us-est", "us/1"):
            with self.assertRaises(urllib.error.HTTPError) as refused:
                counted_region(1, "PUT", "&region=" + mistyped)
            with refused.exception as answer:
                self.assertEqual(answer.code, 400)
        refusal = nodes.kvctl_again("--region", "us-est", "get", "carts", "k")
        self.assert_code(REFUSED, refusal)
        self.assertIn("no node is in us-est", refusal.errors)
        for node in nodes.nodes[1::2]:
            node.kill()
        self.assert_code(DONE, nodes.kvctl_again("scan", "carts"))
        self.assert_code(CANNOT_SERVE, nodes.kvctl("scan", "carts", "--quorum", "each"))


class LostRegionTest(ClusterTest):
    """The region eu is out of reach, while us takes five writes. The tests share that outage."""

    @classmethod
    def setUpClass(cls):
        nodes = cls.nodes = cluster.Cluster(4)
        cls.addClassCleanup(nodes.close)
        cls.eu, cls.us = nodes.nodes[:2], nodes.nodes[2:]
        cls.start(nodes.nodes)
        nodes.kvctl_again("init", endpoints=cls.eu[:1])
        for node in nodes.nodes:
            node.wait_ready()
        nodes.create_keyspace("carts", "--partitions", "1", "--replication", "quorum", "--regions", "eu=2,us=2",
                              "--read", "local", "--write", "local", replicas=4)
        nodes.create_keyspace("orders", "--partitions", "1", "--regions", "eu=2,us=1", "--read", "any")
        for name, *words in (("quick", "--read", "one", "--write", "one"), ("sloppy", "--on-partition", "sloppy")):
            nodes.create_keyspace(name, "--partitions", "1", "--replication", "quorum", *words)
            nodes.kvctl_again("put", name, "k", "v")
            wait_until(lambda: nodes.kvctl("count", name, output="plain").output == "1\n", PATIENCE_S, "it counts")
        cls.token = os.path.join(nodes.folder, "token")
        nodes.kvctl_again("watch", "orders", "--until-ready", "--resume-file", cls.token)
        for node in cls.eu:
            node.kill()
        for number in range(5):
            nodes.kvctl_again("--region", "us", "put", "carts", f"anna/{number}", "tea", endpoints=cls.us)

    @classmethod
    def start(cls, nodes):
        for node in nodes:
            node.start("--zone", f"{'eu' if node in cls.eu else 'us'}/{node.name}")
        for node in nodes:
            node.wait_up()

    def in_us(self, *words, **options):
        return self.nodes.kvctl("--region", "us", *words, endpoints=self.us, **options)

    def test_count_export_and_del_fail_and_name_the_flag_that_accepts_less(self):
        for words, flag in ((("count", "carts"), "--quorum local"), (("count", "orders"), "--read any"),
                            (("count", "quick"), "--quorum 1"), (("count", "sloppy"), "--quorum 1"),
                            (("export", "carts"), "--quorum local"), (("export", "quick"), "--quorum 1"),
                            (("export", "sloppy"), "--quorum 1"),
                            (("del", "carts", "--prefix", "anna/", "--yes"), "--quorum local")):
            refused = self.in_us(*words, timeout=1)
            self.assertNotEqual(refused.code, DONE, refused)
            self.assertIn(flag + " accepts", refused.errors)
        self.assertEqual(self.in_us("count", "orders", "--read", "any").json(), {"count": 0})
        self.assertEqual(self.in_us("del", "carts", "--prefix", "anna/", "--dry-run", "--quorum", "local").json(),
                         {"counted": 5, "deleted": 0})

    def test_health_names_the_region(self):
        wait_until(lambda: "region eu is CUT OFF OR DOWN" in self.in_us("health").output, PATIENCE_S, "it is named")
        self.assertNotIn("is kvd running", self.in_us("health").output)

    def test_a_resumed_watch_is_stalled_and_never_served(self):
        command = self.nodes.kvctl_command("watch", "orders", "--resume-file", self.token, endpoints=self.us)
        with subprocess.Popen(["timeout", str(PATIENCE_S), *command], stderr=subprocess.PIPE) as watch:
            first = watch.stderr.readline()
            watch.terminate()
        self.assertIn(b'"state":"stalled"', first)

    def test_staleness_counts_the_writes_that_never_arrive(self):
        wait_until(lambda: self.in_us("staleness", "carts").json()["writes"], PATIENCE_S, "a write is sampled")
        curves = {each["region"]: each["curve"] for each in self.in_us("staleness", "carts").json()["regions"]}
        self.assertEqual({point["estimate"] for point in curves["eu"]}, {0})

    def test_the_return_of_the_region_ends_its_lag(self):  # the last in the alphabet
        def behind():
            return [line for node in self.us for line in node.get("/metrics")[1].splitlines()
                    if line.startswith('quorate_region_behind_seconds{keyspace="carts",region="eu"}')
                    and not line.endswith(" 0")]

        wait_until(lambda: len(behind()) == 2, PATIENCE_S, "both owners in us report it")
        self.start(self.eu)
        self.assertEqual(self.nodes.kvctl_again("--region", "eu", "count", "carts").json(), {"count": 5})
        self.assert_code(DONE, self.nodes.kvctl_again("repair", "run", "carts"))
        wait_until(lambda: not behind(), PATIENCE_S, "repair has caught up")


if __name__ == "__main__":
    cluster.main()
