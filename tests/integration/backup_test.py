"""Backup, restore and undo, through kvctl against real nodes."""

import base64
import datetime
import glob
import hashlib
import json
import os
import pathlib
import random
import shutil
import subprocess
import threading

import cluster
from cluster import CONDITION_FALSE, DONE, NOT_FOUND, PATIENCE_S, REFUSED, ClusterTest, wait_until

GOLDEN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "formats", "backup-1")
ACCOUNTS = 20
HOUR_MS = 3_600_000
USAGE, NOT_AUTHORISED, INCOMPLETE = 2, 7, 12


def lines_of(records):
    return "".join(json.dumps(record) + "\n" for record in records).encode()


class BackupTest(ClusterTest):

    def start(self, nodes):
        self.cluster = self.new_cluster(nodes)
        self.cluster.start_and_init()
        self.store = getattr(self, "store", os.path.join(self.cluster.folder, "backups"))

    def kvctl(self, *words, code=DONE, **options):
        result = self.cluster.kvctl(*words, **options)
        self.assert_code(code, result)
        return result

    def background(self, *words):
        process = subprocess.Popen(self.cluster.kvctl_command(*words), stdout=subprocess.PIPE, text=True)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def records(self, keyspace):
        return [json.loads(line) for line in self.cluster.kvctl_again("export", keyspace).output.splitlines()]

    def hidden(self):
        return {each["name"]: each["state"] for each in self.kvctl("keyspace", "list", "--hidden").json()["keyspaces"]}

    def visible(self):
        return [each["name"] for each in self.kvctl("keyspace", "list").json()["keyspaces"]]

    def transfer(self, stop):
        while not stop.is_set():
            source, target = random.sample(range(ACCOUNTS), 2)
            self.cluster.kvctl("transact", "-", stdin=lines_of(
                {"op": "increment", "keyspace": ("east", "west")[account % 2], "key": f"account{account}",
                 "delta": delta} for account, delta in ((source, -7), (target, 7))))

    def test_each_snapshot_has_the_total_beside_transfers_a_move_and_a_crash(self):
        self.start(4)
        for name in ("east", "west"):
            self.cluster.create_keyspace(name, "--partitions", "4")
            self.kvctl("import", name, "-", stdin=lines_of({"key": f"k{i}", "value": "v" * 1000} for i in range(300)))
        stop = threading.Event()
        for _ in range(2):
            thread = threading.Thread(target=self.transfer, args=(stop,))
            thread.start()
            self.addCleanup(thread.join)
        self.addCleanup(stop.set)
        follow = self.background("backup", "follow", self.store, "--interval", "300ms", "--bytes-per-second", "300KiB")
        times = [json.loads(follow.stdout.readline())["time"]]
        self.kvctl("node", "drain", "4")
        times += [json.loads(follow.stdout.readline())["time"] for _ in range(2)]
        self.cluster.nodes[1].kill()
        times += [json.loads(follow.stdout.readline())["time"] for _ in range(2)]
        follow.kill()
        stop.set()

        self.start(1)
        balances = []
        for time in times:
            restored = self.kvctl("restore", self.store, "--at", time, "--replicas", "1", "--partitions", "2").json()
            self.assertEqual(restored["time"], time)
            both = {**self.cluster.export("east"), **self.cluster.export("west")}
            balances.append({key: int(value) for key, value in both.items() if key.startswith("account")})
            self.assertEqual(sum(balances[-1].values()), 0, time)
            self.assertEqual(len(both) - len(balances[-1]), 300)
            for name in ("east", "west"):
                self.kvctl("keyspace", "drop", name, "--yes")
        self.assertNotEqual(balances[0], balances[-1])

    def test_an_export_is_one_moment_of_its_range(self):
        def transfer():
            while not stop.is_set():
                self.cluster.kvctl("transact", "-", stdin=lines_of(
                    {"op": "increment", "keyspace": "bank", "key": key, "delta": delta}
                    for key, delta in (("a", 1), ("b0", -7), ("b9", 7), ("c", 1))))

        self.start(1)
        self.cluster.create_keyspace("bank", "--partitions", "2")
        # Each partition has several pages between the accounts.
        filler = [f"b5-{i:02}" for i in range(80)]
        self.kvctl("import", "bank", "-", stdin=lines_of(
            {"key": key, "value": "0" * (100_000 if key in filler else 1)} for key in ("b0", *filler, "b9")))
        stop = threading.Event()
        thread = threading.Thread(target=transfer)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(stop.set)
        balances = set()

        def has_seen_transfers():
            for words in (("--prefix", "b"), ("--begin", "b0", "--end", "c")):
                lines = self.cluster.kvctl_again("export", "bank", *words).output.splitlines()
                records = [json.loads(line) for line in lines]
                self.assertEqual([each["key"] for each in records], ["b0", *filler, "b9"])
                self.assertEqual(int(records[0]["value"]), -int(records[-1]["value"]))
                balances.add(records[0]["value"])
            return len(balances) >= 6

        wait_until(has_seen_transfers, PATIENCE_S, "the exports differ")
        self.assertEqual(self.kvctl("backup", "jobs").json()["jobs"], [])

    def test_a_restore_mixes_moments_only_when_asked(self):
        self.start(1)
        for name in ("east", "west"):
            self.cluster.create_keyspace(name, "--partitions", "1")
        for names in ((), ("east",)):
            self.kvctl("transact", "-", stdin=lines_of(
                {"op": "increment", "keyspace": name, "key": "n", "delta": 1} for name in ("east", "west")))
            self.kvctl("backup", "create", self.store, *names)
        for flag, counts in (("--one-moment", ["1", "1"]), ("--accept-older", ["2", "1"])):
            for name in ("east", "west"):
                self.kvctl("keyspace", "drop", name, "--yes")
            self.assertIn(flag, self.kvctl("restore", self.store, code=USAGE).errors)
            self.kvctl("restore", self.store, flag)
            self.assertEqual([self.cluster.export(name)["n"] for name in ("east", "west")], counts)

    def test_a_later_snapshot_does_not_pass_for_a_copy_of_a_quorum_keyspace(self):
        self.start(1)
        self.cluster.create_keyspace("orders", "--partitions", "1")
        self.cluster.create_keyspace("carts", "--partitions", "1", "--replication", "quorum")
        self.kvctl("put", "carts", "anna", "old")
        follow = self.background("backup", "follow", self.store, "--interval", "100ms")
        follow.stdout.readline()
        for name in ("carts", "orders"):
            self.kvctl("put", name, "anna", "new")
        follow.stdout.readline()
        follow.kill()
        restore = ("restore", self.store, "carts", "--as", "copy")
        self.assertRegex(self.kvctl(*restore, code=USAGE).errors, "lacks the writes to carts after .*--accept-older")
        self.kvctl(*restore, "--accept-older")
        self.assertEqual(self.cluster.export("copy"), {"anna": "old"})

    def test_all_kinds_of_records_and_policies_come_back_on_a_smaller_cluster(self):
        self.start(3)
        policies = {"jobs": ("--read", "any", "--changes", "1h", "--routing", "whole", "--durability", "buffered"),
                    "carts": ("--replication", "quorum", "--conflict", "siblings", "--write", "all"),
                    "cache": ("--replication", "quorum", "--ttl", "2h", "--write", "2")}
        binary = {"key_b64": base64.b64encode(b"\xff\0").decode(), "value_b64": base64.b64encode(b"\0\xfe").decode()}
        for name, policy in policies.items():
            self.cluster.create_keyspace(name, *policy)
            self.kvctl("import", name, "-", stdin=lines_of([binary, {"key": "ü\n", "value": ""}]))
        for value in ("pears", "plums"):
            self.kvctl("put", "carts", "anna", value)
        self.kvctl("put", "jobs", "lease", "1", "--ttl", "1h")
        self.kvctl("put", "cache", "stays", "1", "--ttl", "never")
        self.kvctl("quota", "set", "jobs", "--stored", "1GiB")
        lock = ("lock", "jobs", "report", "--", "printenv", "KVCTL_LOCK_TOKEN")
        version = self.kvctl("put", "jobs", "state", "1").json()["version"]
        before = {name: (self.records(name), self.kvctl("keyspace", "describe", name).json()) for name in policies}
        self.kvctl("backup", "create", self.store)
        wait_until(lambda: 'quorate_backup_age_seconds{keyspace="carts"}' in self.cluster.nodes[2].get("/metrics")[1],
                   PATIENCE_S, "the backup has an age")
        # The source goes on, with a new era too.
        self.cluster.create_keyspace("later")
        token = self.kvctl("lock", "later", *lock[2:]).output

        self.start(1)
        self.assertIn("--replicas", self.kvctl("restore", self.store, code=REFUSED).errors)
        self.kvctl("restore", self.store, "--replicas", "1")
        for name, (records, policy) in before.items():
            for old, new in zip(records, self.records(name), strict=True):
                self.assertAlmostEqual(old.pop("ttl_ms", 0), new.pop("ttl_ms", 0), delta=HOUR_MS / 10)
                self.assertEqual(old.pop("expires_at", None) is None, new.pop("expires_at", None) is None)
                self.assertEqual(old, new)
            described = self.kvctl("keyspace", "describe", name).json()
            for setting in ("replication", "partitions", "routing", "read", "durability", "conflict", "ttl_ms"):
                self.assertEqual(described.get(setting), policy.get(setting), (name, setting))
        self.assertGreater(self.kvctl(*lock).output, token)
        self.kvctl("put", "jobs", "state", "2", "--if-version", version, code=CONDITION_FALSE)
        self.kvctl("put", "carts", "anna", "both", "--replaces", self.kvctl("get", "carts", "anna").json()["context"])
        self.assertEqual(self.kvctl("get", "carts", "anna").json()["siblings"], [])
        added = self.kvctl("restore", self.store, "--users").json()["added"]
        self.assertEqual([each["of"] for each in added], ["jobs"])
        self.assertEqual(self.kvctl("restore", self.store, "--users").json()["added"], [])

    def test_chosen_settings_come_with_the_users_unless_the_target_has_its_own(self):
        def added(*flags):
            return [each["kind"] for each in self.kvctl("restore", self.store, "--users", *flags).json()["added"]]

        def settings():
            return self.kvctl("balance", "status").json()["settings"]

        self.start(1)
        self.cluster.create_keyspace("orders")
        self.kvctl("backup", "create", self.store)
        path, = pathlib.Path(self.store).glob("*/manifest-*")
        self.assertNotIn("settings", json.loads(path.read_text()), "kvctl 0.4.0 can read it")
        self.kvctl("cluster", "set", "--keep-dropped", "7d", "--replace-after", "never", "--balance", "off")
        self.kvctl("backup", "create", self.store)
        self.kvctl("cluster", "set", "--keep-dropped", "24h")
        self.assertEqual((added(), settings()["keep_dropped_ms"]), ([], 24 * HOUR_MS))

        self.start(1)
        self.kvctl("cluster", "set", "--replace-after", "1h")
        self.assertEqual((added("--dry-run"), settings()["keep_dropped_ms"]), (["settings"], 24 * HOUR_MS))
        self.assertEqual([added(), added()], [["settings"], []])
        self.assertEqual(settings(), {"balance": False, "replace_after_ms": HOUR_MS, "keep_dropped_ms": 168 * HOUR_MS})

    def test_a_regional_keyspace_restores_elsewhere_with_the_flag_that_the_error_names(self):
        source = self.new_cluster(1)
        source.start_and_init("--zone", "eu/a")
        for name, replication in (("orders", "raft"), ("carts", "quorum")):
            source.create_keyspace(name, "--regions", "eu=1", "--replication", replication, "--partitions", "1")
            self.assert_code(DONE, source.kvctl_again("put", name, "k", "v"))
        self.start(1)
        self.assert_code(DONE, source.kvctl("backup", "create", self.store))
        drill = ("restore", self.store, "--replicas", "1")
        self.assertIn("--regions any", self.kvctl(*drill, code=REFUSED).errors)
        self.kvctl(*drill, "--regions", "any")
        self.assertEqual([self.cluster.export(name) for name in ("orders", "carts")], [{"k": "v"}] * 2)

    def test_a_killed_backup_and_a_killed_restore_go_on(self):
        self.start(1)
        self.cluster.create_keyspace("big", "--partitions", "2")
        self.kvctl("import", "big", "-", stdin=lines_of({"key": f"k{i}", "value": f"{i:0100000}"} for i in range(500)))
        backup = self.background("backup", "create", self.store, "--bytes-per-second", "15MiB")
        wait_until(lambda: glob.glob(f"{self.store}/*/progress.json"), PATIENCE_S, "a file is saved")
        backup.kill()
        self.kvctl("restore", self.store, "--as", "copy", code=NOT_FOUND)
        self.assertIn("continuing", self.kvctl("backup", "create", self.store).errors)

        restore = self.background("restore", self.store, "--as", "copy", "--bytes-per-second", "5MiB")
        wait_until(self.hidden, PATIENCE_S, "the restore has begun")
        restore.kill()
        self.cluster.nodes[0].kill()
        self.cluster.start()
        self.cluster.nodes[0].wait_ready()
        self.assertEqual((self.visible(), self.hidden()), (["big"], {"copy~2": "restoring"}))
        self.assertIn("continuing", self.kvctl("restore", self.store, "--as", "copy").errors)
        self.assertTrue(self.records("copy") == self.records("big"))

        self.kvctl("keyspace", "drop", "big", "--yes")
        self.kvctl("backup", "create", self.store)
        pruned = self.kvctl("backup", "prune", self.store, "--keep", "1").json()["backups"]
        listed = self.kvctl("backup", "list", self.store).json()["backups"]
        self.assertEqual((len(pruned), [each["keyspaces"] for each in listed]), (1, [["copy"]]))
        self.assertEqual(os.listdir(self.store), [listed[0]["backup"]])
        self.assertEqual(os.stat(self.store).st_mode & 0o077, 0)

        # The timer runs on after a disaster.
        self.start(1)
        self.assertIn("another cluster", self.kvctl("backup", "create", self.store).errors)
        self.assertEqual(self.kvctl("backup", "prune", self.store, "--keep", "1").json()["backups"], [])
        self.assertEqual(self.kvctl("restore", self.store, "--dry-run").json()["backup"], listed[0]["backup"])

    def test_the_golden_backup_restores(self):
        self.start(1)
        self.kvctl("backup", "verify", GOLDEN)
        orders = self.kvctl("restore", GOLDEN, "--accept-older", "--freeze-ttls").json()["keyspaces"][1]
        self.assertEqual((orders["records"], orders["changes"]), (4, 2))
        records = self.records("orders")
        del records[1]["expires_at"]
        self.assertEqual([{**each, "ttl_ms": each.get("ttl_ms", 0) // HOUR_MS} for each in records],
                         [{"key": "cart", "value": "2 apples", "ttl_ms": 0},
                          {"key": "lease", "value": "held", "ttl_ms": 47},
                          {"key_b64": "/wA=", "value_b64": "AP4=", "ttl_ms": 0}])
        self.assertEqual(self.records("carts"), [{"key": "anna", "value": "plums", "siblings": [{"value": "pears"}]}])
        first = self.kvctl("backup", "list", GOLDEN).json()["backups"][0]["snapshots"][0]
        self.kvctl("restore", GOLDEN, "orders", "--as", "earlier", "--at", first, "--freeze-ttls")
        self.assertEqual(self.kvctl("get", "earlier", "gone").json()["value"], "soon")

    def test_a_restored_keyspace_has_a_lease_only_if_it_was_chosen(self):
        def lease_of(name):
            return self.kvctl("keyspace", "describe", name).json()["lease"]

        self.start(1)
        # In that release the lease was on by default.
        self.kvctl("restore", GOLDEN, "orders", "--freeze-ttls")
        self.assertEqual(lease_of("orders"), "off")
        self.cluster.create_keyspace("chosen", "--lease", "on")
        self.kvctl("backup", "create", self.store)

        self.start(1)
        self.kvctl("restore", self.store)
        self.assertEqual([lease_of("orders"), lease_of("chosen")], ["off", "on"])

    def test_keys_that_have_expired_since_come_back_only_with_the_flag(self):
        self.start(1)
        for name in ("raft", "quorum"):
            self.cluster.create_keyspace(name, "--replication", name, "--partitions", "1")
            self.kvctl("put", name, "stays", "v", "--ttl", "30d")
            self.kvctl("put", name, "goes", "v", "--ttl", "1h")
        self.kvctl("backup", "create", self.store)
        # The backup becomes two hours old. The name of a manifest has its checksum.
        path, = pathlib.Path(self.store).glob("*/manifest-*")
        earlier = (datetime.datetime.now(datetime.UTC) - datetime.timedelta(hours=2)).isoformat()
        manifest = {**json.loads(path.read_text()), "time": earlier}
        manifest["keyspaces"][0]["scanned_from"] = earlier
        text = json.dumps(manifest).encode()
        path.unlink()
        path.with_name(f"{path.name.rsplit('-', 1)[0]}-{hashlib.sha256(text).hexdigest()[:16]}.json").write_bytes(text)
        for name in ("raft", "quorum"):
            self.kvctl("restore", self.store, name, "--as", f"{name}-timely")
            self.assertEqual(list(self.cluster.export(f"{name}-timely")), ["stays"])
            self.kvctl("restore", self.store, name, "--as", f"{name}-frozen", "--freeze-ttls")
            self.assertEqual(list(self.cluster.export(f"{name}-frozen")), ["goes", "stays"])

    def test_a_damaged_backup_is_refused_by_name_and_shows_nothing(self):
        def name_outside(path):
            text = path.read_text().replace('"records-orders', '"../records-orders')
            path.unlink()
            path.with_name(f"{path.name[:-21]}{hashlib.sha256(text.encode()).hexdigest()[:16]}.json").write_text(text)

        harms = {"missing": pathlib.Path.unlink,
                 "cut": lambda path: path.write_bytes(path.read_bytes()[:-2]),
                 "altered": lambda path: path.write_bytes(path.read_bytes().replace(b"e", b"f", 1))}
        self.start(1)
        restore = ("restore", "--accept-older")
        cases = [(pattern, 0, *harm) for pattern in ("records-orders*", "manifest*") for harm in harms.items()]
        for pattern, index, name, harm in [*cases, ("manifest*", -1, "../records-orders", name_outside)]:
            with self.subTest(pattern=pattern, harm=name):
                shutil.rmtree(self.store, ignore_errors=True)
                shutil.copytree(GOLDEN, self.store)
                path = sorted(pathlib.Path(self.store).glob("*/" + pattern))[index]
                harm(path)
                for command in (("backup", "verify"), restore):
                    self.assertIn(name if index else path.name, self.kvctl(*command, self.store, code=REFUSED).errors)
                self.assertRegex(self.kvctl(*restore, self.store, code=REFUSED).errors, "--at")
                self.assertEqual((self.visible(), self.hidden()), ([], {}))

    def test_pruning_keeps_the_last_sound_backup(self):
        self.start(1)
        self.cluster.create_keyspace("orders", "--partitions", "1")
        self.kvctl("put", "orders", "k", "v")
        oldest, sound, altered = (self.kvctl("backup", "create", self.store).json()["backup"] for _ in range(3))
        file, = pathlib.Path(self.store, altered).glob("records-*")
        file.write_bytes(bytes(byte ^ 1 for byte in file.read_bytes()))
        pruned = self.kvctl("backup", "prune", self.store, "--keep", "1")
        self.assertEqual([each["backup"] for each in pruned.json()["backups"]], [oldest])
        self.assertIn(file.name, pruned.errors)
        self.kvctl("restore", self.store, "--as", "copy", "--at", sound)

    def test_a_nested_manifest_is_refused_within_bounded_memory(self):
        folder = pathlib.Path(self.new_cluster(1).folder, "20260101T000000.000Z-00000000")
        folder.mkdir()
        text = b'{"keyspaces":' + b"[" * 500_000 + b"]" * 500_000 + b"}"
        (folder / f"manifest-{folder.name[:21]}{hashlib.sha256(text).hexdigest()[:16]}.json").write_bytes(text)
        result = cluster.run(["time", "-f", "%M", f"{cluster.BIN}/kvctl", "backup", "verify", str(folder.parent)])
        self.assertIn("not a manifest", result.errors)
        self.assertLess(int(result.errors.split()[-1]), 100_000)

    def test_an_incomplete_backup_says_so_everywhere(self):
        self.start(3)
        self.cluster.create_keyspace("orders")
        self.cluster.create_keyspace("cache", "--replication", "quorum", "--write", "one")
        self.cluster.nodes[2].kill()
        self.assert_code(DONE, self.cluster.kvctl_again("put", "orders", "k", "v"))
        self.assertIn("lacks cache", self.kvctl("backup", "create", self.store, code=INCOMPLETE, timeout=10).errors)
        self.assertIn("lacks cache", self.kvctl("backup", "list", self.store, output="plain").output)
        self.assertIn("lacks cache", self.kvctl("backup", "verify", self.store, code=INCOMPLETE).errors)
        self.kvctl("backup", "create", "--exclude", "cache", self.store + "2")
        self.start(1)
        self.assertIn("lacks cache", self.kvctl("restore", self.store, "--replicas", "1", code=INCOMPLETE).errors)
        self.assertEqual(self.cluster.export("orders"), {"k": "v"})

    def test_a_backup_has_the_writes_that_stand_ins_took_or_says_that_it_may_not(self):
        self.start(3)
        self.cluster.create_keyspace("carts", "--replication", "quorum", "--on-partition", "sloppy",
                                     "--partitions", "1", replicas=1)
        self.assert_code(DONE, self.cluster.kvctl_again("put", "carts", "anna", "old"))
        address = {each["id"]: each["address"] for each in self.cluster.status()["nodes"]}
        owner_id, = self.kvctl("locate", "carts", "anna").json()["nodes"]
        owner, *others = sorted(self.cluster.nodes, key=lambda node: node.address != address[owner_id])
        self.kvctl("health", "--wait", f"{PATIENCE_S}s")
        owner.stop()
        self.assert_code(DONE, self.cluster.kvctl_again("put", "carts", "anna", "new", endpoints=others))

        def holders():
            return [node for node in others if "quorate_hints 0" not in node.get("/metrics")[1].splitlines()]

        wait_until(holders, PATIENCE_S, "the hint is counted")
        stand_in = holders()[0]
        stand_in.stop()
        owner.start()
        owner.wait_ready()
        create = ("backup", "create", self.store)

        def names_the_flag():
            result = self.cluster.kvctl(*create, timeout=2, endpoints=[owner])
            self.assertNotEqual(result.code, DONE)
            return "--without-hints" in result.errors

        wait_until(names_the_flag, PATIENCE_S, "the backup fails for the silent node")
        self.assert_code(DONE, self.cluster.kvctl_again(*create, "--without-hints"))
        stand_in.start()
        self.assert_code(DONE, self.cluster.kvctl_again(*create))
        self.kvctl("restore", self.store, "--as", "copy")
        self.assertEqual(self.cluster.export("copy"), {"anna": "new"})

    def test_jobs_are_listed_and_ended(self):
        self.start(1)
        self.cluster.create_keyspace("orders")
        follow = self.background("backup", "follow", self.store)
        follow.stdout.readline()
        follow.kill()
        job, = self.kvctl("backup", "jobs").json()["jobs"]
        self.kvctl("backup", "end", code=USAGE)
        self.kvctl("keyspace", "drop", *job["keyspaces"], "--yes")
        self.kvctl("backup", "end", job["job"])
        self.assertEqual(self.kvctl("backup", "end", "--all").json()["jobs"], [])

    def test_a_wrong_clock_and_an_unreadable_backup_stop_no_later_one(self):
        self.start(1)
        self.cluster.create_keyspace("orders")
        ahead = ["env", "DONT_FAKE_MONOTONIC=1", "FAKETIME=+30d",  # tests/faults/clocks.py explains the libraries
                 "LD_PRELOAD=/usr/$LIB/faketime/libfaketime.so.1 libc.so.6 libstdc++.so.6"]
        first = cluster.run(ahead + self.cluster.kvctl_command("backup", "create", self.store)).json()["backup"]
        os.chmod(f"{self.store}/{first}", 0)
        self.addCleanup(os.chmod, f"{self.store}/{first}", 0o700)
        plain = ["setpriv", "--bounding-set", "-dac_override,-dac_read_search"] if os.getuid() == 0 else []
        second = cluster.run(plain + self.cluster.kvctl_command("backup", "create", self.store))
        self.assertIn("Permission denied", second.errors)
        self.assertGreater(second.json()["backup"], first)
        verified = cluster.run(plain + self.cluster.kvctl_command("backup", "verify", self.store))
        self.assertEqual(verified.code, cluster.CANNOT_SERVE, verified)
        restored = cluster.run(
            plain + ahead + self.cluster.kvctl_command("restore", self.store, "--as", "copy", "--at", "now"))
        self.assertRegex(restored.errors, second.json()["backup"] + r" of this cluster .* [+-]\d{4} ")

    def test_an_encrypted_backup_shows_no_key_and_opens_with_age(self):
        def stored():
            return b"".join(path.read_bytes() for path in pathlib.Path(self.store).glob("*/*.json"))

        self.start(1)
        keys = [os.path.join(self.cluster.folder, name) for name in ("first", "second", "wrong")]
        public = [cluster.run(["age-keygen", "-o", key]).errors.split()[-1] for key in keys]
        self.cluster.create_keyspace("big", "--partitions", "1")
        self.kvctl("import", "big", "-", stdin=lines_of({"key": f"k{i}", "value": f"{i:0100000}"} for i in range(500)))
        self.kvctl("quota", "set", "private*", "--stored", "1GiB")
        create = ("backup", "create", self.store, "--encrypt-to", public[0], "--encrypt-to")
        self.assertNotIn("AGE-SECRET", self.kvctl(*create, keys[1], code=USAGE).errors)
        self.assert_code(USAGE, cluster.run(["env", "KVCTL_ENCRYPT_TO=", *self.cluster.kvctl_command(*create[:3])]))
        backup = self.background(*create, public[1], "--bytes-per-second", "15MiB")
        wait_until(stored, PATIENCE_S, "the progress is saved")
        backup.kill()
        self.assertNotIn(b"next_key", stored())
        self.kvctl("del", "big", "k0")
        self.assertIn("continuing", self.kvctl(*create, public[1]).errors)
        self.assertNotIn(b"private", stored())
        for words in (("list",), ("verify",), ("verify", "--identity", keys[0]), ("prune", "--keep", "1")):
            self.kvctl("backup", *words, self.store)
        for file in glob.glob(f"{self.store}/*/records-*"):
            self.assertEqual(cluster.run(["age", "-d", "-i", keys[0], file]).bytes[:4], b"\x28\xb5\x2f\xfd")

        records = self.records("big")
        self.start(1)
        self.assertIn("--identity", self.kvctl("restore", self.store, code=USAGE).errors)
        self.kvctl("restore", self.store, "--identity", keys[2], code=NOT_AUTHORISED)
        self.assertEqual(self.hidden(), {})
        self.kvctl("restore", self.store, "--identity", "-", stdin=pathlib.Path(keys[1]).read_bytes())
        self.assertTrue(self.records("big") == records)
        self.assertIn("private*", self.kvctl("restore", self.store, "--users", "--identity", keys[0]).output)

    def test_a_drop_is_undone_until_it_is_purged(self):
        self.start(1)
        self.cluster.create_keyspace("orders")
        self.kvctl("put", "orders", "k", "v")
        told = self.kvctl("keyspace", "drop", "orders", "--yes", output="plain").errors
        self.assertRegex(" ".join(told.split()), "stays for 24h.*keyspace purge orders")
        told = self.kvctl("get", "orders", "k", code=NOT_FOUND, output="plain").errors
        self.assertIn("kvctl keyspace undrop orders", " ".join(told.split()))
        self.assertIn("quorate_keyspaces 0", self.cluster.nodes[0].get("/metrics")[1].splitlines())
        self.kvctl("keyspace", "undrop", *self.hidden())
        self.kvctl("keyspace", "clone", "orders", "copy", "--partitions", "1")
        self.assertEqual([self.cluster.export(name) for name in ("orders", "copy")], [{"k": "v"}] * 2)
        self.kvctl("keyspace", "drop", "orders", "--yes")
        self.assertTrue(self.kvctl("keyspace", "purge", "orders").json()["purged"])
        self.kvctl("cluster", "set", "--keep-dropped", "0")
        self.assertEqual(self.kvctl("keyspace", "drop", "copy", "--yes").json()["keep_ms"], 0)
        for name in ("orders", "copy"):
            self.kvctl("keyspace", "undrop", name, code=NOT_FOUND)


if __name__ == "__main__":
    cluster.main()
