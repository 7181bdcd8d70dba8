"""Text and JSON, settings, messages, logging, and what the tests of an application need."""

import asyncio
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

import quorate
import quorate.asyncio
from library_test import NODE, PATIENCE_S, KeyspaceTest
from quorate import op
from quorate._client import _policy
from quorate._cluster import _fresh_read
from quorate._connection import Connection
from quorate._environment import with_environment
from quorate._failure import Failure
from quorate._messages import number_of


def losing_batch(number):
    """Loses the answer to that request for good."""
    call, sent = Connection.call, []

    async def lose(self, name, *arguments):
        answer = await call(self, name, *arguments)
        sent.append(name)
        if name == "KeyValue.Batch" and sent.count(name) == number:
            raise Failure(3, "the answer is lost")
        return answer

    return mock.patch.object(Connection, "call", lose)


class EverydayTest(KeyspaceTest):

    def test_text_and_json(self):
        self.keys.put_json("j", {"größe": [2**70, None]}, if_absent=True)
        self.assertEqual(self.keys.get_text("j"), '{"größe":[1180591620717411303424,null]}')
        self.client.transaction(lambda it: it.put_json(self.keys, "k", it.get_json(self.keys, "j")["größe"]))
        self.assertEqual([next(self.keys.scan("k")).json(), self.keys.get_json("absent", 7)], [[2**70, None], 7])
        self.keys.put("binary", b"\xff")
        for get in (self.keys.get_text, self.keys.get_json):
            self.assertRaisesRegex(ValueError, "'binary' is not", get, "binary")
        self.keys.put("packed", (49).to_bytes(4, "little"))  # "1" in UTF-32
        self.assertRaisesRegex(ValueError, "'packed' is not JSON", self.keys.get_json, "packed")

    def test_a_wrong_argument_is_named(self):
        keys, client = self.keys, self.client
        for call, name, wrong, *others in (
                (keys.put, "ttl", "60", "k", "v"), (keys.put, "if_version", 5, "k", "v"), (keys.lock, "wait", "1", "l"),
                (keys.put_json, "value", float("nan"), "k"), (keys.get_many, "keys", "abc"), (keys.page, "limit", "9"),
                (keys.put_many, "pairs", ["ab"]), (keys.delete_prefix, "prefix", ""), (keys.page, "cursor", 1),
                (keys.execute, "operation", "get"), (keys.with_options, "session", "s1."), (keys.page, "limit", 0),
                (client.transact, "steps", [op.get("k")]), (client.create_keyspace, "replicas", "1", "k"),
                (client.transaction, "function", None), (client.drop_keyspace, "name", None),
                (quorate.connect, "endpoints", None), (quorate.connect, "timeout", None, NODE)):
            with self.subTest(name), self.assertRaisesRegex((TypeError, ValueError), f"{name} (must|cannot)"):
                call(*others, **{name: wrong})

    def test_a_transaction_refuses_writes_after_its_function(self):
        self.assertRaises(RuntimeError, self.client.transaction(lambda it: it).put, self.keys, "k", "v")

    def test_an_increment_runs_again_if_its_sum_is_stale(self):
        def function(transaction):
            if (total := transaction.increment(self.keys, "n")) == 1:
                self.keys.put("n", 10)
            return total

        self.assertEqual((self.client.transaction(function), self.keys.get("n")), (11, b"11"))

    def test_no_part_of_a_batch_overtakes_an_unknown_write(self):
        with losing_batch(1), self.assertRaises(quorate.BatchError) as raised:
            self.keys.batch([op.increment("n")] * 1025 + [op.put("other", "v")])
        unknown, skipped, done = (each.error for each in raised.exception.results[-3:])
        self.assertEqual((unknown.retry().number, type(skipped), done), (1024, quorate.NotDoneError, None))
        self.assertEqual(self.keys.get("n"), b"1024")
        self.assertRaises(quorate.NotDoneError, self.client.keyspace("absent").get_many, range(2000))

    def test_an_unfinished_delete_prefix_is_unknown(self):
        self.keys.put_many({f"k{number}": "v" for number in range(2100)})
        with losing_batch(2), self.assertRaisesRegex(quorate.UnknownOutcomeError, "at least 1024 keys"):
            self.keys.delete_prefix("k")
        self.assertEqual(self.keys.delete_prefix("k"), 52)

    def test_delete_prefix_does_not_trust_a_cached_policy(self):
        name = self.keys.name + "-switched"
        self.client.create_keyspace(name, replicas=1, partitions=1)
        with quorate.connect(NODE, timeout=PATIENCE_S) as other:
            self.client.keyspace(name).put("k", "v")
            other.drop_keyspace(name)
            other.create_keyspace(name, replicas=1, partitions=1, replication="quorum")
            other.keyspace(name).put("k", "v")
            self.client.keyspace(name).delete_prefix("k")
            self.assertIsNone(other.keyspace(name).get("k"))

    def test_delete_prefix_reads_at_enough_owners(self):
        for *writes, owners in (("one", "all", 3), ("all", "quorum", 2), ("all", "all", 1)):
            policies = [_policy(dict(replication="quorum", replicas=3, write_quorum=each)) for each in writes]
            self.assertEqual(_fresh_read(*policies), {"quorum": owners})

    def test_delete_prefix_deletes_at_the_owners_that_it_has_read(self):
        name = self.keys.name + "-sloppy"
        self.client.create_keyspace(name, replicas=1, partitions=1, replication="quorum", on_partition="sloppy")
        self.client.keyspace(name).put("k", "v")
        with mock.patch.object(Connection, "call", autospec=True, side_effect=Connection.call) as call:
            self.assertEqual(self.client.keyspace(name).delete_prefix("k"), 1)
        asked = {each.args[1]: each.args[2]["header"].get("quorum") for each in call.call_args_list
                 if each.args[1].startswith("KeyValue.")}
        self.assertEqual(asked, dict.fromkeys(["KeyValue.Scan", "KeyValue.Batch"], number_of("QuorumSize", "", "all")))

    def test_an_invalid_part_ends_its_batch(self):
        with self.assertRaisesRegex(quorate.BatchError, r"operations\[1500\]") as raised:
            self.keys.put_many((key, "v") for key in [*range(1500), "k" * 5000, *range(1500, 2500)])
        self.assertEqual(len(list(self.keys.scan())), 1024)
        self.assertEqual([each.key for each in raised.exception.results[1024:]
                          if each.error.reason != "BATCH_NOT_APPLIED"], [b"k" * 5000])

    def test_a_prefix_of_the_highest_bytes_has_a_range(self):
        self.keys.put_many(dict.fromkeys([b"a\xff1", b"b", b"\xff\xff"], "v"))
        for prefix, key in ((b"a\xff", b"a\xff1"), (b"\xff", b"\xff\xff")):
            self.assertEqual([each.key for each in self.keys.scan(prefix, begin="a")], [key])

    def test_settings_come_from_the_variables_of_kvctl(self):
        with mock.patch.dict(os.environ, clear=True):
            self.assertRaisesRegex(ValueError, "KVCTL_ENDPOINTS", quorate.connect_from_env)
            os.environ.update(KVCTL_ENDPOINTS=NODE, KVCTL_TIMEOUT="1m500ms", KVCTL_CACERT="ca", KVCTL_TOKEN_FILE="t")
            common = {"endpoints": NODE, "timeout": 60.5, "ca_file": "ca"}
            self.assertEqual(with_environment({}), common | {"token_file": "t"})
            self.assertEqual(with_environment({"token": "mine"}), common | {"token": "mine"})
            os.environ.update(KVCTL_CACERT="none", KVCTL_TIMEOUT="2 min 3secs")
            self.assertEqual(with_environment({})["timeout"], 123)
            self.assertEqual(repr(quorate.connect_from_env()), f"<quorate.Client of {NODE}>")
            os.environ.update(KVCTL_TIMEOUT="soon")
            self.assertRaisesRegex(ValueError, "KVCTL_TIMEOUT", quorate.asyncio.connect_from_env)

    def test_retries_are_logged(self):
        with self.assertLogs("quorate", "DEBUG") as logs, self.assertRaises(quorate.asyncio.NotDoneError):
            self.client.keyspace("absent").get("k")
        self.assertIn("KEYSPACE_NOT_FOUND", logs.output[0])

    def test_a_mock_blocks_or_awaits_as_its_class_does(self):
        for make in (mock.Mock, mock.create_autospec):
            blocking, awaiting = make(spec=quorate.Keyspace), make(spec=quorate.asyncio.Keyspace)
            blocking.get.return_value = awaiting.get.return_value = b"v"
            self.assertEqual([blocking.get("k"), asyncio.run(awaiting.get("k"))], [b"v", b"v"])
        self.assertRaises(TypeError, blocking.put, "k", "v", expires=5)

    def test_pytest_gets_a_cluster_of_its_own(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "conftest.py").write_text('pytest_plugins = ["quorate.pytest_plugin"]')
        (folder / "test_it.py").write_text(f"""import quorate
def test_first(quorate_keyspace):
    assert quorate.connect_from_env(timeout={PATIENCE_S}).keyspace(quorate_keyspace.name).increment("n") == 1
def test_second(quorate_keyspace):
    assert not list(quorate_keyspace.scan())""")
        environment = os.environ | {"KVCTL_ENDPOINTS": NODE, "KVCTL_SECURE": "1", "TMPDIR": str(folder)}
        subprocess.run([sys.executable, "-Bm", "pytest", "-pno:cacheprovider"], cwd=folder, env=environment,
                       check=True, timeout=PATIENCE_S, stdout=sys.stderr)
        self.assertCountEqual(os.listdir(folder), ["conftest.py", "test_it.py"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
