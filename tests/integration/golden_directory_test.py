"""Today's kvd opens a copy of the data directory that kvd 0.2.0 wrote (golden_directory.py), and finds everything."""

import json
import pathlib
import shutil
import time

import cluster
from cluster import NOT_FOUND, PATIENCE_S, REFUSED, ClusterTest, wait_until
from golden_directory import CACHE_TTL_DAYS, SecureNode

GOLDEN = pathlib.Path(cluster.TREE, "tests", "formats", "v0.2.0")
RECORDED = json.loads((GOLDEN / "recorded.json").read_text(encoding="utf-8"))
PARTS = ("flushed", "logged")
NOT_AUTHORISED = 7
DAY_S = 86_400


class GoldenDirectoryTest(ClusterTest):

    def setUp(self):
        secure = SecureNode(self.new_cluster(1))
        self.copy = shutil.copytree(GOLDEN, f"{secure.cluster.folder}/golden")
        secure.node.data_dir = f"{self.copy}/node"
        secure.start()
        secure.node.wait_ready()
        self.kvctl = secure.kvctl

    def resume(self, keyspace, count):
        events = self.kvctl("watch", keyspace, "--resume-file", f"{self.copy}/{keyspace}.resume", "--fail-on-gap",
                            "--count", str(count))
        return [(event["kind"], event["key"], event.get("value")) for event in events]

    def assert_days_left(self, keyspace, key, days):
        got, = self.kvctl("get", keyspace, key, "--ttl")
        self.assertAlmostEqual(got["ttl_ms"] / 1000, days * DAY_S, delta=3600 if days else 0, msg=key)

    def test_values_versions_and_users_are_what_the_release_answered(self):
        for question, recorded in RECORDED["answers"].items():
            answer = self.kvctl(*question.split())
            self.assertEqual(len(answer), len(recorded), question)
            for now, then in zip(answer, recorded):
                self.assertEqual({field: now.get(field) for field in then}, then, question)

    def test_ttls_are_kept_and_run_out(self):
        age_days = (time.time() - RECORDED["written_at_s"]) / DAY_S
        for part in PARTS:
            for name, days in (("default", 30), ("touched", 7), ("never", 0)):
                self.assert_days_left("logins", f"user/{part}/{name}", days)
            self.assert_days_left("cache", part, CACHE_TTL_DAYS - age_days)
        self.assertEqual(self.resume("logins", 2), [("expire", f"brief/{part}", None) for part in PARTS])
        self.kvctl("get", "logins", "brief/flushed", code=NOT_FOUND)
        self.kvctl("put", "logins", "new", "value")
        self.assert_days_left("logins", "new", 30)

    def test_a_watch_resumes_through_the_kept_changes(self):
        self.kvctl("put", "orders", "new", "third")
        kept = [(kind, part, value) for part in PARTS
                for kind, value in (("put", "first"), ("delete", None), ("put", "second"))]
        self.assertEqual(self.resume("orders", len(kept) + 1), [*kept, ("put", "new", "third")])

    def test_siblings_can_be_merged(self):
        for part in PARTS:
            both, = self.kvctl("get", "carts", part)
            self.assertEqual([each["value"] for each in (both, *both["siblings"])], ["pears", "apples"])
            self.kvctl("put", "carts", part, "merged", "--replaces", both["context"])
            merged, = self.kvctl("get", "carts", part)
            self.assertEqual((merged["value"], merged.get("siblings", [])), ("merged", []))

    def test_tokens_and_grants_are_enforced(self):
        self.kvctl("get", "orders", "flushed", identity=(), code=NOT_AUTHORISED)
        for part in PARTS:
            user = ("--token-file", f"{self.copy}/{part}.token")
            self.kvctl("get", "orders", part, identity=user)
            self.kvctl("del", "carts", part, identity=user)
            self.kvctl("del", "orders", part, identity=user, code=NOT_AUTHORISED)
            self.kvctl("get", "cache", part, identity=user, code=NOT_AUTHORISED)

    def test_quotas_are_kept_and_enforced(self):
        def quotas():
            return {each["keyspaces"]: each for each in self.kvctl("quota", "list")}
        for part in PARTS:
            self.kvctl("keyspace", "create", f"{part}-new", "--replicas", "1", "--partitions", "1")
            quota = quotas()[f"{part}-new"]
            self.assertEqual((quota["operations_per_second"], quota["bytes_per_second"], quota["stored_bytes"]),
                             (5000, 20 << 20, 1 << 30))
        wait_until(lambda: quotas()["full"]["full"], PATIENCE_S, "the node has measured the keyspace")
        refusal, = self.kvctl("put", "full", "more", "value", code=REFUSED)
        self.assertIn("quota of 64 bytes", refusal["error"]["message"])


if __name__ == "__main__":
    cluster.main()
