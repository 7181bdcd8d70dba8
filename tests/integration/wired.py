"""Nodes that each have a network of their own, and a wire to a bridge that can be pulled out, all in a
network namespace that ends with the process. Whoever uses it calls `isolate` first."""

import os
import subprocess
import sys

import cluster
from cluster import BIN

INSIDE = "QUORATE_TEST_INSIDE_NETWORK"
# The system's root, where it may, keeps what it can do with disks; everybody else is root in there only.
WAYS_IN = (["unshare", "--net", "--mount"], ["unshare", "--user", "--map-root-user", "--net", "--mount"])
# `ip netns` keeps its names in /run, which is another user's.
PREPARE = "mount -t tmpfs none /run && ip link set lo up && ip link add bridge type bridge"


def is_inside():
    return bool(os.environ.get(INSIDE))


def isolate():
    """Begins the program anew in a network namespace, where the system gives one."""
    way_in = None if is_inside() else find_way_in()
    if way_in is None:
        return
    os.environ[INSIDE] = "1"
    os.environ["QUORATE_BIN"] = BIN
    os.execvp(way_in[0], way_in + ["sh", "-c", PREPARE + ' && exec "$@"', "sh",
                                   sys.executable, "-B", *sys.argv])


def find_way_in():
    """None: the system gives none."""
    for way_in in WAYS_IN:
        try:
            probe = subprocess.run(way_in + ["sh", "-c", PREPARE], capture_output=True, check=False,
                                   timeout=cluster.PATIENCE_S)
        except FileNotFoundError:
            return None
        if probe.returncode == 0:
            return way_in
    return None


def ip(*words):
    subprocess.run(["ip", *words], check=True)


class WiredNode(cluster.Node):
    def connect(self, number):
        self.host = f"10.77.0.{number}"
        self.wire, self.network = f"wire{number}", f"net{number}"
        ip("netns", "add", self.network)
        ip("link", "add", self.wire, "type", "veth", "peer", "name", "eth0", "netns", self.network)
        ip("link", "set", self.wire, "master", "bridge", "up")
        for words in (("addr", "add", f"{self.host}/24", "dev", "eth0"),
                      ("link", "set", "eth0", "up"), ("link", "set", "lo", "up")):
            ip("-n", self.network, *words)

    def set_wire(self, state):
        ip("link", "set", self.wire, state)

    def plug_into(self, bridge):
        ip("link", "set", self.wire, "master", bridge)

    def inside(self, *command):
        """The command as it runs in the node's network."""
        return ["nsenter", f"--net=/run/netns/{self.network}", *command]

    def command(self, *more):
        return self.inside(*super().command("--insecure", *more))


def connect(nodes, prepare=lambda node: None):
    """Gives such nodes to a cluster that was not started, and calls `prepare` with each."""
    ip("link", "set", "bridge", "up")
    ip("addr", "add", "10.77.0.254/24", "dev", "bridge")
    nodes.nodes = [WiredNode(nodes.folder, node.name) for node in nodes.nodes]
    for number, node in enumerate(nodes.nodes, 1):
        node.connect(number)
        prepare(node)
    for node in nodes.nodes:
        node.join = [each.peer_address for each in nodes.nodes if each is not node]


def start(nodes, prepare=lambda node: None):
    """As `connect`, and then starts and initialises the cluster."""
    connect(nodes, prepare)
    nodes.start_and_init()
    return nodes
