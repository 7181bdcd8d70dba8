"""Real nodes on small volumes that fill, and a drain of leaders (docs/operating/pressure.md)."""

import base64
import json
import os
import shutil
import subprocess
import unittest
import unittest.mock

import cluster
import wired
from cluster import DONE, PATIENCE_S, ClusterTest, wait_until
from resp_client import Client, Error

DISK_BYTES = 135_000_000
needs_namespace = unittest.skipUnless(wired.is_inside(), "missing capability: network-namespaces")


class PressureTest(ClusterTest):
    def start_on_small_disks(self, count, size=DISK_BYTES):
        nodes = self.new_cluster(count)
        nodes.enable_resp()
        for number, node in enumerate(nodes.nodes):
            node.data_dir = os.path.join(nodes.folder, f"disk{number}")
            os.mkdir(node.data_dir)
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "none", node.data_dir], check=True)
            self.addCleanup(subprocess.run, ["umount", "--lazy", node.data_dir], check=True)
        nodes.start_and_init()
        nodes.create_keyspace("config", "--partitions", "1")
        self.assert_code(DONE, nodes.kvctl_again("put", "config", "a", "1"))
        return nodes

    def fill(self, nodes, keyspace):
        path = os.path.join(nodes.folder, "events.jsonl")
        with open(path, "w", encoding="ascii") as file:
            for key in range(DISK_BYTES // 30_000):
                print(json.dumps({"key": str(key), "value_b64": base64.b64encode(os.urandom(30_000)).decode()}),
                      file=file)
        self.assertIn("drop and purge a keyspace", nodes.kvctl("import", keyspace, path).errors)

    @needs_namespace
    def test_an_import_that_fills_all_disks_leaves_a_cluster_that_can_be_cleaned_up(self):
        nodes = self.start_on_small_disks(3)
        nodes.create_keyspace("events")
        self.fill(nodes, "events")
        self.assertGreater(int(nodes.kvctl_again("count", "events", output="raw").output) * 30_000, DISK_BYTES / 2)
        for node in nodes.nodes:
            node.kill()
        nodes.start()
        self.assertEqual(nodes.kvctl_again("get", "config", "a", output="raw").output, "1")
        self.assert_code(DONE, nodes.kvctl_again("keyspace", "drop", "events", "--yes"))
        self.assert_code(DONE, nodes.kvctl_again("keyspace", "purge", "events"))
        wait_until(lambda: all(shutil.disk_usage(node.data_dir).free > DISK_BYTES * 0.6 for node in nodes.nodes),
                   PATIENCE_S, "the space returns")
        wait_until(lambda: nodes.kvctl("put", "config", "a", "2").code == DONE, PATIENCE_S, "values are taken")
        for node in nodes.nodes:
            self.assertNotIn("No space left", node.log())

    @needs_namespace
    def test_a_replica_on_an_exhausted_disk_leaves_stale_reads_to_the_others(self):
        with unittest.mock.patch.dict(os.environ, KVD_BALLAST_BYTES_MAX="0"):
            nodes = self.start_on_small_disks(3)
        full = nodes.nodes[2]
        with open(os.path.join(full.data_dir, "other"), "wb") as file:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(full.data_dir).free - 300_000)

        def read_there():
            return nodes.kvctl_again("get", "config", "a", "--read", "any", endpoints=[full], output="raw").output

        wait_until(lambda: "\nquorate_disk_level 3\n" in full.get("/metrics")[1], PATIENCE_S, "the disk is exhausted")
        self.assert_code(DONE, nodes.kvctl_again("put", "config", "a", "2" * 100_000))
        wait_until(lambda: read_there() != "1", PATIENCE_S, "the new value is read")

    @needs_namespace
    def test_a_redis_queue_that_has_filled_the_disk_drains(self):
        nodes = self.start_on_small_disks(1, size=32 << 20)
        nodes.create_keyspace("redis", "--routing", "redis")
        client = self.enterContext(Client(nodes.nodes[0].resp_port))
        pushed: list[bytes] = []
        popped: list[bytes] = []

        def push():
            jobs = [os.urandom(4000) for _ in range(25)]
            reply = client.call("RPUSH", "jobs", *jobs)
            pushed.extend([] if isinstance(reply, Error) else jobs)
            return reply.code if isinstance(reply, Error) else "OK"

        def drain():
            while isinstance(reply := client.call("LPOP", "jobs", 10), list):
                popped.extend(reply)
            return reply is None

        self.assertIn("OOM", (push() for _ in range(1000)))
        wait_until(drain, 3 * PATIENCE_S, "the queue is empty")
        self.assertTrue(popped == pushed)
        wait_until(lambda: push() == "OK", PATIENCE_S, "jobs are taken")
        self.assertNotIn("No space left", nodes.nodes[0].log())

    @needs_namespace
    def test_the_ballast_lets_a_node_start_on_a_disk_that_another_program_has_filled(self):
        nodes = self.start_on_small_disks(1)
        node = nodes.nodes[0]
        wait_until(lambda: os.path.exists(os.path.join(node.data_dir, "ballast")), PATIENCE_S, "it has a ballast")
        node.stop()
        with open(os.path.join(node.data_dir, "foreign"), "wb") as file:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(node.data_dir).free)
        node.start()
        node.wait_ready()
        self.assertEqual(nodes.kvctl_again("get", "config", "a", output="raw").output, "1")
        self.assert_code(DONE, nodes.kvctl_again("del", "config", "a"))

    @needs_namespace
    def test_a_restore_that_cannot_fit_is_refused_and_health_names_the_kept_changes(self):
        nodes = self.start_on_small_disks(1)
        nodes.create_keyspace("events", "--changes", "1h")
        self.fill(nodes, "events")
        value = os.path.join(nodes.folder, "value")
        with open(value, "wb") as file:
            file.write(os.urandom(500_000))

        def names_them():
            # On a busy machine, compactions free up to a quarter of the disk only after the import has failed.
            nodes.kvctl("put", "events", os.urandom(8).hex(), "@" + value)
            return "shorten --changes (they take" in nodes.kvctl("health").output

        wait_until(names_them, PATIENCE_S, "it names them")
        self.assertNotIn("No space left", nodes.nodes[0].log())
        backups = os.path.join(nodes.folder, "backups")
        self.assert_code(DONE, nodes.kvctl_again("backup", "create", backups, "events"))
        self.assertRegex(nodes.kvctl("restore", backups, "events", "--as", "twin").errors, r"twin needs \d+ MiB")
        self.assertNotIn("twin", nodes.kvctl_again("keyspace", "list", "--hidden").output)

    def test_values_of_many_megabytes_outlast_a_kill_of_all_nodes(self):
        nodes = self.new_cluster(3)
        nodes.start_and_init()
        value = os.urandom(4 << 20).hex()
        path = os.path.join(nodes.folder, "value")
        with open(path, "w", encoding="ascii") as file:
            file.write(value)
        for name in ("raft", "quorum"):
            nodes.create_keyspace(name, "--replication", name, "--partitions", "1", "--value-bytes-max", "16MiB")
            self.assert_code(DONE, nodes.kvctl_again("put", name, "a", "@" + path))
        self.assertIn('quorate_requests_total{method="Put",keyspace="raft"}',
                      "".join(node.get("/metrics")[1] for node in nodes.nodes), "its header was read")
        for node in nodes.nodes:
            node.kill()
        nodes.start()
        for name in ("raft", "quorum"):
            self.assertTrue(nodes.kvctl_again("get", name, "a", output="raw").output == value, name)

    def test_a_drain_of_leaders_waits_for_them_and_is_named_by_health(self):
        nodes = self.new_cluster(3)
        nodes.start_and_init()
        nodes.create_keyspace("t")
        drained = nodes.kvctl_again("node", "drain", "2", "--leaders", "--wait").json()
        self.assertEqual((drained["node"], drained["leaders_drained"]), (2, True))
        wait_until(lambda: nodes.kvctl_again("node", "list").json()["nodes"][1]["leaders"] == 0, PATIENCE_S,
                   "it leads nothing")
        self.assertIn("--leaders --undo", nodes.kvctl_again("health", "--wait", "30s").output)
        self.assertFalse(nodes.kvctl_again("node", "drain", "2", "--leaders", "--undo").json()["leaders_drained"])
        self.assertIn("there is no node 9", nodes.kvctl("node", "drain", "9", "--leaders").errors)


if __name__ == "__main__":
    wired.isolate()
    cluster.main()
