"""Records that expire, and conditions, through kvctl against three real nodes.

Only "not before" is measured. A busy machine may make anything late, so what must still be there has hours to live.
"""

import base64
import json
import os
import subprocess
import time

import cluster
from cluster import CONDITION_FALSE, DONE, NOT_FOUND, PATIENCE_S, REFUSED, USAGE, ClusterTest, wait_until

RAFT, QUORUM = "raft", "quorum"
HOUR_MS = 3_600_000
# Of the ttl, what a clock that runs fast may leave.
DRIFT = 0.99


def lines_of(*records):
    return "".join(json.dumps(record) + "\n" for record in records).encode()


class ExpiryTest(ClusterTest):

    @classmethod
    def setUpClass(cls):
        cls.cluster = cluster.Cluster(3)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.start_and_init()
        for name in (RAFT, QUORUM):
            cls.cluster.create_keyspace(name, "--replication", name, "--partitions", "1")

    def setUp(self):
        self.begun = time.monotonic()

    def kvctl(self, *words, code=DONE, **options):
        result = self.cluster.kvctl(*words, **options)
        self.assertEqual(result.code, code, f"{words}: {result}")
        return result

    def again(self, *words, **options):
        """For what may be done twice."""
        result = self.cluster.kvctl_again(*words, **options)
        self.assert_code(DONE, result)
        return result

    def error(self, code, *words, **options):
        error = json.loads(self.kvctl(*words, code=code, **options).errors)["error"]
        self.assertEqual(error["outcome"], "not-done")
        return error

    def batch(self, *lines, flags=(), code=DONE):
        return self.kvctl("batch", RAFT, "-", *flags, stdin=lines_of(*lines), code=code).json()["results"]

    def left(self, keyspace, key):
        return self.again("get", keyspace, key, "--ttl").json()["ttl_ms"]

    def assert_about(self, left_ms, hours):
        """What is left of a time that was given during this test."""
        self.assertLessEqual(left_ms, hours * HOUR_MS + 2000)
        self.assertGreaterEqual(left_ms, hours * HOUR_MS - (time.monotonic() - self.begun) * 1000 / DRIFT - 2000)

    def put_briefly(self, keyspace, key, seconds):
        """What assert_go takes."""
        earliest = time.monotonic() + seconds * DRIFT
        self.again("put", keyspace, key, "value", "--ttl", f"{seconds}s")
        return keyspace, key, earliest

    def assert_go(self, *records):
        """All are watched together, so that none goes early unseen."""
        waiting = set(records)

        def have_gone():
            for record in sorted(waiting):
                keyspace, key, earliest = record
                result = self.cluster.kvctl_again("get", keyspace, key)
                if result.code == NOT_FOUND:
                    self.assertGreaterEqual(time.monotonic(), earliest, f"{keyspace}: {key} has gone early")
                    waiting.remove(record)
                else:
                    self.assert_code(DONE, result)
            return not waiting
        wait_until(have_gone, PATIENCE_S, f"{records} have gone")

    def scan(self, keyspace, prefix, *flags):
        output = self.again("scan", keyspace, "--prefix", prefix, *flags).output
        return {record["key"]: record for record in map(json.loads, output.splitlines())}

    def test_a_record_goes_and_not_early(self):
        for keyspace in (RAFT, QUORUM):
            self.again("put", keyspace, "go/later", "value", "--ttl", "2h")
            self.again("put", keyspace, "go/replaced", "value", "--ttl", "900ms")
            self.again("put", keyspace, "go/replaced", "value")
        self.assert_go(*(self.put_briefly(keyspace, "go/soon", 1) for keyspace in (RAFT, QUORUM)))
        for keyspace in (RAFT, QUORUM):
            records = self.scan(keyspace, "go/", "--ttl")
            self.assertEqual(list(records), ["go/later", "go/replaced"])
            self.assert_about(records["go/later"]["ttl_ms"], 2)
            self.assertEqual(records["go/replaced"]["ttl_ms"], 0)
        self.kvctl("put", RAFT, "go/soon", "anew", "--if-absent")

    def test_time_outlives_the_leader_and_a_restart_of_all(self):
        keyspaces = (RAFT, QUORUM)
        for keyspace in keyspaces:
            self.again("put", keyspace, "kill/later", "value", "--ttl", "2h")
        addresses = {node["id"]: node["address"] for node in self.cluster.status()["nodes"]}
        leaders = []

        def find_leader():
            address = addresses.get(self.again("locate", RAFT, "any").json()["leader_node"])
            leaders.extend(node for node in self.cluster.nodes if node.address == address)
            return leaders
        wait_until(find_leader, PATIENCE_S, "the partition has a leader")
        self.addCleanup(self.start_what_is_down)
        records = [self.put_briefly(keyspace, "kill/leader", 3) for keyspace in keyspaces]
        leaders[0].kill()
        self.assert_go(*records)
        self.start_what_is_down()

        records = [self.put_briefly(keyspace, "kill/all", 3) for keyspace in keyspaces]
        for node in self.cluster.nodes:
            node.kill()
        self.start_what_is_down()
        self.assert_go(*records)
        for keyspace in keyspaces:
            self.assertEqual(list(self.scan(keyspace, "kill/")), ["kill/later"])
            self.assert_about(self.left(keyspace, "kill/later"), 2)

    def start_what_is_down(self):
        for node in self.cluster.nodes:
            if node.process.poll() is not None:
                node.start()
        for node in self.cluster.nodes:
            node.wait_ready()

    def test_touch_changes_the_time_and_nothing_else(self):
        # A key may be named as the command is.
        version = self.again("put", RAFT, "touch", "value").json()["version"]
        for ttl, hours in (("1w", 168), ("1h30m", 1.5)):
            self.assertEqual(self.again("touch", RAFT, "touch", "--ttl", ttl).json()["version"], version)
            got = self.again("get", RAFT, "touch", "--ttl").json()
            self.assertEqual((got["value"], got["version"]), ("value", version))
            self.assert_about(got["ttl_ms"], hours)
        # In one entry of the log, so that no delay lets it expire before it is touched.
        self.batch({"op": "put", "key": "kept", "value": "value", "ttl": "300ms"},
                   {"op": "touch", "key": "kept", "ttl": "never"})
        earliest = time.monotonic() + 0.5 * DRIFT
        self.kvctl("touch", RAFT, "touch", "--ttl", "500ms", "--if-version", version)
        self.assert_go((RAFT, "touch", earliest))
        self.assertEqual(self.left(RAFT, "kept"), 0)
        self.error(NOT_FOUND, "touch", RAFT, "touch", "--ttl", "1h")
        self.error(CONDITION_FALSE, "touch", RAFT, "touch", "--ttl", "1h", "--if-present")
        self.batch({"op": "touch", "key": "touch", "ttl": "1h"}, code=NOT_FOUND)

    def test_a_rate_limiter_is_one_increment(self):
        def count(key, ttl):
            return self.kvctl("incr", RAFT, key, "--ttl", ttl).json()["value"]
        self.assertEqual([count("limit/long", ttl) for ttl in ("2h", "1ms", "never")], [1, 2, 3])
        self.assert_about(self.left(RAFT, "limit/long"), 2)
        earliest = time.monotonic() + DRIFT
        self.assertEqual(count("limit/short", "1s"), 1)
        wait_until(lambda: count("limit/short", "2h") == 1, PATIENCE_S, "the count begins anew")
        self.assertGreaterEqual(time.monotonic(), earliest)

    def test_the_time_left_in_each_format(self):
        self.again("put", RAFT, "show/a", "1", "--ttl", "60h")
        self.again("put", RAFT, "show/b", "2")
        for words, output, pattern in (
                (("get", RAFT, "show/a"), "plain", r"2d1[12]h\w*\n"),
                (("get", RAFT, "show/b"), "raw", "never"),
                (("get", RAFT, "show/a"), "csv", r"key,value,version,ttl_ms\r\nshow/a,1,\w{32},\d{9}\r\n"),
                (("scan", RAFT, "--prefix", "show/"), "plain", r"show/a\t1\t2d1[12]h\w*\nshow/b\t2\tnever\n"),
                (("scan", RAFT, "--prefix", "show/", "--keys-only"), "csv",
                 r"key,ttl_ms\r\nshow/a,\d{9}\r\nshow/b,0\r\n")):
            self.assertRegex(self.again(*words, "--ttl", output=output).output, rf"\A{pattern}\Z")
        self.assertEqual(self.again("get", RAFT, "show/a", output="plain").output, "1\n")
        self.assertEqual(list(self.scan(RAFT, "show/")["show/a"]), ["key", "value", "version"])
        expiring, staying = self.batch({"op": "get", "key": "show/a"}, {"op": "get", "key": "show/b"})
        self.assert_about(expiring["ttl_ms"], 60)
        self.assertNotIn("ttl_ms", staying)

    def test_the_environment_gives_writes_a_ttl_unless_one_is_typed(self):
        def run(*words):
            return subprocess.run(self.cluster.kvctl_command(*words, timeout=cluster.REQUEST_S), check=True,
                                  env={**os.environ, "KVCTL_TTL": "5h"}, stdout=subprocess.PIPE).stdout
        run("put", RAFT, "environment/a", "1")
        run("put", RAFT, "environment/b", "1", "--ttl", "2h")
        self.assert_about(self.left(RAFT, "environment/a"), 5)
        self.assert_about(self.left(RAFT, "environment/b"), 2)
        self.assertNotIn("ttl_ms", json.loads(run("get", RAFT, "environment/a")))
        self.assertNotIn("ttl_ms", json.loads(run("keyspace", "create", "plain", "--dry-run")))

    def test_a_keyspace_gives_its_ttl_to_writes_that_name_none(self):
        def described():
            return self.again("keyspace", "describe", "sessions").json().get("ttl_ms")

        def alter(*words):
            self.again("keyspace", "alter", "sessions", *words, "--wait")
        self.cluster.create_keyspace("sessions", "--partitions", "1", "--ttl", "12h")
        self.assertEqual(described(), 12 * HOUR_MS)
        rows = [line.split("\t") for line in self.again("keyspace", "list", output="plain").output.splitlines()]
        self.assertLessEqual({("keyspace", "ttl"), ("sessions", "12h"), (RAFT, "never")},
                             {(row[0], row[-1]) for row in rows})
        alter("--lease", "on")
        self.again("put", "sessions", "first", "value")
        self.again("put", "sessions", "stays", "value", "--ttl", "never")
        self.again("put", "sessions", "touched", "value", "--ttl", "1h")
        self.again("touch", "sessions", "touched")
        self.kvctl("incr", "sessions", "count")
        alter("--ttl", "never")
        wait_until(lambda: described() is None, PATIENCE_S, "the keyspace has no ttl")
        self.again("put", "sessions", "later", "value")
        records = self.scan("sessions", "", "--ttl")
        for key in ("first", "touched", "count"):
            self.assert_about(records[key]["ttl_ms"], 12)
        self.assertEqual([records[key]["ttl_ms"] for key in ("stays", "later")], [0, 0])

    def test_export_and_import_keep_the_time(self):
        for source, target in ((RAFT, QUORUM), (QUORUM, RAFT)):
            copy = f"copy-{target}"
            self.cluster.create_keyspace(copy, "--replication", target, "--partitions", "1", "--ttl", "9h")
            self.again("put", source, "export/a", "1", "--ttl", "2h")
            self.again("put", source, "export/b", "2")
            exported = self.again("export", source, "--prefix", "export/")
            expiring, staying = exported.output.splitlines()
            self.assert_about(json.loads(expiring)["ttl_ms"], 2)
            self.assertEqual(staying, '{"key":"export/b","value":"2"}')
            self.again("import", copy, "-", stdin=exported.bytes + lines_of({"key": "c", "value": "3", "ttl_ms": 0}))
            self.assert_about(self.left(copy, "export/a"), 2)
            self.assert_about(self.left(copy, "export/b"), 9)
            self.assertEqual(self.left(copy, "c"), 0)

    def test_a_false_condition_tells_what_is_there(self):
        writes = (("put", RAFT, "if", "other"), ("del", RAFT, "if"), ("touch", RAFT, "if", "--ttl", "1ms"))
        for words in writes:
            for condition in (("--if-present",), ("--if-value", "")):
                self.assertNotIn("current_value", self.error(CONDITION_FALSE, *words, *condition))
        version = self.again("put", RAFT, "if", "").json()["version"]
        for words in writes:
            error = self.error(CONDITION_FALSE, *words, "--if-value", "x")
            self.assertEqual(error["current_version"], version)
            self.assertEqual(error["current_value"], "")
        odd = b"\x1b[2J\xff"
        self.kvctl("put", RAFT, "if", "-", "--if-value", "", stdin=odd)
        error = self.error(CONDITION_FALSE, "put", RAFT, "if", "x", "--if-absent")
        self.assertEqual(base64.b64decode(error["current_value_b64"]), odd)
        told = self.kvctl("del", RAFT, "if", "--if-value", "x", output="plain", code=CONDITION_FALSE).errors
        self.assertIn(r'its value: "\x1b[2J\xff"', told)
        self.kvctl("touch", RAFT, "if", "--ttl", "2h", "--if-value", "-", stdin=odd)
        self.kvctl("put", RAFT, "if", "x" * 2049, "--if-present")
        self.assertNotIn("current_value", self.error(CONDITION_FALSE, "del", RAFT, "if", "--if-value", "x"))
        self.assertTrue(self.kvctl("del", RAFT, "if", "--if-value", "x" * 2049).json()["existed"])

    def test_a_check_guards_an_atomic_batch(self):
        def guarded(holder, code):
            return self.batch({"op": "check", "key": "{job}/lock", "if_value": holder},
                              {"op": "check", "key": "{job}/stop", "if_absent": True},
                              {"op": "put", "key": "{job}/result", "value": holder, "ttl": "2h"},
                              flags=["--atomic"], code=code)
        version = self.again("put", RAFT, "{job}/lock", "anna").json()["version"]
        self.assertEqual(guarded("anna", DONE)[0]["version"], version)
        results = guarded("bob", CONDITION_FALSE)
        self.assertEqual([each["outcome"] for each in results], ["not-done"] * 3)
        self.assertEqual((results[0]["op"], results[0]["current_value"]), ("check", "anna"))
        records = self.scan(RAFT, "{job}/", "--ttl")
        self.assertEqual((records["{job}/lock"]["version"], records["{job}/result"]["value"]), (version, "anna"))
        self.assert_about(records["{job}/result"]["ttl_ms"], 2)

    def test_refusals_name_their_cause(self):
        put, create = ("put", RAFT, "refused", "value"), ("keyspace", "create", "refused", "--replication", QUORUM)
        self.cluster.create_keyspace("atomic", "--replication", QUORUM, "--partitions", "1")
        for code, words, cause in (
                (USAGE, (*put, "--ttl", "30"), "30s"),
                (USAGE, (*put, "--ttl", "0"), "never"),
                (USAGE, (*put, "--ttl", ""), "such as"),
                (USAGE, ("incr", RAFT, "refused", "--ttl", "0.5ms"), "1ms"),
                (USAGE, (*create, "--ttl", "6000w"), "100 years"),
                (USAGE, (*put, "--if-present", "--if-absent"), "exclude"),
                (USAGE, (*put, "--if-value", "x", "--if-version", "0" * 32), "exclude"),
                (REFUSED, ("touch", RAFT, "refused"), "ttl"),
                (REFUSED, ("touch", QUORUM, "refused", "--ttl", "1h"), "raft"),
                (REFUSED, ("put", QUORUM, "refused", "value", "--if-present"), "raft"),
                (REFUSED, ("keyspace", "alter", "atomic", "--on-partition", "sloppy"), "--no-atomic"),
                (REFUSED, (*create, "--conflict", "siblings", "--ttl", "1h"), "siblings")):
            with self.subTest(words=words):
                self.assertIn(cause, self.error(code, *words)["message"])
        check = lines_of({"op": "check", "key": "refused", "if_absent": True})
        self.assertIn("atomic", self.error(REFUSED, "batch", RAFT, "-", stdin=check)["message"])
        for keyspace in (RAFT, QUORUM, "atomic"):
            self.error(NOT_FOUND, "get", keyspace, "refused")


if __name__ == "__main__":
    cluster.main()
