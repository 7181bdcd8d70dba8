"""A command whose change was accepted outlasts a cluster that does not answer, and if it must give up, it does not
say that nothing was applied."""

import os
import signal
import subprocess
import unittest

from cluster import DONE, PATIENCE_S, UNKNOWN, Cluster, ClusterTest, Node, wait_until
from tls_test import Authority, read


class Waiting:
    """A run of kvctl with --wait."""

    def __init__(self, test: unittest.TestCase, cluster: Cluster, *words: str, at: Node | None = None) -> None:
        self.path = os.path.join(cluster.folder, f"waiting-{id(self)}")
        command = cluster.kvctl_command(*words, "--wait", endpoints=[at] if at else None, timeout=5, output="plain")
        with open(self.path, "wb") as errors:
            self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=errors)
        test.addCleanup(self.process.wait)
        test.addCleanup(self.process.kill)

    def errors(self) -> str:
        return str(read(self.path))

    def await_words(self, *words: str) -> None:
        """Until it has said one of them, and still runs."""
        wait_until(lambda: self.process.poll() is not None or any(each in self.errors() for each in words), PATIENCE_S,
                   f"it says {words}")
        assert self.process.poll() is None, f"exit {self.process.returncode}\n{self.errors()}"


class WaitTest(ClusterTest):

    def prepare(self, cluster: Cluster, *identity: str) -> tuple[Node, str, str]:
        """Creates the keyspace `moved`. Returns a node that has no part in it and does not lead the meta group, its id,
        and the id of the keyspace's node."""
        def kvctl(*words: str) -> dict:
            result = cluster.kvctl_again(*identity, *words)
            self.assert_code(DONE, result)
            return dict(result.json())

        wait_until(lambda: len(kvctl("status")["meta_nodes"]) == 3, PATIENCE_S, "three voters")
        kvctl("cluster", "set", "--balance", "off")
        kvctl("keyspace", "create", "moved", "--replicas", "1", "--partitions", "1")
        wait_until(lambda: cluster.kvctl(*identity, "locate", "moved", "k").code == DONE, PATIENCE_S, "it is known")
        holder, status = kvctl("locate", "moved", "k")["nodes"][0], kvctl("status")
        free = next(each for each in status["nodes"] if each["id"] not in (holder, status["meta_leader"]))
        return next(node for node in cluster.nodes if node.address == free["address"]), str(free["id"]), str(holder)

    def test_a_wait_outlasts_a_cluster_that_does_not_answer(self) -> None:
        cluster = self.new_cluster(3)
        cluster.start_and_init()
        target, to, holder = self.prepare(cluster)
        up = next(node for node in cluster.nodes if node is not target)
        target.signal(signal.SIGSTOP)  # which keeps both changes open
        move = Waiting(self, cluster, "partition", "move", "moved", "0", "--from", holder, "--to", to, at=up)
        move.await_words("is on its way")
        spare = cluster.add_node("spare")  # for the drained node's vote
        spare.join = [up.peer_address]
        spare.start()
        spare.wait_ready()
        drain = Waiting(self, cluster, "node", "drain", holder, at=up)
        drain.await_words(f"node {holder}: ")
        for node in (*cluster.nodes, spare):
            node.signal(signal.SIGSTOP)
        for each in (move, drain):
            each.await_words("before the deadline", "the deadline passed")
        for node in (*cluster.nodes, spare):
            node.signal(signal.SIGCONT)
        for each in (move, drain):
            self.assertEqual(each.process.wait(PATIENCE_S), DONE, each.errors())
            self.assertNotIn("nothing was", each.errors())

    def test_a_wait_that_loses_its_right_does_not_deny_the_change(self) -> None:
        certs = Authority(self)
        certs.cert("user", "admin")
        admin = ["--cacert", certs.ca, *certs.user_flags("admin")]
        cluster = self.new_cluster(3)
        cluster.start(*certs.node_flags())
        self.assert_code(DONE, cluster.kvctl_again(*admin, "init", endpoints=cluster.nodes[:1]))
        for node in cluster.nodes:
            node.wait_ready()
        target, to, holder = self.prepare(cluster, *admin)
        token = certs.path("ops.token")
        for words in (["user", "create", "ops", "--save", token], ["grant", "ops", "admin", "*"], ["auth", "enable"]):
            self.assert_code(DONE, cluster.kvctl_again(*admin, *words))
        up = next(node for node in cluster.nodes if node is not target)
        target.signal(signal.SIGSTOP)
        move = Waiting(self, cluster, "--cacert", certs.ca, "--token-file", token, "partition", "move", "moved", "0",
                       "--from", holder, "--to", to, at=up)
        move.await_words("is on its way")
        cluster.kvctl(*admin, "user", "drop", "ops", endpoints=[up])
        self.assertEqual(move.process.wait(PATIENCE_S), UNKNOWN, move.errors())
        self.assertIn("the move was accepted", move.errors())


if __name__ == "__main__":
    unittest.main(verbosity=2)
