"""The small commands of every day with real nodes: many keys, ranges, sizes, settings, health, waits, the shell."""

import contextlib
import json
import os
import pty
import select
import signal
import subprocess
import unittest.mock

import cluster
from cluster import CANNOT_SERVE, DONE, NOT_FOUND, PATIENCE_S, UNKNOWN, USAGE, ClusterTest, wait_until

DEGRADED = 11


class Terminal:
    """A program on a terminal of its own, or, with `piped`, whose standard error is a pipe."""

    def __init__(self, test, command, piped=False):
        self.near, far = os.pipe() if piped else pty.openpty()
        streams = {"stderr": far} if piped else {"stdin": far, "stdout": far, "stderr": far}
        self.process = subprocess.Popen(command, env={**os.environ, "TERM": "dumb", "LC_ALL": "C"}, **streams)
        os.close(far)
        test.addCleanup(os.close, self.near)
        test.addCleanup(self.process.wait)
        test.addCleanup(self.process.kill)
        self.seen = b""

    def type(self, text):
        os.write(self.near, text.encode())

    def expect(self, text):
        def is_there():
            if text.encode() not in self.seen and select.select([self.near], [], [], 0.1)[0]:
                more = os.read(self.near, 65536)
                assert more, f"it has ended without {text!r}: {self.seen!r}"
                self.seen += more
            return text.encode() in self.seen
        wait_until(is_there, PATIENCE_S, f"it says {text!r}")
        self.seen = self.seen.partition(text.encode())[2]


class EverydayTest(ClusterTest):

    def start(self, nodes, *more):
        self.nodes = self.new_cluster(nodes)
        self.nodes.start_and_init(*more)
        self.nodes.create_keyspace("t", "--partitions", "4")
        self.enterContext(unittest.mock.patch.dict(os.environ, XDG_STATE_HOME=self.nodes.folder))

    def fill(self, keyspace, keys):
        lines = "".join(json.dumps({"key": key, "value": "v" + key}) + "\n" for key in keys)
        self.assert_code(DONE, self.nodes.kvctl_again("import", keyspace, "-", stdin=lines.encode()))

    def test_no_format_sends_control_characters_to_a_terminal(self):
        self.start(1)
        self.fill("t", ["a\x9b\u202e\x1bz", "b\x9b\u202e"])
        Terminal(self, self.nodes.kvctl_command("scan", "t", output="table")).expect(r'"b\xc2\x9b\xe2\x80\xae"')
        for command, output in (("scan", "plain"), ("scan", "csv"), ("scan", "json"), ("export", "table")):
            Terminal(self, self.nodes.kvctl_command(command, "t", output=output)).expect(r"a\u009b\u202e\u001bz")
        self.assertIn("a\x9b\u202e\x1bz", self.nodes.kvctl("scan", "t", output="plain").output)

    def test_endless_input_is_refused(self):
        self.start(1)
        self.assertIn("more than 64 MiB", self.nodes.kvctl("put", "t", "k", "@/dev/zero").errors)
        self.assertIn("longer than 2 MiB", self.nodes.kvctl("shell", stdin=b"x" * (3 << 20)).errors)

    def test_many_keys_are_taken_as_typed(self):
        self.start(1)
        self.fill("t", ["a", "b", "[a,b]", "{}", "status"])
        got = self.nodes.kvctl("get", "t", "b", "none", "[a,b]", "{}", output="plain")
        self.assert_code(NOT_FOUND, got)
        self.assertEqual(got.output, "b\tvb\n[a,b]\tv[a,b]\n{}\tv{}\n")
        self.assertIn("key none", got.errors)
        gone = self.nodes.kvctl("del", "t", "none", "[a,b]", "{}", "status").json()["results"]
        self.assertEqual([each["existed"] for each in gone], [False, True, True, True])
        self.assert_code(DONE, self.nodes.kvctl("del", "t", "x", "y", "--", "-z"))
        self.assert_code(USAGE, self.nodes.kvctl("--keyspace", "t", "del", "a", "-5"))
        self.assertEqual(set(self.nodes.export("t")), {"a", "b"})
        self.assertEqual(self.nodes.kvctl("incr", "t", "n", output="raw").output, "1\n")
        # The advice is left out where it would keep the error waiting.
        wait_until(lambda: "did you mean t?" in self.nodes.kvctl("get", "T", "a", "b", output="plain").errors,
                   PATIENCE_S, "the keyspace that was meant is named")

    def test_a_command_that_wrote_some_keys_does_not_say_that_nothing_was_applied(self):
        self.start(3)
        self.assert_code(DONE, self.nodes.kvctl("health", "--wait", "4m"))
        self.nodes.create_keyspace("one", "--partitions", "8", replicas=1)
        keys = [f"k{number}" for number in range(40)]
        self.fill("one", keys)
        owner, = self.nodes.kvctl("locate", "one", keys[0]).json()["nodes"]
        dead = next(node["address"] for node in self.nodes.status()["nodes"] if node["id"] == owner)
        next(node for node in self.nodes.nodes if node.address == dead).kill()
        live = [node for node in self.nodes.nodes if node.address != dead]
        lines = "".join(json.dumps({"op": "put", "key": key, "value": "v"}) + "\n" for key in keys).encode()

        def is_partly_done(*words):
            result = self.nodes.kvctl(*words, stdin=lines, timeout=2, endpoints=live)
            rows = result.json()["results"] if result.output else []
            if not any("version" in row for row in rows):
                return False
            self.assert_code(UNKNOWN, result)
            return True
        for words in (("batch", "one", "-"), ("del", "one", *keys)):
            wait_until(lambda: is_partly_done(*words), PATIENCE_S, "the live nodes take their keys")

    def test_a_prefix_is_counted_and_confirmed_before_it_goes(self):
        self.start(1)
        self.fill("t", ["p", "p0", *(f"p/{number}" for number in range(2500))])
        self.assert_code(USAGE, self.nodes.kvctl("del", "t", "--prefix", "", "--yes"))
        with unittest.mock.patch.dict(os.environ, KVCTL_YES="1"):
            self.assert_code(USAGE, self.nodes.kvctl("del", "t", "--prefix", "p/"))
        self.assertEqual(self.nodes.kvctl("del", "t", "--prefix", "p/", "--dry-run", "--yes").json(),
                         {"counted": 2500, "deleted": 0})
        with unittest.mock.patch.dict(os.environ, KVCTL_PREFIX="p"):
            self.assert_code(DONE, self.nodes.kvctl("del", "t", "none"))
        for typed, code, left in (("y\n", USAGE, 2502), ("2500\n", DONE, 2)):
            asking = Terminal(self, self.nodes.kvctl_command("del", "t", "--prefix", "p/", timeout=cluster.REQUEST_S))
            asking.expect("the 2500 keys of t")
            asking.type(typed)
            self.assertEqual(asking.process.wait(PATIENCE_S), code)
            self.assertEqual(self.nodes.kvctl("count", "t", output="plain").output, f"{left}\n")
        self.assertEqual(self.nodes.kvctl("keyspace", "stats", "t").json()["keyspaces"],
                         [{"name": "t", "keys": 2, "bytes": 8, "exact": True, "partitions_missing": 0}])

    def test_a_reverse_scan_is_the_scan_backwards(self):
        self.start(3)
        self.nodes.create_keyspace("q", "--partitions", "4", "--replication", "quorum")
        # Several pages.
        keys = [f"{number:04}" + "x" * 1000 for number in range(1500)]
        for keyspace in ("t", "q"):
            self.fill(keyspace, keys)
            self.assert_code(DONE, self.nodes.kvctl_again("del", keyspace, "--prefix", "07", "--yes"))
            left = [key for key in keys if not key.startswith("07")][::-1]
            for words, expected in (((), left), (("--limit", "3"), left[:3]), (("--prefix", "14"), left[:100]),
                                    (("--begin", keys[698], "--end", keys[801]), [keys[800], keys[699], keys[698]])):
                got = self.nodes.kvctl_again("scan", keyspace, "--reverse", *words, output="jsonl")
                self.assertEqual([json.loads(line)["key"][:4] for line in got.output.splitlines()],
                                 [key[:4] for key in expected], (keyspace, got.errors))

    def test_health_follows_the_nodes_and_waits_say_why(self):
        self.start(3, "--zone", "a")
        self.nodes.create_keyspace("q", "--partitions", "1", "--replication", "quorum")
        self.assertEqual(self.nodes.kvctl("health", "--wait", "5m").json()["health"], "healthy")
        settings = self.nodes.kvctl("node", "settings", "2").json()["settings"]
        self.assertIn({"setting": "zone", "value": "a", "from": "--zone"}, settings)
        self.nodes.nodes[2].kill()
        wait_until(lambda: self.nodes.kvctl("health").code == DEGRADED, PATIENCE_S, "it is degraded")
        table = self.nodes.kvctl("status", output="table").output
        self.assertLessEqual(max(map(len, table.splitlines())), 80, table)
        self.assertIn("no answer", table)
        waiting = self.nodes.kvctl_command("keyspace", "alter", "q", "--write", "all", "--wait", output="plain",
                                           timeout=cluster.REQUEST_S)
        Terminal(self, waiting, piped=True).expect("waits for node")
        self.nodes.nodes[1].kill()
        self.assert_code(CANNOT_SERVE, self.nodes.kvctl("health"))
        wait_until(lambda: "NO MAJORITY" in self.nodes.kvctl("health").output, PATIENCE_S, "it says why")
        for words in (("put", "t", "k", "v"), ("scan", "t"), ("keyspace", "create", "u")):
            waiting = Terminal(self, self.nodes.kvctl_command(*words, output="plain", timeout=PATIENCE_S), piped=True)
            waiting.expect(" s more)")

    def test_a_request_to_a_frozen_node_says_that_it_waits(self):
        self.start(1)
        self.nodes.nodes[0].signal(signal.SIGSTOP)
        command = self.nodes.kvctl_command("put", "t", "k", "v", output="plain", timeout=PATIENCE_S)
        waiting = Terminal(self, command, piped=True)
        gone, errors = os.pipe()
        os.close(gone)
        with os.fdopen(errors, "wb"), subprocess.Popen(command, stderr=errors) as unheard:
            waiting.expect("(trying for ")
            waiting.expect("(trying for ")  # by now the other one would have said it too
            self.nodes.nodes[0].signal(signal.SIGCONT)
            self.assertEqual([each.wait(PATIENCE_S) for each in (waiting.process, unheard)], [DONE, DONE])

    def on_a_terminal(self, *words):
        """All that it prints, in lines that fit."""
        command = self.nodes.kvctl_command(*words, output="auto", timeout=cluster.REQUEST_S)
        terminal = Terminal(self, ["timeout", "--foreground", str(PATIENCE_S), *command])
        printed = b""
        with contextlib.suppress(OSError):  # how a terminal ends
            while more := os.read(terminal.near, 65536):
                printed += more
        lines = printed.decode().splitlines()
        self.assertEqual([line for line in lines if len(line) > 80 and not line.startswith("  kvctl ")], [])
        return " ".join(" ".join(lines).split())

    def test_a_person_reads_sentences_within_80_columns(self):
        self.start(3)
        self.nodes.create_keyspace("one", "--partitions", "4", replicas=1)
        self.assert_code(DONE, self.nodes.kvctl_again("keyspace", "drop", "t", "--yes"))
        self.fill("one", ["a1", "a2"])
        for words, said in (("help", "separated by commas; one that answers is enough"), ("help put", "Examples:"),
                            ("help import", "--resume"), ("node settings", "join"),
                            ("node settings memory-limit", "iB "),
                            ("put one a1 x --if-absent", "its value: va1"), ("scan one a", "did you mean --prefix a?"),
                            ("del one --prefix a --yes", "deleted 2 keys"),
                            ("node drain 3 --dry-run", "`kvctl keyspace purge t~"), ("keyspace purge t", ""),
                            ("node drain 3 --dry-run", "draining node 3 would move"),
                            ("node drain 3 --wait", "node 3 is drained; stop it, then: kvctl node remove 3"),
                            ("node remove 3 --dry-run", "remove: node 3 is alive"),
                            ("node settings 127.0.0.1:1", "NODE is an id")):
            # On a busy machine a node may be silent for a moment.
            wait_until(lambda: said in self.on_a_terminal(*words.split()), PATIENCE_S, f"{words}: {said}")
        self.nodes.nodes[0].kill()
        lone = self.nodes.kvctl_command("status", endpoints=self.nodes.nodes[:1], output="auto", timeout=PATIENCE_S)
        Terminal(self, lone).expect("cannot connect; is kvd running there?")

    def test_a_node_without_enough_memory_is_not_healthy(self):
        nodes = self.new_cluster(1)
        nodes.start_and_init("--memory-limit-bytes", "32MiB")
        wait_until(lambda: "node 1 is short of memory" in nodes.kvctl("health").output, PATIENCE_S, "health says so")

    def test_a_move_to_a_dead_node_shows_in_status(self):
        self.start(3)
        self.nodes.create_keyspace("one", "--partitions", "1", replicas=1)
        self.assert_code(DONE, self.nodes.kvctl("health", "--wait", "4m"))
        source, = self.nodes.kvctl("locate", "one", "k").json()["nodes"]
        target = next(node for node in self.nodes.status()["nodes"] if node["id"] not in (1, source))
        next(node for node in self.nodes.nodes if node.address == target["address"]).kill()
        self.assert_code(DONE, self.nodes.kvctl_again("partition", "move", "one", "0", "--from", str(source),
                                                      "--to", str(target["id"])))
        wait_until(lambda: "stuck: move one/0" in self.nodes.kvctl("status", output="table").output, PATIENCE_S,
                   "status names it")

    def test_the_shell_completes_remembers_and_stops_a_script_at_its_first_failure(self):
        self.start(1)
        script = b"use t\n# a remark\nput 'a b' -\nincr n\ndel t x # not n\nget none\nincr n\n"
        self.assert_code(NOT_FOUND, self.nodes.kvctl("shell", stdin=script))
        self.assertEqual(self.nodes.export("t"), {"a b": "", "n": "1"})
        command = self.nodes.kvctl_command("shell", output="auto", timeout=cluster.REQUEST_S)
        for line, answer in (("pu\tt ä ö\n", "OK"), ("keyspace desc\tt\n", "pacelc"), ("\x10\x10\n", "OK"),
                             ("watch t ä --until-ready\n", "present\tä\tö"), ("del t n\n", "deleted")):
            shell = Terminal(self, command)
            shell.expect("kvctl> ")
            shell.type(line)
            shell.expect(answer)
            shell.expect("kvctl> ")
            shell.type(" exit\n")
            self.assertEqual(shell.process.wait(PATIENCE_S), DONE)
        self.assertEqual(self.nodes.export("t")["ä"], "ö")
        self.assertEqual(os.stat(os.path.join(self.nodes.folder, "kvctl/history")).st_mode & 0o777, 0o600)


if __name__ == "__main__":
    cluster.main()
