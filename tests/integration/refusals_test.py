"""What people type and bring, with one real node: it is taken as meant, or refused with its cause.

A refusal that must come at once is asked for with a time-out of an hour: who waited for that would not end."""

import contextlib
import os
import re
import socket
import subprocess
import unittest.mock

import grpc

import cluster
import wired
from cluster import DONE, NOT_FOUND, PATIENCE_S, REFUSED, REQUEST_S, USAGE, ClusterTest, run, until_served, wait_until
from everyday_test import Terminal
from import_test import lines_of
from metrics_test import parse
from plain_grpc import CHANNEL_OPTIONS, detail_of, messages

KVCTL = os.path.join(cluster.BIN, "kvctl")
HOUR_S = 3600
# Frames of HTTP/2 (RFC 9113, section 6), and the flag of an answer to one.
DATA, HEADERS, SETTINGS, PING, ACK = 0, 1, 4, 6, 1


class OneNodeTest(ClusterTest):

    @classmethod
    def setUpClass(cls):
        cls.nodes = cluster.Cluster(1)
        cls.addClassCleanup(cls.nodes.close)
        cls.node = cls.nodes.nodes[0]
        cls.enterClassContext(unittest.mock.patch.dict(os.environ, XDG_STATE_HOME=cls.nodes.folder,
                                                       XDG_CONFIG_HOME=cls.nodes.folder))
        cls.cluster_id = cls.nodes.start_and_init()["cluster_id"]
        cls.keyspace("orders")
        assert cls.nodes.kvctl_again("put", "orders", "k", "v").code == DONE

    @classmethod
    def keyspace(cls, name, *words):
        cls.nodes.create_keyspace(name, "--partitions", "1", *words)

    def file(self, name, content):
        path = os.path.join(self.nodes.folder, name)
        with open(path, "wb") as file:
            file.write(content)
        return path

    def typed(self, *words, timeout=HOUR_S):
        return run([KVCTL, "--timeout", f"{timeout}s", *words], timeout=REQUEST_S)

    def assert_says(self, code, result, *parts):
        self.assert_code(code, result)
        for part in parts:
            self.assertIn(part, result.errors)


class TypingTest(OneNodeTest):

    def assert_served(self, *words):
        got = until_served(lambda: self.typed(*words, "get", "orders", "k", "-o", "raw", timeout=10), REQUEST_S)
        self.assertEqual((got.code, got.output), (DONE, "v"), got)

    def test_endpoints_of_two_clusters_are_refused_with_both_ids(self):
        other = self.new_cluster(1)
        other_id = other.start_and_init()["cluster_id"]
        other.create_keyspace("both", "--partitions", "1")
        self.keyspace("both")
        # An endpoint that is slow to answer, as on a busy machine, is taken for down: then the write is done.
        for key in map(str, range(100)):
            put = self.nodes.kvctl("put", "both", key, "v", endpoints=[self.node, *other.nodes], timeout=HOUR_S)
            if put.code != DONE:
                break
        self.assert_says(REFUSED, put, self.cluster_id, other_id)
        self.assertNotIn(key, {**self.nodes.export("both"), **other.export("both")})

    def test_lists_of_endpoints_are_taken_as_meant(self):
        live, dead = self.node.address, f"127.0.0.1:{cluster.free_ports(1)[0]}"
        for endpoints in (f"{dead}, {live}", f"{dead} {live}", f"http://{live}/"):
            self.assert_served("--endpoints", endpoints)
            with unittest.mock.patch.dict(os.environ, KVCTL_ENDPOINTS=endpoints):
                self.assert_served()

    def test_a_proxy_is_not_asked_for_this_machine(self):
        with unittest.mock.patch.dict(os.environ, http_proxy=f"http://127.0.0.1:{cluster.free_ports(1)[0]}",
                                      no_proxy="", no_grpc_proxy=""):
            self.assert_served("--endpoints", self.node.address)

    def test_what_is_no_address_is_refused_with_its_mend(self):
        port = self.node.port
        for endpoint, mend in ((f"::1:{port}", "brackets"), (str(port), f"write 127.0.0.1:{port}")):
            self.assert_says(USAGE, self.typed("--endpoints", endpoint, "status"), endpoint, mend)

    def test_another_port_of_a_node_is_told_from_that_for_clients(self):
        for port in (self.node.peer_port, self.node.http_port):
            with self.subTest(port="peer" if port == self.node.peer_port else "http"):
                def says_so():
                    failed = self.typed("--endpoints", f"127.0.0.1:{port}", "get", "orders", "k", timeout=3)
                    self.assertNotEqual(failed.code, DONE)
                    return "--listen" in failed.errors
                wait_until(says_so, REQUEST_S, "it names the port that clients use")

    def test_an_unknown_word_is_named_with_the_nearest(self):
        for words, advice in ((["stauts"], "'stauts'; did you mean 'status'?"), (["ls"], "'ls'; did you mean 'scan'?"),
                              (["keyspace", "lst"], "'keyspace lst'; did you mean 'keyspace list'?")):
            self.assert_says(USAGE, self.typed(*words), advice)
        version = run([KVCTL, "--timeout", "1h", "--version"])
        self.assert_code(DONE, version)
        self.assertRegex(version.output, r"\d+\.\d+\.\d+")

    def test_a_misspelt_keyspace_is_named_at_once(self):
        for words in (["keyspace", "drop", "ordres", "--yes"], ["keyspace", "describe", "ordres"],
                      ["keyspace", "alter", "ordres", "--lease", "off"], ["get", "ordres", "k"], ["scan", "ordres"],
                      ["export", "ordres"], ["import", "ordres", self.file("one.jsonl", lines_of({"a": "1"}))]):
            with self.subTest(words=words[:2]):
                absent = self.typed("--endpoints", self.node.address, *words)
                self.assert_says(NOT_FOUND, absent, "ordres")
                self.assertNotIn("type.googleapis.com", absent.errors)

    def test_in_a_pipe_each_text_is_one_key(self):
        self.keyspace("alike")
        keys = ["a\nb", "a\\nb", "a\tb", "a\\tb", "a\\\\nb", "a\x01", "a\\x01", '"a\\x01"']
        self.assert_code(DONE, self.nodes.kvctl("import", "alike", "-", stdin=lines_of(dict.fromkeys(keys, "v"))))
        for words in ([], ["--keys-only"]):
            lines = self.nodes.kvctl("scan", "alike", *words, output="auto").output.splitlines()
            self.assertEqual((len(lines), len(set(lines))), (len(keys), len(keys)), lines)

    def test_sizes_and_times_are_the_same_in_flags_variables_and_files(self):
        self.keyspace("sized", "--value-bytes-max", "16MiB")
        self.assertEqual(self.nodes.kvctl("keyspace", "describe", "sized").json()["value_bytes_max"], 16 << 20)
        config = self.file("times.toml", b'slow-reader-timeout = "1.5 min"\n')
        for words, variables in ((["--slow-reader-timeout", "90s"], {}), (["--config", config], {}),
                                 ([], {"KVD_SLOW_READER_TIMEOUT": "1m30s"})):
            nodes = self.new_cluster(1)
            with unittest.mock.patch.dict(os.environ, variables):
                nodes.start_and_init(*words)
            setting, = nodes.kvctl("node", "settings", "1", "slow-reader").json()["settings"]
            self.assertIn(setting["value"], ("90s", "1m30s", "1.5 min"))
            self.assertNotEqual(setting["from"], "default")

    def test_files_of_settings_are_read_as_windows_saves_them(self):
        def saved(text):
            return text.replace("\n", "\r\n").encode("utf-8-sig")
        contexts = f'current = "a"\n[context.a]\nendpoints = ["{self.node.address}"]\n'
        self.assert_served("--config", self.file("contexts.toml", saved(contexts)))
        wide = self.file("wide.toml", contexts.encode("utf-16"))
        self.assert_says(USAGE, self.typed("--config", wide, "status"), "wide.toml", "UTF-16")
        nodes = self.new_cluster(1)
        nodes.start_and_init("--config", self.file("kvd.toml", saved('zone = "b"\ncache-bytes = "32 MiB"\n')))
        self.assertEqual(nodes.status()["nodes"][0]["zone"], "b")


class ImportingTest(OneNodeTest):

    def requests(self, keyspace):
        return sum(value for labels, value in parse(self.node.get("/metrics")[1])["quorate_requests_total"]["samples"]
                   if labels["keyspace"] == keyspace)

    def test_records_share_requests(self):
        self.keyspace("many")
        records = {f"k{number}": "v" * 100 for number in range(3000)}
        self.assert_code(DONE, self.nodes.kvctl("import", "many", self.file("many.jsonl", lines_of(records))))
        self.assertIn(self.requests("many"), range(1, len(records) // 10))
        self.assertEqual(self.nodes.export("many"), records)

    def test_a_terminal_is_shown_how_far_it_is(self):
        self.keyspace("shown")
        path = os.path.join(self.nodes.folder, "pipe")
        os.mkfifo(path)
        with open(path, "r+b", buffering=0) as pipe:
            pipe.write(lines_of({f"k{number}": "v" for number in range(100)}))
            importing = Terminal(self, self.nodes.kvctl_command("import", "shown", path, timeout=REQUEST_S))
            importing.expect("100 records")
        self.assertEqual(importing.process.wait(PATIENCE_S), DONE)

    def test_a_quota_of_operations_slows_it_down_and_loses_nothing(self):
        self.keyspace("paced")
        self.assert_code(DONE, self.nodes.kvctl_again("quota", "set", "paced", "--operations", "1000"))
        records = {f"k{number}": str(number) for number in range(4000)}
        # A second is less than the last batch has to wait.
        path = self.file("paced.jsonl", lines_of(records))
        done = until_served(lambda: self.nodes.kvctl("import", "paced", path, timeout=1), REQUEST_S)
        self.assert_code(DONE, done)
        self.assertEqual((done.json()["records"], done.json()["refused"]), (len(records), 0))
        self.assertEqual(self.nodes.export("paced"), records)

    def test_a_full_keyspace_ends_it_at_once_and_with_room_it_goes_on(self):
        self.keyspace("full")
        self.assert_code(DONE, self.nodes.kvctl_again("quota", "set", "full", "--stored", "10KB"))
        self.assert_code(DONE, self.nodes.kvctl_again("put", "full", "large", "-", stdin=bytes(20_000)))
        wait_until(lambda: self.nodes.kvctl("put", "full", "probe", "").code == REFUSED, PATIENCE_S, "it is full")
        records = {f"k{number}": "v" for number in range(10)}
        words = ["--endpoints", self.node.address, "import", "full", self.file("full.jsonl", lines_of(records))]
        self.assert_says(REFUSED, self.typed(*words), "line ", "full has reached its quota of 10000 bytes")
        self.assert_code(DONE, self.nodes.kvctl_again("quota", "set", "full", "--stored", "0"))
        self.assert_code(DONE, self.typed(*words, "--resume"))
        self.assertLessEqual(records.items(), self.nodes.export("full").items())


class PlainGrpcTest(OneNodeTest):

    def get(self, keyspace, key, options=(), **header):
        kv = messages("key_value")
        request = kv.GetRequest(header=kv.RequestHeader(keyspace=keyspace, **header), key=key)
        with grpc.insecure_channel(self.node.address, [*CHANNEL_OPTIONS, *options]) as channel:
            answer = channel.unary_unary("/kv.v1.KeyValue/Get")(request.SerializeToString(), timeout=REQUEST_S)
        return kv.GetResponse.FromString(answer)

    def administer(self, method, **fields):
        request = getattr(messages("admin"), f"{method}Request")(**fields)
        with grpc.insecure_channel(self.node.address, CHANNEL_OPTIONS) as channel:
            channel.unary_unary(f"/kv.v1.Admin/{method}")(request.SerializeToString(), timeout=REQUEST_S)

    def test_a_drop_with_only_a_name_can_be_undone(self):
        self.keyspace("dropped")
        self.assert_code(DONE, self.nodes.kvctl_again("put", "dropped", "k", "v"))
        self.administer("DropKeyspace", name="dropped")
        self.assert_code(DONE, self.nodes.kvctl_again("keyspace", "undrop", "dropped"))
        self.assertEqual(self.nodes.kvctl_again("get", "dropped", "k").json()["value"], "v")

    def test_exports_leave_jobs_for_backups(self):
        self.keyspace("busy")
        for job in range(1, 13):
            self.administer("RegisterBackup", names=["busy"], job_id=job)
        self.assert_says(REFUSED, self.nodes.kvctl("export", "busy"), "12 other exports and backups", "--no-snapshot")
        store = os.path.join(self.nodes.folder, "backups")
        self.assert_code(DONE, self.nodes.kvctl_again("backup", "create", store, "busy"))

    def test_an_alteration_without_an_epoch_resets_no_setting(self):
        self.keyspace("carts", "--replication", "quorum", "--on-partition", "sloppy")
        self.keyspace("fast", "--lease", "on")
        self.keyspace("safe", "--replication", "quorum")
        self.keyspace("pages", "--read", "bounded", "--staleness-bound", "1s")
        policy = {"replicas": 1, "partitions": 1, "value_bytes_max": 1000}
        for name, more, field in (("carts", {"replication": "REPLICATION_QUORUM"}, "on_partition"),
                                  ("fast", {}, "lease"),
                                  ("pages", {"read": "READ_MODE_BOUNDED"}, "staleness_bound_ms")):
            with self.assertRaises(grpc.RpcError) as refused:
                self.administer("AlterKeyspace", name=name, policy=policy | more)
            self.assertEqual(detail_of(refused.exception).field, f"policy.{field}")
        self.administer("AlterKeyspace", name="pages", policy=policy | {"read": "READ_MODE_ANY"})
        self.administer("AlterKeyspace", name="carts", policy=policy | {"replication": "REPLICATION_QUORUM"},
                        policy_epoch=1)
        for more, atomic in (({}, True), ({"atomic": False}, False), ({}, False)):
            self.administer("AlterKeyspace", name="safe", policy=policy | {"replication": "REPLICATION_QUORUM"} | more)
            self.assert_code(DONE, self.nodes.kvctl_again("keyspace", "alter", "safe", "--wait"))
            self.assertEqual(self.nodes.kvctl_again("keyspace", "describe", "safe").json()["atomic"], atomic)

    def test_an_absent_key_is_told_to_a_session_that_has_seen_many_partitions(self):
        token = self.get("orders", b"k", session_token={}).header.session_token
        own, = token.entries
        width = 2**64 // 1000
        for number in range(1000):
            token.entries.add(keyspace_id=own.keyspace_id + 1000, hash_begin=number * width,
                              hash_end=(number + 1) * width - 1, version=own.version)
        self.assert_code(DONE, self.nodes.kvctl_again("put", "orders", "later", "v"))
        with self.assertRaises(grpc.RpcError) as absent:
            self.get("orders", b"none", session_token=token)
        self.assertEqual(absent.exception.code(), grpc.StatusCode.NOT_FOUND, absent.exception.details())
        self.assertEqual(detail_of(absent.exception).reason, messages("errors").REASON_KEY_NOT_FOUND)
        # A part of the token does not stand where callers take it for the whole.
        self.assertFalse(detail_of(absent.exception).HasField("session_token"))
        trailer = dict(absent.exception.trailing_metadata())["grpc-status-details-bin"]
        addition = type(token)()
        self.assertTrue(messages("rpc_status").RpcStatus.FromString(trailer).details[1].Unpack(addition))
        self.assertEqual([each.keyspace_id for each in addition.entries], [own.keyspace_id])
        self.assertGreater(addition.entries[0].version, own.version)

    def test_the_largest_value_is_read_with_the_option_that_the_manual_names(self):
        self.keyspace("large", "--value-bytes-max", str(16 << 20))
        value = bytes(16 << 20)
        self.assert_code(DONE, self.nodes.kvctl_again("put", "large", "k", "-", stdin=value))
        self.assertTrue(self.nodes.kvctl_again("get", "large", "k", output="raw").bytes == value)
        with open(os.path.join(cluster.TREE, "docs", "using", "api.md"), encoding="utf-8") as page:
            advice = re.search(r"`(grpc\.max_receive_message_length)`\s+to\s+(\d+)\s+MiB", page.read())
        self.assertIsNotNone(advice)
        self.assertTrue(self.get("large", b"k", [(advice[1], int(advice[2]) << 20)]).value == value)


class KeepaliveTest(ClusterTest):

    def pings_in_a_row(self, connection, most):
        """Plays a node that lives and never answers. How often it was asked that since it last got data."""
        connection.sendall(bytes([0, 0, 0, SETTINGS, 0, 0, 0, 0, 0]))
        pings = 0
        with connection.makefile("rb") as stream:
            stream.read(len(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"))
            while pings < most and len(head := stream.read(9)) == 9:
                body, kind = stream.read(int.from_bytes(head[:3], "big")), head[3]
                if kind == SETTINGS and not head[4] & ACK:
                    connection.sendall(bytes([0, 0, 0, SETTINGS, ACK, 0, 0, 0, 0]))
                elif kind == PING:
                    connection.sendall(head[:4] + bytes([ACK]) + head[5:] + body)
                    pings += 1
                elif kind in (DATA, HEADERS):
                    pings = 0
        return pings

    def test_a_client_that_waits_keeps_asking_whether_the_node_lives(self):
        # gRPC by itself stops after two pings.
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(REQUEST_S)
        endpoint = f"127.0.0.1:{listener.getsockname()[1]}"

        def is_asked_three_times():
            with subprocess.Popen([KVCTL, "--endpoints", endpoint, "--timeout", "1h", "init"]) as asking:
                try:
                    with listener.accept()[0] as connection, contextlib.suppress(ConnectionError):
                        connection.settimeout(REQUEST_S)
                        return self.pings_in_a_row(connection, 3) == 3
                finally:
                    asking.kill()
            return False
        # On a busy machine an answer to a ping may be late, and the client hangs up.
        wait_until(is_asked_three_times, PATIENCE_S, "a third ping")


if __name__ == "__main__":
    wired.isolate()  # what is wrongly taken for a name reaches no name server
    cluster.main()
