"""kvctl import and export with real nodes: forms of files, batches, and going on where a run was broken off."""

import datetime
import glob
import gzip
import json
import os
import pathlib
import subprocess
import time
import unittest.mock

import cluster
from cluster import DONE, PATIENCE_S, REFUSED, ClusterTest, wait_until
from golden_directory import LoneNode
from golden_exports import records_of


def lines_of(records):
    return "".join(json.dumps({"key": key, "value": value}) + "\n" for key, value in records.items()).encode()


class ImportTest(ClusterTest):

    def setUp(self):
        self.nodes = self.new_cluster(1)
        self.nodes.start_and_init()
        self.nodes.create_keyspace("t", "--partitions", "4")
        self.enterContext(unittest.mock.patch.dict(os.environ, XDG_STATE_HOME=self.nodes.folder))

    def file(self, name, content):
        path = os.path.join(self.nodes.folder, name)
        with open(path, "wb") as file:
            file.write(content)
        return path

    def marks(self):
        """How many records each says; one that is being written has a dot in its name."""
        found = []
        for path in glob.glob(os.path.join(self.nodes.folder, "kvctl", "import-*")):
            if "." not in os.path.basename(path):
                with open(path, encoding="ascii") as file:
                    found.append(int(file.read().split()[0]))
        return found

    def test_a_table_goes_in_and_comes_out_as_csv(self):
        table = "id;name;note\r\n7;Jörg;\"=1;\r\n2\"\r\n".encode("utf-16")
        done = self.nodes.kvctl("import", "t", self.file("t.csv.gz", gzip.compress(table)), "--key-column", "name",
                                "--value-column", "note")
        self.assert_code(DONE, done)
        self.assertIn("columns that are left out: 'id'", done.errors)
        self.assertEqual(self.nodes.export("t"), {"Jörg": "=1;\r\n2"})
        self.nodes.create_keyspace("u", "--partitions", "1", "--replication", "quorum")
        exported = self.nodes.kvctl("export", "t", "--format", "csv").bytes
        self.assert_code(DONE, self.nodes.kvctl("import", "u", "-", stdin=exported))
        self.assertEqual(self.nodes.export("u"), self.nodes.export("t"))

    def test_the_exports_of_each_release_give_the_records_that_it_had(self):
        for release in ("0.1.0", "0.2.0", "0.3.0", "0.4.0"):
            folder = pathlib.Path(cluster.TREE, "tests", "formats", f"v{release}", "exports")
            for recorded in json.loads((folder / "recorded.json").read_bytes()).values():
                for file in recorded["files"]:
                    with self.subTest(release=release, file=file):
                        name = f"v{release}-{file}".replace(".", "-")
                        self.nodes.create_keyspace(name, "--partitions", "1", *recorded["policy"])
                        self.assert_code(DONE, self.nodes.kvctl("import", name, str(folder / file)))
                        self.assertEqual(records_of(LoneNode(self.nodes), name), recorded["records"])

    def test_a_key_that_never_expires_is_restored_so_where_the_keyspace_has_a_ttl(self):
        for name in ("from", "to"):
            self.nodes.create_keyspace(name, "--partitions", "1", "--ttl", "1h")
        self.assert_code(DONE, self.nodes.kvctl_again("put", "from", "k", "v", "--ttl", "never"))
        for form in ("jsonl", "csv"):
            backup = self.nodes.kvctl("export", "from", "--format", form).bytes
            self.assert_code(DONE, self.nodes.kvctl("import", "to", "-", stdin=backup))
            self.assertEqual(self.nodes.kvctl("get", "to", "k", "--ttl").json()["ttl_ms"], 0)

    def test_an_import_gives_only_the_time_that_is_still_left(self):
        self.assert_code(DONE, self.nodes.kvctl_again("put", "t", "k", "v", "--ttl", "5h"))
        for flags in ((), ("--no-snapshot",)):
            exported = self.nodes.kvctl("export", "t", *flags).json()
            ends = datetime.datetime.fromisoformat(exported["expires_at"])
            self.assertAlmostEqual(ends.timestamp(), time.time() + 5 * 3600, delta=600)
        text = "".join(
            json.dumps({**exported, "key": key, "expires_at": (ends - datetime.timedelta(hours=age)).isoformat()})
            + "\n" for key, age in (("older", 3), ("expired", 6))).encode()

        def hours_left(key):
            return round(self.nodes.kvctl("get", "t", key, "--ttl").json()["ttl_ms"] / 3_600_000)

        counts = self.nodes.kvctl("import", "t", "-", stdin=text).json()
        self.assertEqual((counts["records"], counts["expired"]), (1, 1))
        self.assertEqual((list(self.nodes.export("t")), hours_left("older")), (["k", "older"], 2))
        self.assert_code(DONE, self.nodes.kvctl("import", "t", "-", "--freeze-ttls", stdin=text))
        self.assertEqual([hours_left(key) for key in ("older", "expired")], [5, 5])
        undated = self.nodes.kvctl("import", "t", "-", stdin=b'{"key":"k","value":"v","ttl":"1h"}', output="plain")
        self.assertIn("count from now", undated.errors)

    def test_siblings_come_back_as_siblings(self):
        self.nodes.create_keyspace("s", "--partitions", "1", "--replication", "quorum", "--conflict", "siblings")
        line = b'{"key":"k","value":"1","siblings":[{"value":"2"},{"value":"3"}]}'
        for _ in range(2):
            self.assertEqual(self.nodes.kvctl("import", "s", "-", stdin=line).json()["records"], 1)
            got = self.nodes.kvctl("get", "s", "k").json()
            self.assertEqual([got["value"], *(each["value"] for each in got["siblings"])], ["1", "2", "3"])
        self.assertIn("2 siblings left out", self.nodes.kvctl("import", "t", "-", stdin=line).errors)
        failed = self.nodes.kvctl("export", "s", "--format", "csv")
        self.assert_code(REFUSED, failed)
        self.assertIn("this export failed", self.nodes.kvctl("import", "t", "-", stdin=failed.bytes).errors)
        self.assertIn("no records", self.nodes.kvctl("import", "t", "-").errors)

    def test_an_env_file_fills_in_what_is_absent_below_a_prefix(self):
        self.assert_code(DONE, self.nodes.kvctl_again("put", "t", "app/A", "kept"))
        done = self.nodes.kvctl("import", "t", self.file(".env", b"A=1\nB=YQ==\n"), "--prefix", "app/", "--if-absent")
        self.assertEqual((done.json()["records"], done.json()["skipped"]), (1, 1))
        self.assertEqual(self.nodes.export("t"), {"app/A": "kept", "app/B": "YQ=="})

    def test_csv_output_gives_a_spreadsheet_no_formula(self):
        self.assert_code(DONE, self.nodes.kvctl("import", "t", "-", stdin=lines_of({"a": "=1+1", "b": "-5"})))
        for flags, cells in (([], ["'=1+1", "-5"]), (["--raw-csv"], ["=1+1", "-5"])):
            scanned = self.nodes.kvctl("scan", "t", *flags, output="csv")
            self.assertEqual([line.split(",")[1] for line in scanned.output.splitlines()[1:]], cells)
            self.assertEqual("--raw-csv" in scanned.errors, not flags)

    def test_a_value_too_large_for_the_keyspace_is_found_before_anything_is_written(self):
        path = self.file("large.jsonl", lines_of({"a": "1", "b": "x" * (3 << 20), "c": "3"}))
        refused = self.nodes.kvctl("import", "t", path)
        self.assert_code(REFUSED, refused)
        self.assertIn("line 2: the value of key b", refused.errors)
        self.assertEqual(self.nodes.export("t"), {})
        self.assert_code(DONE, self.nodes.kvctl_again("keyspace", "alter", "t", "--value-bytes-max", "4MiB", "--wait"))
        self.assertEqual(self.nodes.kvctl("import", "t", path).json()["records"], 3)

    def test_resume_refuses_to_drop_if_absent(self):
        self.assert_code(DONE, self.nodes.kvctl_again("put", "t", "b", "old"))
        words, records = ["import", "t", "-"], lines_of({"a": "1", "b": "new"})
        self.assert_code(REFUSED, self.nodes.kvctl(*words, "--if-absent", stdin=lines_of({"a": "1"}) + b"bad\n"))
        self.assert_code(REFUSED, self.nodes.kvctl(*words, "--resume", stdin=records))
        self.assert_code(DONE, self.nodes.kvctl(*words, "--resume", "--if-absent", stdin=records))
        self.assertEqual(self.nodes.export("t"), {"a": "1", "b": "old"})

    def test_an_import_does_not_start_without_the_cluster_state(self):
        self.nodes.nodes[0].kill()
        self.assert_code(cluster.UNREACHABLE, self.nodes.kvctl("import", "t", "-", timeout=1))

    def test_an_export_that_is_killed_before_its_first_record_does_not_pass_for_an_empty_one(self):
        path = pathlib.Path(self.nodes.folder, "exported")

        def export(*flags):
            with path.open("wb") as file:
                command = self.nodes.kvctl_command("export", "t", *flags, timeout=PATIENCE_S)
                return subprocess.Popen(command, stdout=file)

        self.assertEqual(self.nodes.export("t"), {})
        for form, content in (("jsonl", b""), ("csv", b"key,value,ttl_ms,escaped,expires_at\r\n")):
            self.assertEqual((export("--format", form).wait(PATIENCE_S), path.read_bytes()), (DONE, content))
        self.nodes.nodes[0].kill()
        with export() as exporting:
            try:
                wait_until(path.read_bytes, PATIENCE_S, "the export has begun")
            finally:
                exporting.kill()
        self.assertEqual(path.read_bytes(), b"{")
        for flags in ((), ("--format", "csv")):
            self.assert_code(REFUSED, self.nodes.kvctl("import", "t", str(path), *flags))

    def test_a_killed_import_goes_on_where_it_was(self):
        first = {f"k{number}": str(number) for number in range(3000)}
        rest = {f"r{number}": str(number) for number in range(500)}
        command = self.nodes.kvctl_command("import", "t", "-", timeout=cluster.REQUEST_S)
        with subprocess.Popen(command, stdin=subprocess.PIPE) as importing:
            try:
                importing.stdin.write(lines_of(first))
                importing.stdin.flush()
                wait_until(lambda: self.marks() == [3000], PATIENCE_S, "all that came through the pipe is done")
            finally:
                importing.kill()
        self.assertEqual(self.nodes.export("t"), first)
        other = self.nodes.kvctl("import", "t", "-", "--resume", stdin=lines_of({**rest, **first}))
        self.assert_code(REFUSED, other)
        self.assertIn("not those that the earlier run imported", other.errors)
        resumed = self.nodes.kvctl("import", "t", "-", "--resume", stdin=lines_of({**first, **rest}))
        self.assertEqual(resumed.json()["records"], 500, resumed)
        self.assertEqual(self.nodes.export("t"), {**first, **rest})
        self.assertEqual(self.marks(), [])


if __name__ == "__main__":
    cluster.main()
