"""Nemeses that strace puts between a node and its kernel: calls that take long, and calls that fail."""

import os
import shutil
import subprocess
from unittest import mock

import children
import damage
import repair
from cluster import PATIENCE_S, wait_until


def can_trace():
    """A container may forbid it."""
    return (shutil.which("strace") is not None and
            subprocess.run(["strace", "-o", "/dev/null", "true"], capture_output=True, check=False).returncode == 0)


def tracer_of(node):
    """0: nobody traces it. A process has one tracer at most."""
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("TracerPid:"))


SYNCS, READS = "fdatasync,fsync", "read,pread64"
# In each thread, and all later ones seem to work: whoever tried again would acknowledge what is not on the disk.
ONE_FAILS = SYNCS, "error=EIO:when=1"


class Tampering:
    """With system calls of one node, from when it is begun in one of two ways, until it is ended."""

    def __init__(self, node, calls, how, *more):
        self.node, self.log = node, node.log_path + ".strace"
        self.command = ["strace", "-f", "-qq", "-o", self.log, "-e", f"trace={calls}", "-e", f"inject={calls}:{how}",
                        *more]

    def attach(self):
        tracer = children.start([*self.command, "-p", str(self.node.process.pid)])
        wait_until(lambda: tracer_of(self.node) or tracer.poll() is not None, PATIENCE_S, f"{self.node.name} is traced")
        self.detach = lambda: (tracer.terminate(), tracer.wait())

    def start_node(self):
        """With -D strace is the child of the node, and the node ours as ever."""
        with mock.patch.object(self.node, "command", return_value=[*self.command, "-D", *self.node.command()]):
            self.node.start()
        self.detach = self.node.kill

    def end(self):
        """How many calls it changed."""
        self.detach()
        with open(self.log, encoding="utf-8", errors="replace") as log:
            return sum(line.endswith(("(INJECTED)\n", "(DELAYED)\n")) for line in log)


def some_untraced(run):
    """None: there is none."""
    free = [node for node in run.nodes if node.process.poll() is None and tracer_of(node) == 0]
    return run.rng.choice(free) if free else None


def slow_syncs(run):
    node = some_untraced(run)
    if node is None:
        return None
    tampering = Tampering(node, SYNCS, "delay_enter=300000")
    tampering.attach()
    fault = {"what": f"each fsync takes 0.3 s more: {node.name}"}

    def mend():
        fault["what"] += f" ({tampering.end()} of them)"
    fault["mend"] = mend
    return fault


def failing_syncs(run):
    node = some_untraced(run)
    if node is None:
        return None
    begin = os.path.getsize(node.log_path)
    tampering = Tampering(node, *ONE_FAILS)
    tampering.attach()
    fault = {"what": f"an fsync fails: {node.name}"}

    def mend():
        fault["what"] += f" ({tampering.end()} did; {repair.complaints(node, begin)})"
        node.kill()  # it has refused writes since
        node.start()
    fault["mend"] = mend
    return fault


def unreadable(run):
    """When it starts, since later it has all in memory. It may rebuild what it cannot read, which takes whole
    peers."""
    if not repair.has_all(run):
        return None
    node = run.rng.choice(run.nodes)
    node.kill()
    begin = os.path.getsize(node.log_path)
    path, _ = damage.choose(node.data_dir, run.rng)
    tampering = Tampering(node, READS, "error=EIO", "-P", path)
    tampering.start_node()
    fault = {"what": f"{os.path.relpath(path, node.data_dir)} cannot be read: {node.name}"}

    def mend():
        answer = repair.answer_to_damage(node, begin)
        fault["what"] += f" ({tampering.end()} times; {answer})"
        node.start()
        repair.await_all(run)
    fault["mend"] = mend
    return fault
