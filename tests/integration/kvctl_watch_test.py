"""kvctl watch and kvctl lock against a real node.

Commands tell of themselves in files, and wait for files. A lock that must not be lost has an hour to live.
"""

import base64
import contextlib
import json
import os
import pty
import signal
import socket
import subprocess
import sys
import tempfile

import cluster
from cluster import (CONDITION_FALSE, DONE, NOT_FOUND, PATIENCE_S, REFUSED, UNREACHABLE, USAGE, ClusterTest,
                     wait_until)

LOCK_HELD, LOCK_LOST, CANNOT_RUN = 9, 10, 127
KEPT, BARE = "kept", "bare"  # with the knob changes, and without
# A shell with a child, both deaf to SIGTERM, and one that has left the family.
STUBBORN = "trap '' TERM; (setsid sleep 300 & echo $! > left); sleep 300 & echo $$ $! $(cat left) > pids; wait"
# As in docs/using/locks.md.
CHECKED_WRITE = """
kvctl batch "$KVCTL_LOCK_KEYSPACE" - --atomic <<END
{"op":"check","key":"$KVCTL_LOCK_KEY","if_version":"$KVCTL_LOCK_TOKEN"}
{"op":"put","key":"${KVCTL_LOCK_PREFIX}last","value":"monday"}
END
"""


def until(name):
    """For a shell."""
    return f"i=0; while [ ! -e {name} ] && [ $((i += 1)) -lt 6000 ]; do sleep 0.05; done"


def is_running(pid):
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
            return file.read().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def told(events):
    return [(event["kind"], event.get("key"), event.get("value")) for event in events]


class OneNodeTest(ClusterTest):

    @classmethod
    def setUpClass(cls):
        cls.cluster = cluster.Cluster(1)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.start_and_init()
        cls.cluster.create_keyspace(KEPT, "--partitions", "1", "--changes", "1h")
        cls.cluster.create_keyspace(BARE, "--partitions", "1")

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-"))
        self.environment = {**os.environ, "PATH": cluster.BIN + os.pathsep + os.environ["PATH"], "KVCTL_TIMEOUT": "50s"}

    def path(self, name):
        return os.path.join(self.folder, name)

    def read(self, name):
        with contextlib.suppress(FileNotFoundError), open(self.path(name), encoding="utf-8") as file:
            return file.read()
        return ""

    def write(self, name, data=b""):
        with open(self.path(name), "wb") as file:
            file.write(data)

    def wait_for(self, name, text="\n"):
        wait_until(lambda: text in self.read(name), PATIENCE_S, f"{name} has {text!r}")
        return self.read(name)

    def start(self, name, *words, **options):
        """kvctl in the test's folder, where it prints to NAME.out and NAME.err."""
        with open(self.path(name + ".out"), "wb") as output, open(self.path(name + ".err"), "wb") as errors:
            process = subprocess.Popen(
                self.cluster.kvctl_command(*words, timeout=50), cwd=self.folder, env=self.environment,
                **{"stdin": subprocess.DEVNULL, "stdout": output, "stderr": errors, **options})
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        process.name = name
        return process

    def assert_ends(self, code, process):
        self.assertEqual(process.wait(PATIENCE_S), code, self.read(process.name + ".err"))

    def finish(self, code, *words):
        self.assert_ends(code, self.start("last", *words))

    def error(self, name="last"):
        return json.loads(self.read(name + ".err").splitlines()[-1])["error"]

    def again(self, *words, **options):
        result = self.cluster.kvctl_again(*words, **options)
        self.assert_code(DONE, result)
        return result

    def put(self, key, value="v", keyspace=KEPT):
        self.again("put", keyspace, key, "-", stdin=value.encode())

    def assert_nobody_is_waited_for(self, *words):
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            command = [os.path.join(cluster.BIN, "kvctl"), "--endpoints", f"127.0.0.1:{closed.getsockname()[1]}"]
            self.assert_code(UNREACHABLE, cluster.run([*command, "--timeout", "200ms", *words]))


class WatchTest(OneNodeTest):

    def events(self, name="last"):
        return [json.loads(line) for line in self.read(name + ".out").splitlines()]

    def test_state_then_changes_as_they_come(self):
        self.put("a/1", "grüß")
        watch = self.start("watch", "watch", KEPT, "--prefix", "a/")
        self.wait_for("watch.out", '"ready"')
        self.put("b/other")
        self.again("del", KEPT, "a/1")
        self.assert_code(DONE, self.cluster.kvctl("put", KEPT, "a/2", "-", "--ttl", "50ms", stdin=b"\xff"))
        self.assertIn("grüß", self.wait_for("watch.out", '"expire"'))
        watch.send_signal(signal.SIGTERM)
        self.assert_ends(-signal.SIGTERM, watch)
        events = self.events("watch")
        self.assertEqual(told(events), [("present", "a/1", "grüß"), ("ready", None, None), ("delete", "a/1", None),
                                        ("put", "a/2", None), ("expire", "a/2", None)])
        self.assertEqual(events[3]["value_b64"], "/w==")

    def test_ways_to_name_keys_and_to_end(self):
        for key in ("n{x}1", "n{x}2", "n{y}1"):
            self.put(key, keyspace=BARE)
        for words, keys in ((["n{x}2"], ["n{x}2"]), (["--routing-key", "y"], ["n{y}1"]),
                            (["--begin", "n{x}2", "--end", "n{z"], ["n{x}2", "n{y}1"])):
            self.finish(DONE, "watch", BARE, *words, "--until-ready", "--keys-only")
            self.assertEqual(told(self.events()), [("present", key, None) for key in keys] + [("ready", None, None)])
        self.finish(DONE, "watch", BARE, "--count", "2")
        self.assertEqual([event["kind"] for event in self.events()], ["present"] * 2)
        self.finish(DONE, "watch", BARE, "--from-now", "--until-ready")
        self.assertEqual(self.events(), [{"kind": "ready"}])
        self.finish(USAGE, "watch", BARE, "")
        self.finish(NOT_FOUND, "watch", "nowhere")
        self.assert_nobody_is_waited_for("watch", BARE)

    def test_resumes_behind_what_was_printed(self):
        watch = ("watch", KEPT, "--prefix", "r/", "--resume-file", "resume")
        self.put("r/0")
        self.finish(DONE, *watch, "--until-ready")
        self.finish(USAGE, *watch, "--until-ready")
        self.again("batch", KEPT, "-", "--atomic",
                   stdin=b'{"op":"put","key":"r/{t}1","value":"v"}\n{"op":"put","key":"r/{t}2","value":"v"}\n')
        self.finish(DONE, *watch, "--count", "1")
        self.assertEqual([event["key"] for event in self.events()][:2], ["r/{t}1", "r/{t}2"], "a message is finished")
        self.put("r/3")
        self.finish(DONE, *watch, "--count", "1")
        self.assertEqual(told(self.events())[0], ("put", "r/3", "v"))
        self.finish(USAGE, "watch", KEPT, "--resume-file", "resume")
        self.assertIn("other keys", self.error()["message"])
        self.write("resume", self.read("resume")[:-9].encode())
        self.finish(USAGE, *watch)
        self.assertIn("damaged", self.error()["message"])

    def test_an_outage_is_waited_out_and_a_gap_is_told(self):
        gap = ("watch", BARE, "gap", "--resume-file", "resume")
        self.finish(DONE, *gap, "--until-ready")
        self.put("gap", keyspace=BARE)
        watch = self.start("watch", "watch", KEPT, "outage", "--count", "1")
        self.wait_for("watch.out", '"ready"')
        node = self.cluster.nodes[0]
        node.kill()
        node.start()
        node.wait_ready()
        self.put("outage")
        self.assert_ends(DONE, watch)
        self.assertEqual(told(self.events("watch"))[1:], [("put", "outage", "v")])
        self.finish(REFUSED, *gap, "--fail-on-gap")
        self.assertEqual(self.error()["reason"], "changes-gone")
        self.finish(DONE, *gap, "--count", "1", "--", "sh", "-c", "echo $KVCTL_EVENT_KIND")
        self.assertEqual(self.read("last.out"), "reset\npresent\n")

    def test_a_command_gets_each_change_until_it_has_done_it(self):
        watch = ("watch", KEPT, "--prefix", "c/", "--resume-file", "resume")
        self.finish(DONE, *watch, "--from-now", "--until-ready")
        self.write("key", b"c/\0")
        version = self.again("put", KEPT, "@" + self.path("key"), "-", stdin=b"x" * 500_000).json()["version"]
        self.finish(REFUSED, *watch, "--", "false")
        self.assertEqual(self.error()["reason"], "command-failed")
        self.finish(CANNOT_RUN, *watch, "--", "./no-such-program")
        slow = self.start("slow", *watch, "--", "sh", "-c", "trap 'exit 0' INT; sleep 300 & echo $!; " + until("no"))
        child = int(self.wait_for("slow.out"))
        slow.send_signal(signal.SIGINT)
        self.assert_ends(-signal.SIGINT, slow)
        self.assertFalse(is_running(child))
        script = "echo $KVCTL_EVENT_KIND ${KVCTL_EVENT_KEY-unset} $KVCTL_EVENT_KEY_B64 $KVCTL_EVENT_VERSION $(wc -c) $0"
        self.finish(DONE, *watch, "--count", "1", "--", "sh", "-c", script, "[a,b]")
        self.assertEqual(self.read("last.out").split()[:6],
                         ["put", "unset", base64.b64encode(b"c/\0").decode(), version, "500000", "[a,b]"])

    def test_a_state_that_was_acted_on_in_part_is_reset(self):
        watch = ("watch", KEPT, "--prefix", "t/", "--resume-file", "resume")
        self.put("t/a")
        self.put("t/b")
        self.finish(REFUSED, *watch, "--", "sh", "-c", "[ $KVCTL_EVENT_KEY = t/a ]")
        self.again("del", KEPT, "t/a")
        self.finish(REFUSED, *watch, "--fail-on-gap")
        self.finish(DONE, *watch, "--until-ready")
        self.assertEqual(told(self.events()), [("reset", None, None), ("present", "t/b", "v"), ("ready", None, None)])

    def test_a_reader_that_goes_or_stops_holds_nothing_up(self):
        idle = self.start("idle", "watch", KEPT, "idle", stdout=subprocess.PIPE)
        self.assertIn(b"ready", idle.stdout.readline())
        idle.stdout.close()
        self.assert_ends(DONE, idle)
        self.put("large", "x" * 500_000)
        full = self.start("full", "watch", KEPT, "large", stdout=subprocess.PIPE)
        with full.stdout:
            full.stdout.read(1)
            full.terminate()
            self.assert_ends(-signal.SIGTERM, full)

    def test_the_knob_and_its_price_are_shown(self):
        self.cluster.create_keyspace("knob", "--partitions", "1")
        self.again("keyspace", "alter", "knob", "--changes", "24h", "--wait")
        described = self.again("keyspace", "describe", "knob").json()
        self.assertEqual(described["changes_ms"], 86_400_000)
        self.assertIn("twice", described["changes"])
        self.again("keyspace", "alter", "knob", "--changes", "off", "--wait")
        self.assertNotIn("changes_ms", self.again("keyspace", "describe", "knob").json())
        for wrong in ("24", "never", "500ms", ""):
            self.finish(USAGE, "keyspace", "alter", "knob", "--changes", wrong)


class LockTest(OneNodeTest):

    def lock(self, name, key, script, *flags, ttl="1h", **options):
        return self.start(name, "lock", BARE, key, "--ttl", ttl, "--value", name, *flags, "--", "sh", "-c", script,
                          **options)

    def assert_free(self, key):
        self.assert_code(NOT_FOUND, self.cluster.kvctl_again("get", BARE, key))

    def assert_family_ends(self, pids):
        self.assertEqual(len(pids), 3)
        wait_until(lambda: not any(is_running(pid) for pid in pids), PATIENCE_S, "all that the command started ends")

    def test_two_exclude_each_other(self):
        first = self.lock("first", "x", f"echo $KVCTL_LOCK_TOKEN; {until('go')}; echo first >> order; exit 42")
        self.wait_for("first.out")
        leaving = self.lock("leaving", "x", "echo leaving >> order")
        self.wait_for("leaving.err", "held by first")
        second = self.lock("second", "x", "echo $KVCTL_LOCK_TOKEN; echo second >> order")
        self.wait_for("second.err", "held by first")
        for flags in (["--no-wait"], ["--wait", "200ms"]):
            self.assert_ends(LOCK_HELD, self.lock("hasty", "x", "echo hasty >> order", *flags))
            self.assertIn("held by first", self.error("hasty")["message"])
        leaving.terminate()
        self.assert_ends(-signal.SIGTERM, leaving)
        self.write("go")
        self.assert_ends(42, first)
        self.assert_ends(DONE, second)
        self.assertEqual(self.read("order"), "first\nsecond\n")
        self.assertGreater(self.read("second.out"), self.read("first.out"))
        self.assert_free("x")

    def test_signals_are_passed_on_and_the_lock_is_released(self):
        holder = self.lock("holder", "s", "trap 'echo usr1' USR1; sleep 300 & echo $! > pid; wait; wait")
        pid = int(self.wait_for("pid"))
        holder.send_signal(signal.SIGUSR1)
        self.wait_for("holder.out", "usr1")
        holder.terminate()
        self.assert_ends(-signal.SIGTERM, holder)
        self.assertFalse(is_running(pid), "nothing runs on without the lock")
        self.assert_free("s")

    def test_a_stopped_holder_loses_its_command_and_its_checked_write(self):
        holder = self.lock("holder", "p", "env > variables; " + STUBBORN, "--kill-after", "1h", ttl="12s")
        pids = self.wait_for("pids").split()
        holder.send_signal(signal.SIGSTOP)
        self.assert_ends(DONE, self.lock("next", "p", CHECKED_WRITE))
        self.assertEqual(self.again("get", BARE, "{p}/last").json()["value"], "monday")
        self.assert_family_ends(pids)
        variables = dict(line.split("=", 1) for line in self.read("variables").splitlines() if line[:6] == "KVCTL_")
        late = subprocess.run(["sh", "-c", CHECKED_WRITE], env={**self.environment, **variables}, capture_output=True,
                              timeout=PATIENCE_S, check=False)
        self.assertEqual(late.returncode, CONDITION_FALSE, late)
        holder.send_signal(signal.SIGCONT)
        self.assert_ends(LOCK_LOST, holder)

    def test_a_lost_lock_stops_the_command(self):
        holder = self.lock("holder", "l", STUBBORN, "--kill-after", "100ms", ttl="12s")
        pids = self.wait_for("pids").split()
        self.put("l", "thief", keyspace=BARE)
        self.assert_ends(LOCK_LOST, holder)
        self.assertEqual([pid for pid in pids if is_running(pid)], [])
        self.assertEqual(self.again("get", BARE, "l").json()["value"], "thief")

    def test_a_loss_that_only_the_release_finds_is_told(self):
        self.assert_ends(LOCK_LOST, self.lock("holder", "r", f"kvctl put {BARE} r thief"))

    def test_the_command_does_not_outlive_a_killed_kvctl(self):
        holder = self.lock("holder", "k", STUBBORN, "--kill-after", "100ms")
        pids = self.wait_for("pids").split()
        holder.kill()
        self.assert_family_ends(pids)

    def test_nothing_runs_on_after_a_killed_keeper(self):
        holder = self.lock("holder", "e", "echo $PPID > keeper; " + STUBBORN, "--kill-after", "100ms")
        pids = self.wait_for("pids").split()
        os.kill(int(self.read("keeper")), signal.SIGKILL)
        self.assert_ends(128 + signal.SIGKILL, holder)
        self.assertEqual([pid for pid in pids if is_running(pid)], [])

    def test_the_command_has_the_terminal(self):
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        words = self.cluster.kvctl_command("lock", BARE, "t", "--ttl", "1h", "--", "sh", "-c",
                                           "read line; echo $line > typed; read line", timeout=50)
        login = "import os, sys; os.login_tty(0); os.execv(sys.argv[1], sys.argv[1:])"
        with subprocess.Popen([sys.executable, "-c", login, *words], stdin=terminal, cwd=self.folder) as holder:
            os.close(terminal)
            try:
                os.write(keyboard, b"hello\n")
                self.wait_for("typed", "hello")
                os.write(keyboard, b"\x03")
                self.assertEqual(holder.wait(PATIENCE_S), -signal.SIGINT)
            finally:
                holder.kill()
        self.assert_free("t")

    def test_what_cannot_begin_says_why(self):
        self.finish(CANNOT_RUN, "lock", BARE, "n", "--", "./no-such-program")
        self.assertIn("no-such-program", self.error()["message"])
        self.assert_free("n")
        self.finish(NOT_FOUND, "lock", "nowhere", "n", "--", "true")
        for flags in (["--ttl", "15"], ["--ttl", "never"], ["--wait", ""]):
            self.finish(USAGE, "lock", BARE, "n", *flags, "--", "true")
        self.assert_nobody_is_waited_for("lock", BARE, "n", "--", "true")


if __name__ == "__main__":
    # Shells start what runs in the background deaf to it, and kvctl would leave it so.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    cluster.main()
