"""kvctl redis copy between Quorate and a real Redis. The tests compare the data without its help."""

import contextlib
import json
import os
import pathlib
import signal
import socket
import socketserver
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any

import children
import cluster
import random_test
import served
from cluster import DONE, PATIENCE_S, REFUSED, UNKNOWN, wait_until
from resp_client import Client, Error, encode

GROUPS = sorted(path.stem for path in pathlib.Path(__file__).with_name("random_commands").glob("*.py"))
NOT_AUTHORISED = 7
TEMPORARY = b"kvctl-copy-in-progress:"


def run(port: int, lines: str) -> list[Any]:
    with Client(port) as client:
        replies = client.pipeline(line.split() for line in lines.split(";"))
    assert not any(isinstance(reply, Error) for reply in replies), replies
    return replies


def value_of(client: Client, key: bytes) -> Any:
    kind = client.call("type", key)
    if kind != "stream":
        name, *rest = random_test.READERS[kind].split()
        value = client.call(name, key, *rest)
        return set(value) if kind == "set" else value
    stream = client.call("xinfo", "stream", key, "full", "count", 0)
    groups = [(group[b"name"], group[b"last-delivered-id"], group[b"entries-read"],
               [each[b"name"] for each in group[b"consumers"]], [(*row[:2], row[3]) for row in group[b"pending"]])
              for group in stream.pop(b"groups")]
    return groups, {name: value for name, value in stream.items() if not name.startswith(b"radix")}


def contents_of(*ports: int) -> dict[tuple[int, bytes], tuple[Any, int]]:
    """Each key's value and time of expiry."""
    contents = {}
    for port in ports:
        with Client(port) as client:
            client.call("hello", 3)
            for database in range(16):
                for key in client.call("keys", "*") if client.call("select", database) == "OK" else []:
                    contents[database, key] = value_of(client, key), client.call("expiretime", key)
    return contents


def write_randomly(port: int, group: str, seed: int) -> None:
    dice = random_test.Dice(seed, group)
    commands = [random_test.random_command(dice) for _ in range(400)]
    with Client(port) as client:
        client.pipeline(words for words in commands if not words[0].lower().startswith("flush"))


def fill(port: int, size: int) -> None:
    """Writes small keys, and a collection of each type. Some pending entries are trimmed or deleted."""
    run(port, ";".join(f"set k{i} {i}; hset h{i} f {i}" for i in range(size // 4)))
    run(port, ";".join(f"hset {{t}}hash f{i} {i}; rpush a}}list {i:0100}; sadd {{}}set m{i}; zadd zset {i / 7} m{i};"
                       f"xadd stream {i + 1} f {i:0100}" for i in range(size)))
    run(port, f"""expire zset 900000; xgroup create stream g 0; xgroup create stream h 500;
        xreadgroup group g c count {size - 9} streams stream >; xreadgroup group h d count 700 streams stream >;
        xack stream g 3 600 601; xclaim stream g e 0 900 idle 50000000; xtrim stream minid 400; xdel stream 800""")


def command(source: int | str, target: int | str, *flags: str) -> list[str]:
    urls = (end if "://" in str(end) else f"redis://127.0.0.1:{end}" for end in (source, target))
    return [os.path.join(cluster.BIN, "kvctl"), "-o", "json", "redis", "copy", *map(str, urls), *flags]


class CopyTest(served.ServedTest):
    def setUp(self) -> None:
        super().setUp()
        self.redis = self.start_real_redis()

    def copy(self, source: int | str, target: int | str, *flags: str, code: int = DONE) -> cluster.Result:
        result = cluster.run(command(source, target, *flags))
        self.assert_code(code, result)
        return result

    def start_copy(self, source: int | str, target: int | str, *flags: str) -> subprocess.Popen[bytes]:
        with open(self.folder / "notices", "wb") as notices:
            process = children.start(command(source, target, *flags), stdout=subprocess.DEVNULL, stderr=notices)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def notices(self) -> str:
        return (self.folder / "notices").read_text()

    def wait_following(self, process: subprocess.Popen[bytes], times: int) -> None:
        wait_until(lambda: self.notices().count('"following"') >= times or process.poll() is not None, PATIENCE_S,
                   "it follows")
        self.assertIsNone(process.poll(), self.notices())

    def finish(self, process: subprocess.Popen[bytes]) -> None:
        process.terminate()
        self.assertEqual(process.wait(PATIENCE_S), DONE, self.notices())

    def assert_same(self, port: int, *others: int) -> None:
        wanted, found = contents_of(port), contents_of(*others)
        self.assertEqual(set(wanted), set(found))
        for key, (value, expiry) in wanted.items():
            self.assertTrue(value == found[key][0], f"{key}: {value!s:.2000}\n{found[key][0]!s:.2000}")
            self.assertAlmostEqual(expiry, found[key][1], delta=600, msg=key)

    def start_proxy(self, port: int, fault: Callable[[list[list[bytes]]], str | None],
                    replace: tuple[bytes, bytes] = (b"", b"")) -> int:
        """`fault` sees each MULTI before its EXEC. It may return TRYAGAIN, or UNKNOWN or "lost", which let it run."""
        class Handler(socketserver.StreamRequestHandler):
            disable_nagle_algorithm = True

            def handle(self) -> None:
                with socket.create_connection(("127.0.0.1", port)) as server, contextlib.suppress(ConnectionError):
                    queued: list[list[bytes]] = []
                    for head in self.rfile:
                        words = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2] for _ in range(int(head[1:]))]
                        queued = [] if words == [b"MULTI"] else [*queued, words]
                        kind = fault(queued) if words == [b"EXEC"] else None
                        server.sendall(encode("DISCARD") if kind == "TRYAGAIN" else encode(*words))
                        reply = server.recv(1 << 20).replace(*replace)  # the tests keep replies short
                        if kind != "lost":
                            self.wfile.write(f"-{kind} by the test\r\n".encode() if kind else reply)
                        if kind in ("lost", "UNKNOWN"):
                            return
        proxy = self.enterContext(socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=proxy.serve_forever).start()
        self.addCleanup(proxy.shutdown)
        return proxy.server_address[1]

    def start_redis(self, flags: str, port: int = 0) -> int:
        port = port or cluster.free_ports(1)[0]
        self.start_server(port, "redis-server", "--save", "", "--bind", "127.0.0.1", "--port", str(port),
                          "--notify-keyspace-events", "KA", *flags.split())
        return port

    def restart_empty(self, port: int) -> None:
        with self.assertRaises(ConnectionError):
            run(port, "shutdown nosave")
        self.start_redis("", port)

    def start_master(self, *others: int) -> int:
        bus, = cluster.free_ports(1)
        port = self.start_redis(f"""--cluster-enabled yes --cluster-port {bus} --cluster-config-file {bus}.conf
                                    --cluster-node-timeout 60000 --cluster-replica-no-failover yes""")
        run(port, f"cluster set-config-epoch {len(others) + 1}")
        if len(others) < 2:
            run(port, f"cluster addslotsrange {len(others) * 8192} {len(others) * 8192 + 8191}")
        for other in others:
            run(other, f"cluster meet 127.0.0.1 {port} {bus}")
        return port

    def start_redis_cluster(self) -> list[int]:
        """Returns three masters. The last has no slots."""
        ports: list[int] = []
        for _ in range(3):
            ports.append(self.start_master(*ports))
        wait_until(lambda: all(b"state:ok" in info and nodes.count(b"master") == 3 for info, nodes in
                               (run(port, "cluster info; cluster nodes") for port in ports)), PATIENCE_S, "it is up")
        return ports

    def test_random_data_survives_a_copy_in_and_out(self) -> None:
        back = self.start_real_redis()
        for seed in range(max(random_test.SEEDS // 4, 1)):
            for group in GROUPS:
                with self.subTest(group=group, seed=seed):
                    run(self.redis, "flushall")
                    write_randomly(self.redis, group, seed)
                    for source, target in ((self.redis, self.port), (self.port, back)):
                        self.copy(source, target, "--delete")
                        self.assert_same(self.redis, target)
                    self.copy(self.redis, self.port, "--verify")

    def test_large_collections_survive_a_copy_in_and_out(self) -> None:
        fill(self.redis, 12_000)
        # No reply of Quorate can hold the end of this list.
        run(self.redis, "rpush uneven" + " a" * 2000 + f" {'b' * 1_000_000}" * 20)
        back = self.start_real_redis()
        self.copy(self.redis, self.port)
        self.copy(self.redis, self.port, "--verify")
        self.copy(self.port, back)
        self.assert_same(self.redis, back)
        self.assertAlmostEqual(run(back, "xpending stream g 900 900 1")[0][0][2], 50_000_000, delta=1_000_000)

    def test_databases_patterns_and_refusals(self) -> None:
        run(self.redis, "set a0 0; select 2; set a 1; set b 2; setrange huge 70000000 x; setrange large 17000000 x")
        run(self.redis, f"select 2; set {TEMPORARY.decode()}{{1}}:left 1")
        run(self.port, "select 5; set a-stale 1; set own 1")
        totals = self.copy(f"{self.redis}/2", f"{self.port}/5", "--match", "a*", "--delete").json()
        self.assertEqual((totals["copied"], totals["deleted"]), (1, 1))
        self.assertEqual(set(contents_of(self.port)), {(5, b"a"), (5, b"own")})
        skipped = self.copy(f"{self.redis}/2", self.port, code=REFUSED).json()["skipped_keys"]
        self.assertEqual([each["key"] for each in skipped], ["huge", "large"])
        self.assertEqual(set(contents_of(self.port)), {(5, b"a"), (5, b"own"), (2, b"a"), (2, b"b")})
        found = self.copy(f"{self.redis}/2", self.port, "--verify", code=REFUSED).json()["differences"]
        self.assertEqual([each["difference"] for each in found], ["unreadable", "missing"])
        self.copy(f"{self.redis}/0", f"{self.redis}/1")
        self.copy(f"{self.redis}/99", f"{self.port}/5", "--delete", code=REFUSED)
        self.assertIn("same database", self.copy(self.redis, f"redis://localhost:{self.redis}", code=REFUSED).errors)
        self.assertIn("notify-keyspace-events", self.copy(self.redis, self.port, "--follow", code=REFUSED).errors)
        run(self.redis, "config set notify-keyspace-events KA maxmemory 1")
        self.assertIn("--delete", self.copy(self.redis, self.port, "--follow", code=REFUSED).errors)
        self.assertIn("OOM", self.copy(self.port, self.redis, code=REFUSED).errors)

    def test_verify_finds_each_kind_of_difference(self) -> None:
        stream = "xadd K 1 f v; xgroup create K g 0; xreadgroup group g c streams K >"
        cases = [("missing", "set K 1", "del K"), ("extra", "del K", "set K 1"), ("type", "sadd K 1", "set K 1"),
                 ("ttl", "set K 1", "expire K 9000"), ("ttl", "set K 1 ex 9000", "expire K 5000"),
                 ("value", "set K 1", "incr K"), ("value", "hset K a 1 b 2", "hset K a 2 b 1"),
                 ("value", "rpush K a b", "rpoplpush K K"), ("value", "sadd K a", "sadd K b"),
                 ("value", "zadd K 1 a", "zadd K 1.0000000000000002 a"), ("value", stream, "xsetid K 9"),
                 ("value", stream, "del K;" + stream.replace("f v", "f w")),
                 *(("groups", stream, change) for change in (
                     "xack K g 1", "xclaim K g c 0 1", "xgroup createconsumer K g d", "xgroup setid K g 0",
                     "xgroup create K h 0"))]
        run(self.redis, "set same 1;" + ";".join(case[1].replace("K", str(i)) for i, case in enumerate(cases)))
        self.copy(self.redis, self.port)
        run(self.port, ";".join(case[2].replace("K", str(i)) for i, case in enumerate(cases)))
        found = self.copy(self.redis, self.port, "--verify", code=REFUSED).json()["differences"]
        self.assertEqual({each["key"]: each["difference"] for each in found},
                         {str(i): case[0] for i, case in enumerate(cases)})

    def test_retries_neither_lose_nor_double_elements(self) -> None:
        fill(self.redis, 1100)
        run(self.redis, "rpush short a b")
        target = self.start_real_redis()
        faults = {name: ["TRYAGAIN", "UNKNOWN", "lost"] for name in (b"RPUSH", b"XGROUP", b"HSET", b"short")}
        faults |= {b"PEXPIRE": ["lost"], b"SADD": ["", "evict", "", "evict lost"]}

        def fault(queued: list[list[bytes]]) -> str | None:
            name, key = queued[1][0], queued[0][1]
            waiting = faults.get(name if key.startswith(TEMPORARY) else key)
            kind = waiting.pop(0) if waiting else None
            if not kind or not kind.startswith("evict"):
                return kind
            run(target, f"del {key.decode()}")
            return kind.partition(" ")[2]
        self.copy(self.redis, self.start_proxy(target, fault))
        self.assert_same(self.redis, target)
        self.assertEqual([name for name, waiting in faults.items() if waiting], [])
        stuck = self.start_proxy(target, lambda queued: "TRYAGAIN" if queued[1][1] == b"short" else None)
        self.assertIn("incomplete", self.copy(self.redis, stuck, "--match", "short", "--timeout", "9s",
                                              code=UNKNOWN).errors)

    def test_an_interruption_leaves_nothing_behind(self) -> None:
        run(self.redis, "rpush list" + " a" * 5000)
        run(self.port, "set list old")
        for number in (signal.SIGTERM, signal.SIGKILL):
            reached, signalled = threading.Event(), threading.Event()

            def hold(queued: list[list[bytes]]) -> str | None:
                if queued[1][0] != b"RPUSH" or run(self.port, "dbsize") == [1]:
                    return None
                reached.set()
                signalled.wait(PATIENCE_S)
                return "TRYAGAIN"
            process = self.start_copy(self.redis, self.start_proxy(self.port, hold))
            self.assertTrue(reached.wait(PATIENCE_S))
            process.send_signal(number)
            signalled.set()
            self.assertEqual(process.wait(PATIENCE_S), -number)
            left = contents_of(self.port)
            self.assertEqual(left.pop((0, b"list")), (b"old", -1))
            self.assertEqual([expiry > 0 for _, expiry in left.values()], [True] * (number == signal.SIGKILL))

    def test_follow_survives_writes_and_broken_notifications(self) -> None:
        fill(self.redis, 3000)
        run(self.redis, "config set notify-keyspace-events KA; select 7; set flushed 1; acl setuser mover on >p@ss "
                        "~* +@read +@connection +@transaction +info &* +psubscribe +config|get")
        process = self.start_copy(f"redis://mover:p%40ss@127.0.0.1:{self.redis}", self.port, "--follow")
        for times, trouble in enumerate(("client kill type pubsub; del k1; incr k2", "select 7; flushdb", "ping"), 1):
            def write() -> bool:
                run(self.redis, "rpoplpush a}list a}list; incr counter; hincrby {t}hash f1 1; xadd stream * f v")
                return self.notices().count('"following"') >= times or process.poll() is not None
            wait_until(write, PATIENCE_S, "it follows")
            run(self.redis, f"multi; {trouble}; exec")
        for group in GROUPS:
            write_randomly(self.redis, group, 0)
        for mark in (b"1", b"2"):
            run(self.redis, "incr mark")
            wait_until(lambda: run(self.port, "get mark") == [mark] or process.poll(), PATIENCE_S, "it arrives")
        run(self.redis, "xack stream g 1000; rename k3 renamed; expire k4 90000; move k5 9")
        self.finish(process)
        self.assert_same(self.redis, self.port)

    def test_follow_does_not_mirror_a_source_that_restarts_empty(self) -> None:
        run(self.redis, "config set notify-keyspace-events KA; set a 1")
        process = self.start_copy(self.redis, self.port, "--follow")
        self.wait_following(process, 1)
        self.restart_empty(self.redis)
        self.assertEqual(process.wait(PATIENCE_S), REFUSED)
        self.assertIn("has restarted", json.loads(self.notices().splitlines()[-1])["error"]["message"])
        self.assertEqual(run(self.port, "get a"), [b"1"])

    def test_delete_does_not_mirror_a_source_that_restarts_empty(self) -> None:
        run(self.redis, "sadd a 1")
        proxy = self.start_proxy(self.port, lambda queued: self.restart_empty(self.redis)
                                 if queued[1][0] == b"SADD" else None)
        self.assertIn("has restarted", self.copy(self.redis, proxy, "--delete", code=REFUSED).errors)
        self.assertEqual(run(self.port, "scard a"), [1])

    def test_follow_starts_over_for_a_target_that_loses_keys(self) -> None:
        source, target = self.start_redis("--rename-command config hidden"), self.redis
        run(source, "select 2; set a 1")
        process = self.start_copy(f"{source}/2", f"{target}/3", "--follow", "--match", "a*")
        self.wait_following(process, 1)
        self.assertIn("refuses CONFIG GET", self.notices())
        self.restart_empty(target)
        self.wait_following(process, 2)
        run(target, "flushall")
        self.wait_following(process, 3)
        run(source, "set a0 1; select 2; set a2 1; set b__:a 1")
        self.finish(process)
        self.assertEqual(set(contents_of(target)), {(3, b"a"), (3, b"a2")})

    def test_follow_fails_once_it_could_miss_changes(self) -> None:
        # Under nohup this process ignores SIGHUP, and kvctl would inherit that.
        self.addCleanup(signal.signal, signal.SIGHUP, signal.signal(signal.SIGHUP, signal.SIG_DFL))
        for trouble, text in (("config set notify-keyspace-events K$", "notify-keyspace-events KA"),
                              ("acl setuser default resetchannels", "NOPERM"),
                              (f"replicaof 127.0.0.1 {self.redis}", "needs a master"), ("", "incomplete")):
            source = self.start_redis("")
            process = self.start_copy(source, self.port, "--follow")
            self.wait_following(process, 1)
            if trouble:
                run(source, trouble)
            else:  # a closed terminal does not mean that the writers have stopped
                process.send_signal(signal.SIGHUP)
            self.assertEqual(process.wait(PATIENCE_S), REFUSED if trouble else -signal.SIGHUP)
            self.assertIn(text, self.notices())

    def test_gives_up_on_a_source_that_keeps_changing(self) -> None:
        def read_during(lines: str, name: bytes) -> int:
            def write(queued: list[list[bytes]]) -> None:
                if queued[-2][0] == name:
                    run(self.redis, lines)
            return self.start_proxy(self.redis, write)
        run(self.redis, "set a 1; rpush list " + " ".join(f"{i:0100}" for i in range(3000)))
        # Its length and its head stay the same.
        shifting = read_during("lset list 1 gone; lrem list 1 gone; rpush list new", b"LINDEX")
        self.assertEqual(self.copy(shifting, self.port, code=REFUSED).json()["skipped_keys"],
                         [{"database": 0, "key": "list", "reason": "it kept changing while it was read"}])
        swapping = read_during("swapdb 8 9", b"GET")
        self.assertEqual(self.copy(swapping, self.port, "--match", "a", code=REFUSED).errors.count("SWAPDB"), 5)
        for ends in ((swapping, self.port), (self.port, swapping)):
            self.assertIn("SWAPDB", self.copy(*ends, "--match", "a", "--verify", code=REFUSED).errors)

    def test_names_what_a_source_keeps_from_it(self) -> None:
        source = self.start_redis("--rename-command select choose --rename-command auth hidden")
        run(source, "choose 1; set a 1")
        run(self.port, "select 1; set a 1")
        self.assertIn("refused SELECT", self.copy(source, self.port, "--delete", code=REFUSED).errors)
        self.assertEqual(set(contents_of(self.port)), {(1, b"a")})
        self.assertNotIn("s3cret", self.copy(f"redis://:s3cret@127.0.0.1:{source}", self.port,
                                             code=NOT_AUTHORISED).errors)
        run(self.redis, "hset h f 1")
        for text, old, new in (("ttls of hash fields", b"expires=0,avg_ttl=0", b"subexpiry=1,other=0"),
                               ("is a Sentinel", b"mode:standalone", b"mode:sentinel\r\n")):
            posing = self.start_proxy(self.redis, lambda _: None, (old, new))
            self.assertIn(text, self.copy(posing, self.port, code=REFUSED).errors)

    def test_redis_cluster_with_a_migrating_slot(self) -> None:
        first, second, empty = masters = self.start_redis_cluster()
        (old,), (new,) = (run(port, "cluster myid") for port in (second, empty))
        slot, = run(first, "cluster keyslot a")
        run(empty, f"cluster setslot {slot} importing {old.decode()}")
        run(second, f"cluster setslot {slot} migrating {new.decode()}")
        fill(self.redis, 1500)
        run(self.redis, "set a 1; rpush {a}list 1 2; select 1; set other 1")
        self.assertEqual(self.copy(self.redis, first, code=REFUSED).json()["skipped_keys"],
                         [{"database": 1, "key": "other", "reason": "the target has no such database"}])
        run(self.redis, "select 1; del other")
        self.assertEqual(run(empty, "dbsize"), [2])
        process = self.start_copy(first, self.port, "--follow")
        self.wait_following(process, 1)
        self.assert_same(self.redis, self.port)
        for port in reversed(masters):
            run(port, f"cluster setslot {slot} node {new.decode()}")
        self.wait_following(process, 2)
        run(empty, "incr a")
        run(first, "set b 1")
        self.finish(process)
        self.assert_same(self.port, *masters)
        self.assertIn("same database", self.copy(first, second, code=REFUSED).errors)
        process = self.start_copy(first, self.port, "--follow", "--delete")
        self.wait_following(process, 1)
        time.sleep(2)  # uptimes are whole seconds
        self.start_master(*masters)  # like one that comes back empty at another address
        self.assertEqual(process.wait(PATIENCE_S), REFUSED)
        self.assertIn("has restarted", self.notices())
        run(first, "acl setuser default -cluster|nodes")
        self.copy(first, self.port, code=NOT_AUTHORISED)

    def test_cluster_keyspace_with_and_without_redirects(self) -> None:
        fill(self.redis, 1500)
        for flags in ((), ("--resp-redirects",)):
            nodes, back = self.new_cluster(), self.start_real_redis()
            nodes.enable_resp()
            nodes.start_and_init(*flags)
            nodes.create_keyspace("redis", "--routing", "redis-cluster", "--partitions", "4")
            one, two, three = (node.resp_port for node in nodes.nodes)
            copied = self.copy(self.redis, one).json()["copied"]
            nodes.nodes[0].kill()
            self.assertEqual(self.copy(two, back).json()["copied"], copied)
            self.assert_same(self.redis, back)
            self.copy(self.redis, three, "--verify")
            self.assertIn("same database", self.copy(two, three, code=REFUSED).errors)
