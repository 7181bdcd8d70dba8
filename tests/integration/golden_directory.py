#!/usr/bin/env python3
"""Writes the golden data directory of a release, which golden_directory_test.py opens with today's kvd.

    QUORATE_BIN=RELEASED-PROGRAMS golden_directory.py NEW-FOLDER

tests/formats/README.md describes the content, and how to keep the host's name out of it.
"""

import contextlib
import json
import pathlib
import shutil
import subprocess
import sys
import time
from typing import Any

from cluster import DONE, PATIENCE_S, Cluster

KEYSPACES = {
    "orders": ("--changes", "36500d"),
    "logins": ("--ttl", "30d", "--changes", "36500d"),
    "cache": ("--replication", "quorum"),
    "carts": ("--replication", "quorum", "--conflict", "siblings"),
    "full": (),
    # The primary and the participant of the open transactions.
    "debits": (),
    "credits": (),
}
PARTS = ("flushed", "logged")
ONE_PARTITION = ("--replicas", "1", "--partitions", "1")
# The answers to these commands are recorded. They do not depend on the time.
QUESTIONS = ("scan orders", "scan logins --prefix user/", "scan cache", "scan carts", "scan full", "user list",
             "scan clone", *(f"scan split-{part}" for part in PARTS))
# A quorum keyspace expires by the wall clock, so its ttl must outlast the test.
CACHE_TTL_DAYS = 36_500
SPLIT_KEYS = "abcdef"
ATTEMPTS_MAX = 30


class TooLate(Exception):
    """The node has finished something that the directory must hold unfinished."""


class SecureNode:
    """The only node of a cluster, with TLS. Each run makes new certificates, so none of them ever expires."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.node, = cluster.nodes
        self.certs = f"{cluster.folder}/certs"
        for words in (["ca"], ["node"], ["user", "admin"]):
            made = cluster.kvctl("cert", *words, "--dir", self.certs)
            assert made.code == DONE, made

    def start(self) -> None:
        self.node.start("--tls-ca", f"{self.certs}/ca.crt", "--tls-cert", f"{self.certs}/node.crt",
                        "--tls-key", f"{self.certs}/node.key")

    def start_until_ready(self) -> None:
        self.start()
        self.node.wait_ready()

    def flags(self, identity: tuple[str, ...] | None = None) -> tuple[str, ...]:
        """The default identity is admin's certificate."""
        if identity is None:
            identity = ("--cert", f"{self.certs}/admin.crt", "--key", f"{self.certs}/admin.key")
        return ("--cacert", f"{self.certs}/ca.crt", *identity)

    def kvctl(self, *words: str, identity: tuple[str, ...] | None = None, code: int = DONE) -> list[Any]:
        """Returns the lines of the answer, or the error."""
        result = self.cluster.kvctl(*self.flags(identity), *words, output="jsonl")
        assert result.code == code, f"kvctl {words}: {result}"
        return [json.loads(line) for line in (result.output if code == DONE else result.errors).splitlines()]


def write_part(secure: SecureNode, target: pathlib.Path, part: str) -> None:
    """Writes one of everything, named after `part`."""
    secure.kvctl("user", "create", part, "--save", f"{target}/{part}.token")
    for command in (f"grant {part} read orders", f"grant {part} write cart*",
                    f"quota set {part}-* --operations 5000 --bytes 20MiB --stored 1GiB",
                    f"put orders {part} first", f"del orders {part}", f"put orders {part} second",
                    f"put logins user/{part}/default value", f"put logins user/{part}/never value --ttl never",
                    f"put logins user/{part}/touched value --ttl 1d", f"touch logins user/{part}/touched --ttl 7d",
                    f"put cache {part} value --ttl {CACHE_TTL_DAYS}d",
                    f"put carts {part} apples", f"put carts {part} pears",
                    f"put debits {part} before", f"put credits {part} before"):
        secure.kvctl(*command.split())


def write_hidden(secure: SecureNode, target: pathlib.Path, part: str) -> list[Any]:
    """Repartitions one keyspace, and drops another. Returns what that one held."""
    split, kept = f"split-{part}", f"kept-{part}"
    secure.kvctl("keyspace", "create", split, *ONE_PARTITION, "--changes", "36500d", "--split-above", "8GiB")
    secure.kvctl("watch", split, "--resume-file", f"{target}/{split}.resume", "--until-ready")
    for key in SPLIT_KEYS:
        secure.kvctl("put", split, key, "before")
    secure.kvctl("keyspace", "alter", split, "--partitions", "2", "--wait")
    secure.kvctl("put", split, SPLIT_KEYS[0], "after")
    secure.kvctl("keyspace", "create", kept, *ONE_PARTITION)
    secure.kvctl("put", kept, "key", part)
    records = secure.kvctl("scan", kept)
    secure.kvctl("keyspace", "drop", kept, "--yes")
    return records


def kill_at_commit(secure: SecureNode, part: str) -> None:
    """Kills the node when a transaction's commit is in its log. The resolve follows only after an fsync."""
    steps = pathlib.Path(secure.cluster.folder, "steps.jsonl")
    steps.write_text("".join(json.dumps({"op": "put", "keyspace": name, "key": part, "value": f"{name} of {part}"})
                             + "\n" for name in ("debits", "credits")), encoding="utf-8")
    log = max(pathlib.Path(secure.node.data_dir, "log").glob("*.log"))
    deadline = time.monotonic() + PATIENCE_S
    with subprocess.Popen(secure.cluster.kvctl_command(*secure.flags(), "transact", str(steps)),
                          stdout=subprocess.DEVNULL) as client:
        while f"debits of {part}".encode() not in log.read_bytes() and time.monotonic() < deadline:
            pass
        secure.node.kill()
        client.kill()


def require_open(secure: SecureNode, part: str) -> None:
    """Call it just after a start: a second later, the node finishes the transaction."""
    secure.kvctl("get", "credits", "unlocked")  # the partition has then applied its whole log
    values = [secure.kvctl("get", name, part, "--read", "any")[0]["value"] for name in ("credits", "debits")]
    if values != ["before", f"debits of {part}"]:
        raise TooLate(f"the transaction of {part} is not open: {values}")


def write(secure: SecureNode, target: pathlib.Path) -> None:
    secure.start()
    secure.kvctl("init")
    secure.node.wait_ready()
    secure.kvctl("names", "require")
    secure.kvctl("cluster", "set", "--keep-dropped", "365d")
    for name, policy in KEYSPACES.items():
        secure.kvctl("keyspace", "create", name, *ONE_PARTITION, *policy)
    secure.kvctl("watch", "orders", "--resume-file", f"{target}/orders.resume", "--until-ready")
    secure.kvctl("put", "full", "key", "x" * 100)
    secure.kvctl("quota", "set", "full", "--stored", "64")
    secure.kvctl("put", "credits", "unlocked", "value")
    for value in ("00fe", "00ff"):
        secure.kvctl("--hex", "put", "carts", "ff", value)

    write_part(secure, target, "flushed")
    kept = {"flushed": write_hidden(secure, target, "flushed")}
    secure.kvctl("keyspace", "clone", "orders", "clone")
    secure.kvctl("put", "logins", "brief/flushed", "value", "--ttl", "10s")
    kill_at_commit(secure, "flushed")
    secure.start_until_ready()
    assert secure.node.stop()[0] == 0
    secure.start_until_ready()
    require_open(secure, "flushed")

    write_part(secure, target, "logged")
    kept["logged"] = write_hidden(secure, target, "logged")
    secure.kvctl("backup", "create", f"{target}/backups", "cache")
    secure.kvctl("backup", "create", f"{target}/backups")
    secure.kvctl("put", "logins", "brief/logged", "value", "--ttl", "10s")
    answers = {question: secure.kvctl(*question.split()) for question in QUESTIONS}
    secure.kvctl("watch", "logins", "--resume-file", f"{target}/logins.resume", "--until-ready")
    kill_at_commit(secure, "logged")
    shutil.copytree(secure.node.data_dir, target / "node",
                    ignore=shutil.ignore_patterns("LOCK", "LOG*", "OPTIONS-*", "audit", "data-incoming"))
    secure.start_until_ready()
    require_open(secure, "logged")
    if len(secure.kvctl("scan", "logins", "--prefix", "brief/")) != len(PARTS):
        raise TooLate("the brief keys have expired")
    recorded = {"written_at_s": int(time.time()), "answers": answers, "kept": kept}
    (target / "recorded.json").write_text(json.dumps(recorded, indent=1) + "\n", encoding="utf-8")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    target = pathlib.Path(sys.argv[1])
    for _ in range(ATTEMPTS_MAX):
        target.mkdir()
        try:
            with contextlib.closing(Cluster(nodes=1)) as cluster:
                write(SecureNode(cluster), target)
            return
        except TooLate as late:
            print(late, flush=True)
            shutil.rmtree(target)
    sys.exit("try again on an idle machine, with TMPDIR on a disk whose fsyncs take time")


if __name__ == "__main__":
    main()
