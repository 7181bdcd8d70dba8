"""Short runs of tools/faults: the command works, and what clients see of real processes is right while
they are killed, stopped and cut off. A checker that noticed nothing would fail history_test. Its parts are
tested without a cluster."""

import glob
import json
import os
import random
import shutil
import signal
import socket
import sys
import tempfile
import threading
import time
import types
import unittest
from unittest import mock

import cluster
import flood
import wired
from cluster import DONE, USAGE, ClusterTest

FAULTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "faults", "main.py")
sys.path.append(os.path.dirname(FAULTS))

import clients  # noqa: E402
import damage  # noqa: E402
import limits  # noqa: E402
import matrix  # noqa: E402
import measure  # noqa: E402
import nemeses  # noqa: E402
import proxies  # noqa: E402
import repair  # noqa: E402
from clients import WRONG  # noqa: E402
from run import Run, RunOptions  # noqa: E402

SECONDS = 12
RUNS = (("register", "kill,halves"), ("append", "isolate-leader,pause,repartition"), ("quorum", "one-way,kill"),
        ("bank", "power-all"), ("pacelc", "isolate,kill"), ("session", "halves,slow", "--proxies"),
        ("redis", "kill,isolate-leader,pause,repartition"))


def write_script(folder, text):
    path = os.path.join(folder, "script")
    with open(path, "w", encoding="utf-8") as script:
        script.write("#!/bin/sh\n" + text)
    os.chmod(path, 0o700)
    return path


class FaultsTest(ClusterTest):

    def faults(self, *words):
        # Longer than the run's own limits, so that it can say what it waited for.
        return cluster.run([sys.executable, "-B", FAULTS, *words], timeout=limits.STEP_S + cluster.PATIENCE_S)

    def test_short_runs(self):
        folder = tempfile.TemporaryDirectory(prefix="quorate-test-")
        self.addCleanup(folder.cleanup)
        for number, (workload, nemesis, *more) in enumerate(RUNS):
            out = os.path.join(folder.name, workload)
            run = self.faults("--workload", workload, "--nemesis", nemesis, "--seconds", str(SECONDS),
                              "--seed", str(number + 1), "--out", out, *more)
            print(run.output, flush=True)
            self.assert_code(DONE, run)
            for line in run.output.splitlines():
                if line.startswith("skipped: "):
                    with self.subTest(workload=workload):
                        self.skipTest(line)
            results = glob.glob(out + "/*/result.json")
            if not results:
                self.assertIn("skipped: ", run.output)  # only the system's real root has disks to cut off
                continue
            with open(results[0], encoding="utf-8") as saved:
                result = json.load(saved)
            self.assertEqual(result["verdict"], "right")
            self.assertGreater(len(result["faults"]), 0, "nothing was broken")
            with open(glob.glob(out + "/*/report.html")[0], encoding="utf-8") as page:
                self.assertIn(f'"seed": {number + 1}', page.read())

    def test_usage(self):
        for words in (("--workload", "nonsense"), ("--nemesis", "kill,nonsense"), ("--script", "/bin/true"),
                      ("--nemesis", "kill,ring", "--nodes", "3"), ("--nemesis", "move", "--nodes", "3"),
                      ("--soak", "--workload", "bank"), ("--soak", "--nodes", "3"), ("--upgrade-from", "0.4.0"),
                      ("--workload", "redis", "--endpoints", "a:1"),
                      ("--nemesis", "script"), ("--matrix", "--workload", "bank"), ("--matrix", "--endpoints", "a:1"),
                      ("--endpoints", "a:1", "--nemesis", "kill"), ("--endpoints", "a:1", "--script", "not-there")):
            with self.subTest(words=words):
                self.assert_code(USAGE, self.faults(*words))

    def test_programs_that_are_not_there(self):
        with tempfile.TemporaryDirectory(prefix="quorate-test-") as empty:
            run = cluster.run(["env", f"QUORATE_BIN={empty}", sys.executable, "-B", FAULTS])
        self.assert_code(USAGE, run)
        self.assertIn(f"there is no kvctl in {empty}", run.errors)

    def test_a_cluster_of_the_users_own(self):
        """It is broken and mended by a script, and left as it was found."""
        nodes = self.new_cluster()
        nodes.start_and_init()
        calls = os.path.join(nodes.folder, "calls")
        script = write_script(nodes.folder, f'echo "$1" >> {calls}; test "$1" = end || echo "node-1 is asked to break"')
        words = ("--endpoints", nodes.nodes[0].address, "--script", script, "--seconds", "5", "--out", nodes.folder)
        run = self.faults(*words)
        self.assert_code(DONE, run)
        self.assertIn("node-1 is asked to break", run.output)
        with open(calls, encoding="ascii") as said:
            self.assertEqual({*said.read().split()}, {"begin", "end"})
        nodes.create_keyspace("faults", "--partitions", "4")  # the run's is gone
        for seed in range(4):  # with the policy that is drawn, and with another one
            run = self.faults(*words, "--seed", str(seed))
            self.assert_code(WRONG, run)
            self.assertIn("kvctl keyspace drop faults", run.errors)


class PortsTest(unittest.TestCase):

    def test_no_two_nodes_have_the_same(self):
        found = [port for _ in range(50) for port in cluster.free_ports(3)]
        self.assertEqual(len(set(found)), 150)

    def test_two_tests_have_none_in_common(self):
        other = cluster.run(["env", f"PYTHONPATH={os.path.dirname(cluster.__file__)}", sys.executable, "-B", "-c",
                             "import cluster; print(*cluster.own_ports()[1])"])
        self.assertTrue({int(port) for port in other.output.split()}.isdisjoint(cluster.own_ports()[1]))
        self.assertEqual(len(other.output.split()), cluster.PORTS_OF_A_TEST)


class ProxiesTest(unittest.TestCase):
    """Connections from beside node a to node b. A look for their speaker ends when the test lets it."""

    # Nothing here waits for more than a few turns of the proxies' loop.
    LIMIT_S = 30

    def setUp(self):
        self.server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        self.server.settimeout(self.LIMIT_S)
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-"))
        self.network = proxies.Network()
        self.a, self.b, self.c = (proxies.ProxiedNode(folder, name, self.network) for name in "abc")
        self.port = self.network.open_proxy("b", self.server.getsockname()[1])
        self.look_may_end = threading.Event()
        self.addCleanup(self.look_may_end.set)
        self.look = self.enterContext(mock.patch.object(proxies, "find_speakers", side_effect=self.find_a))

    def find_a(self):
        self.look_may_end.wait(cluster.PATIENCE_S)
        return types.SimpleNamespace(get=lambda ports, nobody: "a")

    def connect(self, word=b""):
        connection = self.enterContext(socket.create_connection(("127.0.0.1", self.port)))
        connection.sendall(word)
        return connection

    def await_connections(self, count):
        cluster.wait_until(lambda: len(self.network.tasks) == count, self.LIMIT_S, f"the proxy has {count} connections")

    def accept(self):
        connection = self.enterContext(self.server.accept()[0])
        connection.settimeout(self.LIMIT_S)
        return connection

    def test_connections_that_wait_share_a_look_and_a_turn_of_the_loop(self):
        self.b.suffer("cut", [self.c])
        for _ in range(50):
            self.connect()
        self.await_connections(50)
        turn, passed_on_in, open_connection = 0, [], proxies.asyncio.open_connection

        def count_turns():
            nonlocal turn
            turn += 1
            self.look_may_end.set()
            if len(passed_on_in) < 50:
                self.network.loop.call_soon(count_turns)

        def pass_on(*address):
            passed_on_in.append(turn)
            return open_connection(*address)
        with mock.patch.object(proxies.asyncio, "open_connection", pass_on):
            self.network.loop.call_soon_threadsafe(count_turns)
            for _ in range(50):
                self.accept()
        # The first look does not serve those that came after it began.
        self.assertLessEqual(self.look.call_count, 2)
        self.assertLessEqual(len(set(passed_on_in)), 2)

    def test_nobody_waits_for_a_look_once_all_is_mended(self):
        mend = self.b.suffer("cut", [self.a])
        self.connect(b"during")
        cluster.wait_until(lambda: self.look.called, self.LIMIT_S, "the look begins")
        mend()
        self.assertEqual(self.accept().recv(100), b"during")
        self.connect(b"after")
        self.assertEqual(self.accept().recv(100), b"after")

    def test_an_attempt_that_was_given_up_during_a_cut_does_not_reach_the_node(self):
        self.look_may_end.set()
        mend = self.b.suffer("cut", [self.a])
        self.connect(b"given up").close()
        self.connect(b"patient")
        self.await_connections(2)
        mend()
        self.assertEqual(self.accept().recv(100), b"patient")
        self.await_connections(1)

    def test_what_is_said_after_a_fault_does_not_overtake_what_it_held_back(self):
        self.look_may_end.set()
        speaker, listener = self.connect(), self.accept()
        self.enterContext(mock.patch.object(proxies, "DELAY_S", (0.5, 0.5)))
        mend = self.b.suffer("slow", [self.a])
        speaker.sendall(b"1")
        cluster.wait_until(lambda: self.network.held_back["b"], self.LIMIT_S, "it is held back")
        mend()
        speaker.sendall(b"2")
        self.assertEqual(listener.recv(1) + listener.recv(1), b"12")

    def test_a_look_that_fails_ends_the_run(self):
        self.look.side_effect = FileNotFoundError("no ss")
        mend = self.b.suffer("cut", [self.a])
        self.connect()
        self.accept()
        self.assertRaisesRegex(SystemExit, "who speaks to whom: no ss", mend)


class MatrixTest(unittest.TestCase):

    def test_what_would_break_nothing_is_not_drawn(self):
        def drawn(nodes):
            return {name for _, names in matrix.plan(1, nodes) for name in names}
        self.assertEqual(drawn(6), set(nemeses.ALL) - {"none"})
        self.assertEqual(drawn(6) - drawn(4), {"region"})
        self.assertEqual(drawn(4) - drawn(3), {"ring", "star", "move"})


    def test_goes_on_with_what_it_would_play_again(self):
        with tempfile.TemporaryDirectory(prefix="quorate-test-") as folder:
            def save(**result):
                os.makedirs(os.path.join(folder, "at"), exist_ok=True)
                with open(os.path.join(folder, "at", "result.json"), "w", encoding="utf-8") as out:
                    json.dump(result, out)
            self.assertIsNone(matrix.judged(folder, ["kill"]))
            save(verdict="right", nemesis=["kill"], lacking={"power": "disks"})
            self.assertTrue(matrix.judged(folder, ["power", "kill"]))
            self.assertIsNone(matrix.judged(folder, ["kill", "wipe"]))
            save(verdict="not judged", nemesis=["kill"])
            self.assertIsNone(matrix.judged(folder, ["kill"]))


class LackingTest(unittest.TestCase):

    def test_each_nemesis_is_told_what_it_lacks(self):
        def probed(**found):
            return {need: (lambda here=found.get(need, True): here, "a way") for need in nemeses.PROBES}
        names = ["kill", "power", "slow"]
        with mock.patch.object(nemeses, "PROBES", probed()):
            self.assertEqual(nemeses.lacking(names), {})
        with mock.patch.object(nemeses, "PROBES", probed(disks=False, nfqueue=False)):
            self.assertEqual(nemeses.lacking(names), {"power": "disks (a way)", "slow": "nfqueue (a way)"})

    def test_each_need_can_be_asked_for(self):
        self.assertLessEqual(frozenset().union(*(each.needs for each in nemeses.ALL.values())), nemeses.PROBES.keys())


class ScriptTest(unittest.TestCase):

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="quorate-test-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name

    def run_with(self, text):
        return Run(RunOptions("register", ["script"], nodes=3, seconds=1, seed=1, endpoints="a:1",
                              script=write_script(self.folder, f"echo $1 >> {self.folder}/calls\n{text}")), self.folder)

    def calls(self):
        with open(self.folder + "/calls", encoding="ascii") as calls:
            return calls.read().split()

    def test_who_breaks_in_part_is_asked_to_mend(self):
        run = self.run_with("test $1 = end")
        self.assertRaises(SystemExit, nemeses.script, run)
        self.assertEqual(self.calls(), ["begin", "end"])

    def test_is_not_waited_for_by_what_it_starts(self):
        run = self.run_with(f"sleep {cluster.PATIENCE_S} & echo $!")
        begin = time.monotonic()
        os.kill(int(nemeses.script(run)["what"]), signal.SIGKILL)
        self.assertLess(time.monotonic() - begin, cluster.PATIENCE_S / 2)

    def test_an_interrupt_waits_for_the_script_and_then_all_is_mended(self):
        run = self.run_with(f"touch {self.folder}/begun; test $1 = end || sleep 3; echo whole >> {self.folder}/calls")

        def interrupt():
            cluster.wait_until(lambda: os.path.exists(self.folder + "/begun"), cluster.PATIENCE_S, "the script runs")
            os.kill(os.getpid(), signal.SIGINT)
        threading.Thread(target=interrupt).start()
        self.assertRaises(KeyboardInterrupt, nemeses.script, run)
        self.assertEqual(self.calls(), ["begin", "whole", "end", "whole"])

    def test_whatever_ends_the_run_all_is_mended(self):
        run = self.run_with("")
        with mock.patch.object(run, "create"), mock.patch.object(clients.Clients, "start"), \
                mock.patch.object(run, "break_things", side_effect=lambda *_: (run.begin("script"), self.interrupt())):
            self.assertRaises(KeyboardInterrupt, run.work)
        self.assertEqual(self.calls(), ["begin", "end"])

    @staticmethod
    def interrupt():
        raise KeyboardInterrupt


class TurnTest(unittest.TestCase):

    def setUp(self):
        self.played = Run(RunOptions("register", ["kill", "pause", "rollback"], nodes=3, seconds=1, seed=1), "")

    def fault(self, name, **more):
        self.played.faults.append({"nemesis": name, **more})
        return self.played.faults[-1]

    def test_nothing_else_is_broken_while_a_node_may_have_forgotten(self):
        self.assertTrue(self.played.has_turn("kill"))
        rollback = self.fault("rollback")
        self.assertFalse(self.played.has_turn("kill"))
        self.assertFalse(self.played.has_turn("corrupt"))
        rollback["end"] = 1
        self.assertTrue(self.played.has_turn("kill"))

    def test_who_must_not_be_disturbed_comes_next(self):
        kill = self.fault("kill")
        self.assertTrue(self.played.has_turn("pause"))
        self.assertFalse(self.played.has_turn("rollback"))
        self.assertFalse(self.played.has_turn("pause"), "rollback would wait for ever")
        kill["end"] = 1
        self.assertTrue(self.played.has_turn("rollback"))


    def test_who_had_a_turn_keeps_nobody_waiting_when_the_time_is_over(self):
        self.fault("rollback", end=1)
        pause = self.fault("pause")
        self.assertFalse(self.played.has_turn("rollback"))
        self.assertFalse(self.played.has_turn("kill"), "rollback comes next")
        pause["end"] = 1
        self.played.is_over = True
        self.assertFalse(self.played.has_turn("rollback"))
        self.assertTrue(self.played.has_turn("kill"))


class JudgeTest(unittest.TestCase):

    def test_reads_of_nothing_prove_nothing(self):
        for writes, verdict in ((5000, "right"), (0, "not judged")):
            with tempfile.TemporaryDirectory(prefix="quorate-test-") as folder:
                run = Run(RunOptions("register", ["none"], nodes=3, seconds=1, seed=1), folder)
                run.policies = [""]
                with mock.patch.object(measure, "calls_of", return_value=[
                        *((at, at + 0.1, "ok", False, "outside") for at in range(150)),
                        *((at, at + 0.1, "ok", True, "outside") for at in range(writes))]):
                    open(run.path("faults.jsonl"), "w", encoding="utf-8").close()
                    self.assertEqual(run.judge([(0, {}, [])])["verdict"], verdict)


class CondemnTest(unittest.TestCase):

    def test_a_node_that_stays_away_is_wrong(self):
        with tempfile.TemporaryDirectory(prefix="quorate-test-") as folder:
            run = Run(RunOptions("register", ["kill"], nodes=3, seconds=1, seed=1), folder)
            run.faults += [{"nemesis": "kill", "what": "SIGKILL", "begin": 5, "end": 7},
                           {"nemesis": "kill", "what": "SIGKILL", "begin": 8, "mend": lambda: None}]
            self.assertEqual(run.condemn("node-1 ended with -6")["verdict"], "wrong")
            with open(os.path.join(folder, "report.html"), encoding="utf-8") as page:
                self.assertIn("node-1 ended with -6", page.read())
            self.assertEqual([fault["begin"] for fault in run.faults], [0, 3])


class WholeTest(unittest.TestCase):
    """What `kvctl` says of three nodes, of which the third came in the place of a lost one."""

    def setUp(self):
        self.nodes = [{"id": number, "address": f"host{min(number, 3)}", "ready": number != 3, "uptime_ms": 9000}
                      for number in (1, 2, 3, 4)]
        self.status = {"meta_nodes": [1, 2, 4], "nodes": self.nodes}
        self.replicas = [{"node": number, "role": "follower", "fault": ""} for number in (1, 2, 4)]
        self.partition = {"moving": False, "replicas": self.replicas}

    def is_whole(self):
        return repair.is_whole(self.status, [self.partition], 3)

    def test_whole(self):
        self.assertTrue(self.is_whole())

    def test_each_thing_that_is_missing(self):
        for what, key, value in ((self.nodes[0], "ready", False), (self.nodes[0], "uptime_ms", 10),
                                 (self.status, "meta_nodes", [1, 2, 3]), (self.partition, "moving", True),
                                 (self.replicas[2], "node", 3), (self.replicas[2], "role", "none"),
                                 (self.replicas[2], "fault", "went back")):
            with self.subTest(key=key), mock.patch.dict(what, {key: value}):
                self.assertFalse(self.is_whole())

    def test_lost_are_those_known_and_those_replaced(self):
        self.assertEqual(repair.lost_ids([], self.nodes), {3})
        self.assertEqual(repair.lost_ids([2], self.nodes), {2, 3})


class DamageTest(unittest.TestCase):

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="quorate-test-")
        self.addCleanup(folder.cleanup)
        self.folder = folder.name
        self.sound = {"log/000004.log": b"x" * 9000, "log/CURRENT": b"MANIFEST-000005\n", "log/OPTIONS-000007": b"x",
                      "data/000012.sst": b"x" * 100, "data/000013.sst": b"x" * 5000, "data/000004.log": b"",
                      "LOCK": b"x"}
        for name, content in self.sound.items():
            os.makedirs(os.path.dirname(os.path.join(self.folder, name)), exist_ok=True)
            with open(os.path.join(self.folder, name), "wb") as file:
                file.write(content)

    def harmed(self, seed):
        """(what was said, name of the file, what it holds now); puts the sound one back."""
        said = damage.harm(self.folder, random.Random(seed))
        changed = []
        for name, content in self.sound.items():
            with open(os.path.join(self.folder, name), "r+b") as file:
                now = file.read()
                if now != content:
                    changed.append((said, name, now))
                    file.seek(0)
                    file.write(content)
        self.assertEqual(len(changed), 1, said)
        return changed[0]

    def test_one_file_that_somebody_reads_is_harmed(self):
        seen = [self.harmed(seed) for seed in range(200)]
        self.assertEqual({name for _, name, _ in seen},
                         {"log/000004.log", "log/CURRENT", "data/000012.sst", "data/000013.sst"})
        for said, name, now in seen:
            self.assertTrue(said.startswith(name), said)
            if " cut " in said:
                self.assertTrue(self.sound[name].startswith(now))
            else:
                self.assertEqual(len(now), len(self.sound[name]))
        self.assertEqual(seen[:20], [self.harmed(seed) for seed in range(20)], "drawn from the seed")


class GarbageTest(unittest.TestCase):

    def test_talks_until_it_is_stopped(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            garbage = flood.Garbage(*server.getsockname(), seed=1)
            for _ in range(3):  # whom nobody listens to any more tries again
                with server.accept()[0] as connection:
                    self.assertTrue(connection.recv(1))
        garbage.stop()


class Sleeper(cluster.Node):
    """A node as far as signals go."""

    def command(self, *more):
        return ["sleep", str(cluster.PATIENCE_S)]


class SleeperTest(unittest.TestCase):

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="quorate-test-")
        self.addCleanup(folder.cleanup)
        self.node = Sleeper(folder.name, "node-1")
        self.node.start()
        self.addCleanup(lambda: self.node.kill())
        self.cluster = types.SimpleNamespace(nodes=[self.node], rng=random.Random(1), lost=[])


class RestartTest(SleeperTest):

    def test_a_node_may_end_by_itself_and_comes_back(self):
        before = self.node.process
        fault = nemeses.restart(self.cluster)
        self.assertEqual(before.wait(cluster.PATIENCE_S), -signal.SIGTERM)
        fault["mend"]()
        self.assertIsNone(self.node.process.poll())

    def test_a_paused_node_is_not_waited_for(self):
        before = self.node.process
        nemeses.paused([self.node])
        os.waitid(os.P_PID, before.pid, os.WSTOPPED)  # a moment earlier SIGTERM would still end it
        nemeses.restart(self.cluster)["mend"]()
        self.assertEqual(before.returncode, -signal.SIGKILL)
        self.assertIsNone(self.node.process.poll())


class DeadTest(SleeperTest):

    def test_who_is_dead_can_be_neither_killed_nor_stopped(self):
        self.node.kill()
        for fault in (nemeses.killed([self.node]), nemeses.paused([self.node]), nemeses.restart(self.cluster)):
            self.assertIsNone(fault)


class FolderTest(SleeperTest):

    def setUp(self):
        super().setUp()
        for store in ("log", "data"):
            os.makedirs(os.path.join(self.node.data_dir, store))
        self.file = os.path.join(self.node.data_dir, "log", "000004.log")
        self.write("then")
        for name, answer in (("has_all", True), ("await_all", None),
                             ("kvctl", {"nodes": [{"id": 7, "address": self.node.address}]})):
            for module in (repair, nemeses):
                if hasattr(module, name):
                    patch = mock.patch.object(module, name, return_value=answer)
                    patch.start()
                    self.addCleanup(patch.stop)

    def write(self, text):
        with open(self.file, "w", encoding="utf-8") as file:
            file.write(text)

    def read(self):
        with open(self.file, encoding="utf-8", errors="replace") as file:
            return file.read()

    def test_rollback_puts_back_what_was_there_when_it_began(self):
        for stores, then in (("folder", "then"), ("log", "then"), ("data", "now")):
            with self.subTest(stores=stores):
                self.write("then")
                before = self.node.process
                with mock.patch.object(nemeses, "STORES", {stores: nemeses.STORES[stores]}):
                    fault = nemeses.rolled_back(self.cluster)
                self.assertIsNone(before.poll(), "only copied so far")
                self.write("now")
                with open(self.node.log_path, "a", encoding="utf-8") as log:
                    log.write("level=error msg=replica/damaged\n")
                fault["mend"]()
                self.assertEqual(before.returncode, -signal.SIGKILL)
                self.assertEqual(self.read(), then)
                self.assertIsNone(self.node.process.poll())
                self.assertTrue(fault["what"].endswith("(no complaint)"),
                                "an earlier life's is not meant: " + fault["what"])

    def test_a_damaged_node_is_replaced(self):
        fault = nemeses.corrupted(self.cluster)
        self.assertNotEqual(self.read(), "then")
        self.assertIsNone(self.node.process.poll())
        fault["mend"]()
        self.assertFalse(os.path.exists(self.node.data_dir))
        self.assertEqual(self.cluster.lost, [7])
        self.assertIsNone(self.node.process.poll())

    def test_a_node_may_refuse_damage_but_not_crash_on_it(self):
        for command, right in (("exit 1", True), ("kill -ABRT $$", False)):
            os.makedirs(os.path.dirname(self.file), exist_ok=True)
            self.write("then")
            with mock.patch.object(self.node, "command", return_value=["sh", "-c", command]):
                fault = nemeses.corrupted(self.cluster)
                self.node.process.wait(cluster.PATIENCE_S)
            if right:
                fault["mend"]()
                self.assertIn("refused to start", fault["what"])
            else:
                self.assertRaises(AssertionError, fault["mend"])

    def test_nothing_is_done_while_something_is_missing(self):
        repair.has_all.return_value = False
        self.assertIsNone(nemeses.rolled_back(self.cluster))
        self.assertIsNone(nemeses.corrupted(self.cluster))
        self.assertIsNone(self.node.process.poll())
        self.assertEqual(self.read(), "then")


if __name__ == "__main__":
    cluster.main()
