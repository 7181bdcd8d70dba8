"""Real Cluster and Sentinel clients find the leaders, and follow them."""

import pathlib
import socket
import subprocess
import tempfile

import children
import cluster
import outside
import served
from cluster import PATIENCE_S

CLIENTS = pathlib.Path(__file__).with_name("clients")
SLOTS = 16384


class ClusterClientsTest(served.ServedTest):
    """Of the four nodes, one has no replica of any given partition."""

    def setUp(self) -> None:
        if self.real:
            self.skipTest("it needs kvd")
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-")))
        self.nodes = self.new_cluster(4)
        self.nodes.enable_resp()
        self.live = list(self.nodes.nodes)
        self.clients: dict[pathlib.Path, subprocess.Popen[bytes]] = {}

    def cli(self, node: cluster.Node, *words: object) -> str:
        return self.output_of("redis-cli", "-p", node.resp_port, *words).strip()

    def start_clients(self, mode: str) -> None:
        ports = [str(node.resp_port) for node in self.live]
        for program, name in ((served.PYTHON, "rounds.py"), ("node", "rounds.js")):
            log = self.folder / f"{name}.log"
            with log.open("wb") as output:
                self.clients[log] = children.start([program, str(CLIENTS / name), mode, *ports],
                                                   env=outside.environment(), stdout=output, stderr=output)
            self.addCleanup(self.clients[log].wait)
            self.addCleanup(self.clients[log].kill)
        self.wait_for_rounds()

    def wait_for_rounds(self) -> None:
        """Waits until each client has begun and finished another round without an error."""
        def rounds(log: pathlib.Path) -> int:
            self.assertIsNone(self.clients[log].poll(), log.read_text())
            return log.read_text().splitlines().count("ok")
        wanted = {log: rounds(log) + 2 for log in self.clients}
        cluster.wait_until(lambda: all(rounds(log) >= wanted[log] for log in wanted), PATIENCE_S, "the clients go on")

    def kill_leader(self) -> None:
        leader = served.leader_of(self.nodes)
        leader.kill()
        self.live.remove(leader)
        self.wait_for_rounds()

    def wait_for_slots(self) -> None:
        """Waits until all nodes agree on all slots, and name the leader of the first."""
        def agree() -> bool:
            port = str(served.leader_of(self.nodes).resp_port)
            code, report = self.run_program("redis-cli", "--cluster", "check", f"127.0.0.1:{port}")
            return (code == 0 and f"in {len(self.live)} masters" in report and f"All {SLOTS} slots covered" in report
                    and self.cli(self.live[0], "CLUSTER", "SLOTS").split()[3] == port)
        cluster.wait_until(agree, PATIENCE_S, "redis-cli --cluster check passes")

    def follow_a_cluster(self, *flags: str, redirecting_nodes: int) -> None:
        self.nodes.start_and_init(*served.FLAGS, *flags)
        self.nodes.create_keyspace("redis", "--routing", "redis-cluster", "--partitions", "2", "--scripts", "on")
        self.wait_for_slots()
        self.assertEqual([self.cli(node, "-c", "INCR", "visits") for node in self.live], ["1", "2", "3", "4"])
        cluster.wait_until(lambda: sum("MOVED" in self.cli(node, "GET", "visits") for node in self.live)
                           == redirecting_nodes, PATIENCE_S, f"{redirecting_nodes} nodes redirect")
        self.start_clients("cluster")
        self.assert_code(cluster.DONE, self.nodes.kvctl("keyspace", "alter", "redis", "--partitions", "4", "--wait"))
        self.wait_for_rounds()
        self.wait_for_slots()
        for log in self.clients:
            self.assertNotRegex(log.read_text(), "TTL exhausted|redirections.*MOVED")
        self.kill_leader()
        self.wait_for_slots()
        self.assertEqual([self.cli(node, "-c", "GET", "visits") for node in self.live], ["4"] * 3)

    def test_cluster_clients_follow_nodes_that_forward(self):
        self.follow_a_cluster(redirecting_nodes=0)

    def test_cluster_clients_follow_nodes_that_redirect(self):
        self.follow_a_cluster("--resp-redirects", redirecting_nodes=3)

    def wait_for_master(self) -> None:
        def agree() -> bool:
            named = {self.cli(node, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "redis") for node in self.live}
            return named == {f"127.0.0.1\n{served.leader_of(self.nodes).resp_port}"}
        cluster.wait_until(agree, PATIENCE_S, "all nodes name the leader")

    def test_sentinel_clients_follow_the_leader(self):
        served.start_with_keyspace(self.nodes)
        self.wait_for_master()
        self.start_clients("sentinel")
        listeners = {}
        for node in self.live:
            connection = self.enterContext(socket.create_connection(("127.0.0.1", node.resp_port), PATIENCE_S))
            connection.sendall(b"SUBSCRIBE +switch-master\r\n")
            listeners[node] = self.enterContext(connection.makefile())
            self.assertIn(":1\n", listeners[node])
        self.kill_leader()
        self.wait_for_master()
        for node in self.live:
            self.assertTrue(any(line.startswith("redis 127.0.0.1 ") for line in listeners[node]))
