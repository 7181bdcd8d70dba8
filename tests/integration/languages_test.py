"""The Go program of docs/using/grpc.md counts exactly while nodes die and answers are lost. The Python and Node.js
libraries pass their own tests, and the manual's programs for them run."""

import collections
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading

import grpc

import cluster
import libraries
from cluster import PATIENCE_S, wait_until
from plain_grpc import CHANNEL_OPTIONS, messages

TREE = pathlib.Path(cluster.TREE)
PAGE = (TREE / "docs/using/grpc.md").read_text(encoding="utf-8")
ENVIRONMENT = {**os.environ, "GRPC_GO_RETRY": "on", "no_proxy": "127.0.0.1", "NO_PROXY": "127.0.0.1"}
KEYS = [f"word-{number}" for number in range(16)]
# Of the input; so the program always has a request under way, whenever a node dies.
LINES_AHEAD = 8


def blocks(language, page=PAGE):
    return re.findall(rf"^```{language}\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)


def failures_in(log):
    """The names and messages of the failed tests in a log of TAP or unittest, or else its end, on one line."""
    failures = re.findall(r"^ *not ok .*?(?=^ *stack:|^ *\.\.\.$)|^(?:FAIL|ERROR): .*?(?=^={70}$|^Ran \d+ )", log,
                          re.MULTILINE | re.DOTALL)
    text = re.sub(r"^-{70}$|^Traceback .*|^  File .*(\n    .*)*", "", "\n".join(failures), flags=re.MULTILINE)
    return " ".join(text.split())[:2000] or " ".join(log.split())[-2000:]


class Counting:
    """The Go program, which is given another key for each sum that it prints."""

    def __init__(self, folder, addresses):
        self.given, self.sums = [], []
        self._ending = False
        self.process = subprocess.Popen(["./count", addresses, "words"], cwd=folder,
                                        env={**ENVIRONMENT, "KVCTL_REGION": "eu"},
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self._thread = threading.Thread(target=self._feed)
        self._thread.start()

    def _give(self):
        self.given.append(KEYS[len(self.given) % len(KEYS)])
        self.process.stdin.write(f"{self.given[-1]}\n".encode())

    def _feed(self):
        for _ in range(LINES_AHEAD):
            self._give()
        for line in self.process.stdout:
            key, number = line.decode().split()
            self.sums.append((key, int(number)))
            if self._ending:
                self.process.stdin.close()
            else:
                self._give()

    def has_counted(self, count):
        if self.process.poll() is not None:
            raise AssertionError(f"it ended with {self.process.returncode} after {len(self.sums)} sums")
        return len(self.sums) >= count

    def end(self):
        """Its exit code, once it has counted all that it was given."""
        self._ending = True
        self._thread.join(PATIENCE_S)
        return self.process.wait(PATIENCE_S)

    def close(self):
        self.process.kill()
        self._thread.join()
        with self.process:
            pass


class LanguagesTest(libraries.LibraryTest):

    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory(prefix="quorate-test-")
        cls.addClassCleanup(folder.cleanup)
        cls.folder = folder.name
        os.symlink(TREE, os.path.join(cls.folder, "quorate"))
        subprocess.run(["bash", "-ec", "".join(blocks("sh"))], cwd=cls.folder, check=True)

    def start_program(self, addresses):
        self.nodes.create_keyspace("words", "--partitions", "4")
        self.program = Counting(self.folder, addresses)
        self.addCleanup(self.program.close)

    def count_on(self, when):
        # All keys twice, and so all partitions; more than were given before the fault.
        goal = len(self.program.sums) + 2 * len(KEYS)
        seconds = wait_until(lambda: self.program.has_counted(goal), PATIENCE_S, f"it counts on {when}")
        print(f"{when}: {goal} sums after {seconds:.1f} s more", flush=True)

    def assert_exact(self):
        """A write that was applied twice leaves a gap in the sums; one that was lost, a sum that comes twice."""
        self.assertEqual(self.program.end(), 0)
        counts = collections.Counter()
        for given, printed in zip(self.program.given, self.program.sums, strict=True):
            counts[given] += 1
            self.assertEqual(printed, (given, counts[given]))
        self.assertEqual(self.nodes.export("words"), {key: str(count) for key, count in counts.items()})

    def test_the_page_shows_the_program(self):
        self.assertEqual(blocks("go"), [(TREE / "examples/go/count.go").read_text(encoding="utf-8")],
                         "docs/using/grpc.md and examples/go/count.go differ")

    def test_the_retry_policy_repeats_no_write_of_a_quorum_keyspace(self):
        (retried,) = json.loads(re.search(r"serviceConfig = `(.*?)`", PAGE, re.DOTALL)[1])["methodConfig"]
        self.assertLessEqual({name.get("method") for name in retried["name"]}, {"Get", "Increment", "GetClusterState"})

    def test_it_counts_with_tls_and_a_token(self):
        script = """
            "$0" user create counter --save counter.token >&2; "$0" grant counter write demo >&2
            echo word | KVCTL_TOKEN_FILE=counter.token ./count "$KVCTL_ENDPOINTS" demo"""
        kvctl = f"{cluster.BIN}/kvctl"
        printed = subprocess.run([kvctl, "demo", "--secure", "--nodes", "1", "--", "bash", "-ec", script, kvctl],
                                 cwd=self.folder, env=ENVIRONMENT, stdout=subprocess.PIPE, text=True,
                                 timeout=PATIENCE_S, check=True).stdout
        self.assertEqual(printed, "word 1\n")

    def test_counters_are_exact_while_nodes_are_killed_in_turn(self):
        self.start_cluster(relayed=False)
        nodes = self.nodes.nodes
        self.start_program(",".join(node.address for node in nodes))
        self.count_on("at first")
        for node in nodes:
            node.kill()
            self.count_on(f"without {node.name}")
            node.start()
            node.wait_ready()
            self.count_on(f"with {node.name} again")
        nodes[0].signal(signal.SIGSTOP)
        self.count_on(f"while {nodes[0].name} is frozen")
        nodes[0].signal(signal.SIGCONT)
        self.count_on("at last")
        self.assert_exact()

    def test_a_write_whose_answer_is_lost_is_counted_once(self):
        """A kill falls between a write and its answer by chance only."""
        self.start_cluster(1)
        (relay,) = self.relays
        self.lose(0.3, "/kv.v1.KeyValue/Increment")
        self.start_program(relay.address)
        self.assert_exact()
        self.assertGreater(relay.lost, 0)
        self.assertEqual(relay.metadata["Increment"].get("quorate-region"), "eu")
        self.assertLess(relay.timeouts["Increment"], PATIENCE_S, "without a deadline, a node waits 5 s only")
        # An id without the cluster's time works until the partition forgets one: too late for a test.
        told = [messages("key_value").IncrementRequest.FromString(request).header.request_id.cluster_time_us
                for name, request in relay.requests if name == "Increment"]
        channel = self.enterContext(grpc.insecure_channel(relay.address, CHANNEL_OPTIONS))
        now = messages("admin").GetClusterStateResponse.FromString(
            channel.unary_unary("/kv.v1.Admin/GetClusterState")(b"", timeout=PATIENCE_S)).cluster_time_us
        self.assertTrue(now - 2 * PATIENCE_S * 1e6 < told[0] < told[-1] <= now, (told, now))


class LibrariesTest(libraries.LibraryTest):

    def run_program(self, *command, source=None):
        address = self.nodes.nodes[0].address
        environment = {**libraries.ENVIRONMENT, "QUORATE_NODE": address, "KVCTL": f"{cluster.BIN}/kvctl",
                       "KVCTL_ENDPOINTS": address}
        with tempfile.NamedTemporaryFile() as errors:
            log = pathlib.Path(errors.name)
            try:
                # In its package's directory, a program finds the Node.js library by its name.
                return subprocess.run([*command], input=source and source.replace("127.0.0.1:7400", address), text=True,
                                      cwd=TREE / "client/node", env=environment, stdout=subprocess.PIPE, stderr=errors,
                                      timeout=3 * PATIENCE_S, check=True).stdout
            except subprocess.SubprocessError as error:
                raise AssertionError(f"{failures_in(log.read_text('utf-8', 'replace'))} ({error})") from None
            finally:
                sys.stderr.write(log.read_text("utf-8", "replace"))

    def run_page(self, command, language, page):
        return self.run_program(*command, source="".join(blocks(language, (TREE / page).read_text(encoding="utf-8"))))

    def run_example(self, command, path):
        source = (TREE / "examples" / path).read_text(encoding="utf-8")
        self.assertLessEqual(source.count("\n"), 15)
        self.nodes.create_keyspace("shop")
        printed = self.run_program(*command, self.nodes.nodes[0].address, source=source)
        self.assertCountEqual(printed.splitlines(), ["ready  ", "put account/shop -10", "put account/anna 10"])

    def test_python(self):
        self.start_cluster(relayed=False)
        for tests in sorted(TREE.glob("client/python/tests/*_test.py")):
            self.run_program(*libraries.PYTHON, tests)
        python = [*libraries.PYTHON, "-"]
        self.assertIn("present b'item/2' b'jam'", self.run_page(python, "python", "docs/using/python.md"))
        self.assertEqual(self.run_page(python, "python", "README.md"), "b'2 apples' 1\n")
        self.run_page(python, "python", "docs/using/cookbook.md")
        self.run_example(python, "python/shop.py")

    def test_node(self):
        self.start_cluster(relayed=False)
        for tests in sorted(TREE.glob("client/node/tests/*.test.js")):
            self.run_program("node", "--test-reporter-destination=stderr", "--test-reporter=tap", tests)
        node = ["node", "--input-type=module", "-"]
        self.assertIn("present item/2 jam", self.run_page(node, "js", "docs/using/node.md"))
        self.run_example(node, "node/shop.mjs")


if __name__ == "__main__":
    cluster.main()
