"""The C++, Python and Node.js libraries behave alike, and work together, also under faults."""

import base64
import collections
import concurrent.futures
import contextlib
import itertools
import random
import signal
import subprocess
import threading
import time

import access_test
import cluster
from cluster import PATIENCE_S, wait_until
from libraries import DRIVERS, Driver, LibraryTest
from library_scenarios import BRIEFLY, SCENARIOS, batch, lock, one, op, page, refused, transfer, watch
from plain_grpc import messages


def filled(value, names):
    if isinstance(value, dict):
        return {name: filled(each, names) for name, each in value.items()}
    if isinstance(value, (list, tuple)):
        return [filled(each, names) for each in value]
    return names.get(value, value) if isinstance(value, str) else value


def matches(answer, expected, names):
    if isinstance(expected, dict):
        return all(matches(answer.get(name), each, names) for name, each in {"outcome": "done", **expected}.items())
    if isinstance(expected, list):
        return len(answer or ()) == len(expected) and all(map(matches, answer or (), expected, itertools.repeat(names)))
    if isinstance(expected, str) and expected.startswith("$"):
        return answer not in (None, "", "s1.") and names.setdefault(expected, answer) == answer
    return expected(answer) if callable(expected) else answer == expected


def expect(driver, keyspace, command, expected=None, names=None):
    names = {} if names is None else names
    answer = driver.ask(keyspace, filled(command, names))
    if not matches(answer, expected or {}, names):
        raise AssertionError(f"{driver.library}: {command!r:.300}\ngave {answer!r:.900}\nnot {expected!r:.300} {names}")
    return answer


def expect_creation(test, driver, keyspace, command):
    """If the first attempt is slow, a second one finds that the keyspace exists."""
    def was_repeated():
        return sum(name == "CreateKeyspace" for relay in test.relays for name, _ in relay.requests) > 1

    for relay in test.relays:
        relay.requests = []
    expect(driver, keyspace, command, {"created": lambda created: created or was_repeated()})


def play(test, scenarios):
    test.start_cluster()
    test.nodes.create_keyspace("shared", "--partitions", "1")
    runs = itertools.product(scenarios.items(), test.start_drivers())
    for number, ((name, steps), driver) in enumerate(runs):
        with test.subTest(name, library=driver.library):
            test.lose(0)
            names = {"$keyspace": f"k{number}"}
            for command, expected in steps:
                if "lose" in command:
                    test.lose(command["lose"], "/kv.v1.KeyValue/")
                elif expected == {"created": True}:
                    expect_creation(test, driver, f"k{number}", command)
                else:
                    expect(driver, f"k{number}", command, expected, names)
        test.lose(0)
        driver.ask(f"k{number}", {"do": "drop"})


class ScenarioTest(LibraryTest):

    def test_every_library_plays_every_scenario(self):
        play(self, SCENARIOS)

    def test_what_they_send(self):
        self.start_cluster(1)
        data, began_us = messages("key_value"), time.time() * 1e6
        self.nodes.create_keyspace("k")  # the cluster's time is that of its last write
        for driver in self.start_drivers()[1:]:
            with self.subTest(library=driver.library):
                sent = self.relays[0].requests = []
                expect(driver, "k", one("put", "k", "v", ttl_ms=60_000))
                (header,) = [data.PutRequest.FromString(request).header for name, request in sent if name == "Put"]
                self.assertEqual(header.fence, 0)
                self.assertEqual(f"{header.cluster:016x}", self.nodes.status()["cluster_id"][:16])
                self.assertTrue(began_us - 1e6 < header.request_id.cluster_time_us < time.time() * 1e6 + 1e6)
                session = expect(driver, "k", one("put", "k", "v", options={"session": ""}))["session"]
                for options, asked in (({"read": "any"}, (4, 0, 0)), ({"staleness_ms": 1500}, (2, 1500, 0)),
                                       ({"session": session}, (3, 0, 1))):
                    expect(driver, "k", one("get", "k", options=options))
                    name, request = [each for each in sent if each[0] in ("Get", "Pipeline")][-1]
                    header = (data.GetRequest.FromString(request) if name == "Get" else
                              data.PipelineRequest.FromString(request).operations[0].get).header
                    self.assertEqual((header.read_mode, header.staleness_bound_ms, len(header.session_token.entries)),
                                     asked)
                expect(driver, "k", {"do": "count", "keys": ["n"] * 200})
                shared = [len(data.PipelineRequest.FromString(each).operations) for name, each in sent
                          if name == "Pipeline"]
                self.assertGreater(max(shared), 1)

    def test_sessions_and_request_ids_pass_between_languages(self):
        self.start_cluster(1)
        self.nodes.create_keyspace("k", "--partitions", "1")
        drivers = self.start_drivers()
        for first, second in zip(drivers, drivers[1:] + drivers):
            names = {}
            expect(first, "k", one("put", "k", "v", options={"session": ""}), {"session": "$s"}, names)
            expect(second, "k", one("get", "k", options={"session": "$s"}), {"value": "v"}, names)
            newer = expect(first, "k", one("put", "k", "w"))["version"]
            text = expect(second, "k", one("get", "absent", options={"session": "$s"}), {}, names)["session"]
            (seen,) = messages("placement").SessionToken.FromString(base64.urlsafe_b64decode(text[3:] + "==")).entries
            self.assertGreaterEqual(seen.version.hex(), newer)
            self.lose(1, "/kv.v1.KeyValue/")
            expect(first, "k", one("increment", first.library, 1, options={"timeout_ms": 1000}),
                   {"outcome": "unknown", "request_id": "$id"}, names)
            self.lose(0)
            expect(second, "k", one("increment", first.library, 1, request_id="$id"), {"number": 1}, names)

    def test_cursors_pass_between_languages(self):
        self.start_cluster(1, relayed=False)
        self.nodes.create_keyspace("k")
        drivers, cursor = self.start_drivers(), ""
        expect(drivers[0], "k", batch(*[op("put", f"ü{number}", "v") for number in range(9)]))
        for number, driver in enumerate(drivers * 2, 1):
            cursor = expect(driver, "k", page(prefix="ü", begin="ü1", limit=1, cursor=cursor),
                            {"keys": [f"ü{number}"]})["cursor"]

    def test_all_wait_in_one_queue_with_kvctl(self):
        self.start_cluster(1, relayed=False)
        self.nodes.create_keyspace("k")
        for name in ("job", "{shop}job"):
            holder, *waiters = self.start_drivers()[:1] + random.Random(name).sample(self.start_drivers(), len(DRIVERS))
            expect(holder, "k", lock(name))

            def queue_has(count):
                wait_until(lambda: sum("~queue/" in key for key in self.nodes.export("k")) == count, PATIENCE_S,
                           f"{count} wait")

            for count, waiter in enumerate(waiters, 1):
                waiter.send("k", lock(name))
                queue_has(count)
            last = self.enterContext(subprocess.Popen(
                self.nodes.kvctl_command("lock", "k", name, "--", "true", timeout=PATIENCE_S)))
            self.addCleanup(last.kill)
            queue_has(len(waiters) + 1)
            while waiters:
                expect(holder, "k", {"do": "unlock"}, {"held": True})
                expect(holder, "k", lock(name, wait_ms=0), refused("LOCK_TIMEOUT"))
                holder = waiters.pop(0)
                self.assertEqual(holder.answer()["outcome"], "done")
                self.assertFalse(any(waiter.has_answered() for waiter in waiters) or last.poll() is not None)
            expect(holder, "k", {"do": "unlock"})
            self.assertEqual(last.wait(PATIENCE_S), 0)

    def test_a_lock_is_renewed_and_a_paused_holder_loses_it(self):
        self.start_cluster(1, relayed=False)
        self.nodes.create_keyspace("k", "--durability", "buffered")
        drivers = self.start_drivers()
        for driver in drivers:
            expect(driver, "k", lock(driver.library, ttl_ms=12_000))
        rival = self.start_drivers()[0]
        expect(rival, "k", lock(drivers[-1].library, wait_ms=14_000), {"outcome": "not-done"})
        for driver in drivers:
            expect(driver, "k", {"do": "held"}, {"held": True})
            driver.process.send_signal(signal.SIGSTOP)
        for driver in drivers:
            expect(rival, "k", lock(driver.library))
            driver.send("k", {"do": "held"})
            driver.process.send_signal(signal.SIGCONT)
            self.assertFalse(driver.answer()["held"], driver.library)


class FaultTest(LibraryTest):

    def test_one_address_is_enough_to_outlive_that_node(self):
        self.start_cluster(relayed=False)
        self.nodes.create_keyspace("k", "--partitions", "1", "--changes", "1h")
        self.nodes.create_keyspace("q", "--replication", "quorum")
        drivers, first = self.start_drivers(), self.nodes.nodes[0]
        for driver in drivers:
            expect(driver, "k", watch(1, key=driver.library), {"events": ["ready"]})
            expect(driver, "q", one("put", "k", "v"))
        late = self.start_drivers()[1:]
        for driver in late:
            expect(driver, "k", one("get", "k"))
        first.signal(signal.SIGSTOP)
        for driver in late:  # the timeout is less than a watch's patience with a silent node
            driver.send("k", {**watch(1, key="k"), "options": {"timeout_ms": 11_000}})
        for driver in late:
            self.assertEqual(driver.answer().get("events"), ["ready"], driver.library)
        for driver in drivers:
            expect(driver, "k", one("increment", driver.library, 1), {"number": 1})
        for driver in drivers:
            expect(driver, "k", {"do": "events", "count": 1}, {"events": [f"put {driver.library} 1"]})
        for node in self.nodes.nodes:
            node.kill()
        for driver in drivers[1:] + self.start_drivers():
            driver.ask("q", one("get", "k", options={"timeout_ms": 500}))  # it notices that its connection is gone
            expect(driver, "q", one("put", "k", "v", options={"timeout_ms": 500}), {"outcome": "not-done"})

    def test_a_short_timeout_leaves_time_for_a_second_node(self):
        """The first node could use up all of it. A busy machine may too, so one success is enough."""
        self.start_cluster(relayed=False)
        self.nodes.create_keyspace("k", "--partitions", "1")
        first = self.nodes.nodes[0]

        def fails_over(library):
            with contextlib.closing(Driver(library, endpoints=first.address)) as driver:
                # It learns of the other nodes. A call that succeeded at one of them would move it there.
                expect(driver, "absent", one("get", "k"), refused("KEYSPACE_NOT_FOUND"))
                first.signal(signal.SIGSTOP)
                answer = driver.ask("k", one("get", "k", options={"read": "any", **BRIEFLY}))
                first.signal(signal.SIGCONT)
                return answer["outcome"] == "done"

        for library in list(DRIVERS)[1:]:
            with self.subTest(library=library):
                wait_until(lambda: fails_over(library), PATIENCE_S, "a second node answers")

    def test_a_waiter_for_a_lock_leaves_a_node_that_does_not_renew_its_place(self):
        """The node still serves the waiter's watch, or that would move by itself after a while."""
        self.start_cluster()
        self.nodes.create_keyspace("k", "--partitions", "1")
        first, *others = self.relays
        first.share_lost, first.methods = 1, "/kv.v1.KeyValue/Touch"
        for driver in self.start_drivers()[1:]:
            expect(driver, "k", one("put", driver.library, "another holder"))
            driver.send("k", lock(driver.library))
        for library in list(DRIVERS)[1:]:
            with self.subTest(library=library):
                wait_until(lambda: any(name == "Watch" and library.encode() in request for relay in others
                                       for name, request in relay.requests), PATIENCE_S, "it watches elsewhere")

    def test_the_retry_of_a_commit_applies_it_once_or_reports_the_lost_lock(self):
        self.start_cluster(1)
        self.nodes.create_keyspace("k")
        for driver in self.start_drivers()[1:]:
            def commit_and_retry(expected):
                self.lose(1, "/kv.v1.KeyValue/Transact")
                commit = {"do": "commit", "operations": [op("increment", f"{driver.library}/n", 1)]}
                wait_until(lambda: driver.ask("k", commit)["outcome"] == "unknown", PATIENCE_S, "it is sent in time")
                self.lose(0)
                expect(driver, "k", {"do": "retry"}, expected)

            with self.subTest(library=driver.library):
                take = {**lock(driver.library), "options": BRIEFLY}
                wait_until(lambda: driver.ask("k", take)["outcome"] == "done", PATIENCE_S, "it has the lock")
                commit_and_retry({"results": [{"number": 1}]})
                expect(driver, "k", one("delete", driver.library))
                commit_and_retry(refused("CONDITION_FALSE", operation=None))
                expect(driver, "k", {"do": "held"}, {"held": False})

    def test_a_write_to_a_quorum_keyspace_is_sent_once(self):
        self.start_cluster(1)
        self.nodes.create_keyspace("k", "--replication", "quorum")
        self.lose(1, "/kv.v1.KeyValue/")
        for driver in self.start_drivers(timeout_ms=20_000)[1:]:
            for command in (one("put", "k", "v"), batch(op("put", "k", "v"), op("delete", "other"))):
                sent = self.relays[0].requests = []
                expect(driver, "k", command, {"outcome": "unknown"})
                self.assertEqual(sum(name != "GetClusterState" for name, _ in sent), 1, driver.library)

    def test_delete_prefix_fails_while_a_stand_in_may_have_a_key(self):
        self.start_cluster(3, relayed=False)
        nodes = self.nodes
        nodes.create_keyspace("k", "--replication", "quorum", "--on-partition", "sloppy", "--partitions", "1",
                              replicas=1)
        self.assert_code(0, nodes.kvctl_again("health", "--wait", f"{PATIENCE_S}s"))
        address = {each["id"]: each["address"] for each in nodes.status()["nodes"]}
        owner_id, = nodes.kvctl_again("locate", "k", "a").json()["nodes"]
        owner, *others = sorted(nodes.nodes, key=lambda node: node.address != address[owner_id])
        owner.stop()
        written = nodes.kvctl_again("put", "k", "a", "v", "--receipt", endpoints=others)
        stand_in, = (node for node in others if node.address == address[written.json()["receipt"]["stand_ins"][0]])
        stand_in.stop()
        owner.start()
        owner.wait_ready()
        delete = {"do": "delete_prefix", "prefix": "a"}
        for driver in self.start_drivers(endpoints=owner.address, timeout_ms=2000):
            expect(driver, "k", delete, {"outcome": "not-done"})
        stand_in.start()
        driver = self.start_drivers(endpoints=owner.address)[1]
        expect(driver, "k", delete, {"count": 1})
        expect(driver, "k", one("get", "a"), {"value": None})

    def test_a_keyspace_that_became_a_quorum_keyspace_gets_no_repeats(self):
        self.start_cluster(1)
        self.nodes.create_keyspace("k")
        drivers = self.start_drivers()[1:]
        for driver in drivers:
            expect(driver, "k", one("put", driver.library, "old"))
        self.assert_code(0, self.nodes.kvctl_again("keyspace", "drop", "k", "--yes"))
        self.nodes.create_keyspace("k", "--replication", "quorum", "--conflict", "siblings")
        for driver in drivers:
            self.lose(1, "/kv.v1.KeyValue/")
            put = one("put", driver.library, "lost", options={"timeout_ms": 1000})
            expect(driver, "k", put, {"outcome": "unknown"})
            self.lose(0)
            expect(driver, "k", one("get", driver.library), {"value": None})
            expect(driver, "k", one("put", driver.library, "new"))
        self.assert_code(0, self.nodes.kvctl_again("keyspace", "drop", "k", "--yes"))
        self.nodes.create_keyspace("k")
        for driver in drivers:
            expect(driver, "k", lock(driver.library))

    def test_a_lock_is_refused_in_a_cache(self):
        self.start_cluster(1)
        self.nodes.create_keyspace("k", "--evict", "lru", "--budget", "1GiB")
        for driver in self.start_drivers():
            expect(driver, "k", lock(driver.library), {"outcome": "not-done", "reason": "INVALID_FIELD"})

    def test_a_slow_link_is_not_taken_for_a_dead_node(self):
        self.start_cluster(1)
        self.nodes.create_keyspace("k", "--durability", "buffered")
        drivers = self.start_drivers()[1:]
        for driver in drivers:
            expect(driver, "k", one("get", "k"))
        sent, self.relays[0].seconds_per_megabyte = self.relays[0].requests, 5
        for command in (one("put", "k", "x" * 900_000), one("get", "k")):
            del sent[:]
            self.relays[0].refused = 0
            for driver in drivers:
                driver.send("k", command)
            self.assertEqual([driver.answer()["outcome"] for driver in drivers], ["done"] * len(drivers))
            # A get learns only from its first attempt that it needs longer.
            attempts = sum(name != "GetClusterState" for name, _ in sent) - self.relays[0].refused
            self.assertLessEqual(attempts, len(drivers) * (1 if "value" in command["operation"] else 2))

    def count(self, driver, chance):
        keys = [f"counter-{chance.randrange(4)}" for _ in range(chance.choice((1, 8)))]
        sums = expect(driver, "k", {"do": "count", "keys": keys})["sums"]
        keys += ["counter-0", "counter-1", "counter-0"]
        results = expect(driver, "k", batch(*[op("increment", key, 1) for key in keys[-3:]],
                                            options={"timeout_ms": 60_000}), {"results": [{}] * 3})["results"]
        self.sums += zip(keys, sums + [result["number"] for result in results])

    def hold(self, driver, chance):
        """The driver held the lock from `began`, after it said so, to `asked`, before it said so again."""
        token, began = expect(driver, "k", lock("lock", ttl_ms=5000))["token"], time.monotonic()
        number = int(expect(driver, "k", one("get", "{lock}/n"))["value"] or 0) + 1
        if driver.ask("k", {"do": "commit", "operations": [op("put", "{lock}/n", str(number))]})["outcome"] == "done":
            self.commits.append(number)
        asked = time.monotonic()
        if expect(driver, "k", {"do": "held"})["held"]:
            self.holds.append((began, asked, token, driver.library))
        expect(driver, "k", {"do": "unlock"})

    def pay(self, driver, chance):
        source, target = chance.sample(("anna", "ben", "cleo"), 2)
        answer = driver.ask("k", transfer(source, target, 30))
        if answer["outcome"] == "done":
            self.payments.append((source, target))
        self.assertNotEqual(answer["outcome"], "unknown", answer)

    def work(self, driver, stop):
        chance = random.Random(driver.library)
        while not stop.is_set():
            for job in (self.count, self.hold, self.pay):
                job(driver, chance)
            self.rounds[driver.library] += 1

    def all_go_on(self, workers):
        goal = {library: self.rounds[library] + 2 for library in DRIVERS}
        wait_until(lambda: [worker.result() for worker in workers if worker.done()]
                   or all(self.rounds[library] >= goal[library] for library in DRIVERS), PATIENCE_S, "all go on")

    def test_counters_locks_and_watches_are_exact_while_answers_are_lost_and_leaders_killed(self):
        self.start_cluster()
        self.nodes.create_keyspace("k", "--partitions", "4", "--changes", "1h")
        drivers, watchers = self.start_drivers(), self.start_drivers()
        expect(drivers[0], "k", batch(*[op("put", name, "100") for name in ("anna", "ben", "cleo")]))
        for watcher in watchers:
            expect(watcher, "k", watch(1, key="counter-0"), {"events": ["ready"]})
        self.sums, self.holds, self.commits, self.payments, self.rounds = [], [], [], [], collections.Counter()
        self.lose(0.3)
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(drivers)) as pool:
            workers = [pool.submit(self.work, driver, stop) for driver in drivers]
            try:
                for number, node in enumerate(self.nodes.nodes):  # each leads some partition in its turn
                    self.all_go_on(workers)
                    node.kill()
                    self.all_go_on(workers)
                    self.start_node(number)
                    node.wait_ready()
            finally:
                stop.set()
        for worker in workers:
            worker.result()
        count = sum(key == "counter-0" and number is not None for key, number in self.sums)
        for watcher in watchers:
            expect(watcher, "k", {"do": "events", "count": count},
                   {"events": [f"put counter-0 {number}" for number in range(1, count + 1)]})
        self.lose(0)
        self.assert_exact(self.nodes.export("k"))

    def assert_exact(self, stored):
        print(f"{sum(relay.lost for relay in self.relays)} answers lost, rounds {dict(self.rounds)}", flush=True)
        self.assertGreater(sum(relay.lost for relay in self.relays), 100)
        for counter in {key for key, _ in self.sums}:
            sums = sorted(number for key, number in self.sums if key == counter and number is not None)
            self.assertEqual(sums, list(range(1, int(stored[counter]) + 1)), counter)
        for earlier, later in itertools.pairwise(sorted(self.holds)):
            self.assertTrue(earlier[1] < later[0] and earlier[2] < later[2], (earlier, later))
        self.assertEqual({library for *_, library in self.holds}, set(DRIVERS))
        self.assertEqual(len(self.commits), len(set(self.commits)))
        for name in ("anna", "ben", "cleo"):
            balance = 100 + 30 * sum((target == name) - (source == name) for source, target in self.payments)
            self.assertEqual((stored[name], balance >= 0), (str(balance), True), name)


class SecuredTest(access_test.Secured):

    def driver(self, library, **files):
        paths = {name: self.certs.path(file) for name, file in files.items()}
        driver = Driver(library, endpoints=self.node.address, **paths)
        self.addCleanup(driver.close)
        return driver

    def test_certificates_and_tokens(self):
        self.start(1)
        self.add_user("reader", ("read", "k"))
        self.add_user("writer", ("write", "k"))
        self.admin("auth", "enable")
        put, many = one("put", "a", "2"), {"do": "count", "keys": ["n"] * 8}
        for library in DRIVERS:
            with self.subTest(library=library):
                # A driver that starts slowly may not even try to connect within its first call.
                plain, brief = self.driver(library), {**put, "options": {"timeout_ms": 3000}}
                wait_until(lambda: "TLS" in expect(plain, "k", brief, {"outcome": "not-done"})["message"],
                           PATIENCE_S, "the error names TLS")
                expect(self.driver(library, ca_file="ca.crt"), "k", put, refused("NO_NAME"))
                expect(self.driver(library, ca_file="ca.crt", cert_file="admin.crt", key_file="admin.key"), "k", put)
                with open(self.certs.path("own.token"), "w", encoding="utf-8-sig") as file:
                    file.write(self.token("reader") + "\n")
                driver = self.driver(library, ca_file="ca.crt", token_file="own.token")
                expect(driver, "k", one("get", "a"), {"value": "2"})
                expect(driver, "k", put, refused("NO_GRANT"))
                expect(driver, "k", many, {"sums": [None] * 8})
                with open(self.certs.path("own.token"), "w", encoding="ascii") as file:
                    file.write(self.token("writer"))
                wait_until(lambda: all(driver.ask("k", many)["sums"]), 30, "the new token is used")


if __name__ == "__main__":
    cluster.main()
