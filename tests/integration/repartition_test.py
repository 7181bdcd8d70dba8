"""Keyspaces change their partitions and replication while programs use them."""

import concurrent.futures
import json
import os
import signal
import subprocess
import threading
import time

import cluster
from cluster import DONE, PATIENCE_S, USAGE, wait_until
from journal import acknowledged, check_stored, outcomes
from libraries import LibraryTest
from libraries_test import expect
from library_scenarios import lock, one, op, refused, scan, transfer, watch

# Records of 1 KB.
RECORDS = int(os.environ.get("QUORATE_REPARTITION_RECORDS", "10000"))
QUORUM = ("--replication", "quorum", "--yes")
RAFT = ("--replication", "raft")


class RepartitionTest(LibraryTest):

    def setUp(self):
        self.start_cluster(relayed=False)
        self.nodes.create_keyspace("k", "--partitions", "4")

    def kvctl(self, *words, code=DONE, **options):
        result = self.nodes.kvctl_again(*words, **options)
        self.assert_code(code, result)
        return result

    def alter(self, *words):
        result = self.kvctl("keyspace", "alter", "k", *words, "--wait", timeout=PATIENCE_S + RECORDS // 1000)
        self.assertTrue(result.json()["through"])
        return result.seconds

    def fill(self, records):
        path = os.path.join(self.nodes.folder, "records.jsonl")
        with open(path, "w", encoding="ascii") as out:
            for number in range(records):
                print(json.dumps({"key": f"b{number}", "value": os.urandom(500).hex()}), file=out)
        return self.kvctl("import", "k", path, timeout=PATIENCE_S + records // 1000).seconds

    def under_load(self, name, work):
        """Returns what `work` returns, and the longest time without an acknowledged write."""
        journal = os.path.join(self.nodes.folder, name)
        words = ("load", "k", "--prefix", name + "/", "--clients", "2", "--seconds", "3600", "--journal", journal)
        with subprocess.Popen(self.nodes.kvctl_command(*words), stdout=subprocess.PIPE) as load:
            try:
                wait_until(lambda: os.path.exists(journal) and acknowledged(journal), PATIENCE_S, "the load has begun")
                result = work()
                goal = acknowledged(journal) + 100
                wait_until(lambda: acknowledged(journal) >= goal, PATIENCE_S, "the load goes on")
            finally:
                load.send_signal(signal.SIGINT)
            counts = json.loads(load.communicate(timeout=PATIENCE_S)[0])
        self.assertEqual(counts["refused"], 0)
        stored = self.kvctl("scan", "k", "--prefix", name + "/", output="jsonl").output.splitlines()
        check_stored(self, outcomes(journal), {each["key"]: each["value"] for each in map(json.loads, stored)})
        return result, counts["longest_gap_ms"]

    def delete_until(self, ended):
        for number in range(RECORDS):
            if ended.wait(0.05):
                return number
            self.kvctl("del", "k", f"b{number}")
        return RECORDS

    def test_no_write_is_lost_and_no_deleted_key_returns(self):
        imported = self.fill(RECORDS)
        ended = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            deleted = pool.submit(self.delete_until, ended)
            try:
                for number, words in enumerate((("--partitions", "64"), QUORUM, RAFT, ("--partitions", "8"))):
                    seconds, gap_ms = self.under_load(f"load-{number}", lambda: self.alter(*words))
                    print(f"{' '.join(words)}: {seconds:.1f} s, which is {imported / seconds:.2f} of the rate of "
                          f"import; longest pause {gap_ms} ms", flush=True)
            finally:
                ended.set()
        self.assertGreater(deleted.result(), 4)
        keys = self.kvctl("scan", "k", "--prefix", "b", "--keys-only", output="jsonl").output.splitlines()
        expected = {f"b{n}" for n in range(deleted.result(), RECORDS)}
        self.assertEqual({json.loads(line)["key"] for line in keys} ^ expected, set())
        for number in range(4):
            self.assertGreaterEqual(self.kvctl("count", "k", "--prefix", f"load-{number}/").json()["count"],
                                    acknowledged(os.path.join(self.nodes.folder, f"load-{number}")))
        described = self.kvctl("keyspace", "describe", "k").json()
        self.assertEqual((described["replication"], described["partitions"]), ("raft", 8))
        gap_ms = self.under_load("failover", lambda: self.nodes.nodes.pop().kill() or time.sleep(3))[1]
        print(f"longest pause in a failover {gap_ms} ms", flush=True)

    def test_programs_of_all_libraries_go_on(self):
        drivers = self.start_drivers()
        sessions = {}
        for driver in drivers:
            name = driver.library
            expect(driver, "k", lock("{lock}" + name, 60_000))
            expect(driver, "k", watch(1, prefix="w/" + name), {"events": ["ready"]})
            sessions[name] = expect(driver, "k", one("put", "from" + name, "9", options={"session": ""}))["session"]
        for number, partitions in enumerate(("32", "2"), 1):
            with concurrent.futures.ThreadPoolExecutor() as pool:
                altered, counted = pool.submit(self.alter, "--partitions", partitions), []
                while not altered.done():
                    for driver in drivers:
                        counted += expect(driver, "k", {"do": "count", "keys": [f"n{number}"] * 4})["sums"]
                altered.result()
            self.assertEqual(sorted(counted), list(range(1, len(counted) + 1)))
            for driver in drivers:
                name = driver.library
                expect(driver, "k", one("get", "from" + name, options={"session": sessions[name]}),
                       {"value": str(10 - number)})
                expect(driver, "k", transfer("from" + name, "to" + name, 1))
                expect(driver, "k", {"do": "commit", "operations": [op("put", "{lock}/last", name)]})
                expect(driver, "k", one("put", "w/" + name, partitions))
                expect(driver, "k", {"do": "events", "count": 1}, {"events": [f"put w/{name} {partitions}"]})
        for words in (QUORUM, RAFT):
            self.alter(*words)
            for driver in drivers:
                expect(driver, "k", one("put", "w/" + driver.library, words[1]))
                expect(driver, "k", scan(prefix="w/"), {"keys": sorted("w/" + each.library for each in drivers)})
                expect(driver, "k", one("increment", "n1", 1), refused("NEEDS_RAFT") if words == QUORUM else {})

    def test_dry_run_refusals_and_cancel(self):
        self.fill(12_000)
        planned = self.kvctl("keyspace", "alter", "k", "--replication", "quorum", "--dry-run").json()
        self.assertIn("transactions", " ".join(planned["lost"]))
        self.assertIn("--yes", self.kvctl("keyspace", "alter", "k", "--replication", "quorum", code=USAGE).errors)
        self.assertIn("two steps", self.nodes.kvctl_again("keyspace", "alter", "k", "--partitions", "128").errors)
        self.alter(*QUORUM)
        self.nodes.nodes[2].kill()  # a copy of a quorum keyspace waits for all owners
        self.kvctl("keyspace", "alter", "k", "--partitions", "8")
        self.assertIn("copy", [each["kind"] for each in self.kvctl("tasks").json()["tasks"]])
        self.assertNotEqual(self.nodes.kvctl_again("keyspace", "alter", "k", "--ttl", "1h").code, DONE)
        (target,) = self.kvctl("keyspace", "list", "--hidden").json()["keyspaces"]
        self.assertIn("--cancel", self.nodes.kvctl_again("keyspace", "purge", target["name"]).errors)
        self.assertTrue(self.kvctl("keyspace", "alter", "k", "--cancel").json()["changed"])
        self.start_node(2)
        self.assertTrue(self.kvctl("keyspace", "alter", "k", "--wait").json()["through"])
        self.assertNotIn("copy", [each["kind"] for each in self.kvctl("tasks").json()["tasks"]])
        self.assertEqual(self.kvctl("keyspace", "describe", "k").json()["partitions"], 4)
        self.assertEqual(self.kvctl("count", "k").json()["count"], 12_000)


if __name__ == "__main__":
    cluster.main()
