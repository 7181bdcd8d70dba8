"""Today's kvd opens copies of the data directories that releases wrote (golden_directory.py), and finds everything."""

import contextlib
import json
import pathlib
import shutil
import time

import cluster
import golden_redis
from cluster import NOT_FOUND, PATIENCE_S, REFUSED, Cluster, ClusterTest, wait_until
from golden_directory import (CACHE_BUDGET_BYTES, CACHE_TTL_DAYS, CACHES, IN_REGION, PARTS, SPLIT_KEYS,
                              LoneNode, SecureNode, outcome_of)
from golden_redis import CHUNKED_BYTES, DAY_S, filler

FORMATS = pathlib.Path(cluster.TREE, "tests", "formats")
NOT_AUTHORISED = 7
# A restore gives these anew.
NOT_RESTORED = ("version", "context", "id", "policy_epoch", "era")


class GoldenTest(ClusterTest):
    """What the tests of all fixtures with recorded answers share."""

    maxDiff = None

    def assert_same(self, answer, recorded, what, ignored=()):
        """Today's answer may have more fields."""
        # The upgrade turns leases off soon after the start, which raises the policy's epoch.
        ignored = (*ignored, "lease", "policy_epoch")
        recorded = [{field: value for field, value in each.items() if field not in ignored} for each in recorded]
        self.assertEqual(len(answer), len(recorded), f"{what}: {answer}")
        self.assertEqual([{field: now.get(field) for field in then} for now, then in zip(answer, recorded)], recorded,
                         what)

    def assert_retries_get_their_answers(self, nodes, requests):
        for request in requests:
            result = nodes.kvctl(*request["command"].split(), output="jsonl", stdin=request["stdin"].encode())
            self.assert_code(request["code"], result)
            self.assert_same(outcome_of(result), request["answer"], request["command"])


class EveryDirectory:
    """The tests of a class share one node. So each writes only what no other reads, apart from the first answers."""

    kind, options = SecureNode, ()
    asked_elsewhere = ()

    @classmethod
    def setUpClass(cls):
        cls.recorded = json.loads((cls.golden / "recorded.json").read_text(encoding="utf-8"))
        cls.lone = cls.kind(cls.enterClassContext(contextlib.closing(Cluster(1))), *cls.options)
        cls.kvctl = cls.lone.kvctl
        cls.copy = shutil.copytree(cls.golden, f"{cls.lone.cluster.folder}/golden")
        for archive in cls.golden.glob("*.tar.xz"):
            shutil.unpack_archive(archive, cls.copy)
        cls.lone.node.data_dir = f"{cls.copy}/node"
        try:
            cls.lone.start_until_ready()
            cls.ask_first()
        except AssertionError:
            cls.lone.cluster.show_logs()
            raise

    @classmethod
    def ask_first(cls):
        cls.answers = {question: cls.kvctl(*question.split()) for question in cls.recorded["answers"]
                       if question not in cls.asked_elsewhere}

    def setUp(self):
        troubles = self._troubles()
        self.addCleanup(lambda: self._troubles() > troubles and self.lone.cluster.show_logs())

    def test_its_answers_are_those_of_the_release(self):
        for question, answer in self.answers.items():
            self.assert_same(answer, self.recorded["answers"][question], question)

    def test_its_leases_are_turned_off(self):
        wait_until(lambda: {each.get("lease", "off") for each in self.kvctl("keyspace", "list")} == {"off"}, PATIENCE_S,
                   "no keyspace has a lease")

    def test_siblings_can_be_merged(self):
        for part in PARTS:
            both, = self.kvctl("get", "carts", part)
            self.assertEqual([each["value"] for each in (both, *both["siblings"])], ["pears", "apples"])
            self.kvctl("put", "carts", part, "merged", "--replaces", both["context"])
            merged, = self.kvctl("get", "carts", part)
            self.assertEqual((merged["value"], merged.get("siblings", [])), ("merged", []))


class FirstGoldenDirectoryTest(EveryDirectory, GoldenTest):
    golden, kind = FORMATS / "v0.1.0", LoneNode

    def test_request_ids_still_deduplicate(self):
        self.assert_retries_get_their_answers(self.lone.cluster, self.recorded["requests"])
        self.assert_same(self.kvctl("scan", "counters"), self.recorded["answers"]["scan counters"], "counters")
        for part in PARTS:
            self.assertEqual(self.kvctl("incr", "counters", part)[0]["value"], 43)

    def test_its_keys_take_writes_that_the_release_did_not_know(self):
        versions = {each.get("key"): each["version"] for each in self.recorded["answers"]["scan orders"]}
        for part in PARTS:
            self.kvctl("put", "orders", part, "third", "--if-version", versions[part], "--ttl", "1ms")
            self.kvctl("put", "cache", part, "new", "--ttl", "30d")
            self.assertEqual(self.kvctl("get", "cache", part)[0]["value"], "new")
        wait_until(lambda: not {each.get("key") for each in self.kvctl("scan", "orders")} & set(PARTS), PATIENCE_S,
                   "the keys have expired")


class SecondGoldenDirectoryTest(EveryDirectory, GoldenTest):
    golden = FORMATS / "v0.2.0"

    def resume(self, keyspace, count):
        events = self.kvctl("watch", keyspace, "--resume-file", f"{self.copy}/{keyspace}.resume", "--fail-on-gap",
                            "--count", str(count))
        return [(event["kind"], event["key"], event.get("value")) for event in events]

    def assert_days_left(self, keyspace, key, days):
        got, = self.kvctl("get", keyspace, key, "--ttl")
        self.assertAlmostEqual(got["ttl_ms"] / 1000, days * DAY_S, delta=3600 if days else 0, msg=key)

    def assert_answer(self, question, recorded, ignored=()):
        self.assert_same(self.kvctl(*question.split()), recorded, question, ignored)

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

    def test_tokens_and_grants_are_enforced(self):
        self.kvctl("get", "orders", "flushed", identity=(), code=NOT_AUTHORISED)
        for part in PARTS:
            user = ("--token-file", f"{self.copy}/{part}.token")
            self.kvctl("get", "orders", part, identity=user)
            self.kvctl("put", "carts", "other", part, identity=user)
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


class ThirdGoldenDirectoryTest(SecondGoldenDirectoryTest):
    golden = FORMATS / "v0.3.0"

    def hidden(self):
        return {each["name"].partition("~")[0]: each["name"] for each in self.kvctl("keyspace", "list", "--hidden")}

    def test_committed_transactions_are_finished(self):
        for part in PARTS:
            for name in ("credits", "debits"):
                self.assertEqual(self.kvctl("get", name, part)[0]["value"], f"{name} of {part}")
        metric = self.lone.metric
        wait_until(lambda: metric("quorate_transactions_recovered_total") > 0
                   and metric("quorate_transactions_unfinished") == 0, PATIENCE_S, "this node has finished them")
        for part in PARTS:
            self.kvctl("put", "credits", part, "unlocked")

    def test_dropped_keyspaces_are_kept_and_come_back(self):
        for part in PARTS:
            self.kvctl("get", f"kept-{part}", "key", code=NOT_FOUND)
            self.kvctl("keyspace", "undrop", f"kept-{part}")
            self.assert_answer(f"scan kept-{part}", self.recorded["kept"][part])
            self.kvctl("put", f"kept-{part}", "key", "new", "--if-version", self.recorded["kept"][part][0]["version"])
        self.assertEqual(self.kvctl("keyspace", "drop", "clone", "--yes")[0]["keep_ms"], 365 * DAY_S * 1000)

    def test_a_watch_resumes_through_the_former_partitions(self):
        for name in (f"split-{part}" for part in PARTS):
            described, = self.kvctl("keyspace", "describe", name)
            self.assertEqual((described["partitions"], described["split_above_bytes"]), (2, 8 << 30))
            self.assertEqual(self.resume(name, len(SPLIT_KEYS) + 1),
                             [*(("put", key, "before") for key in SPLIT_KEYS), ("put", SPLIT_KEYS[0], "after")])
            self.kvctl("keyspace", "purge", self.hidden()[name])
            self.kvctl("keyspace", "alter", name, "--partitions", "4", "--wait")
            self.assert_answer(f"scan {name}", self.recorded["answers"][f"scan {name}"])

    def restore(self, folder, *words):
        """From here on, the test speaks to a new cluster."""
        self.lone = SecureNode(self.new_cluster(1), *self.options)
        self.kvctl = self.lone.kvctl
        self.lone.start_and_init()
        # Unless it is named, a backup from the future is refused, and the clock may be behind the writer's.
        newest = ("--at", max(each.name for each in (self.golden / folder).iterdir()))
        for command in (("backup", "verify"), ("restore", *newest, "--freeze-ttls"), ("restore", *newest, "--users")):
            self.kvctl(*command, f"{self.copy}/{folder}", *words)
        for question, recorded in self.recorded["answers"].items():
            self.assert_answer(question, recorded, NOT_RESTORED)
        for part in PARTS:
            self.assert_days_left("logins", f"user/{part}/touched", 7)
            self.assert_days_left("cache", part, CACHE_TTL_DAYS)
            self.kvctl("get", "orders", part, identity=("--token-file", f"{self.copy}/{part}.token"))

    def test_its_backups_restore_in_a_new_cluster(self):
        self.restore("backups")
        self.assertEqual(len(self.kvctl("backup", "list", f"{self.copy}/backups")), 2)


class FourthGoldenDirectoryTest(ThirdGoldenDirectoryTest):
    golden, options = FORMATS / "v0.4.0", IN_REGION
    asked_elsewhere = [f"scan {name}" for name in CACHES]

    @classmethod
    def ask_first(cls):
        super().ask_first()
        cls.policies = cls.kvctl("keyspace", "list")
        cls.redis_cache_sizes = cls.lone.cache_sizes("redis-cache")

    def assert_redis_replies(self, keyspace):
        """To reads, to writes, and to the reads again."""
        with self.lone.redis(keyspace) as client:
            for stage, recorded in self.recorded["redis"][keyspace].items():
                replies = golden_redis.ask(client, recorded)
                self.assertEqual({command: (reply, recorded[command]) for command, reply in replies.items()
                                  if reply != recorded[command]}, {}, f"{keyspace}, {stage}")

    def assert_restored_without(self, excluded):
        self.assert_same(self.kvctl("keyspace", "list"),
                         [each for each in self.recorded["policies"] if each["name"] != excluded], "policies",
                         NOT_RESTORED)
        for keyspace in self.recorded["redis"].keys() - {excluded}:
            self.assert_redis_replies(keyspace)

    def test_redis_keys_reply_to_reads_and_writes_as_in_the_release(self):
        for keyspace in self.recorded["redis"]:
            self.assert_redis_replies(keyspace)

    def test_policies_are_kept_and_regions_take_writes(self):
        self.assert_same(self.policies, self.recorded["policies"], "policies")
        for name in ("eu-raft", "eu-quorum"):
            self.kvctl("put", name, "flushed", "new")
            self.assertEqual(self.kvctl("get", name, "flushed")[0]["value"], "new")

    def cache_when_accounted(self, name, written):
        """Returns its sizes and records, once each of so many keys is either there or counted as evicted."""
        sizes, records = {}, []

        def is_accounted():
            records[:] = self.kvctl("scan", name)
            sizes.update(self.lone.cache_sizes(name))
            return len(records) == sizes["keys"] == written - sizes["evictions"]
        wait_until(is_accounted, PATIENCE_S, f"{name} accounts for its {written} keys")
        self.assertGreater(sizes["bytes"], CACHE_BUDGET_BYTES / 2)
        return sizes, records

    def test_caches_keep_their_counts_and_go_on_evicting(self):
        """While a cache replays its log, it is above its budget once more. It must not evict for that."""
        self.assertEqual(self.redis_cache_sizes, self.recorded["caches"]["redis-cache"])
        for name in CACHES:
            recorded = self.recorded["answers"][f"scan {name}"]
            sizes, records = self.cache_when_accounted(name, len(recorded))
            self.assert_same(records, recorded, name)
            self.assertEqual(sizes["bytes"], self.recorded["caches"][name]["bytes"])
            self.cache_when_accounted(name, len(recorded) + self.lone.overfill(name, "new"))
        for part in PARTS:
            self.kvctl("get", "lfu", part)  # it has no ttl

    def test_chunked_writes_can_be_replaced(self):
        for old in self.recorded["answers"]["scan large"]:
            value = filler("new", CHUNKED_BYTES)
            self.kvctl("put", "large", old["key"], "-", "--if-version", old["version"], stdin=value)
            self.assertEqual(self.kvctl("get", "large", old["key"])[0]["value"], golden_redis.abridged(value))

    def test_its_backups_restore_in_a_new_cluster(self):
        super().test_its_backups_restore_in_a_new_cluster()
        self.assert_restored_without("excluded")

    def test_its_encrypted_backup_restores_with_its_key(self):
        self.restore("encrypted", "--identity", f"{self.copy}/encrypted.key")
        self.assert_restored_without("redis")


if __name__ == "__main__":
    cluster.main()
