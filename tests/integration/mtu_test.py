"""A link that passes small packets and drops full ones, as one with a wrong MTU does."""

import json
import shutil
import subprocess
import unittest

import cluster
import wired
from cluster import DONE, PATIENCE_S, ClusterTest, wait_until


def drop_large_packets(action, one, other):
    for node, sender in ((one, other), (other, one)):
        subprocess.run(node.inside("iptables", action, "INPUT", "-s", sender.host, "-m", "length",
                                   "--length", "1400:65535", "-j", "DROP"), check=True, timeout=PATIENCE_S)


@unittest.skipUnless(wired.is_inside(), "missing capability: network-namespaces")
@unittest.skipUnless(shutil.which("iptables"), "missing capability: iptables")
class MtuTest(ClusterTest):

    def test_messages_go_around_the_link_until_it_is_mended(self):
        nodes = wired.start(self.new_cluster(3))
        nodes.create_keyspace("t", "--partitions", "8")
        drop_large_packets("-A", nodes.nodes[0], nodes.nodes[2])
        wait_until(lambda: json.dumps(nodes.kvctl("health").json()).count("(through") == 2,
                   PATIENCE_S, "health names both directions of the link")
        for number in range(8):
            puts = (json.dumps({"op": "put", "keyspace": "t", "key": f"{number}/{i}", "value": "v" * 2000})
                    for i in range(8))
            self.assert_code(DONE, nodes.kvctl("transact", "-", stdin="\n".join(puts).encode()))
        drop_large_packets("-D", nodes.nodes[0], nodes.nodes[2])
        wait_until(lambda: nodes.kvctl("health").code == DONE, PATIENCE_S, "the cluster is healthy")


if __name__ == "__main__":
    wired.isolate()
    cluster.main()
