"""What an operator is told when nodes are lost, a clock is wrong or a disk is full: by kvctl, metrics and alerts."""

import contextlib
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import unittest
import unittest.mock

import cluster
import wired
from cluster import CANNOT_SERVE, DONE, PATIENCE_S, REQUEST_S, TREE, ClusterTest, run, until_served, wait_until
from everyday_test import DEGRADED, Terminal
from metrics_test import ALERTS, parse, promtool

sys.path.append(os.path.join(TREE, "tests", "faults"))

import clocks  # noqa: E402
import proxies  # noqa: E402
import syscalls  # noqa: E402

needs_namespace = unittest.skipUnless(wired.is_inside(), "missing capability: network-namespaces")


def metric(node, name, **labels):
    """None: there is no such series."""
    samples = parse(node.get("/metrics")[1]).get(name, {"samples": []})["samples"]
    return next((value for found, value in samples if found == labels), None)


def text_of(*path):
    with open(os.path.join(TREE, *path), encoding="utf-8") as file:
        return file.read()


class LostNodeTest(ClusterTest):

    def start(self, count):
        self.nodes = self.new_cluster(count)
        self.nodes.start_and_init()
        self.left = list(self.nodes.nodes)
        wait_until(lambda: len(self.nodes.status()["meta_nodes"]) == 3, PATIENCE_S, "three voters")

    def kvctl(self, *words, **options):
        result = self.nodes.kvctl_again(*words, endpoints=self.left, **options)
        self.assert_code(DONE, result)
        return result

    def holders(self, keyspace):
        return [each["node"] for each in self.kvctl("partition", "describe", keyspace, "0").json()["replicas"]]

    def lose(self, number):
        address, = (each["address"] for each in self.kvctl("status").json()["nodes"] if each["id"] == number)
        node, = (each for each in self.left if each.address == address)
        node.kill()
        self.left.remove(node)

    def await_metric(self, value, name, **labels):
        wait_until(lambda: metric(self.left[0], name, **labels) == value, PATIENCE_S, f"{name}{labels} is {value}")

    def waiting(self, *words):
        command = self.nodes.kvctl_command(*words, "--wait", endpoints=self.left, output="auto", timeout=REQUEST_S)
        return Terminal(self, command, piped=True)

    def row_of(self, number):
        table = self.kvctl("status", output="table").output
        self.assertLessEqual(max(map(len, table.splitlines())), 80, table)
        row = re.search(rf"^{number} +127\.0\.0\.1:.*", table, re.MULTILINE)
        return row and row[0]

    def test_what_goes_with_a_node_is_told_before_and_after_it_is_removed(self):
        self.start(3)
        self.nodes.create_keyspace("single", "--partitions", "1", replicas=1)
        self.nodes.create_keyspace("triple", "--partitions", "2")
        self.await_metric(3, "quorate_partitions", replicas="all")
        lost, = self.holders("single")
        self.lose(lost)
        self.await_metric(1, "quorate_partitions", replicas="none")
        self.await_metric(2, "quorate_partitions", replicas="some")
        self.assertEqual(metric(self.left[0], "quorate_peers"), 2)
        self.await_metric(1, "quorate_peers_alive")
        remove = ["node", "remove", str(lost)]
        wait_until(lambda: self.nodes.kvctl(*remove, "--dry-run", endpoints=self.left).code == DONE, PATIENCE_S,
                   "it counts as dead")
        self.assertRegex(self.kvctl(*remove, "--dry-run", output="auto").errors, r"LAST COPY[^:]*:\s+single/0")
        self.assertIn("no answer", self.row_of(lost))

        wait_until(lambda: self.nodes.kvctl(*remove, "--yes", endpoints=self.left).code == DONE, PATIENCE_S, "removed")
        self.await_metric(1, "quorate_peers")
        wait_until(lambda: self.row_of(lost) is None, PATIENCE_S, "it has left the table")
        self.assertEqual(metric(self.left[0], "quorate_partitions", replicas="none"), 1)
        self.assertRegex(self.kvctl("status", output="table").output, r"NO REPLICA[^:]*:\s+single/0")
        self.assertRegex(self.kvctl("status", output="auto").errors, r"NO REPLICA[^:]*:\s+single/0")
        self.assert_code(CANNOT_SERVE, self.nodes.kvctl("health", endpoints=self.left))

    def test_waits_for_a_dead_node_say_so_into_a_pipe(self):
        self.start(3)
        self.nodes.create_keyspace("single", "--partitions", "1", replicas=1)
        holder, = self.holders("single")
        dead = min({1, 2, 3} - {holder})
        self.lose(dead)
        moving = self.waiting("partition", "move", "single", "0", "--from", str(holder), "--to", str(dead))
        moving.expect("single/0 is on its way")
        moving.expect(f"node {dead}")
        self.kvctl("partition", "move", "single", "0", "--cancel", "--wait")
        moving.expect("cancelled")

    def test_a_drain_that_cannot_end_says_what_is_left(self):
        self.start(4)
        self.nodes.create_keyspace("single", "--partitions", "1", replicas=1)
        holder, = self.holders("single")
        self.lose(holder)
        draining = self.waiting("node", "drain", str(holder))
        draining.expect(f"node {holder}: 1 replica")
        draining.expect(" left; ")
        self.assertIsNone(draining.process.poll())

    def test_a_drained_node_is_shown_so_and_neither_missed_nor_waited_for(self):
        self.start(4)
        spare, = {1, 2, 3, 4} - set(self.nodes.status()["meta_nodes"])
        self.kvctl("node", "drain", str(spare), "--wait")
        wait_until(lambda: "drained" in self.row_of(spare), PATIENCE_S, "it is shown as drained")
        self.lose(spare)
        self.await_metric(2, "quorate_peers")
        self.await_metric(2, "quorate_peers_alive")
        self.assertEqual(self.kvctl("health", "--wait", "5m").json()["health"], "healthy")
        # Only while others still hear the node is there something to wait for, and to say.
        wait_until(lambda: "no replicas left" not in self.kvctl("node", "drain", str(spare), "--wait",
                                                                output="auto").errors,
                   REQUEST_S, "a drain that is through ends without a wait")

    def test_without_a_majority_all_reads_end_alike(self):
        self.start(3)
        self.nodes.create_keyspace("t", "--partitions", "1")
        for number in (2, 3):
            self.lose(number)
        wait_until(lambda: self.left[0].get("/readyz")[0] == 503, PATIENCE_S, "it notices that it is alone")
        for words in (["get", "t", "k"], ["scan", "t"], ["export", "t"]):
            with self.subTest(command=words[0]):
                # A busy machine may not get as far as an answer within the second.
                failed = until_served(lambda: self.nodes.kvctl(*words, timeout=1, output="auto"), REQUEST_S)
                self.assertNotIn("type.googleapis.com", failed.errors)
                self.assert_code(CANNOT_SERVE, failed)
        self.assertIn("0 of 3 nodes ready", self.kvctl("status", output="table").output)
        wait_until(lambda: "not ready" in self.row_of(1), PATIENCE_S, "its row says so")


class SlowFollowerTest(ClusterTest):

    def test_health_waits_for_a_follower_that_is_behind(self):
        nodes = self.new_cluster(3)
        proxies.start(nodes, lambda node: None)
        nodes.create_keyspace("t", "--partitions", "1")
        self.assert_code(DONE, nodes.kvctl_again("put", "t", "k", "1"))
        leader = nodes.kvctl_again("locate", "t", "k").json()["leader_node"]
        address = next(each["address"] for each in nodes.status()["nodes"] if each["id"] != leader)
        (slow,) = (node for node in nodes.nodes if node.address == address)
        others = [node for node in nodes.nodes if node is not slow]
        mend = slow.suffer("cut", others)
        self.assert_code(DONE, nodes.kvctl_again("put", "t", "k", "2", endpoints=others))
        wait_until(lambda: "a replica is still catching up in 1 partition: t/0" in nodes.kvctl("health").output,
                   PATIENCE_S, "health says so")
        mend()
        wait_until(lambda: "catching up" not in nodes.kvctl("health").output, PATIENCE_S, "it has caught up")


class MachineTest(ClusterTest):

    def start_under(self, node, *wrapper):
        with unittest.mock.patch.object(node, "command", return_value=[*wrapper, *node.command()]):
            node.start()

    @needs_namespace
    def test_a_wrong_clock_is_shown_for_its_node_alone(self):
        if not clocks.can_be_set():
            self.skipTest("missing capability: clocks")
        nodes = self.new_cluster(3)
        wrong = nodes.nodes[2]
        clocks.give_own(wrong)
        nodes.start_and_init()
        # Only now: gRPC hands the kernel its timers as wall times, which libfaketime does not translate. With a clock
        # that is ahead from the start, a node whose first dial fails would dial again after ten minutes.
        wrong.clock.set(600)

        def minutes_off():
            return [round((metric(node, "quorate_clock_offset_seconds") or 0) / 60) for node in nodes.nodes]
        wait_until(lambda: minutes_off() == [0, 0, 10], PATIENCE_S, "the metric tells it")
        number, = (each["id"] for each in nodes.status()["nodes"] if each["address"] == wrong.address)
        wait_until(lambda: re.search(rf"node {number}: its clock is \d{{3}}\.\d s ahead",
                                     nodes.kvctl_again("status", output="table").output), PATIENCE_S, "status tells it")
        self.assert_code(DEGRADED, nodes.kvctl_again("health"))

    @needs_namespace
    def test_a_store_stays_stopped_after_a_full_disk_until_it_is_started_again(self):
        nodes = self.new_cluster(1)
        node = nodes.nodes[0]
        disk = os.path.join(nodes.folder, "disk")
        os.mkdir(disk)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=2g", "none", disk], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", disk], check=True)
        node.data_dir = os.path.join(disk, "data")
        nodes.start_and_init("--ballast-bytes-max", "0")
        nodes.create_keyspace("t", "--partitions", "1")
        self.assert_code(DONE, nodes.kvctl_again("put", "t", "before", "v"))

        def resize(more):
            room = os.statvfs(disk)
            size = (room.f_blocks - room.f_bfree) * room.f_frsize + more
            # mount would repeat the old options, whose user id does not exist in a user namespace.
            subprocess.run(["mount", "--options-mode", "ignore", "-o", f"remount,size={size}", disk],
                           check=more > 0)  # it refuses a size that the node has just outgrown

        def is_stopped():
            resize(0)  # again, since the node frees space by itself
            nodes.kvctl("keyspace", "create", f"k{time.monotonic_ns()}", "--replicas", "1", timeout=1)
            return "No space left" in node.get("/readyz")[1]

        def files():
            return {os.path.join(folder, name) for folder, _, names in os.walk(disk) for name in names
                    if not name.startswith("OPTIONS")}  # the sizes of buffers follow the disk
        wait_until(is_stopped, PATIENCE_S, "it notices")
        before = files()
        resize(2 << 30)
        time.sleep(7)  # RocksDB looks for room every five seconds, and would begin new files
        self.assertLessEqual(files(), before)
        self.assertIn("the store failed", node.get("/readyz")[1])
        self.assertEqual(metric(node, "quorate_store_poisoned"), 1)
        self.assertNotEqual(nodes.kvctl("put", "t", "meanwhile", "v", timeout=1).code, DONE)
        node.stop()
        resize(0)
        refused = node.run_to_end()
        self.assertEqual(refused.code, 1, refused)
        self.assertIn("No space left", refused.errors)
        resize(2 << 30)
        node.start()
        node.wait_ready()
        self.assert_code(DONE, nodes.kvctl_again("put", "t", "after", "v"))
        self.assertEqual(nodes.kvctl_again("get", "t", "before", output="raw").output, "v")

    def test_the_parent_of_a_relative_data_folder_is_synced(self):
        if not syscalls.can_trace():
            self.skipTest("missing capability: strace")
        nodes = self.new_cluster(1)
        node, trace = nodes.nodes[0], os.path.join(nodes.folder, "trace")
        node.data_dir = "data"
        self.start_under(node, "env", "-C", nodes.folder, "strace", "-D", "-f", "-y", "-e", "trace=fsync", "-o", trace)
        node.wait_up()
        self.assertIn(f"<{os.path.realpath(nodes.folder)}>", text_of(trace))

    def test_a_parent_that_can_only_be_passed_through_is_enough(self):
        nodes = self.new_cluster(1)
        node, parent = nodes.nodes[0], os.path.join(nodes.folder, "parent")
        node.data_dir = os.path.join(parent, "data")
        os.makedirs(node.data_dir)
        os.chmod(parent, 0o111)
        self.addCleanup(os.chmod, parent, 0o700)
        # Root reads every folder, unless it gives that up.
        plain = ["setpriv", "--inh-caps=-all", "--bounding-set=-all"] if os.geteuid() == 0 else []
        if run([*plain, node.command()[0], "--version"]).code != 0 or run([*plain, "ls", parent]).code == 0:
            self.skipTest("missing capability: plain-user")
        self.start_under(node, *plain)
        wait_until(lambda: node.process.poll() is not None or node.get("/healthz")[0] == 200, PATIENCE_S, "it is up")
        self.assertIsNone(node.process.poll(), node.log())


class DeploymentTest(unittest.TestCase):

    def test_supervisors_wait_longer_than_a_stop_may_take(self):
        stop = re.search(r"kStopTime = std::chrono::seconds\((\d+)\)", text_of("server", "main.cc"))
        for path, setting in (("systemd/quorate.service.in", r"^TimeoutStopSec=(\d+)$"),
                              ("compose.yaml", r"^ +stop_grace_period: (\d+)s$")):
            self.assertGreater(int(re.search(setting, text_of("deploy", path), re.MULTILINE)[1]), int(stop[1]), path)

    def test_alerts_ring_for_their_cause_on_nodes_of_any_size(self):
        none, some = 'quorate_partitions{replicas="none"}', 'quorate_partitions{replicas="some"}'
        free, total = "quorate_disk_free_bytes", "quorate_disk_total_bytes"
        log, limit = "quorate_raft_log_bytes_max", "quorate_raft_log_limit_bytes"
        age, cut_off = 'quorate_backup_age_seconds{instance="a"}', 'quorate_backup_age_seconds{instance="b"}'
        cases = [({none: 0, some: 0}, None), ({none: 1}, "PartitionsLost"), ({some: 1}, "PartitionsShort"),
                 ({"quorate_groups_without_leader": 1}, "GroupsWithoutLeader"),
                 ({"quorate_region_behind_seconds": 60}, None),
                 ({"quorate_region_behind_seconds": 180}, "RegionBehind"),
                 ({"quorate_peers": 2, "quorate_peers_alive": 2}, None),
                 ({"quorate_peers": 2, "quorate_peers_alive": 1}, "PeersMissing"),
                 ({"quorate_clock_offset_seconds": 0.5}, None), ({"quorate_clock_offset_seconds": 2}, "ClockOff"),
                 ({"quorate_clock_offset_seconds": -2}, "ClockOff"),
                 ({age: 25 * 3600, cut_off: 49 * 3600}, None), ({age: 27 * 3600, cut_off: 27 * 3600}, "BackupOld"),
                 ({free: 1 << 29, total: 1 << 30}, None), ({free: 1 << 36, total: 1 << 42}, "DiskNearlyFull"),
                 ({log: 1 << 33, limit: 1 << 35}, None), ({log: 15 << 20, limit: 16 << 20}, "RaftLogNearlyFull")]
        tests = [{"interval": "1m",
                  "input_series": [{"series": name, "values": f"{value}+0x30"} for name, value in series.items()],
                  "promql_expr_test": [{
                      "expr": 'count by (alertname) (ALERTS{alertstate="firing"})', "eval_time": "30m",
                      "exp_samples": [{"labels": f'{{alertname="Quorate{alert}"}}', "value": 1}] if alert else []}]}
                 for series, alert in cases]
        self.check_alerts(tests)

    def test_an_alert_rings_for_a_keyspace_that_has_never_been_backed_up(self):
        def series(instance, *backed_up):
            return [{"series": f'quorate_keyspaces{{instance="{instance}"}}', "values": "2+0x400"},
                    *({"series": f'quorate_backup_age_seconds{{instance="{instance}",keyspace="{name}"}}',
                       "values": "60+0x400"} for name in backed_up)]

        cases = [(series("a"), 2), (series("a", "x") + series("b", "x"), 1), (series("a", "x", "y") + series("b"), 0)]
        self.check_alerts([{"interval": "4m", "input_series": given, "promql_expr_test": [
            {"expr": 'count(ALERTS{alertname="QuorateBackupMissing",alertstate="firing"})', "eval_time": when,
             "exp_samples": [{"labels": "{}", "value": 1}] if fires else []}
            for when, fires in (("25h", False), ("26h30m", missing > 0))]} for given, missing in cases], "10m")

    def check_alerts(self, tests, interval="1m"):
        with tempfile.NamedTemporaryFile("w", prefix="quorate-test-") as file:
            json.dump({"rule_files": [ALERTS], "evaluation_interval": interval, "tests": tests}, file)
            file.flush()
            checked = run([promtool(), "test", "rules", file.name])
        self.assertEqual(checked.code, 0, checked.output + checked.errors)


if __name__ == "__main__":
    with contextlib.suppress(unittest.SkipTest):
        promtool()  # is fetched while there is a network
    wired.isolate()
    cluster.main()
