"""Starts the servers that this folder's tests talk to."""

import pathlib
import socket
import subprocess
import tempfile

import children
import cluster
import outside
import redis_server
from cluster import PATIENCE_S

FLAGS = ("--memory-limit-bytes", "2GiB")
# Debian's own, which finds Debian's packages.
PYTHON = "/usr/bin/python3"


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def start_with_keyspace(nodes: cluster.Cluster) -> None:
    """Starts the nodes with Redis ports, and creates the keyspace that these serve."""
    nodes.enable_resp()
    nodes.start_and_init(*FLAGS)
    # One of redis-py's tests stores 5 MB.
    nodes.create_keyspace("redis", "--routing", "redis", "--scripts", "on", "--value-bytes-max", "5MiB")


def ids_of(nodes: cluster.Cluster) -> dict[cluster.Node, int]:
    ids = {node["address"]: node["id"] for node in nodes.kvctl_again("node", "list").json()["nodes"]}
    return {node: ids[node.address] for node in nodes.nodes}


def holders_of(nodes: cluster.Cluster) -> list[cluster.Node]:
    """Returns those with a replica of the keyspace `redis`."""
    holders = [each["node"] for each in nodes.kvctl_again("partition", "describe", "redis", "0").json()["replicas"]]
    return [node for node, number in ids_of(nodes).items() if number in holders]


def leader_of(nodes: cluster.Cluster) -> cluster.Node:
    """Waits until the keyspace `redis` has one."""
    ids = ids_of(nodes)
    found: list[cluster.Node] = []

    def look() -> bool:
        leader = nodes.kvctl_again("partition", "describe", "redis", "0").json()["leader_node"]
        found.extend(node for node in nodes.nodes if ids[node] == leader)
        return bool(found)
    cluster.wait_until(look, PATIENCE_S, "the keyspace has a leader")
    return found[0]


class ServedTest(cluster.ClusterTest):
    """`port` serves an empty Redis keyspace with scripts, at a node that does not lead it."""

    real = False  # a real Redis serves `port` instead
    fixed_port = 0  # 0: any
    node_count = 3

    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-")))
        self.port = self.start_real_redis() if self.real else self._start_quorate()

    def _start_quorate(self) -> int:
        self.nodes = self.new_cluster(self.node_count)
        start_with_keyspace(self.nodes)
        leader = leader_of(self.nodes)
        self.follower = next(node for node in holders_of(self.nodes) if node is not leader)
        if self.fixed_port:
            self.follower.kill()
            self.follower.resp_port = self.fixed_port
            self.follower.start(*FLAGS)
            self.follower.wait_ready()
        return self.follower.resp_port

    def start_server(self, port: int, *command: str) -> None:
        """Starts a fetched program, which ends with the test, and waits for its port."""
        process = children.start([*redis_server.MEMORY_CAP, *command], cwd=self.folder, env=outside.environment(),
                                 stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        cluster.wait_until(lambda: is_listening(port) or process.poll() is not None, PATIENCE_S, f"{command[0]} is up")
        self.assertIsNone(process.poll(), f"{command[0]} ended")

    def start_real_redis(self) -> int:
        """Returns the port of an empty Redis 7.0."""
        port = self.fixed_port or cluster.free_ports(1)[0]
        self.start_server(port, "redis-server", "--bind", "127.0.0.1", "--port", str(port), "--save", "")
        return port

    def run_program(self, *command: object, folder: pathlib.Path | None = None, stdin: str = "") -> tuple[int, str]:
        """Returns the exit code, and the output with the errors."""
        with children.start(list(map(str, command)), cwd=folder or self.folder, env=outside.environment(),
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            try:
                output, _ = process.communicate(stdin.encode(), timeout=2 * PATIENCE_S)
            except subprocess.TimeoutExpired as late:
                process.kill()
                output = (late.output or b"") + b"\ntimed out"
        return process.returncode, output.decode(errors="replace")

    def output_of(self, *command: object, stdin: str = "") -> str:
        """Fails the test unless the command succeeds."""
        code, output = self.run_program(*command, stdin=stdin)
        self.assertEqual(code, 0, output)
        return output
