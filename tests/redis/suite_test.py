"""The units of Redis 7.0's own test suite that cover Quorate's commands."""

import re

import cluster
import outside
import served
import skipped

# Tests with these tags are left out, as are those that Redis itself marks as unfit for an external server.
DENIED_TAGS = {
    "needs:debug": "there is no DEBUG",
    "needs:repl": "Raft replaces Redis's replication stream",
    "needs:save": "there are no RDB files",
    "needs:config-maxmemory": "quotas and budgets replace maxmemory",
    "needs:config-resetstat": "statistics cannot be reset",
}


class SuiteTest(served.ServedTest):

    def run_unit(self, unit, passes_min):
        name = unit.rpartition("/")[2]
        skip_file = self.folder / "skipped"
        skip_file.write_text("".join(f"/{each}\n" for each in skipped.patterns(name)))
        code, output = self.run_program(
            "./runtest", "--host", "127.0.0.1", "--port", self.port, "--single", f"unit/{unit}", "--durable",
            "--ignore-encoding", "--ignore-digest", "--no-latency", "--timeout", cluster.PATIENCE_S,
            "--skipfile", skip_file, "--tags", " ".join(f"-{tag}" for tag in DENIED_TAGS), folder=outside.REDIS_SOURCE)
        (outside.FOLDER / f"{name}.log").write_text(output)
        passed, listed, tagged = (re.findall(rf"^\[{mark}\]: (.*)", output, re.M) for mark in ("ok", "skip", "ignore"))
        print(f"{len(passed)} passed, {len(listed)} skipped by name, {len(tagged)} by tag", end=" ", flush=True)
        self.assertEqual(code, 0, re.sub(r"(?m)^\[(ok|skip|ignore)\].*\n", "", output.partition("The End")[0]))
        self.assertGreaterEqual(len(passed), passes_min)
        self.assertEqual(skipped.unused(name, listed), [])

    def test_unit_string(self):
        self.run_unit("type/string", passes_min=70)  # one more exists only if INFO names jemalloc

    def test_unit_incr(self):
        self.run_unit("type/incr", passes_min=23)

    def test_unit_bitfield(self):
        self.run_unit("bitfield", passes_min=16)

    def test_unit_hash(self):
        self.run_unit("type/hash", passes_min=70)

    def test_unit_list(self):
        self.run_unit("type/list", passes_min=209)

    def test_unit_set(self):
        self.run_unit("type/set", passes_min=95)

    def test_unit_zset(self):
        self.run_unit("type/zset", passes_min=307)

    def test_unit_stream(self):
        self.run_unit("type/stream", passes_min=61)

    def test_unit_consumer_groups(self):
        self.run_unit("type/stream-cgroups", passes_min=40)

    def test_unit_keyspace(self):
        self.run_unit("keyspace", passes_min=52)

    def test_unit_expire(self):
        self.run_unit("expire", passes_min=58)

    def test_unit_multi(self):
        self.run_unit("multi", passes_min=26)

    def test_unit_pubsub(self):
        self.run_unit("pubsub", passes_min=14)

    def test_unit_scan(self):
        self.run_unit("scan", passes_min=16)

    def test_unit_protocol(self):
        self.run_unit("protocol", passes_min=19)

    def test_unit_scripting(self):
        # The unit first runs its tests through FUNCTION, which Quorate lacks, under the same names.
        unit = outside.REDIS_SOURCE / "tests/unit/scripting.tcl"
        unit.write_text(unit.read_text().replace("foreach is_eval {0 1}", "foreach is_eval {1}"))
        self.run_unit("scripting", passes_min=88)
