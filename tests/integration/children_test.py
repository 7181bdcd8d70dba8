"""A test or a fault run that is killed leaves no process behind."""

import contextlib
import glob
import os
import select
import signal
import subprocess
import sys
import tempfile
import threading
import unittest

import children
import cluster
from cluster import PATIENCE_S

HERE = os.path.dirname(os.path.abspath(__file__))
# SIGKILL needs no help from its victim, so this is ample.
END_S = 30
# Prints its pid. Like kvd, it survives the SIGHUP that the kernel sends to stopped orphans.
SLEEPER = ["sh", "-c", f"trap '' HUP; echo $$; exec sleep {PATIENCE_S}"]


def descendants(pid):
    """pid → name."""
    processes = []
    for path in glob.glob("/proc/[0-9]*/stat"):
        with contextlib.suppress(OSError), open(path, encoding="utf-8", errors="replace") as file:
            own, rest = file.read().split(" (", 1)
            name, fields = rest.rsplit(") ", 1)
            processes.append((int(own), name, int(fields.split()[1])))
    found, parents = {}, {pid}
    while generation := {own: name for own, name, parent in processes if parent in parents}:
        found.update(generation)
        parents = generation.keys()
    return found


class KilledTest(unittest.TestCase):

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-"))

    def start_python(self, *words):
        parent = self.enterContext(children.start([sys.executable, "-B", *words], stdout=subprocess.PIPE, text=True,
                                                  env={**os.environ, "PYTHONPATH": HERE, "TMPDIR": self.folder}))
        self.addCleanup(parent.kill)
        return parent

    def start_program(self, text):
        """Returns once the program has printed a line. It then sleeps."""
        parent = self.start_python("-c", "import children, cluster, os, signal, subprocess, sys, threading, time\n"
                                         f"SLEEPER = {SLEEPER!r}\n{text}\ntime.sleep({PATIENCE_S})")
        self.assertTrue(parent.stdout.readline())
        return parent

    def assert_all_end_with(self, parent, expected):
        """`expected`: names that must be among its descendants."""
        names, handles = descendants(parent.pid), {}
        for pid, name in names.items():
            with contextlib.suppress(ProcessLookupError):
                handles[f"{name} ({pid})"] = os.pidfd_open(pid)
        for handle in handles.values():
            self.addCleanup(self.end, handle)
        parent.kill()
        self.assertLessEqual(expected, set(names.values()))

        def left():
            return [name for name, handle in handles.items() if not select.select([handle], [], [], 0)[0]]
        with contextlib.suppress(AssertionError):
            cluster.wait_until(lambda: not left(), END_S, "all have ended")
        self.assertEqual(left(), [])

    @staticmethod
    def end(handle):
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(handle, signal.SIGKILL)
        os.close(handle)

    def test_a_stopped_child_ends(self):
        parent = self.start_program("child = children.start(SLEEPER, stdout=subprocess.PIPE)\n"
                                    "child.stdout.readline()\n"
                                    "child.send_signal(signal.SIGSTOP)\n"
                                    "os.waitid(os.P_PID, child.pid, os.WSTOPPED)\n"
                                    "print(flush=True)")
        self.assert_all_end_with(parent, {"sh"})

    def test_the_guard_survives_the_hangup_that_a_stopped_orphan_causes(self):
        parent = self.start_program("children.start(SLEEPER, stdout=subprocess.PIPE).stdout.readline()\n"
                                    "os.kill(children._guarded_group(), signal.SIGHUP)\n"
                                    "print(flush=True)")
        self.assert_all_end_with(parent, {"sh"})

    def test_the_children_of_a_child_end(self):
        parent = self.start_program("children.start(['sh', '-c', '\"$@\" & wait', 'sh', *SLEEPER])")
        self.assert_all_end_with(parent, {"sh"})

    def test_a_child_with_a_guard_of_its_own_takes_its_children_along(self):
        inner = f"import children; children.start({SLEEPER!r}).wait()"
        parent = self.start_program(f"children.start([sys.executable, '-B', '-c', {inner!r}])")
        self.assert_all_end_with(parent, {"sh"})

    def test_a_child_outlives_the_thread_that_started_it(self):
        started = []
        thread = threading.Thread(target=lambda: started.append(
            children.start(["cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)))
        thread.start()
        thread.join()
        self.assertEqual(started[0].communicate(b"alive", timeout=PATIENCE_S)[0], b"alive")

    def test_the_nodes_of_a_test_and_the_programs_that_it_waits_for_end(self):
        parent = self.start_program("cluster.Cluster(1).start()\n"
                                    f"cluster.run(['sh', '-c', 'echo > /proc/$PPID/fd/1; exec sleep {PATIENCE_S}'])")
        self.assert_all_end_with(parent, {"kvd"})

    def test_a_fault_run_leaves_nothing_while_a_node_is_stopped(self):
        for network in ((), ("--proxies",)):
            with self.subTest(network=network):
                run = self.start_python(os.path.join(HERE, "..", "faults", "main.py"), "--nemesis", "pause",
                                        "--seed", "1", "--out", self.folder, *network)
                self.assertTrue(any("SIGSTOP" in line for line in run.stdout), "the run stopped no node")
                self.assert_all_end_with(run, {"kvd", "history_load"})


if __name__ == "__main__":
    cluster.main()
