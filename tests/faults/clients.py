"""The clients of a run. Those of one keyspace are several programs: one outside of the cluster, and one beside each
node, in its network, which is cut off with it."""

import contextlib
import dataclasses
import json
import os
import signal
import subprocess

import children
from cluster import BIN, PATIENCE_S, wait_until

WRONG = 1  # exit code of history_load
# No operation of theirs takes so long, and they begin no more.
WRITTEN_S = 20


@dataclasses.dataclass
class Part:
    """A keyspace, and how it is used."""
    kind: str  # workload of history_load
    policies: tuple = ((),)  # words of kvctl keyspace create; one of them is drawn
    label: str = ""  # where there are several parts


@dataclasses.dataclass
class Workload:
    about: str
    parts: tuple

    @property
    def uses_redis(self) -> bool:
        return any(part.kind == "redis" for part in self.parts)

    def users(self):
        """Of the program outside of the cluster."""
        return 6 if len(self.parts) == 1 else 2 if len(self.parts) <= 4 else 1


QUORUM = ("--replication", "quorum")
SLOPPY = (*QUORUM, "--on-partition", "sloppy")
REDIS = ("--routing", "redis-cluster", "--scripts", "on")
ONE = ("--read", "one")


def quorums(*sizes):
    return tuple((*QUORUM, "--atomic", "--read", read, "--write", write) for read, write in sizes)


WORKLOADS = {
    "register": Workload("reads, writes, deletes, compare-and-set and counters on few hot keys",
                         (Part("register", ((), ("--lease", "on"))),)),
    "append": Workload("lists, read and appended to by atomic batches", (Part("append"),)),
    "set": Workload("elements added, and all of them looked at", (Part("set"),)),
    "bank": Workload("money moved between accounts, of which the sum never changes", (Part("bank"),)),
    "append-across": Workload("lists in different partitions, used by transactions, single gets, scans and watches",
                              (Part("append-across"),)),
    "bank-across": Workload("accounts in different partitions, read and changed by transactions", (Part("bank-across"),)),
    "session": Workload("sessions that read through any replica, and reads that may be old, but not older than they say",
                        (Part("session", ((), ("--read", "any"), ("--read", "bounded"), ("--lease", "on"))),)),
    "quorum": Workload("reads, writes and deletes in a leaderless keyspace with atomic keys, whatever R and W",
                       (Part("quorum", quorums(("quorum", "quorum"), ("one", "all"), ("2", "all"), ("all", "2"))),)),
    "latest": Workload("the same without atomic keys: of concurrent values the latest stays",
                       (Part("latest", ((*QUORUM, "--no-atomic"), (*QUORUM, *ONE), SLOPPY, (*SLOPPY, *ONE))),)),
    "siblings": Workload("the same where all concurrent values stay, until somebody replaces them",
                         (Part("siblings", tuple((*words, "--conflict", "siblings") for words in (QUORUM, SLOPPY))),)),
    "pacelc": Workload("four keyspaces at once, one of each PACELC class", (
        Part("register", label="PC/EC"), Part("session", (("--read", "any"),), "PC/EL"),
        Part("latest", (SLOPPY,), "PA/EC"), Part("latest", ((*SLOPPY, *ONE),), "PA/EL"))),
    "redis": Workload("Redis pipelines, transactions and scripts, on few keys with short ttls",
                      (Part("redis", (REDIS, (*REDIS, "--lease", "on"))),)),
}


class Clients:

    def __init__(self, run, part, keyspace):
        self.run, self.part, self.keyspace = run, part, keyspace
        self.path = run.path(f"{keyspace}.jsonl")
        self.guests = []  # (program, its file)
        self.first = None

    def start(self, nodes, guest_programs=BIN):
        guest_paths = [f"{self.path}.{node.name}" for node in nodes]
        self.first = self.program((), BIN, self.path, "--users", str(self.run.workload.users()),
                                  *(word for path in guest_paths for word in ("--with", path)))
        # The accounts of a bank are there then.
        if self.first.stdout.readline() != b"ready\n":
            raise SystemExit(f"no clients: {self.first.communicate()[1].decode()}")
        for number, (node, path) in enumerate(zip(nodes, guest_paths), 1):
            self.guests.append((self.program(node.inside(), guest_programs, path, "--users", "1",
                                             "--guest", f"{number}:{node.name}"), path))

    def program(self, inside, programs, path, *more):
        if self.part.kind == "redis":
            more += ("--resp", ",".join(self.run.redis_endpoints))
        return children.start(
            [*inside, os.path.join(programs, "history_load"), self.run.endpoints, self.keyspace, path,
             str(self.run.options.seed), "--workload", self.part.kind, *more],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def have_ended(self):
        return any(each.poll() is not None for each in (self.first, *(program for program, _ in self.guests)))

    def finish(self):
        """(exit code, counts, what is wrong) of what all of them saw."""
        codes, wrong = [], []
        for program in [*(program for program, _ in self.guests), self.first]:  # which reads what the others wrote
            program.send_signal(signal.SIGINT)
            try:
                output, errors = program.communicate(timeout=PATIENCE_S)
            except subprocess.TimeoutExpired as late:
                raise AssertionError(f"clients of {self.keyspace} have not ended {PATIENCE_S} s later") from late
            codes.append(program.returncode)
            wrong += errors.decode().splitlines()
        for _, path in self.guests:
            with contextlib.suppress(FileNotFoundError):
                os.remove(path)
        return WRONG if WRONG in codes else max(codes, key=abs), json.loads(output or "{}"), wrong

    def end(self):
        """Whoever still runs will not be waited for, but for what it saw until now."""
        programs = [*((program, path) for program, path in self.guests), (self.first, self.path)]
        for program, path in programs:  # the first one reads what the others wrote
            if program is None or program.poll() is not None:
                continue
            program.send_signal(signal.SIGINT)
            with contextlib.suppress(AssertionError):
                wait_until(lambda: os.path.exists(path), WRITTEN_S, f"{path} is written")
            program.kill()
