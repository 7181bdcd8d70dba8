"""The Go program of docs/using/clients.md counts exactly while nodes die and answers are lost. The Python and Node.js
libraries pass their own tests, and the manual's programs for them run."""

import collections
import concurrent.futures
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import threading

import grpc

import cluster
import libraries
from cluster import PATIENCE_S, ClusterTest, wait_until
from plain_grpc import CHANNEL_OPTIONS, messages

TREE = pathlib.Path(cluster.TREE)
PAGE = (TREE / "docs/using/clients.md").read_text(encoding="utf-8")
COMMANDS = {"go": ["./count"]}
ENVIRONMENT = {**os.environ, "GRPC_GO_RETRY": "on", "no_proxy": "127.0.0.1", "NO_PROXY": "127.0.0.1"}
KEYS = [f"word-{number}" for number in range(16)]
# Of the input; so a program always has a request under way, whenever a node dies.
LINES_AHEAD = 8


def blocks(language, page=PAGE):
    return re.findall(rf"^```{language}\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)


class Counting:
    """One of the programs, which is given another key for each sum that it prints."""

    def __init__(self, language, folder, addresses):
        self.language = language
        self.given, self.sums = [], []
        self._ending = False
        self.process = subprocess.Popen([*COMMANDS[language], addresses, "words"], cwd=folder, env=ENVIRONMENT,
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
            raise AssertionError(f"{self.language} ended with {self.process.returncode} after {len(self.sums)} sums")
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


class AnswerLoser(grpc.GenericRpcHandler):
    """Stands before a node, and loses the first answer to each increment."""

    def __init__(self, channel):
        self.channel = channel
        self.requests = collections.Counter()

    def service(self, handler_call_details):
        method = handler_call_details.method

        def pass_on(request, context):
            if context.time_remaining() > PATIENCE_S:
                context.abort(grpc.StatusCode.INVALID_ARGUMENT, "no deadline was sent: a node would wait 5 s only")
            try:
                answer = self.channel.unary_unary(method)(request, timeout=context.time_remaining())
            except grpc.RpcError as error:
                context.abort(error.code(), error.details())
            if method.endswith("/Increment"):
                self.requests[request] += 1
                if self.requests[request] == 1:
                    context.abort(grpc.StatusCode.UNAVAILABLE, "the answer is lost")
            return answer

        return grpc.unary_unary_rpc_method_handler(pass_on)


class LanguagesTest(ClusterTest):

    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory(prefix="quorate-test-")
        cls.addClassCleanup(folder.cleanup)
        cls.folder = folder.name
        os.symlink(TREE, os.path.join(cls.folder, "quorate"))
        subprocess.run(["bash", "-ec", "".join(blocks("sh"))], cwd=cls.folder, check=True)

    def start_cluster(self, count):
        nodes = self.new_cluster(count)
        nodes.start_and_init()
        wait_until(lambda: len(nodes.status()["meta_nodes"]) == count, PATIENCE_S, "all nodes vote")
        nodes.create_keyspace("words", "--partitions", "4")
        return nodes

    def start_programs(self, addresses):
        programs = [Counting(language, self.folder, addresses) for language in COMMANDS]
        for program in programs:
            self.addCleanup(program.close)
        return programs

    def all_count_on(self, programs, more, when):
        goals = [len(program.sums) + more for program in programs]
        seconds = wait_until(lambda: all([program.has_counted(goal) for program, goal in zip(programs, goals)]),
                             PATIENCE_S, f"all count on {when}")
        print(f"{when}: {more} more sums of each in {seconds:.1f} s", flush=True)

    def assert_exact(self, nodes, programs):
        """A write that was applied twice leaves a gap in the sums; one that was lost, a sum that comes twice."""
        sums = collections.defaultdict(list)
        for program in programs:
            self.assertEqual(program.end(), 0, program.language)
            self.assertEqual([key for key, _ in program.sums], program.given, program.language)
            for key, number in program.sums:
                sums[key].append(number)
        for key, numbers in sums.items():
            self.assertEqual(sorted(numbers), list(range(1, len(numbers) + 1)), key)
        self.assertEqual(nodes.export("words"), {key: str(len(numbers)) for key, numbers in sums.items()})
        print({program.language: len(program.sums) for program in programs}, flush=True)

    def test_the_page_shows_the_program(self):
        self.assertEqual(blocks("go"), [(TREE / "examples/go/count.go").read_text(encoding="utf-8")],
                         "docs/using/clients.md and examples/go/count.go differ")

    def test_counters_are_exact_while_nodes_are_killed_in_turn(self):
        nodes = self.start_cluster(3)
        programs = self.start_programs(",".join(node.address for node in nodes.nodes))
        # All keys twice, and so all partitions; more than were given before the fault.
        more = 2 * len(KEYS)
        self.all_count_on(programs, more, "at first")
        for node in nodes.nodes:
            node.kill()
            self.all_count_on(programs, more, f"without {node.name}")
            node.start()
            node.wait_ready()
            self.all_count_on(programs, more, f"with {node.name} again")
        nodes.nodes[0].signal(signal.SIGSTOP)
        self.all_count_on(programs, more, f"while {nodes.nodes[0].name} is frozen")
        nodes.nodes[0].signal(signal.SIGCONT)
        self.all_count_on(programs, more, "at last")
        self.assert_exact(nodes, programs)

    def test_a_write_whose_answer_is_lost_is_counted_once(self):
        """A kill falls between a write and its answer by chance only."""
        nodes = self.start_cluster(1)
        loser = AnswerLoser(self.enterContext(grpc.insecure_channel(nodes.nodes[0].address, CHANNEL_OPTIONS)))
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(len(COMMANDS)), [loser])
        address = f"127.0.0.1:{cluster.free_ports(1)[0]}"
        server.add_insecure_port(address)
        server.start()
        self.addCleanup(server.stop, None)
        programs = self.start_programs(address)
        self.assert_exact(nodes, programs)
        self.assertEqual(len(loser.requests), sum(len(program.sums) for program in programs))
        self.assertGreaterEqual(min(loser.requests.values()), 2)
        # An id without the cluster's time works until the partition forgets one: too late for a test.
        times = collections.defaultdict(list)
        for request in loser.requests:
            request_id = messages("key_value").IncrementRequest.FromString(request).header.request_id
            times[request_id.client_id].append(request_id.cluster_time_us)
        self.assertEqual(len(times), len(programs))
        now = messages("admin").GetClusterStateResponse.FromString(
            loser.channel.unary_unary("/kv.v1.Admin/GetClusterState")(b"", timeout=PATIENCE_S)).cluster_time_us
        for told in times.values():
            self.assertTrue(now - 2 * PATIENCE_S * 1e6 < told[0] < told[-1] <= now, (told, now))


class LibrariesTest(libraries.LibraryTest):

    def run_program(self, *command, source=None):
        address = self.nodes.nodes[0].address
        # In its package's directory, a program finds the Node.js library by its name.
        return subprocess.run([*command], input=source and source.replace("127.0.0.1:7400", address), text=True,
                              cwd=TREE / "client/node", env={**libraries.ENVIRONMENT, "QUORATE_NODE": address},
                              stdout=subprocess.PIPE, timeout=3 * PATIENCE_S, check=True).stdout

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
        self.run_program(*libraries.PYTHON, TREE / "client/python/tests/library_test.py")
        python = [*libraries.PYTHON, "-"]
        self.assertIn("present b'item/2' b'jam'", self.run_page(python, "python", "docs/using/python.md"))
        self.assertEqual(self.run_page(python, "python", "README.md"), "b'2 apples' 1\n")
        self.run_example(python, "python/shop.py")

    def test_node(self):
        self.start_cluster(relayed=False)
        self.run_program("node", "--test-reporter-destination=stderr", "--test-reporter=tap", "tests/library.test.js")
        node = ["node", "--input-type=module", "-"]
        self.assertIn("present item/2 jam", self.run_page(node, "js", "docs/using/node.md"))
        self.run_example(node, "node/shop.mjs")


if __name__ == "__main__":
    cluster.main()
