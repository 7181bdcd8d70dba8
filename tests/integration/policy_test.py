"""A sloppy keyspace goes on by stand-ins; a lost node is given up; a policy changes while it serves."""

import unittest

from cluster import CANNOT_SERVE, DONE, PATIENCE_S, REFUSED, USAGE, ClusterTest, main, wait_until


class PolicyTest(ClusterTest):

    def setUp(self):
        self.cluster = self.new_cluster(4)
        self.cluster.start_and_init()

    def alter(self, *words):
        result = self.cluster.kvctl_again("keyspace", "alter", "carts", *words)
        self.assert_code(DONE, result)
        return result.json()

    def test_stand_ins_serve_until_a_lost_node_is_given_up(self):
        self.cluster.create_keyspace("carts", "--replication", "quorum", "--partitions", "1",
                                     "--write", "all", "--on-partition", "sloppy", replicas=3)
        described = self.cluster.kvctl_again("partition", "describe", "carts", "0").json()
        owners = {replica["node"] for replica in described["replicas"]}
        by_id = {each["id"]: node for each in self.cluster.status()["nodes"]
                 for node in self.cluster.nodes if node.address == each["address"]}
        stand_in = next(iter(set(by_id) - owners))
        lost = max(owners)
        alive = [node for number, node in by_id.items() if number != lost]
        refused = self.cluster.kvctl_again("node", "remove", str(lost), "--yes")
        self.assert_code(REFUSED, refused)
        self.assertIn("alive", refused.errors)
        self.assert_code(USAGE, self.cluster.kvctl("node", "remove", str(lost)))

        by_id[lost].kill()
        written = self.cluster.kvctl_again("put", "carts", "k", "v", "--receipt", endpoints=alive)
        self.assert_code(DONE, written)
        self.assertEqual(written.json()["receipt"]["stand_ins"], [stand_in])

        def hints():
            return sum(each["hints"] for each in self.cluster.status(alive[0])["nodes"])
        wait_until(lambda: hints() == 1, PATIENCE_S, "the write is kept for its owner")

        # Whoever holds hints must have brought them first.
        begun = self.alter("--on-partition", "strict")
        self.assertTrue(begun["changed"])
        self.assertFalse(begun["through"])
        self.assertIn(lost, begun["waits_for"])
        counted = self.cluster.kvctl("count", "carts", endpoints=alive, timeout=1)
        self.assert_code(CANNOT_SERVE, counted)
        self.assertIn("only at stand-ins", counted.errors)

        def remove():
            return self.cluster.kvctl_again("node", "remove", str(lost), "--yes", endpoints=alive)
        wait_until(lambda: remove().code == DONE, PATIENCE_S, "it is taken for dead, and removed")
        self.assertTrue(remove().json()["removed"])
        self.assertTrue(self.alter("--on-partition", "strict", "--wait")["through"])
        self.assertEqual(hints(), 0)

        read = self.cluster.kvctl_again("get", "carts", "k", "--quorum", "all", "--receipt",
                                        endpoints=alive)
        self.assert_code(DONE, read)
        self.assertEqual(read.json()["value"], "v")
        self.assertEqual(read.json()["receipt"]["stand_ins"], [])

        by_id[lost].start()
        wait_until(lambda: "was removed" in by_id[lost].get("/readyz")[1], PATIENCE_S,
                   "a node that was given up says so")

    def test_concurrent_values_are_shown_and_merged(self):
        self.cluster.create_keyspace("carts", "--replication", "quorum", "--conflict", "siblings",
                                     replicas=3)
        for value in ("milk", "bread"):
            self.assert_code(DONE, self.cluster.kvctl_again("put", "carts", "anna", value))
        read = self.cluster.kvctl_again("get", "carts", "anna").json()
        self.assertEqual((read["value"], read["siblings"]), ("bread", [{"value": "milk"}]))
        shown = self.cluster.kvctl_again("get", "carts", "anna", output="table")
        self.assertEqual(shown.output, "bread\n")
        self.assertIn("milk", shown.errors)
        listed = self.cluster.kvctl_again("conflicts", "carts").json()["conflicts"]
        self.assertEqual([len(each["values"]) for each in listed], [2])
        for form in ("table", "plain", "jsonl", "csv", "raw"):
            self.assertIn("anna", self.cluster.kvctl_again("conflicts", "carts", output=form).output)
        merged = self.cluster.kvctl_again("put", "carts", "anna", "milk, bread", "--replaces",
                                          read["context"])
        self.assert_code(DONE, merged)
        read = self.cluster.kvctl_again("get", "carts", "anna").json()
        self.assertEqual((read["value"], read["siblings"]), ("milk, bread", []))
        self.assertEqual(self.cluster.kvctl_again("conflicts", "carts").json()["conflicts"], [])

    def test_changes_are_explained_and_bounded(self):
        self.cluster.create_keyspace("carts")
        told = self.alter("--read", "any", "--dry-run")
        self.assertIn("keys are linearizable", told["lost"])
        self.assertFalse(told["changed"])
        shown = self.cluster.kvctl_again("keyspace", "alter", "carts", "--read", "any", "--dry-run", output="table")
        self.assertIn("unchanged (dry run)", shown.output)
        for form in ("table", "csv", "plain"):
            self.assert_code(DONE, self.cluster.kvctl_again("keyspace", "alter", "carts", "--read", "any",
                                                            "--wait", output=form))
        described = self.cluster.kvctl_again("keyspace", "describe", "carts").json()
        self.assertEqual((described["read"], described["pacelc"]), ("any", "PC/EL"))
        refused = self.cluster.kvctl_again("keyspace", "alter", "carts", "--on-partition", "sloppy")
        self.assert_code(REFUSED, refused)

    def test_a_backup_is_not_read_from_who_may_be_behind(self):
        self.cluster.create_keyspace("carts", "--read", "any", "--partitions", "1", "--lease", "off")
        self.assert_code(DONE, self.cluster.kvctl_again("put", "carts", "anna", "milk"))
        described = self.cluster.kvctl_again("partition", "describe", "carts", "0").json()
        address = {each["id"]: each["address"] for each in self.cluster.status()["nodes"]}
        kept = address[described["replicas"][0]["node"]]
        left = next(node for node in self.cluster.nodes if node.address == kept)
        for node in self.cluster.nodes:
            if node is not left:
                node.kill()
        read = self.cluster.kvctl_again("export", "carts", "--read", "any", endpoints=[left], output="jsonl")
        self.assert_code(DONE, read)
        backup = self.cluster.kvctl("export", "carts", endpoints=[left], output="jsonl", timeout=5)
        self.assertNotEqual(backup.code, DONE, backup)
        self.assertEqual(list(backup.json()), ["export_failed"])

    def test_a_quorum_keyspace_promises_only_what_it_keeps(self):
        self.cluster.create_keyspace("carts", "--replication", "quorum", "--no-atomic", "--partitions", "2")
        for command in ("scan", "count", "export"):
            self.assert_code(REFUSED, self.cluster.kvctl_again(command, "carts", "--read", "linearizable"))
        self.assert_code(DONE, self.cluster.kvctl_again("put", "carts", "anna", "milk"))
        self.assertEqual([self.cluster.kvctl("del", "carts", key).json()["existed"] for key in ("anna", "anna", "ben")],
                         [True, False, False])
        self.assertLessEqual(sum(node["leaders"] for node in self.cluster.status()["nodes"]), 1, "the meta group's")


if __name__ == "__main__":
    main()
