"""The comparison of what was imported with what is read back."""

import contextlib
import io
import json
import types
import unittest

import catalogue
import cluster
import main
import screen
from screen import QuickstartError

RECORDS = {b"a": b"1", b"b": b"2"}


def cluster_holding(records):
    lines = [json.dumps({"key": key.decode(), "value": value.decode()})
             for key, value in sorted(records.items())]
    return types.SimpleNamespace(kvctl=types.SimpleNamespace(lines=lambda *_, **__: lines))


class CompareTest(unittest.TestCase):
    def compare(self, present, fresh):
        folder = types.SimpleNamespace(
            imported={"sha256": catalogue.digest(RECORDS), "records": len(RECORDS)})
        return main.compare(cluster_holding(present), folder, RECORDS, fresh)

    def test_equal(self):
        self.assertEqual(self.compare(RECORDS, fresh=True), set())

    def test_one_changed_byte_in_a_fresh_import_fails(self):
        with self.assertRaisesRegex(QuickstartError, "1 missing or changed"):
            self.compare({**RECORDS, b"b": b"3"}, fresh=True)

    def test_missing_record_in_a_fresh_import_fails(self):
        with self.assertRaises(QuickstartError):
            self.compare({b"a": b"1"}, fresh=True)

    def test_new_record_in_a_fresh_import_fails(self):
        with self.assertRaisesRegex(QuickstartError, "1 new"):
            self.compare({**RECORDS, b"c": b"3"}, fresh=True)

    def test_what_users_changed_later_is_told_and_kept(self):
        self.assertEqual(self.compare({b"a": b"9", b"c": b"3"}, fresh=False), {b"a", b"b"})


class RespPortTest(unittest.TestCase):
    def test_only_the_first_node_gets_the_usual_port_and_only_if_it_is_free(self) -> None:
        self.assertEqual([cluster.resp_port(7400, node, ()) for node in (1, 2)], [6379, 7413])
        self.assertEqual(cluster.resp_port(7400, 1, {6379, 7403}), 7404)
        self.assertEqual(cluster.resp_port(6369, 1, ()), 6372)


class ProgressTest(unittest.TestCase):
    def test_a_pipe_gets_a_line_for_each_tenth(self):
        with contextlib.redirect_stdout(io.StringIO()) as output:
            for done in range(51):
                screen.progress(done, 50, "")
        self.assertEqual(output.getvalue().split(), [f"{done}/50" for done in range(5, 51, 5)])


if __name__ == "__main__":
    unittest.main()
