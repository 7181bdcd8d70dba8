"""The programs of docs/using/clients.md, in Python, Node.js and Go, count exactly while nodes die and answers
are lost."""

import collections
import concurrent.futures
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
from cluster import PATIENCE_S, ClusterTest, wait_until
from plain_grpc import CHANNEL_OPTIONS, messages

TREE = pathlib.Path(cluster.TREE)
PAGE = (TREE / "docs/using/clients.md").read_text(encoding="utf-8")
NODE_MODULES = TREE / "build/node/node_modules"
COMMANDS = {"python": [sys.executable, "count.py"], "node": ["node", str(TREE / "examples/node/count.js")],
            "go": ["./count"]}
ENVIRONMENT = {**os.environ, "NODE_PATH": str(NODE_MODULES), "QUORATE_PROTO": "quorate/proto", "GRPC_GO_RETRY": "on",
               "no_proxy": "127.0.0.1", "no_grpc_proxy": "127.0.0.1", "NO_PROXY": "127.0.0.1"}
KEYS = [f"word-{number}" for number in range(16)]
# Of the input; so a program always has a request under way, whenever a node dies.
LINES_AHEAD = 8


def blocks(language):
    return re.findall(rf"^```{language}\n(.*?)^```$", PAGE, re.MULTILINE | re.DOTALL)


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
        if not NODE_MODULES.is_dir():
            raise AssertionError(f"there is no {NODE_MODULES}: `tools/setup check` installs it")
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

    def test_the_page_shows_the_programs(self):
        for language, path in (("python", "python/count.py"), ("js", "node/count.js"), ("go", "go/count.go")):
            self.assertEqual(blocks(language), [(TREE / "examples" / path).read_text(encoding="utf-8")],
                             f"docs/using/clients.md and examples/{path} differ")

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


if __name__ == "__main__":
    cluster.main()
