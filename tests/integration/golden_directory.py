#!/usr/bin/env python3
"""Writes the golden data directory of a release, which golden_directory_test.py opens with today's kvd.

    QUORATE_BIN=RELEASED-PROGRAMS golden_directory.py NEW-FOLDER

tests/formats/README.md describes the content, and how to keep the host's name out of it.
"""

import contextlib
import json
import pathlib
import shutil
import sys
import time
from typing import Any

from cluster import DONE, Cluster

KEYSPACES = {
    "orders": ("--changes", "36500d"),
    "logins": ("--ttl", "30d", "--changes", "36500d"),
    "cache": ("--replication", "quorum"),
    "carts": ("--replication", "quorum", "--conflict", "siblings"),
    "full": (),
}
# The answers to these commands are recorded. They do not depend on the time.
QUESTIONS = ("scan orders", "scan logins --prefix user/", "scan cache", "scan carts", "scan full", "user list")
# A quorum keyspace expires by the wall clock, so its ttl must outlast the test.
CACHE_TTL_DAYS = 36_500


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

    def kvctl(self, *words: str, identity: tuple[str, ...] | None = None, code: int = DONE) -> list[Any]:
        """Returns the lines of the answer, or the error. The default identity is admin's certificate."""
        if identity is None:
            identity = ("--cert", f"{self.certs}/admin.crt", "--key", f"{self.certs}/admin.key")
        result = self.cluster.kvctl("--cacert", f"{self.certs}/ca.crt", *identity, *words, output="jsonl")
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
                    f"put logins brief/{part} value --ttl 5s"):
        secure.kvctl(*command.split())


def write(secure: SecureNode, target: pathlib.Path) -> None:
    secure.start()
    secure.kvctl("init")
    secure.node.wait_ready()
    secure.kvctl("names", "require")
    for name, policy in KEYSPACES.items():
        secure.kvctl("keyspace", "create", name, "--replicas", "1", "--partitions", "1", *policy)
    secure.kvctl("watch", "orders", "--resume-file", f"{target}/orders.resume", "--until-ready")
    secure.kvctl("put", "full", "key", "x" * 100)
    secure.kvctl("quota", "set", "full", "--stored", "64")
    write_part(secure, target, "flushed")
    assert secure.node.stop()[0] == 0
    secure.start()
    secure.node.wait_ready()
    write_part(secure, target, "logged")
    answers = {question: secure.kvctl(*question.split()) for question in QUESTIONS}
    secure.kvctl("watch", "logins", "--resume-file", f"{target}/logins.resume", "--until-ready")
    brief = secure.kvctl("scan", "logins", "--prefix", "brief/")
    secure.node.kill()
    assert len(brief) == 2, "the brief keys have expired already: try again on an idle machine"
    shutil.copytree(secure.node.data_dir, target / "node",
                    ignore=shutil.ignore_patterns("LOCK", "LOG*", "OPTIONS-*", "audit", "data-incoming"))
    recorded = {"written_at_s": int(time.time()), "answers": answers}
    (target / "recorded.json").write_text(json.dumps(recorded, indent=1) + "\n", encoding="utf-8")


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    target = pathlib.Path(sys.argv[1])
    target.mkdir()
    with contextlib.closing(Cluster(nodes=1)) as cluster:
        write(SecureNode(cluster), target)


if __name__ == "__main__":
    main()
