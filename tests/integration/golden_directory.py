#!/usr/bin/env python3
"""Writes the golden data directory of a release, which golden_directory_test.py opens with today's kvd.

    QUORATE_BIN=RELEASED-PROGRAMS golden_directory.py NEW-FOLDER

tests/formats/README.md describes the content, and how to keep the host's name out of it.
"""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import sys
import tarfile
import time
from collections.abc import Callable
from typing import Any

import golden_redis
from cluster import CONDITION_FALSE, DONE, PATIENCE_S, Cluster, Result, run, wait_until
from golden_redis import CHUNKED_BYTES, DAY_S, abridged, filler
from resp_client import Client

CACHE_BUDGET_BYTES, CACHED_BYTES = 16 << 10, 1000
KEYSPACES = {
    "orders": ("--changes", "36500d"),
    "logins": ("--ttl", "30d", "--changes", "36500d"),
    "cache": ("--replication", "quorum"),
    "carts": ("--replication", "quorum", "--conflict", "siblings"),
    "full": (),
    # The primary and the participant of the open transactions.
    "debits": (),
    "credits": (),
    "large": ("--value-bytes-max", "4MiB"),
    "lru": ("--evict", "lru", "--budget", str(CACHE_BUDGET_BYTES)),
    "lfu": ("--evict", "lfu", "--budget", str(CACHE_BUDGET_BYTES), "--evict-only-ttl"),
    "eu-raft": ("--regions", "eu=1"),
    "eu-quorum": ("--regions", "eu=1", "--replication", "quorum"),
    # A backup that excludes a keyspace has format 2.
    "excluded": (),
}
REDIS_KEYSPACES = {
    "redis": ("--routing", "redis", "--scripts", "on", "--value-bytes-max", "4MiB"),
    "redis-cluster": ("--routing", "redis-cluster", "--partitions", "4"),
    "redis-cache": ("--routing", "redis", "--evict", "lru", "--budget", "1GiB"),
}
CACHES = ("lru", "lfu")
IN_REGION = ("--zone", "eu/a")
PARTS = ("flushed", "logged")
ONE_PARTITION = ("--replicas", "1", "--partitions", "1")
# The answers to these commands are recorded. They do not depend on the time.
QUESTIONS = ("scan orders", "scan logins --prefix user/", "scan cache", "scan carts", "scan full", "user list",
             "scan clone", *(f"scan split-{part}" for part in PARTS),
             "scan large", "scan lru", "scan lfu", "scan eu-raft", "scan eu-quorum")
# A quorum keyspace expires by the wall clock, so its ttl must outlast the test.
CACHE_TTL_DAYS = 36_500
SPLIT_KEYS = "abcdef"
ATTEMPTS_MAX = 30


class TooLate(Exception):
    """The node has finished something that the directory must hold unfinished."""


def answer_of(result: Result, code: int = DONE) -> list[Any]:
    """Returns the JSON lines of kvctl's answer, or of its error. Long values are abridged."""
    assert result.code == code, result
    lines = [json.loads(line) for line in (result.output if code == DONE else result.errors).splitlines()]
    return [{**line, "value": abridged(line["value"])} if isinstance(line.get("value"), str) else line
            for line in lines]


def outcome_of(result: Result) -> list[Any]:
    """The lines of the answer and of the error, without the messages, whose words may change."""
    lines = [json.loads(line) for line in (result.output + result.errors).splitlines()]
    return [{field: value for field, value in line.get("error", line).items() if field != "message"} for line in lines]


def in_days(records: list[Any]) -> list[Any]:
    """Rounds the ttls of a scan, so that they are the same in each run."""
    return [{**{field: value for field, value in each.items() if field != "ttl_ms"},
             "ttl_days": round(each["ttl_ms"] / 1000 / DAY_S) if each.get("ttl_ms") else None} for each in records]


def metric_in(page: str, name: str) -> float:
    """The sum over all its labels."""
    values = [float(line.split()[-1]) for line in page.splitlines() if line.startswith((name + " ", name + "{"))]
    assert values, f"there is no metric {name}"
    return sum(values)


class LoneNode:
    """The only node of a cluster."""

    def __init__(self, cluster: Cluster, *options: str) -> None:
        self.cluster = cluster
        self.node, = cluster.nodes
        self.options = options

    def start(self) -> None:
        self.node.start(*self.options)

    def start_until_ready(self) -> None:
        self.start()
        self.node.wait_ready()

    def start_and_init(self) -> None:
        self.start()
        self.node.wait_up()
        self.kvctl("init")
        self.node.wait_ready()

    def flags(self, identity: tuple[str, ...] | None = None) -> tuple[str, ...]:
        return identity or ()

    def kvctl(self, *words: str, identity: tuple[str, ...] | None = None, code: int = DONE,
              stdin: str = "") -> list[Any]:
        return answer_of(self.cluster.kvctl(*self.flags(identity), *words, output="jsonl", stdin=stdin.encode()), code)

    def cache_sizes(self, name: str) -> dict[str, int]:
        stats, = self.kvctl("keyspace", "stats", name)
        return {field: stats[field] for field in ("keys", "bytes", "budget_bytes", "evictions")}

    def overfill(self, cache: str, prefix: str) -> int:
        """Writes the cache's budget and more, and waits for the evictions. Returns the number of new keys."""
        lines = [json.dumps({"key": f"{prefix}/{number}", "value": filler(prefix, CACHED_BYTES), "ttl": "30d"}) + "\n"
                 for number in range(CACHE_BUDGET_BYTES // CACHED_BYTES + 4)]
        self.kvctl("import", cache, "-", stdin="".join(lines))
        wait_until(lambda: self.cache_sizes(cache)["bytes"] <= CACHE_BUDGET_BYTES, PATIENCE_S, f"{cache} has evicted")
        return len(lines)


class SecureNode(LoneNode):
    """It has TLS and a Redis port. Each run makes new certificates, so none of them ever expires."""

    def __init__(self, cluster: Cluster, *options: str) -> None:
        self.certs = f"{cluster.folder}/certs"
        super().__init__(cluster, "--tls-ca", f"{self.certs}/ca.crt", "--tls-cert", f"{self.certs}/node.crt",
                         "--tls-key", f"{self.certs}/node.key", *options)
        cluster.enable_resp()
        for words in (["ca"], ["node"], ["user", "admin"]):
            made = cluster.kvctl("cert", *words, "--dir", self.certs)
            assert made.code == DONE, made

    def flags(self, identity: tuple[str, ...] | None = None) -> tuple[str, ...]:
        """The default identity is admin's certificate."""
        if identity is None:
            identity = ("--cert", f"{self.certs}/admin.crt", "--key", f"{self.certs}/admin.key")
        return ("--cacert", f"{self.certs}/ca.crt", *identity)

    def admin_context(self) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=f"{self.certs}/ca.crt")
        context.load_cert_chain(f"{self.certs}/admin.crt", f"{self.certs}/admin.key")
        context.check_hostname = False
        return context

    def metric(self, name: str) -> float:
        with contextlib.closing(http.client.HTTPSConnection(self.node.host, self.node.http_port, timeout=PATIENCE_S,
                                                            context=self.admin_context())) as connection:
            connection.request("GET", "/metrics")
            return metric_in(connection.getresponse().read().decode(), name)

    def redis(self, keyspace: str) -> Client:
        client = Client(self.node.resp_port, tls=self.admin_context())
        wait_until(lambda: client.call("AUTH", keyspace, "") == "OK" and isinstance(client.call("DBSIZE"), int),
                   PATIENCE_S, f"{keyspace} is served")
        return client


def pack(archive: pathlib.Path, directories: dict[str, str]) -> None:
    """Saves the data directories of stopped nodes under new names, without what a node does not need to start."""
    def neutral(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
        if pathlib.Path(member.name).name.startswith(("LOCK", "LOG", "OPTIONS-", "audit", "ballast", "data-incoming")):
            return None
        member.uid = member.gid = member.mtime = 0
        member.uname = member.gname = ""
        return member
    with tarfile.open(archive, "w:xz") as tar:
        for name, directory in directories.items():
            tar.add(directory, name, filter=neutral)


def record(target: pathlib.Path, **recorded: Any) -> None:
    (target / "recorded.json").write_text(json.dumps(recorded, indent=1) + "\n", encoding="utf-8")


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
                    f"put debits {part} before", f"put credits {part} before",
                    f"put eu-raft {part} value", f"put eu-quorum {part} value", f"put lfu {part} permanent"):
        secure.kvctl(*command.split())
    secure.kvctl("put", "large", part, "-", stdin=filler(part, CHUNKED_BYTES))
    for name in CACHES:
        secure.overfill(name, part)
    for name in REDIS_KEYSPACES:
        with secure.redis(name) as client:
            golden_redis.fill(client, part, is_whole=name == "redis")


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


def sorted_files(secure: SecureNode) -> set[pathlib.Path]:
    return set(pathlib.Path(secure.node.data_dir, "data").glob("*.sst"))


def write_blob(secure: SecureNode) -> None:
    """Leaves a chunked write that the next start must replay from a blob file.

    Only a full write buffer of the log makes such a file. Writes with a false condition fill that, and not the data's.
    """
    secure.node.kill()
    secure.node.start(*secure.options, "--memory-limit-bytes", "256MiB")  # its write buffers then have 11 MiB
    secure.node.wait_ready()
    secure.kvctl("put", "large", "blob", "-", stdin=filler("blob", CHUNKED_BYTES))
    for _ in range(11):
        secure.kvctl("put", "excluded", "absent", "-", "--if-present", stdin="." * 10**6, code=CONDITION_FALSE)
    wait_until(lambda: secure.metric("quorate_rocksdb_blob_bytes") > 0, PATIENCE_S, "the log has a blob file")
    secure.node.kill()
    secure.start_until_ready()


def write_backups(secure: SecureNode, target: pathlib.Path) -> None:
    secure.kvctl("backup", "create", f"{target}/backups", "cache")
    secure.kvctl("backup", "create", f"{target}/backups", "--exclude", "excluded")
    public_key = run(["age-keygen", "-o", f"{target}/encrypted.key"]).errors.split()[-1]
    secure.kvctl("backup", "create", f"{target}/encrypted", "--encrypt-to", public_key, "--exclude", "redis")


def kill_at_commit(secure: SecureNode, part: str) -> None:
    """Kills the node when a transaction's commit is in its log. The resolve follows only after an fsync."""
    steps = pathlib.Path(secure.cluster.folder, "steps.jsonl")
    steps.write_text("".join(json.dumps({"op": "put", "keyspace": name, "key": part, "value": f"{name} of {part}"})
                             + "\n" for name in ("debits", "credits")), encoding="utf-8")
    path = max(pathlib.Path(secure.node.data_dir, "log").glob("*.log"))
    begin, wanted, deadline = path.stat().st_size, f"debits of {part}".encode(), time.monotonic() + PATIENCE_S
    command = secure.cluster.kvctl_command(*secure.flags(), "transact", str(steps))
    with open(path, "rb") as log, subprocess.Popen(command, stdout=subprocess.DEVNULL) as client:
        while wanted not in os.pread(log.fileno(), 1 << 16, begin) and time.monotonic() < deadline:
            pass
        secure.node.kill()
        client.kill()


def require_open(secure: SecureNode, part: str) -> None:
    """Call it just after a start: a second later, the node finishes the transaction."""
    secure.kvctl("get", "credits", "unlocked")  # the partition has then applied its whole log
    values = [secure.kvctl("get", name, part, "--read", "any")[0]["value"] for name in ("credits", "debits")]
    if values != ["before", f"debits of {part}"]:
        raise TooLate(f"the transaction of {part} is not open: {values}")


def question_redis(secure: SecureNode, name: str) -> dict[str, dict[str, str]]:
    """This writes, so call it when the directory is saved."""
    with secure.redis(name) as client:
        return {stage: golden_redis.ask(client, commands)
                for stage, commands in golden_redis.questions(client, is_whole=name == "redis").items()}


def write(cluster: Cluster, target: pathlib.Path) -> None:
    secure = SecureNode(cluster, *IN_REGION)
    secure.start_and_init()
    secure.kvctl("names", "require")
    secure.kvctl("cluster", "set", "--keep-dropped", "365d")
    for name, policy in KEYSPACES.items():
        secure.kvctl("keyspace", "create", name, *ONE_PARTITION, *policy)
    for name, policy in REDIS_KEYSPACES.items():
        secure.kvctl("keyspace", "create", name, "--replicas", "1", *policy)
    secure.kvctl("watch", "orders", "--resume-file", f"{target}/orders.resume", "--until-ready")
    secure.kvctl("put", "full", "key", "x" * 100)
    secure.kvctl("quota", "set", "full", "--stored", "64")
    secure.kvctl("put", "credits", "unlocked", "value")
    for value in ("00fe", "00ff"):
        secure.kvctl("--hex", "put", "carts", "ff", value)

    write_part(secure, target, "flushed")
    kept = {"flushed": write_hidden(secure, target, "flushed")}
    secure.kvctl("keyspace", "clone", "orders", "clone")
    secure.kvctl("put", "logins", "brief/flushed", "value", "--ttl", "90s")  # it must outlast all that follows
    kill_at_commit(secure, "flushed")
    secure.start_until_ready()
    assert secure.node.stop()[0] == 0
    secure.start_until_ready()
    require_open(secure, "flushed")

    flushed = sorted_files(secure)
    write_blob(secure)
    write_part(secure, target, "logged")
    kept["logged"] = write_hidden(secure, target, "logged")
    write_backups(secure, target)
    answers = {question: secure.kvctl(*question.split()) for question in QUESTIONS}
    policies = secure.kvctl("keyspace", "list")
    caches = {name: secure.cache_sizes(name) for name in (*CACHES, "redis-cache")}
    # The test waits for both brief keys to expire, in this order.
    for brief in secure.kvctl("scan", "logins", "--prefix", "brief/", "--ttl"):
        time.sleep(max(0, brief["ttl_ms"] / 1000 - 9))
    secure.kvctl("put", "logins", "brief/logged", "value", "--ttl", "10s")
    secure.kvctl("watch", "logins", "--resume-file", f"{target}/logins.resume", "--until-ready")
    kill_at_commit(secure, "logged")
    if sorted_files(secure) != flushed:
        raise TooLate("the data store has flushed what should be only in the log")
    pack(target / "node.tar.xz", {"node": secure.node.data_dir})
    secure.start_until_ready()
    require_open(secure, "logged")
    if len(secure.kvctl("scan", "logins", "--prefix", "brief/")) != len(PARTS):
        raise TooLate("the brief keys have expired")
    record(target, written_at_s=int(time.time()), answers=answers, kept=kept, policies=policies, caches=caches,
           redis={name: question_redis(secure, name) for name in REDIS_KEYSPACES})


def run_writer(usage: str | None, nodes: int, write_into: Callable[[Cluster, pathlib.Path], None]) -> None:
    """Makes the folder that the command line names, and has it filled with the help of a new cluster."""
    if len(sys.argv) != 2:
        sys.exit(usage)
    target = pathlib.Path(sys.argv[1])
    for _ in range(ATTEMPTS_MAX):
        target.mkdir()
        try:
            with contextlib.closing(Cluster(nodes)) as cluster:
                write_into(cluster, target)
            return
        except TooLate as late:
            print(late, flush=True)
            shutil.rmtree(target)
    sys.exit("try again on an idle machine, with TMPDIR on a disk whose fsyncs take time")


if __name__ == "__main__":
    run_writer(__doc__, 1, write)
