"""Measures how fast a cluster of three real processes recovers. `tools/recovery --help` is for people;
docs/internals/reliability.md says what exactly is measured."""

import argparse
import base64
import contextlib
import json
import os
import shutil
import statistics
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(os.path.dirname(HERE), "integration")]

import cluster  # noqa: E402
import network  # noqa: E402
import repair  # noqa: E402
import victims  # noqa: E402
import wired  # noqa: E402
import writers  # noqa: E402
from cluster import DONE, PATIENCE_S, wait_until  # noqa: E402
from repair import kvctl  # noqa: E402

NODES = 3
KEYSPACE, DATA = "recovery", "recovery-data"
# A dead stream between nodes is given up after 3 s, and tried each second until it is made anew.
RECONNECTED_S = 5


class Outside:
    """Where the clients are that are in no node's network, as network.cut takes it."""

    def inside(self, *command):
        return [*command]


def has_all(partition, index, lost=None):
    """Each replica has applied the log up to `index`, serves and stays; none is on the node `lost`."""
    return (partition["leader_node"] != 0 and not partition["moving"] and
            all(replica["role"] != "none" and not replica["fault"] and replica["applied_index"] >= index and
                replica["node"] != lost for replica in partition["replicas"]))


def committed(partition):
    return max(replica["commit_index"] for replica in partition["replicas"])


class Series:
    """One cluster, and what was measured of it so far."""

    def __init__(self, options, nodes, folder):
        self.options = options
        self.cluster = nodes
        self.nodes = nodes.nodes
        self.folder = folder
        self.begun = time.monotonic()
        self.measured = {}  # what → {"seconds": […]}, and "megabytes" where data was copied

    @property
    def patience(self):
        """For what takes longer with more data: a megabyte a second is far too slow."""
        return PATIENCE_S + self.options.megabytes

    def say(self, text):
        print(f"{time.monotonic() - self.begun:7.1f} s  {text}", flush=True)

    def add(self, what, seconds, **more):
        self.measured.setdefault(what, {"seconds": [], **more})["seconds"] += seconds

    def times(self, usual):
        """Counts the repetitions of a part; before each, nothing is missing."""
        times = self.options.times or usual
        for number in range(1, times + 1):
            self.await_whole()
            yield number, f"{number} of {times}"

    def await_whole(self):
        """All nodes have been up for a while, and hold what was committed when this began."""
        index = None

        def is_whole():
            nonlocal index
            time.sleep(0.3)  # kvctl would take the processor from those that it asks
            status, partition = kvctl("status"), kvctl("partition", "describe", KEYSPACE, "0")
            if not (status and partition):
                return False
            index = committed(partition) if index is None else index
            return (len(status["meta_nodes"]) == NODES and repair.is_whole(status, [partition], NODES) and
                    has_all(partition, index))
        wait_until(is_whole, PATIENCE_S, "all nodes are there again, and have all")

    def await_healed(self):
        """After a cut: also nodes that have nothing to say to each other now are to be connected again."""
        self.await_whole()
        time.sleep(RECONNECTED_S)

    def leader(self):
        partition, listed = kvctl("partition", "describe", KEYSPACE, "0"), kvctl("node", "list")
        if not (partition and listed and partition["leader_node"]):
            raise AssertionError("a partition that lacks nothing has no leader")
        return victims.node_at(self, listed, partition["leader_node"])

    def writer(self, name, endpoints, **more):
        path = os.path.join(self.folder, f"{name}.jsonl")
        return contextlib.closing(writers.Writer(name, endpoints, KEYSPACE, path, **more))

    @contextlib.contextmanager
    def writers_outside(self, part):
        with contextlib.ExitStack() as stack:
            found = []
            for number in range(writers.COUNT):
                found.append(stack.enter_context(self.writer(f"{part}-{number + 1}", self.nodes)))
                time.sleep(writers.APART_S)
            writers.await_begun(found)
            yield found

    @contextlib.contextmanager
    def writers_everywhere(self, part):
        """(node or None, writer): one that is in no node's network, and in each node's one that was told of all
        nodes and one that was told of this one only."""
        with contextlib.ExitStack() as stack:
            found = [(None, stack.enter_context(self.writer(f"{part}-outside", self.nodes)))]
            for node in self.nodes:
                for name, endpoints in (("all", self.nodes), ("own", [node])):
                    found.append((node, stack.enter_context(self.writer(
                        f"{part}-{node.name}-{name}", endpoints, inside=node.inside))))
            writers.await_begun([writer for _, writer in found])
            yield found


# ---- The parts: each breaks something again and again, and measures.

def leader_killed(series):
    with series.writers_outside("leader-killed") as clients:
        for _, progress in series.times(100):
            leader = series.leader()
            begun = time.monotonic()
            leader.kill()
            served = writers.await_served(clients, begun, time.monotonic())
            series.add("leader killed", served)
            series.say(f"leader killed, {progress}: {min(served):.2f} to {max(served):.2f} s")
            leader.start()


def unheard(series, part, what, more=()):
    with series.writers_outside(part) as clients:
        for _, progress in series.times(20):
            leader = series.leader()
            others = [node for node in series.nodes if node is not leader]
            begun = time.monotonic()
            fault = network.cut(what, {node: [leader] for node in (*others, *more)})
            try:
                served = writers.await_served(clients, begun, time.monotonic())
            finally:
                fault["mend"]()
            series.add(what, served)
            series.say(f"{what}, {progress}: {min(served):.2f} to {max(served):.2f} s")
            series.await_healed()


def leader_unheard(series):
    unheard(series, "leader-unheard", "leader unheard by nodes")


def leader_mute(series):
    unheard(series, "leader-mute", "leader unheard by nodes and clients", [Outside()])


def cut_off(series, clients, nodes, what, progress):
    """Pulls these nodes' wires, and plugs them in again. `clients`: (node or None, writer)."""
    for node in nodes:
        node.set_wire("down")
    series.say(f"{what}, {progress}: cut for {series.options.cut} s")
    time.sleep(series.options.cut)
    begun = time.monotonic()
    for node in nodes:
        node.set_wire("up")
    writers.await_served([writer for _, writer in clients], begun, time.monotonic())
    series.await_healed()
    end = time.monotonic()
    for place, writer in clients:
        is_cut = place in nodes or len(nodes) == NODES
        half = series.options.cut / 2  # by then those elsewhere had long found each other
        before = writers.longest_wait(writer.look(), begun - half, begun)
        after = writers.longest_wait(writer.look(), begun, end)
        if is_cut and before < half:
            raise AssertionError(f"{writer.name} was served while it was cut off")
        if not is_cut:
            series.add(f"{what}: clients elsewhere, before the heal", [before])
        series.add(f"{what}, healed: clients {'that were cut off' if is_cut else 'elsewhere'}", [after])
        series.say(f"  {writer.name}: {after:.2f} s")


def node_cut(series):
    with series.writers_everywhere("node-cut") as clients:
        for number, progress in series.times(3):
            cut_off(series, clients, [series.nodes[number % NODES]], "one node cut off", progress)


def network_cut(series):
    with series.writers_everywhere("network-cut") as clients:
        for _, progress in series.times(3):
            cut_off(series, clients, series.nodes, "all nodes cut off", progress)


def write_records(path, megabytes):
    """Random values: what compresses well would cost the disks nothing."""
    with open(path, "wb") as out:
        for megabyte in range(megabytes):
            values = base64.b64encode(os.urandom(750_000))
            out.writelines(b'{"key":"%07d","value":"%s"}\n' % (megabyte * 1000 + at // 1000, values[at:at + 1000])
                           for at in range(0, len(values), 1000))


def fill(series):
    """One partition with the data."""
    series.cluster.create_keyspace(DATA, "--partitions", "1")
    records = os.path.join(series.cluster.folder, "records")
    write_records(records, series.options.megabytes)
    series.say(f"writing {series.options.megabytes} MB")
    # With more in flight it takes longer, and on a busy machine the leader loses its majority.
    done = series.cluster.kvctl("import", DATA, records, "--inflight", "512", timeout=series.patience)
    if done.code != DONE:
        raise AssertionError(f"import: {done}")
    os.remove(records)


def rebuild(series):
    fill(series)
    for number, progress in series.times(1):
        index = committed(kvctl("partition", "describe", DATA, "0"))
        node = series.nodes[number % NODES]
        lost = repair.id_of(node, kvctl("node", "list"))
        node.kill()
        shutil.rmtree(node.data_dir)
        begun = time.monotonic()
        node.start()
        replace(series, node, lost, index)
        seconds = time.monotonic() - begun
        series.add("folder lost, replica rebuilt", [seconds], megabytes=series.options.megabytes)
        series.say(f"folder lost, {progress}: rebuilt after {seconds:.1f} s")


def replace(series, node, lost, index):
    """What the operator does, without a pause (docs/operating/nodes.md)."""
    def has_joined():
        time.sleep(0.1)
        listed = kvctl("node", "list")
        return listed and any(each["address"] == node.address and each["id"] != lost and each["ready"]
                              for each in listed["nodes"])

    def is_rebuilt():
        time.sleep(0.3)
        partition = kvctl("partition", "describe", DATA, "0")
        return partition and has_all(partition, index, lost)
    joined = wait_until(has_joined, PATIENCE_S, f"{node.name} has joined as a new node")
    wait_until(lambda: kvctl("node", "drain", str(lost)) is not None, PATIENCE_S, f"node {lost} is drained")
    series.say(f"folder lost: {node.name} joined anew after {joined:.1f} s, node {lost} is drained")
    wait_until(is_rebuilt, series.patience, "the lost replica is rebuilt")


PARTS = {
    "leader-killed": leader_killed,
    "leader-unheard": leader_unheard,
    "leader-mute": leader_mute,
    "node-cut": node_cut,
    "network-cut": network_cut,
    "rebuild": rebuild,
}


# ---- The command.

def cell(seconds, megabytes):
    return f"{seconds:.2f} s" + (f", {megabytes / seconds:.0f} MB/s" if megabytes else "")


def table(measured):
    lines = ["| | measured | median | maximum |", "|---|---:|---:|---:|"]
    for what, each in measured.items():
        seconds, megabytes = each["seconds"], each.get("megabytes")
        size = f" ({megabytes} MB)" if megabytes else ""
        lines.append(f"| {what}{size} | {len(seconds)} | {cell(statistics.median(seconds), megabytes)} | "
                     f"{cell(max(seconds), megabytes)} |")
    return "\n".join(lines)


def save(series):
    """What was measured until now, and what the nodes said."""
    for node in series.nodes:
        if os.path.exists(node.log_path):
            shutil.copy(node.log_path, series.folder)
    with open(os.path.join(series.folder, "result.json"), "w", encoding="utf-8") as out:
        json.dump(series.measured, out, indent=1)
    print(f"\n{table(series.measured)}\n\n{series.folder}: clients' calls, nodes' logs")


def positive(text):
    number = int(text)
    if number < 1:
        raise argparse.ArgumentTypeError("at least 1")
    return number


def parse(arguments):
    parser = argparse.ArgumentParser(
        prog="tools/recovery", description="Measures how fast a cluster of three real processes recovers. "
        "Measure on a machine that does nothing else.")
    parser.add_argument("--only", action="append", choices=PARTS, metavar="PART",
                        help=f"one part; may be repeated. There are {', '.join(PARTS)}")
    parser.add_argument("--times", type=positive, metavar="N",
                        help="repetitions of each part; default: 100 kills, 20 of each cut one way, 3 of each cut, "
                             "1 rebuild")
    parser.add_argument("--cut", type=positive, default=60, metavar="S",
                        help="seconds that nodes are cut off; default: 60")
    parser.add_argument("--megabytes", type=positive, default=1000, metavar="MB",
                        help="of the replica that is rebuilt; default: 1000")
    parser.add_argument("--out", default=os.path.join(cluster.TREE, "build", "recovery"), metavar="DIR",
                        help="default: build/recovery of the tree")
    return parser.parse_args(arguments)


def main():
    options = parse(sys.argv[1:])
    missing = cluster.missing_program("kvctl", "kvd", "paced_load")
    if missing:
        sys.exit(missing)
    os.environ["PATH"] += ":/usr/sbin:/sbin"  # iptables
    wired.isolate()
    if not wired.is_inside() or shutil.which("iptables") is None:
        print("skipped: missing capability: network-namespaces, iptables")
        return
    folder = os.path.abspath(os.path.join(options.out, time.strftime("%Y%m%d-%H%M%S")))
    os.makedirs(folder)
    nodes = cluster.Cluster(NODES)
    try:
        wired.start(nodes)
        nodes.create_keyspace(KEYSPACE, "--partitions", "1")
        os.environ["KVCTL_ENDPOINTS"] = ",".join(node.address for node in nodes.nodes)
        series = Series(options, nodes, folder)
        try:
            for part in options.only or PARTS:
                PARTS[part](series)
        finally:
            save(series)
    finally:
        nodes.close()


if __name__ == "__main__":
    main()
