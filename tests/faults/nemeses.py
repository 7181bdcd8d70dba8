"""What can be done to a cluster, by name. To add one: a function that does it to `run.nodes`, drawing from
`run.rng`, and returns what it did, in words, and a function that mends it; and a line in ALL."""

import dataclasses
import os
import shutil
import signal
import subprocess
import tempfile

import clocks
import damage
import disks
import flood
import limits
import memory
import network
import overload
import regions
import repair
import syscalls
import wired
from repair import kvctl
from victims import leader_of, minority, mortal, names_of, node_at, running, start


@dataclasses.dataclass
class Nemesis:
    about: str
    begin: object  # (run) -> {"what": words, "mend": function}; None: not now
    needs: frozenset = frozenset()  # programs, or what PROBES finds out
    lasts: tuple = (1, 8)  # seconds
    nodes_min: int = 3  # fewer are refused: it would break nothing, and count as a fault
    undisturbed: bool = False  # it begins when all else is mended, and nothing else until it is: see Run.has_turn


def on_a_network_of_its_own(can):
    """Whether it can be done there; nodes that share a network (proxies.py) do without."""
    return lambda: not wired.is_inside() or can()


# What a machine may lack → how to find out, and what it takes. `tools/setup check` installs all programs.
PROBES = {
    "clocks": (lambda: wired.is_inside() and clocks.can_be_set(), "libfaketime, and namespaces"),
    # In the system's own namespace a run that is killed would leave its disks mounted.
    "disks": (lambda: wired.is_inside() and disks.can_be_made(),
              "the system's root, namespaces, loop devices and mkfs.ext4"),
    "iptables": (on_a_network_of_its_own(lambda: shutil.which("iptables")), "the program, or --proxies"),
    "nfqueue": (on_a_network_of_its_own(network.can_hold_back), "iptables and a kernel with NFQUEUE, or --proxies"),
    "strace": (syscalls.can_trace, "the program, and a system that lets a process trace others"),
}


def lacking(names):
    """Nemesis → what this machine lacks for it, in words; those that it can do are left out."""
    needed = frozenset().union(*(ALL[name].needs for name in names))
    missing = {need: f"{need} ({takes})" for need, (has, takes) in PROBES.items() if need in needed and not has()}
    return {name: ", ".join(missing[need] for need in sorted(ALL[name].needs & missing.keys()))
            for name in names if ALL[name].needs & missing.keys()}


def prepare(node, needed):
    """What nemeses need of a node, before its first start."""
    if "disks" in needed:
        node.disk = disks.Disk(node)
    if "clocks" in needed:
        clocks.give_own(node)


# ---- Processes.

def killed(nodes):
    nodes = mortal(nodes)
    if not nodes:
        return None
    for node in nodes:
        node.kill()

    def mend():
        for node in nodes:
            start(node)
    return {"what": f"SIGKILL: {names_of(nodes)}", "mend": mend}


def paused(nodes):
    nodes = running(nodes)
    if not nodes:
        return None
    for node in nodes:
        node.signal(signal.SIGSTOP)

    def mend():
        for node in nodes:
            node.signal(signal.SIGCONT)
    return {"what": f"SIGSTOP: {names_of(nodes)}", "mend": mend}


def restart(run):
    """Nobody waits for its end: if `pause` stopped it, it hears SIGTERM when it is woken, and who wakes it
    would be waiting here."""
    node = run.rng.choice(run.nodes)
    if not mortal([node]):
        return None
    node.signal(signal.SIGTERM)

    def mend():
        node.kill()
        start(node)
    return {"what": f"SIGTERM: {node.name}", "mend": mend}


# ---- Membership.

def move(run):
    """A replica goes to a node that has none of its partition, and goes on by itself."""
    keyspace, partition = run.rng.choice(run.keyspaces), str(run.rng.randrange(run.partitions))
    listed, described = kvctl("node", "list"), kvctl("partition", "describe", keyspace, partition)
    held = [each["node"] for each in described["replicas"]] if described else []
    free = [each["id"] for each in listed["nodes"] if each["id"] not in held and not each["drained"]] if listed else []
    if not held or not free:
        return None
    leaving, coming = run.rng.choice(held), run.rng.choice(free)
    if kvctl("partition", "move", keyspace, partition, "--from", str(leaving), "--to", str(coming),
             programs=run.rng.choice(run.programs)) is None:
        return None
    names = [node_at(run, listed, each).name for each in (leaving, coming)]
    return {"what": f"partition {partition} of {keyspace} moves from {names[0]} to {names[1]}", "mend": lambda: None}


def repartitioned(run):
    """A copy into another number of partitions begins. It is cancelled, or goes on by itself."""
    keyspace = run.rng.choice(run.keyspaces)
    partitions = run.rng.choice((4, 8, 16))  # `move` needs the first four
    begun = kvctl("keyspace", "alter", keyspace, "--partitions", str(partitions), programs=run.rng.choice(run.programs))
    if begun is None or not begun["changed"]:
        return None
    what = f"{keyspace} is copied into {partitions} partitions"
    if run.rng.random() < 0.25 and kvctl("keyspace", "alter", keyspace, "--cancel"):
        what += ", and that is cancelled"
    return {"what": what, "mend": lambda: None}


def sync(node):
    """A power cut must not undo what was done to the node's folder, but only what the node has not synced."""
    subprocess.run(["sync", "-f", os.path.dirname(node.data_dir)], check=True)


def lose_folder(run, node, node_id):
    run.lost.append(node_id)
    node.kill()
    shutil.rmtree(node.data_dir)
    sync(node)


def wiped(run):
    """A folder is lost. The node comes back as another one, and the operator gives the lost id up; before
    that is through no other folder may be lost."""
    listed = kvctl("node", "list") if repair.has_replaced_lost(run) else None
    if listed is None:
        return None
    node = run.rng.choice(run.nodes)
    if node.is_spared or (node.disk is not None and not node.disk.has_power):
        return None
    lose_folder(run, node, repair.id_of(node, listed))
    return {"what": f"folder lost: {node.name}", "mend": lambda: start(node)}


# ---- Folders that hold less than their node had promised. Its peers make up for that where they are whole, and
# were up when they heard of it (docs/decisions/0006-peers-remember.md).

# What may go back: all, or one of the two stores, which may have a disk each.
STORES = {"folder": "", "log": "log", "data": "data"}


def copy_folder(node, folder, copy):
    """As a machine's snapshot does: of one moment."""
    node.signal(signal.SIGSTOP)
    os.waitid(os.P_PID, node.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
    shutil.copytree(folder, copy)
    node.signal(signal.SIGCONT)


def rolled_back(run):
    """What the node writes from now on it will have forgotten."""
    if not repair.has_all(run):
        return None
    node = run.rng.choice(run.nodes)
    name = run.rng.choice(list(STORES))
    folder = os.path.normpath(os.path.join(node.data_dir, STORES[name]))
    copy = node.data_dir + "-copy"
    copy_folder(node, folder, copy)
    fault = {"what": f"{name} goes back to this moment: {node.name}"}

    def mend():
        node.kill()
        begin = os.path.getsize(node.log_path)
        shutil.rmtree(folder)
        os.rename(copy, folder)
        sync(node)
        start(node)
        repair.await_all(run)
        fault["what"] += f" ({repair.complaints(node, begin)})"
    fault["mend"] = mend
    return fault


def corrupted(run):
    """However the node takes it, it is replaced in the end: its store would fail when it came to rewrite what is
    damaged."""
    listed = kvctl("node", "list") if repair.has_all(run) else None
    if listed is None:
        return None
    node = run.rng.choice(run.nodes)
    node.kill()
    begin = os.path.getsize(node.log_path)
    fault = {"what": f"{damage.harm(node.data_dir, run.rng)}: {node.name}"}
    start(node)

    def mend():
        fault["what"] += f" ({repair.answer_to_damage(node, begin)})"
        lose_folder(run, node, repair.id_of(node, listed))
        start(node)
        repair.await_all(run)
    fault["mend"] = mend
    return fault


# ---- Disks.

def without_power(nodes):
    """The processes first: an fsync under way on a file system that is shut down may end without an error
    (jbd2 forgets the transaction), and what it was for would be acknowledged after the power is gone."""
    for node in nodes:
        node.signal(signal.SIGKILL)
    for node in nodes:
        node.kill()
        node.disk.cut_power()

    def mend():
        for node in nodes:
            node.kill()
            node.disk.unplug()
            node.disk.plug_in()
            start(node)
    return {"what": f"power cut: {names_of(nodes)}", "mend": mend}


def full_disk(run):
    node = run.rng.choice([node for node in run.nodes if node.disk.has_power] or [None])
    if node is None:
        return None
    node.disk.fill()

    def mend():
        node.kill()  # it has refused writes since, until it is restarted with room
        node.disk.make_room()
        start(node)
    return {"what": f"disk full: {node.name}", "mend": mend}


# ---- Others.

def flooded(run):
    node = run.rng.choice(run.nodes)
    idle = flood.hold_connections(f"{node.host}:{node.port}", memory.CONNECTIONS)
    garbage = flood.Garbage(node.host, node.port, run.rng.getrandbits(32))

    def mend():
        garbage.stop()
        flood.end_process(idle)
    return {"what": f"{memory.CONNECTIONS} idle connections, and garbage on others: {node.name}", "mend": mend}


def wait_for(program):
    """Its exit code. A Ctrl-C counts when it has ended: who is stopped in the middle leaves half of what it does."""
    interrupt = None
    while program.poll() is None:
        try:
            program.wait()
        except KeyboardInterrupt as error:
            interrupt = error
        except limits.Overdue:
            os.killpg(program.pid, signal.SIGKILL)  # it must not go on breaking things while they are mended
            program.wait()
            raise
    if interrupt:
        raise interrupt
    return program.returncode


def script(run):
    """A cluster of the user's own: only the user knows how to break it."""
    def call(what):
        with tempfile.TemporaryFile("w+") as said:  # no pipe: who is started by it may keep that open
            code = wait_for(subprocess.Popen([run.options.script, what], stdin=subprocess.DEVNULL, stdout=said,
                                             stderr=subprocess.STDOUT, start_new_session=True))
            said.seek(0)
            text = said.read()
        if code != 0:
            raise SystemExit(f"{run.options.script} {what} ended with {code}: {text}")
        return text
    try:
        said = call("begin").splitlines()
    except BaseException:
        call("end")  # it may have broken something
        raise
    return {"what": said[0] if said else run.options.script, "mend": lambda: call("end")}


NETWORK = frozenset({"iptables"})
DISKS = frozenset({"disks"})
STRACE = frozenset({"strace"})
CLOCKS = frozenset({"clocks"})
ALL = {
    "none": Nemesis("nothing", None),
    "kill": Nemesis("SIGKILL of a minority", lambda run: killed(minority(run))),
    "kill-all": Nemesis("SIGKILL of all nodes at once", lambda run: killed(run.nodes)),
    "kill-leader": Nemesis("SIGKILL of a leader", lambda run: killed([leader_of(run)])),
    "pause": Nemesis("SIGSTOP of a minority, then SIGCONT", lambda run: paused(minority(run))),
    "pause-leader": Nemesis("SIGSTOP of a leader, then SIGCONT", lambda run: paused([leader_of(run)])),
    "restart": Nemesis("one node after the other is stopped cleanly", restart),
    "move": Nemesis("replicas go to other nodes; takes four nodes", move, nodes_min=4),
    "repartition": Nemesis("a keyspace gets another number of partitions", repartitioned, lasts=(1, 3)),
    "wipe": Nemesis("a node's folder is lost", wiped),
    "rollback": Nemesis("a node is started from an old copy of its folder", rolled_back, lasts=(2, 8),
                        undisturbed=True),
    "corrupt": Nemesis("a node's file is damaged while it is down", corrupted, lasts=(3, 10), undisturbed=True),
    "halves": Nemesis("the network falls into two parts", network.halves, NETWORK),
    "isolate": Nemesis("one node is cut off", lambda run: network.alone(run, run.rng.choice(run.nodes)), NETWORK),
    "isolate-leader": Nemesis("a leader is cut off", lambda run: network.alone(run, leader_of(run)), NETWORK),
    "region": Nemesis("one of three regions is cut off; takes six nodes", regions.cut_off, NETWORK,
                      nodes_min=regions.NODES_MIN),
    "bridge": Nemesis("two parts, and a node that sees both", network.bridge, NETWORK),
    "ring": Nemesis("each node sees its neighbours only; takes four nodes", network.ring, NETWORK, nodes_min=4),
    "one-way": Nemesis("a leader hears all, and nobody hears it", network.one_way, NETWORK),
    "lossy": Nemesis("packets between nodes are lost", network.lossy, NETWORK),
    "star": Nemesis("one node sees all others, and these only it; takes four nodes", network.star, NETWORK,
                    nodes_min=4),
    "flap": Nemesis("a cut that comes and goes every few hundred milliseconds", network.flapping, NETWORK),
    "slow": Nemesis("packets between nodes take 50 ± 20 ms more", network.slow, NETWORK | {"nfqueue"}),
    "flood": Nemesis("thousands of connections to a node, silent or with garbage", flooded),
    "overload": Nemesis("another keyspace gets far more writes than the nodes can take", overload.begin,
                        lasts=overload.LASTS_S),
    "power": Nemesis("a minority loses power, and what was not synced", lambda run: without_power(minority(run)),
                     DISKS, (0.1, 1)),
    "power-all": Nemesis("all nodes lose power at once", lambda run: without_power(run.nodes), DISKS, (0.1, 1)),
    "disk-full": Nemesis("a disk has no room left", full_disk, DISKS),
    "slow-sync": Nemesis("each fsync of a node takes long", syscalls.slow_syncs, STRACE),
    "fail-sync": Nemesis("an fsync of a node fails", syscalls.failing_syncs, STRACE),
    "fail-read": Nemesis("a node is started while it cannot read one of its files", syscalls.unreadable, STRACE,
                         lasts=(3, 10), undisturbed=True),
    "memory": Nemesis("a node gets no more memory, and needs some", memory.exhausted),
    "clock-jump": Nemesis("wall clocks jump forth or back, and return", clocks.jumped, CLOCKS),
    "clock-drift": Nemesis("wall clocks run faster or slower, and return", clocks.drifting, CLOCKS),
}
SCRIPT = Nemesis("what --script does", script)
