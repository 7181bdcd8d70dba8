"""Two of three nodes are lost with their disks; the cluster goes on from the third, and grows again."""

import json
import shutil
import unittest

from cluster import CANNOT_SERVE, DONE, PATIENCE_S, REFUSED, USAGE, ClusterTest, Node, Result, wait_until

PARTITIONS = 4
RECORDS = {f"k{i}": f"v{i}" for i in range(100)}


class ClusterRecoverTest(ClusterTest):

    def setUp(self) -> None:
        self.cluster = self.new_cluster(3)
        self.cluster.start_and_init()
        self.left = self.cluster.nodes
        wait_until(lambda: len(self.cluster.status()["meta_nodes"]) == 3, PATIENCE_S, "three voters")
        self.cluster.create_keyspace("t", "--partitions", str(PARTITIONS))
        self.lines = "\n".join(json.dumps({"key": key, "value": value}) for key, value in RECORDS.items()).encode()
        self.kvctl("import", "t", "-", stdin=self.lines)
        wait_until(self.is_whole, PATIENCE_S, "all replicas have all")

    def once(self, *words: str, output: str = "json") -> Result:
        return self.cluster.kvctl(*words, endpoints=self.left, output=output)

    def kvctl(self, *words: str, output: str = "json", stdin: bytes = b"") -> Result:
        result = self.cluster.kvctl_again(*words, endpoints=self.left, output=output, stdin=stdin)
        self.assert_code(DONE, result)
        return result

    def is_whole(self) -> bool:
        return all(len(each["replicas"]) == 3 and each["leader_node"]
                   and len({replica["applied_index"] for replica in each["replicas"]}) == 1
                   for each in self.kvctl("partition", "list", "t").json()["partitions"])

    def quiet_at(self, index: int) -> float:
        lines = self.cluster.nodes[index].get("/metrics")[1].splitlines()
        return sum(float(line.split()[1]) for line in lines if line.startswith("quorate_quiet_replicas "))

    def export(self) -> dict[str, str]:
        lines = self.kvctl("export", "t", output="jsonl").output.splitlines()
        return {each["key"]: each["value"] for each in map(json.loads, lines)}

    def join_two(self, survivor: Node) -> None:
        for name in ("new-1", "new-2"):
            node = self.cluster.add_node(name)
            node.join = [survivor.peer_address]
            node.start()
            node.wait_ready()
            self.left.append(node)

    def goes_on_from(self, index: int) -> None:
        refused = self.once("cluster", "recover", "--accept-loss")
        self.assert_code(REFUSED, refused)
        self.assertIn("majority", refused.errors)
        wait_until(lambda: self.quiet_at(index) >= PARTITIONS, PATIENCE_S, "leaders are idle, and notice no loss")
        survivor = self.cluster.nodes[index]
        ids = {node["address"]: node["id"] for node in self.cluster.status()["nodes"]}
        lost = sorted(number for address, number in ids.items() if address != survivor.address)
        for node in self.cluster.nodes:
            if node is not survivor:
                node.kill()
        self.left = [survivor]

        def is_planned() -> bool:
            result = self.once("cluster", "recover", "--dry-run")
            return result.code == DONE and result.json()["missing_nodes"] == lost

        wait_until(is_planned, PATIENCE_S, "the dry run finds both missing")
        wait_until(lambda: self.once("partition", "recover", "t", "0", "--dry-run").code != REFUSED, PATIENCE_S,
                   "the partition has no leader")
        useless = self.once("partition", "recover", "t", "0", "--dry-run")
        self.assert_code(CANNOT_SERVE, useless)
        self.assertIn("kvctl cluster recover", useless.errors)
        self.assertIn("cannot be changed", self.kvctl("status", output="table").output)
        self.assert_code(USAGE, self.once("cluster", "recover"))
        text = self.kvctl("cluster", "recover", "--dry-run", output="table").output
        print(text, flush=True)
        self.assertLessEqual(max(map(len, text.splitlines())), 80)
        self.assertEqual({node["line"] for node in self.kvctl("status").json()["nodes"]}, {0})

        done = self.kvctl("cluster", "recover", "--accept-loss").json()
        self.assertEqual((done["from_node"], done["changed"]), (ids[survivor.address], True))
        self.assertGreater(done["line"], 0)
        for number in lost:
            self.assertEqual(self.kvctl("node", "remove", str(number), "--yes").json()["last_copies"], [])
        self.assert_code(REFUSED, self.once("cluster", "recover", "--accept-loss"))
        for partition in range(PARTITIONS):
            self.kvctl("partition", "recover", "t", str(partition), "--accept-loss")
        self.assertEqual(self.export(), RECORDS)

        self.join_two(survivor)
        wait_until(lambda: self.is_whole() and len(self.kvctl("status").json()["meta_nodes"]) == 3
                   and not self.kvctl("tasks").json()["tasks"], PATIENCE_S, "three replicas and voters again")
        self.left.pop(0).kill()
        self.kvctl("put", "t", "k0", "later")
        self.assertEqual(self.export(), {**RECORDS, "k0": "later"})

    def test_one_command_recovers_all(self) -> None:
        self.cluster.create_keyspace("q", "--replication", "quorum", "--partitions", "2", "--write", "all")
        self.kvctl("put", "q", "k", "v")
        self.kvctl("cluster", "set", "--replace-after", "10s")
        self.assertFalse(self.kvctl("cluster", "recover", "--all", "--accept-loss").json()["changed"])
        wait_until(lambda: self.quiet_at(0) >= PARTITIONS, PATIENCE_S, "leaders are idle, and notice no loss")
        survivor = self.cluster.nodes[0]
        for node in self.cluster.nodes[1:]:
            node.kill()
        self.left = [survivor]
        self.assert_code(USAGE, self.once("cluster", "recover", "--all"))
        planned = self.kvctl("cluster", "recover", "--all", "--dry-run").json()
        self.assertEqual((planned["changed"], planned["state_from_node"], planned["removed_nodes"]), (False, 1, [2, 3]))
        self.assertEqual(sorted((each["keyspace"], each["may_lose"]) for each in planned["partitions"]),
                         [("q", "nothing")] * 2 + [("t", "some writes")] * PARTITIONS)
        self.assertFalse(any(node["line"] or node["removed"] for node in self.kvctl("status").json()["nodes"]))

        done = self.once("cluster", "recover", "--all", "--accept-loss")
        self.assert_code(DONE, done)
        self.assertEqual(done.json(), {**planned, "changed": True})
        self.assertFalse(self.kvctl("cluster", "recover", "--all", "--accept-loss").json()["changed"])
        self.assertEqual(self.export(), RECORDS)
        self.join_two(survivor)
        self.kvctl("health", "--wait", f"{PATIENCE_S}s")
        self.assertEqual(self.kvctl("get", "q", "k").json()["value"], "v")
        wait_until(lambda: len({each["leader_node"] for each in self.kvctl("partition", "list", "t").json()[
            "partitions"]} - {0}) == 3, PATIENCE_S, "each node leads a partition")

    def test_a_last_copy_is_given_up_only_by_removing_its_node(self) -> None:
        self.cluster.create_keyspace("one", "--partitions", "4", replicas=1)
        self.kvctl("import", "one", "-", stdin=self.lines)
        lost = next(node["id"] for node in self.cluster.status()["nodes"]
                    if node["address"] == self.cluster.nodes[2].address)
        self.cluster.nodes[2].kill()
        self.left = self.cluster.nodes[:2]
        wait_until(lambda: self.once("cluster", "recover", "--all", "--accept-loss").code == CANNOT_SERVE, PATIENCE_S,
                   "the partition is found, and left alone")
        self.assertIn("bring their nodes back", self.once("cluster", "recover", "--all", "--accept-loss").errors)
        self.assertTrue(self.kvctl("node", "remove", str(lost), "--yes").json()["changed"])
        self.assertTrue(self.kvctl("cluster", "recover", "--all", "--accept-loss").json()["changed"])
        self.assertTrue(0 < self.kvctl("count", "one").json()["count"] < len(RECORDS))
        self.kvctl("import", "one", "-", stdin=self.lines)
        self.assertEqual(self.kvctl("count", "one").json()["count"], len(RECORDS))

    def test_a_node_that_lost_its_disk_leaves_the_cluster_healthy(self) -> None:
        self.kvctl("cluster", "set", "--replace-after", "10s")
        node = self.cluster.nodes[0]
        node.kill()
        shutil.rmtree(node.data_dir)
        node.start()
        self.assertIn("kvctl node remove 1", self.kvctl("health", "--wait", f"{PATIENCE_S}s").output)
        self.assertIn("\nquorate_peers 2\n", node.get("/metrics")[1])
        self.assertEqual(self.export(), RECORDS)

    def test_from_the_node_that_led(self) -> None:
        self.goes_on_from(0)

    def test_from_a_node_that_followed(self) -> None:
        self.goes_on_from(2)


if __name__ == "__main__":
    unittest.main()
