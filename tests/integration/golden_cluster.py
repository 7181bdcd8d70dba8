#!/usr/bin/env python3
"""Writes a stopped cluster of a release, in which one of three nodes lags. golden_cluster_test.py starts it.

    QUORATE_BIN=RELEASED-PROGRAMS golden_cluster.py NEW-FOLDER

The other two nodes hold what the release made of each log entry. Today's kvd must make the same of it on the third.
tests/formats/README.md describes the content, and how to keep the host's name out of it.
"""

import json
import os
import pathlib
import shutil
import time
from typing import Any

from cluster import CONDITION_FALSE, DONE, PATIENCE_S, REFUSED, Cluster, wait_until
from golden_directory import answer_of, in_days, outcome_of, pack, record, run_writer

LAGGING_ID = 3
KEYSPACES = {
    "orders": ("--partitions", "2"),
    "logins": ("--partitions", "1", "--ttl", "30d", "--changes", "36500d"),
    "flood": ("--partitions", "1"),
    "debits": ("--partitions", "1"),
    "credits": ("--partitions", "1"),
    "dropped": ("--partitions", "1"),  # and then created again
}
SLOPPY = ("--partitions", "4", "--replication", "quorum", "--on-partition", "sloppy", "--conflict", "siblings")
# More than one command removes (ExpiryIndex::kRowsMax), so the rest is first hidden.
FLOOD_KEYS = 1024
WATCHED = "logins"


def wait_for_equal_replicas(cluster: Cluster, keyspace: str) -> None:
    def are_equal() -> bool:
        listed = cluster.kvctl_again("partition", "list", keyspace, "--checksum")
        assert listed.code == DONE, listed
        partitions = [each["replicas"] for each in listed.json()["partitions"]]
        assert not any(each["fault"] for replicas in partitions for each in replicas), listed
        sums = [{each["checksum"] for each in replicas} for replicas in partitions]
        return all(len(each) == 1 and None not in each for each in sums)
    wait_until(are_equal, PATIENCE_S, f"the replicas of {keyspace} are equal")


def lines_of(*steps: dict[str, Any]) -> str:
    return "".join(json.dumps(step) + "\n" for step in steps)


def changes_of(cluster: Cluster, golden: pathlib.Path) -> list[Any]:
    """What a watch shows, from the resume file in `golden` to the key `last`."""
    resume_file = shutil.copy(golden / f"{WATCHED}.resume", cluster.folder)
    changes: list[Any] = []
    while not changes or changes[-1][1] != "last":
        events = answer_of(cluster.kvctl("watch", WATCHED, "--resume-file", resume_file, "--fail-on-gap",
                                         "--count", "1", output="jsonl"))
        changes += [[event.get(field) for field in ("kind", "key", "value", "version")] for event in events]
    return changes


class Writer:

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.requests: list[dict[str, Any]] = []  # the writes that may be repeated, and the answers to their retries

    def ask(self, command: str, code: int = DONE, stdin: str = "") -> list[Any]:
        return answer_of(self.cluster.kvctl(*command.split(), output="jsonl", stdin=stdin.encode()), code)

    def twice(self, command: str, *steps: dict[str, Any], code: int = DONE) -> None:
        """Sends a write, and then its retry."""
        command += f" --request-id {os.urandom(16).hex()}-1-{time.time_ns() // 1000}"
        for _ in range(2):
            result = self.cluster.kvctl(*command.split(), output="jsonl", stdin=lines_of(*steps).encode())
            assert result.code == code, f"{command}: {result}"
        self.requests.append({"command": command, "stdin": lines_of(*steps), "code": code,
                              "answer": outcome_of(result)})

    def wait_gone(self, keyspace: str, prefix: str) -> None:
        wait_until(lambda: not self.ask(f"scan {keyspace} --prefix {prefix}"), PATIENCE_S, f"{prefix} has expired")

    def conditions(self) -> None:
        version = self.ask("get orders old")[0]["version"]
        self.twice(f"put orders old swapped --if-version {version}")
        self.twice(f"put orders old lost --if-version {version}", code=CONDITION_FALSE)
        self.twice("put orders old lost --if-absent", code=CONDITION_FALSE)
        self.twice("put orders old compared --if-value swapped")
        self.twice("put orders absent lost --if-present", code=CONDITION_FALSE)
        self.twice("del orders doomed --if-value before")
        self.twice("incr orders count --by 5")
        self.twice(f"incr orders count --by {2**63 - 1}", code=REFUSED)
        self.twice("incr orders old", code=REFUSED)
        for code in (DONE, CONDITION_FALSE):
            self.twice("batch orders - --atomic", {"op": "check", "key": "{cart}/closed", "if_absent": True},
                       {"op": "get", "key": "{cart}/items"}, {"op": "increment", "key": "{cart}/items", "delta": 2},
                       code=code)
            self.ask("put orders {cart}/closed yes")

    def expiry(self) -> None:
        for command in ("put logins default value", "put logins never value --ttl never",
                        "touch logins old --ttl 7d", "touch logins doomed --ttl 1ms",
                        "put logins brief/lock first --ttl 300ms", "put logins brief/count 41 --ttl 300ms",
                        "put logins renewed first --ttl 300ms", "put logins renewed second --ttl 2d",
                        "put logins count 1 --ttl 3d", "incr logins count"):
            self.twice(command)
        self.wait_gone("logins", "brief/")
        self.twice("put logins brief/lock second --if-absent")
        self.twice("incr logins brief/count")
        self.twice("put logins doomed lost --if-present", code=CONDITION_FALSE)
        self.ask("batch flood - --atomic", stdin=lines_of(*(
            {"op": "put", "key": f"{{all}}{number:04}", "value": "7", "ttl": "300ms"} for number in range(FLOOD_KEYS))))
        self.wait_gone("flood", "{all}")
        self.twice(f"incr flood {{all}}{FLOOD_KEYS - 1}")

    def transactions(self) -> None:
        for code in (DONE, CONDITION_FALSE):
            self.twice("transact -", {"op": "increment", "keyspace": "debits", "key": "anna", "delta": -30},
                       {"op": "increment", "keyspace": "credits", "key": "ben", "delta": 30},
                       {"op": "get", "keyspace": "orders", "key": "count"},
                       {"op": "put", "keyspace": "logins", "key": "receipt", "value": "30", "if_absent": True},
                       code=code)
        self.twice("transact -", {"op": "del", "keyspace": "credits", "key": "doomed"},
                   {"op": "put", "keyspace": "debits", "key": "hold", "value": "5", "ttl": "5d"},
                   {"op": "touch", "keyspace": "logins", "key": "default", "ttl": "9d"})

    def cluster_changes(self) -> None:
        for command in ("keyspace create later --partitions 1", "put later key value",
                        "keyspace alter orders --value-bytes-max 4096", "cluster set --keep-dropped 365d",
                        "keyspace drop debits --yes", "keyspace undrop debits", "keyspace drop dropped --yes",
                        "keyspace create dropped --partitions 2", "put dropped new value",
                        "quota set orders --operations 5000"):
            self.ask(command)


def start(cluster: Cluster) -> None:
    """Each node's id becomes its place in the list."""
    for number, node in enumerate(cluster.nodes, 1):
        # Today's nodes first try the stored addresses, where no other test may be listening.
        node.host = f"127.30.0.{number}"
        node.join = [cluster.nodes[0].peer_address] if number > 1 else []
        node.start()
        node.wait_up()
        if number == 1:
            answer_of(cluster.kvctl("init", output="jsonl"))
        node.wait_ready()
    wait_until(lambda: len(cluster.status()["meta_nodes"]) == len(cluster.nodes), PATIENCE_S, "all nodes vote")


def write(cluster: Cluster, target: pathlib.Path) -> None:
    start(cluster)
    writer = Writer(cluster)
    for name, policy in KEYSPACES.items():
        cluster.create_keyspace(name, *policy)
        for key in ("old", "doomed"):
            writer.ask(f"put {name} {key} before")
        wait_for_equal_replicas(cluster, name)
    cluster.create_keyspace("carts", *SLOPPY, replicas=2)
    writer.ask(f"watch {WATCHED} --resume-file {target}/{WATCHED}.resume --until-ready")

    cluster.nodes[LAGGING_ID - 1].kill()
    writer.conditions()
    writer.expiry()
    writer.transactions()
    writer.cluster_changes()
    for number in range(8):
        writer.ask(f"put carts {number} apples")
    wait_until(lambda: any(node["hints"] for node in cluster.status()["nodes"]), PATIENCE_S, "there are hints")

    writer.ask(f"put {WATCHED} last value")
    record(target, requests=writer.requests, changes=changes_of(cluster, target),
           raft={name: in_days(writer.ask(f"scan {name} --ttl")) for name in (*KEYSPACES, "later")},
           answers={question: writer.ask(question) for question in ("scan carts", "keyspace list")})
    for node in cluster.nodes[:LAGGING_ID - 1]:
        assert node.stop()[0] == 0
    pack(target / "nodes.tar.xz", {node.name: node.data_dir for node in cluster.nodes})


if __name__ == "__main__":
    run_writer(__doc__, 3, write)
