"""Today's kvd opens copies of the data directories that releases wrote (golden_directory.py), and finds everything."""

import contextlib
import http.client
import json
import pathlib
import shutil
import ssl
import time

import cluster
from cluster import NOT_FOUND, PATIENCE_S, REFUSED, ClusterTest, wait_until
from golden_directory import CACHE_TTL_DAYS, PARTS, SPLIT_KEYS, SecureNode

FORMATS = pathlib.Path(cluster.TREE, "tests", "formats")
NOT_AUTHORISED = 7
DAY_S = 86_400


class GoldenDirectoryTest(ClusterTest):
    golden = FORMATS / "v0.2.0"

    def setUp(self):
        self.recorded = json.loads((self.golden / "recorded.json").read_text(encoding="utf-8"))
        secure = SecureNode(self.new_cluster(1))
        self.copy = shutil.copytree(self.golden, f"{secure.cluster.folder}/golden")
        secure.node.data_dir = f"{self.copy}/node"
        secure.start_until_ready()
        self.secure, self.kvctl = secure, secure.kvctl

    def resume(self, keyspace, count):
        events = self.kvctl("watch", keyspace, "--resume-file", f"{self.copy}/{keyspace}.resume", "--fail-on-gap",
                            "--count", str(count))
        return [(event["kind"], event["key"], event.get("value")) for event in events]

    def assert_days_left(self, keyspace, key, days):
        got, = self.kvctl("get", keyspace, key, "--ttl")
        self.assertAlmostEqual(got["ttl_ms"] / 1000, days * DAY_S, delta=3600 if days else 0, msg=key)

    def assert_answer(self, question, recorded):
        answer = self.kvctl(*question.split())
        self.assertEqual(len(answer), len(recorded), question)
        for now, then in zip(answer, recorded):
            self.assertEqual({field: now.get(field) for field in then}, then, question)

    def test_values_versions_and_users_are_what_the_release_answered(self):
        for question, recorded in self.recorded["answers"].items():
            self.assert_answer(question, recorded)

    def test_ttls_are_kept_and_run_out(self):
        age_days = (time.time() - self.recorded["written_at_s"]) / DAY_S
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


class ThirdGoldenDirectoryTest(GoldenDirectoryTest):
    golden = FORMATS / "v0.3.0"

    def metric(self, name):
        certs, node = self.secure.certs, self.secure.node
        context = ssl.create_default_context(cafile=f"{certs}/ca.crt")
        context.load_cert_chain(f"{certs}/admin.crt", f"{certs}/admin.key")
        context.check_hostname = False
        with contextlib.closing(http.client.HTTPSConnection(node.host, node.http_port, timeout=PATIENCE_S,
                                                            context=context)) as connection:
            connection.request("GET", "/metrics")
            page = connection.getresponse().read().decode()
        line, = (line for line in page.splitlines() if line.startswith(name + " "))
        return float(line.split()[1])

    def hidden(self):
        return {each["name"].partition("~")[0]: each["name"] for each in self.kvctl("keyspace", "list", "--hidden")}

    def test_committed_transactions_are_finished(self):
        for part in PARTS:
            for name in ("credits", "debits"):
                self.assertEqual(self.kvctl("get", name, part)[0]["value"], f"{name} of {part}")
        wait_until(lambda: self.metric("quorate_transactions_recovered_total") > 0
                   and self.metric("quorate_transactions_unfinished") == 0, PATIENCE_S, "this node has finished them")
        for part in PARTS:
            self.kvctl("put", "credits", part, "unlocked")

    def test_dropped_keyspaces_are_kept_and_come_back(self):
        for part in PARTS:
            self.kvctl("get", f"kept-{part}", "key", code=NOT_FOUND)
            self.kvctl("keyspace", "undrop", f"kept-{part}")
            self.assert_answer(f"scan kept-{part}", self.recorded["kept"][part])
            self.kvctl("put", f"kept-{part}", "key", "new", "--if-version", self.recorded["kept"][part][0]["version"])
        self.assertEqual(self.kvctl("keyspace", "drop", "full", "--yes")[0]["keep_ms"], 365 * DAY_S * 1000)

    def test_a_watch_resumes_through_the_former_partitions(self):
        for name in (f"split-{part}" for part in PARTS):
            described, = self.kvctl("keyspace", "describe", name)
            self.assertEqual((described["partitions"], described["split_above_bytes"]), (2, 8 << 30))
            self.assertEqual(self.resume(name, len(SPLIT_KEYS) + 1),
                             [*(("put", key, "before") for key in SPLIT_KEYS), ("put", SPLIT_KEYS[0], "after")])
            self.kvctl("keyspace", "purge", self.hidden()[name])
            self.kvctl("keyspace", "alter", name, "--partitions", "4", "--wait")
            self.assert_answer(f"scan {name}", self.recorded["answers"][f"scan {name}"])

    def test_its_backups_restore_in_a_new_cluster(self):
        secure, backups = SecureNode(self.new_cluster(1)), f"{self.copy}/backups"
        self.kvctl = secure.kvctl
        secure.start()
        secure.node.wait_up()
        self.kvctl("init")
        secure.node.wait_ready()
        self.kvctl("backup", "verify", backups)
        self.assertEqual(len(self.kvctl("backup", "list", backups)), 2)
        self.kvctl("restore", backups)
        self.kvctl("restore", backups, "--users")
        for question, recorded in self.recorded["answers"].items():
            # A restore gives new versions.
            self.assert_answer(question, [{field: value for field, value in each.items()
                                           if field not in ("version", "context")} for each in recorded])
        for part in PARTS:
            self.assert_days_left("logins", f"user/{part}/touched", 7)
            self.assert_days_left("cache", part, CACHE_TTL_DAYS)
            self.kvctl("get", "orders", part, identity=("--token-file", f"{self.copy}/{part}.token"))


if __name__ == "__main__":
    cluster.main()
