"""Nemeses of the network between nodes, and of the clients beside them. Those outside reach all nodes all the time."""

import itertools
import os
import random
import shutil
import subprocess
import sys
import threading

import children
import proxies
from victims import leader_of, names_of

DELAYER = os.path.join(os.path.dirname(os.path.abspath(__file__)), "delay.py")
FLAP_S = (0.05, 0.4)


def hosts_of(nodes):
    return ",".join(node.host for node in nodes)


def others_of(run, node):
    return [each for each in run.nodes if each is not node]


def cut(what, deaf, lossy=False):
    """`deaf`: node → those whose packets do not arrive there, or a fifth of them does not."""
    mends = [lose(node, others, lossy) for node, others in deaf.items() if others]

    def mend():
        for each in mends:
            each()
    return {"what": what, "mend": mend}


def lose(node, others, lossy):
    """Returns what mends it."""
    if isinstance(node, proxies.ProxiedNode):
        return node.suffer("lossy" if lossy else "cut", others)
    some = ("-m", "statistic", "--mode", "random", "--probability", "0.2") if lossy else ()

    def change(action):
        subprocess.run(node.inside("iptables", "-w", action, "INPUT", "-s", hosts_of(others), *some, "-j", "DROP"),
                       check=True)
    change("-A")
    return lambda: change("-D")


def cut_between(what, sides):
    deaf = {node: [other for side in sides if node not in side for other in side]
            for node in itertools.chain(*sides)}
    return cut(what, deaf)


def two_sides(run):
    nodes = run.rng.sample(run.nodes, len(run.nodes))
    middle = len(nodes) // 2
    return nodes[:middle], nodes[middle:]


def halves(run):
    sides = two_sides(run)
    return cut_between(f"cut: {names_of(sides[0])} | {names_of(sides[1])}", sides)


def alone(run, node):
    return cut_between(f"cut off: {node.name}", ([node], others_of(run, node)))


def bridge(run):
    """One node sees all; the others are in two halves."""
    middle, *others = run.rng.sample(run.nodes, len(run.nodes))
    half = len(others) // 2
    return cut_between(f"cut: {names_of(others[:half])} | {names_of(others[half:])}, and {middle.name} sees all",
                       (others[:half], others[half:]))


def star(run):
    """Nobody but the middle can have a majority, and each of the others keeps asking it for its vote."""
    middle = run.rng.choice(run.nodes)
    return cut_between(f"all see {middle.name} only, and it sees all", [[each] for each in others_of(run, middle)])


def ring(run):
    """Each node sees its two neighbours: with five, all of them a majority, and no two the same."""
    nodes = run.rng.sample(run.nodes, len(run.nodes))
    count = len(nodes)
    deaf = {node: [nodes[(at + step) % count] for step in range(2, count - 1)] for at, node in enumerate(nodes)}
    return cut(f"each sees its neighbours: {names_of(nodes)}", deaf)


def one_way(run):
    speaker = leader_of(run)
    return cut(f"nobody hears {speaker.name}", {node: [speaker] for node in others_of(run, speaker)})


def lossy(run):
    return cut("a fifth of all packets between nodes is lost", {node: others_of(run, node) for node in run.nodes},
               lossy=True)


def flapping(run):
    """Too short for some time-outs, too long for others: connections end half made, elections half won."""
    sides = two_sides(run)
    rng = random.Random(run.rng.getrandbits(32))  # the run's is not for two threads
    mended = threading.Event()

    times = []

    def flap():
        while not mended.is_set():
            fault = cut_between("", sides)
            mended.wait(rng.uniform(*FLAP_S))
            fault["mend"]()
            times.append(fault)
            mended.wait(rng.uniform(*FLAP_S))
    thread = threading.Thread(target=flap, daemon=True)  # a run that is given up does not wait for it
    thread.start()
    fault = {"what": f"cut that comes and goes: {names_of(sides[0])} | {names_of(sides[1])}"}

    def mend():
        mended.set()
        thread.join()
        fault["what"] += f" ({len(times)} times)"
    fault["mend"] = mend
    return fault


def can_hold_back():
    """Tries it, with packets for an address that nobody has (RFC 5737)."""
    if shutil.which("iptables") is None:
        return False
    return all(subprocess.run(["iptables", "-w", action, "OUTPUT", "-d", "192.0.2.1", "-j", "NFQUEUE"],
                              capture_output=True, check=False).returncode == 0 for action in ("-A", "-D"))


class Delayer:
    """Holds back what a node says to `others`. As it leaves: where it arrives, a rule that lets it pass after its
    time would keep it from those of `cut`."""

    def __init__(self, node, others):
        self.rule = ["OUTPUT", "-d", hosts_of(others), "-j", "NFQUEUE"]
        self.node = node
        self.process = children.start(node.inside(sys.executable, "-B", DELAYER),
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def begin(self):
        if self.process.stdout.readline() != "listening\n":  # until then the kernel would drop all
            raise RuntimeError(f"nobody holds back the packets of {self.node.name}")
        subprocess.run(self.node.inside("iptables", "-w", "-A", *self.rule), check=True)

    def end(self):
        """How many packets it held back."""
        subprocess.run(self.node.inside("iptables", "-w", "-D", *self.rule), check=True)
        return int(self.process.communicate()[0])


class ProxyDelayer:
    """Holds back what `others` say to a node."""

    def __init__(self, node, others):
        self.node, self.others = node, others

    def begin(self):
        self.before = self.node.network.held_back[self.node.name]
        self.mend = self.node.suffer("slow", self.others)

    def end(self):
        self.mend()
        return self.node.network.held_back[self.node.name] - self.before


def slow(run):
    kind = ProxyDelayer if isinstance(run.nodes[0], proxies.ProxiedNode) else Delayer
    delayers = [kind(node, others_of(run, node)) for node in run.nodes]
    for each in delayers:
        each.begin()
    fault = {"what": "each packet between nodes takes 30 to 70 ms more"}

    def mend():
        fault["what"] += f" ({sum(each.end() for each in delayers)} packets)"
    fault["mend"] = mend
    return fault
