"""kvd, kvctl and a client program of the release in released.py work beside today's, both ways, while a cluster is
upgraded one node at a time; and until the last is, each kvd opens the other's data folder whole."""

import copy
import json
import os
import signal
import subprocess
import time

import cluster
import released
from cluster import CONDITION_FALSE, DONE, NOT_FOUND, PATIENCE_S, ClusterTest, wait_until
from flood import end_process
from golden_cluster import wait_for_equal_replicas
from history import operations
from journal import acknowledged, check_stored, outcomes
from resp_client import Client

OLD, NEW = "old", "new"
QUORUM = ("--replication", "quorum")
# Written by the old programs, and never again: name → replicas, and the rest of the policy. What has fewer replicas
# than there are nodes can move, and no other node mends what has one.
KEPT = {"single": (1, ()), "pair": (2, QUORUM), "orders": (3, ()),
        "notes": (3, (*QUORUM, "--conflict", "siblings", "--on-partition", "sloppy"))}
# Under load all the time: name → workload of history_load, its checker, and the policy.
BUSY = {"raft": ("register", "counter", ()), "quorum": ("quorum", "register", (*QUORUM, "--atomic")),
        "lists": ("append-across", "append", ()),
        "redis": ("redis", "redis", ("--routing", "redis-cluster", "--scripts", "on"))}
# Whose `kvctl load` writes keys there that nothing overwrites. It never pauses, so more of them slow all else.
LOADER = {"raft": OLD, "quorum": NEW}
RECORDS = 100
CHUNKED_BYTES = 2 << 20


def lines_of(*records):
    return "".join(json.dumps(record) + "\n" for record in records).encode()


def new_request_id():
    return f"{os.urandom(16).hex()}-1-{time.time_ns() // 1000}"


def json_names(value, path=""):
    """The path of each field."""
    if isinstance(value, list):
        return {name for each in value for name in json_names(each, path)}
    if isinstance(value, dict):
        return {name for field, each in value.items() for name in json_names(each, f"{path}.{field}")} | {path}
    return {path}


class ReleasedTest(ClusterTest):
    rates = iter(range(10**6, 10**7))

    def setUp(self):
        try:
            self.programs = {OLD: str(released.folder()), NEW: cluster.BIN}
        except released.Missing as missing:
            self.skipTest(f"missing capability: {missing}")
        if not os.path.isdir(self.programs[OLD]):
            # No capability is missing, so tools/check counts this as failed.
            self.skipTest("the released programs are not built: tests/integration/released.py does that")
        self.loads, self.stages = {}, []

    def start_old_cluster(self, count):
        self.cluster = self.new_cluster(count)
        self.cluster.enable_resp()
        self.users = {version: copy.copy(self.cluster) for version in self.programs}
        for version, user in self.users.items():
            user.programs = self.programs[version]
        for node in self.cluster.nodes:
            node.programs = self.programs[OLD]
        self.users[OLD].start_and_init()
        wait_until(lambda: len(self.users[OLD].status()["meta_nodes"]) == count, PATIENCE_S, "all nodes vote")
        self.ids = {node: each["id"] for each in self.users[OLD].status()["nodes"] for node in self.cluster.nodes
                    if node.address == each["address"]}
        # change() must know where the replicas are.
        self.kvctl(OLD, "cluster", "set", "--balance", "off")

    def kvctl(self, version, *words, code=DONE, **options):
        """For what may be done twice."""
        result = self.users[version].kvctl_again(*words, **options)
        self.assertEqual(result.code, code, f"{version} kvctl {words}: {result}")
        return result

    def scan(self, version, keyspace):
        """With versions and siblings."""
        return [json.loads(line) for line in self.kvctl(version, "scan", keyspace, output="jsonl").output.splitlines()]

    def write_what_is_kept(self):
        records = lines_of(*({"key": f"key-{n:03}", "value": f"{n}," * n} for n in range(RECORDS)))
        for name, (replicas, policy) in KEPT.items():
            self.users[OLD].create_keyspace(name, "--partitions", "2", *policy,
                                            replicas=min(replicas, len(self.cluster.nodes)))
            self.kvctl(OLD, "import", name, "-", stdin=records)
            self.kvctl(OLD, "del", name, "key-007")
            self.kvctl(OLD, "put", name, "key-008", "-", stdin=bytes(range(256)) * 100)
        self.kept = {name: self.scan(OLD, name) for name in KEPT}
        self.assertEqual({len(records) for records in self.kept.values()}, {RECORDS - 1})
        self.assertTrue(any(record.get("siblings") for record in self.kept["notes"]))

    def assert_kept(self, versions=(OLD, NEW)):
        for version in versions:
            for name, records in self.kept.items():
                self.assertTrue(self.scan(version, name) == records, f"{name} has changed for {version} kvctl")

    def restart(self, node, version, killed=False):
        if killed:
            node.kill()
        else:
            self.assertEqual(node.stop()[0], 0)
        node.programs = self.programs[version]
        node.start()
        node.wait_ready()

    def nodes_of(self, version):
        return [node for node in self.cluster.nodes if node.programs == self.programs[version]]

    def begin(self, name, command):
        self.loads[name] = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(end_process, self.loads[name])
        return self.loads[name]

    def end(self, name):
        self.loads[name].send_signal(signal.SIGINT)
        output, errors = self.loads[name].communicate(timeout=PATIENCE_S)
        self.assertEqual(self.loads[name].returncode, 0, f"{name}: {errors.decode()}")
        return json.loads(output[output.index(b"{"):])

    def path(self, *words):
        return os.path.join(self.cluster.folder, "-".join(words))

    def begin_history(self, name, workload, policy):
        """Old and new client programs use the same keys, and what they saw is judged as one history."""
        addresses = ",".join(node.address for node in self.cluster.nodes)
        redis_addresses = ",".join(f"{node.host}:{node.resp_port}" for node in self.cluster.nodes)
        self.users[OLD].create_keyspace(name, "--partitions", "2", *policy)
        for version, role in ((NEW, ("--with", self.path("history", name, OLD))), (OLD, ("--guest", "1:old"))):
            load = self.begin(("history", name, version), [
                os.path.join(self.programs[version], "history_load"), addresses, name,
                self.path("history", name, version), "1", "--workload", workload, "--users", "2", *role,
                *(("--resp", redis_addresses) if workload == "redis" else ())])
            self.assertEqual(load.stdout.readline(), b"ready\n")

    def end_history(self, name, checker):
        self.end(("history", name, OLD))
        counts = self.end(("history", name, NEW))
        print(name, counts["checkers"], flush=True)
        self.assertIn(checker, counts["checkers"])
        done = [(begin.get("client") == OLD, begin["time"]) for begin, end
                in operations(self.path("history", name, NEW)) if end and end["type"] == "ok"]
        for stage, begun, ended in self.stages:
            self.assertEqual({old for old, when in done if begun < when < ended}, {False, True},
                             f"{name}, {stage}: one of the client programs got nothing done")

    def begin_loads(self):
        for name, (workload, _, policy) in BUSY.items():
            self.begin_history(name, workload, policy)
        for name, version in LOADER.items():
            self.begin(("journal", name), self.users[version].kvctl_command(
                "load", name, "--clients", "1", "--seconds", "3600", "--journal", self.path("journal", name)))

    def end_loads(self):
        for name in LOADER:
            print(name, self.end(("journal", name)), flush=True)
        for name, (_, checker, _) in BUSY.items():
            self.end_history(name, checker)
        for name in LOADER:
            check_stored(self, outcomes(self.path("journal", name)), self.users[NEW].export(name))

    def stage(self, name):
        """With the nodes as they are now, old and new programs all get their work done."""
        begun = time.monotonic_ns()
        journals = [self.path("journal", name) for name in LOADER]
        wait_until(lambda: all(map(os.path.exists, journals)), PATIENCE_S, "the loads have begun")
        goals = {journal: acknowledged(journal) + 20 for journal in journals}
        for writer, reader in ((OLD, NEW), (NEW, OLD)):
            self.use(f"{{{name}, {writer}}}", writer, reader)
        self.assert_kept([OLD if len(self.nodes_of(NEW)) > 1 else NEW])
        for key, load in self.loads.items():
            self.assertIsNone(load.poll(), f"{name}: {key} has ended")
        wait_until(lambda: all(acknowledged(journal) >= goal for journal, goal in goals.items()), PATIENCE_S,
                   f"{name}: all loads go on")
        # history_load tells nothing before its end: a stage outlasts its longest time-out, 3 s, twice.
        time.sleep(max(0, 6 - (time.monotonic_ns() - begun) / 1e9))
        self.stages.append((name, begun, time.monotonic_ns()))
        print(f"{name}: {(time.monotonic_ns() - begun) / 1e9:.1f} s", flush=True)

    def use(self, key, writer, reader):
        """Versions and request ids of one kvctl are good for the other."""
        for name in ("raft", "quorum"):
            self.kvctl(writer, "put", name, key, "first")
            self.assertEqual(self.kvctl(reader, "get", name, key).json()["value"], "first")
        swap = ("put", "raft", key, "2", "--if-version", self.kvctl(writer, "get", "raft", key).json()["version"])
        self.kvctl(reader, *swap, "--request-id", new_request_id())
        self.kvctl(writer, *swap, code=CONDITION_FALSE)
        batch = ("batch", "raft", "-", "--atomic", "--request-id", new_request_id())
        steps = lines_of({"op": "increment", "key": key, "delta": 3}, {"op": "del", "key": key + "none"})
        for version in (writer, reader):
            self.assertEqual(self.kvctl(version, *batch, stdin=steps).json()["results"][0]["value"], 5)
        self.kvctl(writer, "del", "quorum", key)
        self.kvctl(reader, "get", "quorum", key, code=NOT_FOUND)
        wait_until(lambda: all(node["ready"] for node in self.users[reader].status()["nodes"]), PATIENCE_S,
                   f"{reader} kvctl sees all nodes ready")

    def let_lead(self, version):
        """The meta group is led by the only version that is left when the one node of the other stops."""
        other, = self.nodes_of(OLD if version == NEW else NEW)
        if self.users[NEW].status()["meta_leader"] == self.ids[other]:
            self.restart(other, OLD if version == NEW else NEW)

    def holders(self, version, keyspace, partition=0, **options):
        return [each["node"] for each in
                self.kvctl(version, "partition", "describe", keyspace, str(partition), **options).json()["replicas"]]

    def move(self, version, keyspace, source, target):
        self.kvctl(version, "partition", "move", keyspace, "0", "--from", str(source), "--to", str(target), "--wait")
        for node in self.cluster.nodes:  # any of them may be asked next
            wait_until(lambda: source not in self.holders(version, keyspace, endpoints=[node]), PATIENCE_S,
                       f"{node.name} knows that {keyspace} has moved")

    def change(self, name):
        """Each kvctl makes a keyspace. Replicas go to each node in turn, so from old to new ones and back."""
        print(f"{name}: node {self.users[NEW].status()['meta_leader']} leads the meta group; new are "
              f"{[self.ids[node] for node in self.nodes_of(NEW)]}", flush=True)
        for version, other, policy in ((OLD, NEW, ()), (NEW, OLD, QUORUM)):
            self.users[version].create_keyspace(f"{name}-{version}", "--partitions", "1", *policy)
            self.kvctl(other, "put", f"{name}-{version}", "key", "value")
            self.kept[f"{name}-{version}"] = self.scan(version, f"{name}-{version}")
        ids = sorted(self.ids.values())
        for version in (OLD, NEW, OLD):
            source, = self.holders(version, "single")
            self.move(version, "single", source, ids[(ids.index(source) + 1) % len(ids)])
        for version in (NEW, OLD):
            # The lone node of its version leaves or comes.
            lone = self.ids[min(self.nodes_of(OLD), self.nodes_of(NEW), key=len)[0]]
            holders = self.holders(version, "pair")
            target, = set(ids) - set(holders)
            self.move(version, "pair", lone if lone in holders else holders[0], target)

    def assert_features_while_mixed(self, name):
        """The cluster keeps the feature level of the release, so all that the release can do works."""
        self.assert_each_node_leads(name)
        self.assert_redis_works(name)
        self.assert_transactions_work(name)
        for maker, restorer in ((OLD, NEW), (NEW, OLD)):
            self.assert_backup_restores(f"{name}-by-{maker}", maker, restorer)

    def assert_each_node_leads(self, name):
        """Expiry, reverse scans, locks, watches and quotas work whichever node leads, and each kvctl resumes the
        other's watch."""
        self.users[OLD].create_keyspace(name, "--partitions", "1", "--changes", "1h")
        watch = ("watch", name, "brief", "--resume-file", self.path("resume", name), "--fail-on-gap")
        self.kvctl(OLD, *watch, "--until-ready")
        for node in self.cluster.nodes:
            self.kvctl(NEW, "partition", "transfer-leader", name, "0", "--to", str(self.ids[node]))
            for writer, reader in ((OLD, NEW), (NEW, OLD)):
                self.kvctl(writer, "put", name, "brief", "value", "--ttl", "1ms", "--request-id", new_request_id())
                events = self.kvctl(reader, *watch, "--count", "2", output="jsonl").output.splitlines()
                self.assertEqual([json.loads(event)["kind"] for event in events], ["put", "expire"])
                self.kvctl(writer, "lock", name, "lock", "--ttl", "5m", "--", "true")
                records = self.kvctl(reader, "scan", "pair", "--reverse", output="jsonl").output.splitlines()
                self.assertTrue([json.loads(record) for record in reversed(records)] == self.kept["pair"])
                rate = next(self.rates)
                self.kvctl(writer, "quota", "set", name, "--operations", str(rate))
                for each in self.cluster.nodes:
                    wait_until(lambda: str(rate) in self.kvctl(reader, "quota", "list", endpoints=[each]).output,
                               PATIENCE_S, f"{each.name} knows the quota")

    def assert_redis_works(self, name):
        """Each node in turn leads, and adds to a list of several pages and a string that is logged in chunks."""
        keyspace, elements = f"{name}-redis", []
        self.users[NEW].create_keyspace(keyspace, "--routing", "redis", "--value-bytes-max", "4MiB")
        clients = [self.enterContext(Client(node.resp_port)) for node in self.cluster.nodes]
        for client in clients:
            self.assertEqual(client.call("AUTH", keyspace, "any"), "OK")
        for node, writer in zip(self.cluster.nodes, clients[1:] + clients):
            self.kvctl(NEW, "partition", "transfer-leader", keyspace, "0", "--to", str(self.ids[node]))
            more, large = [os.urandom(100) for _ in range(RECORDS)], os.urandom(CHUNKED_BYTES)
            elements += more
            self.assertEqual(writer.pipeline([("RPUSH", "list", *more), ("SET", "large", large)]),
                             [len(elements), "OK"])
            for reader in clients:
                self.assertTrue(reader.pipeline([("LRANGE", "list", 0, -1), ("GET", "large")]) == [elements, large])
        wait_for_equal_replicas(self.users[NEW], keyspace)
        self.assert_code(DONE, self.users[OLD].kvctl("keyspace", "drop", keyspace, "--yes"))

    def repartition(self, version, partitions):
        for name in (*BUSY, "orders"):
            self.kvctl(version, "keyspace", "alter", name, "--partitions", str(partitions), "--wait")

    def assert_transactions_work(self, name):
        """Each node coordinates for the next, and each kvctl retries the other's transaction."""
        primary, participant = f"{name}-primary", f"{name}-participant"
        for keyspace in (primary, participant):
            self.users[OLD].create_keyspace(keyspace, "--partitions", "1")
        steps = lines_of(*({"op": "increment", "keyspace": each, "key": "n", "delta": 1}
                           for each in (primary, participant)))
        ids = sorted(self.ids.values())
        for count, leaders in enumerate(zip(ids, ids[1:] + ids), 1):
            for keyspace, leader in zip((primary, participant), leaders):
                self.kvctl(NEW, "partition", "transfer-leader", keyspace, "0", "--to", str(leader))
            transact = ("transact", "-", "--request-id", new_request_id())
            for version in (OLD, NEW) if count % 2 else (NEW, OLD):
                results = self.kvctl(version, *transact, stdin=steps).json()["results"]
                self.assertEqual([each["value"] for each in results], [count, count])
        for keyspace, dropper, other in ((primary, OLD, NEW), (participant, NEW, OLD)):
            self.assert_code(DONE, self.users[dropper].kvctl("keyspace", "drop", keyspace, "--yes"))
            self.assert_code(DONE, self.users[other].kvctl("keyspace", "undrop", keyspace))
            self.assertEqual(self.users[other].export(keyspace), {"n": str(len(ids))})

    def assert_backup_restores(self, name, maker, restorer):
        store = self.path("backups", name)
        self.kvctl(maker, "backup", "create", store)
        self.kvctl(restorer, "backup", "verify", store)
        for keyspace in ("orders", "notes"):
            restored = f"{name}-{keyspace}"
            self.kvctl(restorer, "restore", store, keyspace, "--as", restored)
            self.assertTrue(self.kvctl(maker, "export", restored).bytes == self.kvctl(maker, "export", keyspace).bytes,
                            f"{restored} differs from {keyspace}")

    def assert_old_program_follows_switches(self):
        journal = self.path("journal", "switched")
        self.users[OLD].create_keyspace("switched", "--partitions", "4")
        self.begin("switched", self.users[OLD].kvctl_command("load", "switched", "--clients", "2", "--seconds", "3600",
                                                             "--journal", journal))
        wait_until(lambda: os.path.exists(journal), PATIENCE_S, "the load has begun")
        for words in ((*QUORUM, "--yes"), ("--replication", "raft", "--partitions", "1")):
            self.kvctl(NEW, "keyspace", "alter", "switched", *words, "--wait")
            goal = acknowledged(journal) + 100
            wait_until(lambda: acknowledged(journal) >= goal, PATIENCE_S, f"the load goes on after {words}")
        self.assertEqual(self.end("switched")["refused"], 0)
        check_stored(self, outcomes(journal), self.users[OLD].export("switched"))

    def test_a_cluster_is_upgraded_under_load(self):
        self.start_old_cluster(3)
        first, second, third = self.cluster.nodes
        self.write_what_is_kept()
        self.begin_loads()
        self.stage("all old")
        self.restart(first, NEW)
        self.let_lead(OLD)
        self.change("one-new")
        self.assert_features_while_mixed("one-new")
        self.repartition(NEW, 4)
        self.stage("one new")
        self.restart(second, NEW, killed=True)
        self.let_lead(NEW)
        self.change("two-new")
        self.assert_features_while_mixed("two-new")
        self.repartition(OLD, 2)  # a new node leads the meta group, and so copies
        self.stage("two new")
        self.restart(first, OLD)
        self.stage("one put back")
        self.restart(first, NEW)
        self.restart(third, NEW)
        self.stage("all new")
        self.repartition(NEW, 8)
        self.stage("repartitioned")
        self.end_loads()
        self.assert_old_program_follows_switches()
        for keyspace in ("orders", "raft", "lists", "redis"):
            wait_for_equal_replicas(self.users[NEW], keyspace)

    def add_empty_old_node(self):
        """It holds no replica and no vote. It only keeps the feature level down, and so the way back open."""
        spare = self.cluster.add_node("spare")
        spare.programs, spare.join = self.programs[OLD], [self.cluster.nodes[0].peer_address]
        spare.start()
        spare.wait_ready()
        number, = (each["id"] for each in self.users[OLD].status()["nodes"] if each["address"] == spare.address)
        self.kvctl(OLD, "node", "drain", str(number))

    def test_the_folder_of_a_killed_node_opens_whole_and_goes_back(self):
        """With no other node that could make up for anything."""
        self.start_old_cluster(1)
        node, = self.cluster.nodes
        self.write_what_is_kept()
        self.add_empty_old_node()
        # Some of it in sorted files, and the rest in write-ahead logs.
        self.restart(node, OLD)
        count = ("incr", "orders", "count", "--by", "5", "--request-id", new_request_id())
        self.kvctl(OLD, *count)
        self.kept["orders"] = self.scan(OLD, "orders")
        self.restart(node, NEW, killed=True)
        self.assertEqual(self.kvctl(NEW, *count).json()["value"], 5, "the request id is remembered")
        self.assert_kept()

        self.users[NEW].create_keyspace("upgraded", "--partitions", "1")
        self.kvctl(NEW, "put", "upgraded", "key", "value")
        self.kept["upgraded"] = self.scan(NEW, "upgraded")
        self.restart(node, OLD)
        self.assert_kept()
        self.restart(node, NEW)
        self.assert_kept()

    def test_an_older_cluster_restores_ttls_only_frozen(self):
        self.start_old_cluster(1)
        self.users[OLD].create_keyspace("logins", "--partitions", "1")
        self.kvctl(OLD, "put", "logins", "anna", "value", "--ttl", "1h")
        store = self.path("backups")
        self.kvctl(OLD, "backup", "create", store)
        for words in (("restore", store, "--as", "restored"), ("keyspace", "clone", "logins", "cloned")):
            self.assertIn("--freeze-ttls", self.kvctl(NEW, *words, code=cluster.REFUSED).errors)
            self.kvctl(NEW, *words, "--freeze-ttls")
            self.kvctl(NEW, "get", words[-1], "anna")

    def test_kvctl_keeps_its_json_names(self):
        self.start_old_cluster(1)
        self.write_what_is_kept()
        store, steps = self.path("backups"), lines_of({"op": "get", "keyspace": "orders", "key": "key-001"})
        self.kvctl(OLD, "backup", "create", store)
        self.kvctl(OLD, "keyspace", "drop", "single", "--yes")
        self.restart(self.cluster.nodes[0], NEW)
        for command in ("status", "health", "node list", "balance status", "cluster set --balance off", "version",
                        "auth status", "keyspace list", "keyspace list --hidden",
                        "keyspace describe orders", "keyspace describe notes", "partition list orders",
                        "keyspace alter orders --partitions 4 --dry-run", "keyspace drop pair --dry-run",
                        "partition describe orders 0", "partition explain orders 0", "get orders key-001 --ttl",
                        "get notes key-008", "put orders key value", "incr orders count", "count orders", "transact -",
                        f"backup list {store}", f"backup verify {store}", f"restore {store} single --dry-run"):
            old, new = (json_names(self.kvctl(version, *command.split(), stdin=steps).json()) for version in (OLD, NEW))
            self.assertEqual(old - new, set(), command)


if __name__ == "__main__":
    cluster.main()
