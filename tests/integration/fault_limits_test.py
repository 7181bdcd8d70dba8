"""No wait in a run of tools/faults is without a limit, and a run that reaches one says what it waited for."""

import os
import signal
import subprocess
import tempfile
import types
import unittest
from unittest import mock

import cluster
from faults_test import write_script  # it also makes the modules below known

import clients
import limits
import nemeses
import repair
from run import Run, RunOptions


class LimitsTest(unittest.TestCase):

    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-"))
        self.enterContext(mock.patch.dict(os.environ))
        self.enterContext(mock.patch.object(limits, "STEP_S", 1))
        self.enterContext(mock.patch.object(Run, "create"))

    def reason_of(self, script):
        """Why a run with this script is not judged."""
        result = Run(RunOptions("register", ["script"], nodes=3, seconds=1, seed=1, endpoints="127.0.0.1:1",
                                script=write_script(self.folder, script)), self.folder).play()
        self.assertEqual(result["verdict"], "not judged")
        return result["reasons"][0]

    def test_clients_that_never_get_ready(self):
        silent = self.enterContext(subprocess.Popen(["sleep", "30"], stdout=subprocess.PIPE, stderr=subprocess.PIPE))
        self.addCleanup(silent.kill)
        with mock.patch.object(clients.Clients, "program", return_value=silent), \
                mock.patch.object(clients.Clients, "end"):
            self.assertRegex(self.reason_of(""),
                             r"not within 1 s: the clients of faults start; it waited at clients.py:\d+: .*readline")

    def test_a_fault_that_never_begins_or_is_never_mended(self):
        self.enterContext(mock.patch.object(clients.Clients, "start"))
        self.enterContext(mock.patch.object(Run, "break_things", lambda run, *_: run.end(run.begin("script"))))

        def expire(program):
            """The step's limit is reached at once, while it waits for the program."""
            del program.wait
            signal.raise_signal(signal.SIGALRM)
        for call, step in (("begin", "script begins"), ("end", "script is mended")):
            def hang_in(program, wait_for=nemeses.wait_for):
                if program.args[1] == call:
                    hanging.append(program)
                    self.assertGreater(signal.getitimer(signal.ITIMER_REAL)[0], 0, "the step has no limit")
                    program.wait = lambda: expire(program)
                return wait_for(program)
            hanging = []
            with self.subTest(call=call), mock.patch.object(limits, "STEP_S", cluster.PATIENCE_S), \
                    mock.patch.object(nemeses, "wait_for", hang_in):
                self.assertIn(f"{step}; it waited at", self.reason_of(f"test $1 != {call} || sleep 30"))
                self.assertEqual(hanging[0].returncode, -signal.SIGKILL)

    def test_a_cluster_that_does_not_recover_says_what_it_lacks(self):
        run = Run(RunOptions("register", ["none"], nodes=1, seconds=1, seed=1), self.folder)
        node = cluster.Node(self.folder, "node-1")
        run.cluster = types.SimpleNamespace(nodes=[node])
        node.get = lambda path: (503, "not ready: no leader\n")
        node.wait_ready = lambda: cluster.wait_until(lambda: False, 0, "node-1 is ready")
        self.assertRaisesRegex(AssertionError, "node-1 is ready\nnot ready: no leader", run.await_whole)
        node.wait_ready = lambda: None
        health = types.SimpleNamespace(output="degraded", errors="")
        with mock.patch.object(repair, "PATIENCE_S", 0), mock.patch.object(repair, "has_all", return_value=False), \
                mock.patch.object(repair, "run_program", return_value=health):
            self.assertRaisesRegex(AssertionError, "there again\nkvctl health: degraded", run.await_whole)

    def test_a_program_that_takes_too_long_is_quoted(self):
        late = subprocess.TimeoutExpired("true", 1, output=b"waiting for all nodes")
        with mock.patch.object(subprocess.Popen, "communicate", side_effect=late):
            self.assertRaises(subprocess.TimeoutExpired, cluster.run, ["true"])
        self.assertEqual(late.__notes__, ["waiting for all nodes"])


if __name__ == "__main__":
    cluster.main()
