#!/usr/bin/env python3
"""Writes the exports of a release, which import_test.py imports with today's kvctl.

    QUORATE_BIN=RELEASED-PROGRAMS golden_exports.py NEW-FOLDER
"""

import base64
import json
import pathlib
from typing import Any

from cluster import DONE, Cluster
from golden_directory import ONE_PARTITION, LoneNode, in_days, record, run_writer

QUORUM = ("--replication", "quorum")
KEYSPACES = {"plain": (), "expiring": ("--ttl", "30d"), "quorum": QUORUM,
             "siblings": (*QUORUM, "--conflict", "siblings")}
# Each is a value, and unless it is empty also a key. A format must escape them, or could take them for something else.
AWKWARD = (b"", b"\0", b"\xff\xfe", bytes(range(256)), "Jörg 🍐".encode(), b"\xef\xbb\xbfmark", b'a,"b";\\c\t',
           b"one\r\ntwo\nthree\r", b" spaces ", b"=1+1", b"-5", b"@name", b"'quoted", b"'=both", b"007", b"null",
           b'{"key":"x"}', b"AP4=")


def put(lone: LoneNode, keyspace: str, records: dict[bytes, bytes]) -> None:
    lone.kvctl("batch", keyspace, "-", stdin="".join(
        json.dumps({"op": "put", "key_b64": base64.b64encode(key).decode(),
                    "value_b64": base64.b64encode(value).decode()}) + "\n" for key, value in records.items()))


def records_of(lone: LoneNode, keyspace: str) -> list[Any]:
    """An import gives new versions."""
    return [{field: value for field, value in each.items() if field not in ("version", "context")}
            for each in in_days(lone.kvctl("scan", keyspace, "--ttl"))]


def write(cluster: Cluster, target: pathlib.Path) -> None:
    lone = LoneNode(cluster)
    lone.start_and_init()
    for name, policy in KEYSPACES.items():
        lone.kvctl("keyspace", "create", name, *ONE_PARTITION, *policy)
    for name in ("plain", "expiring", "quorum"):
        lone.kvctl("put", name, "week", "value", "--ttl", "7d")
        lone.kvctl("--hex", "put", name, "ff00", "00ff", "--ttl", "36500d")
        lone.kvctl("put", name, "permanent", "value", "--ttl", "never")
        lone.kvctl("put", name, "default", "value")
    put(lone, "plain", {**{key: b"value" for key in AWKWARD if key},
                        **{b"value/%02d" % number: value for number, value in enumerate(AWKWARD)}})
    for value in (b"apples", b"\xff", b"", b"pears"):
        put(lone, "siblings", {b"cart": value, b"\xfe": value})
    recorded = {}
    for name, policy in KEYSPACES.items():
        # A table has no room for siblings.
        files = {form: f"{name}.{form}" for form in (("jsonl",) if name == "siblings" else ("jsonl", "csv"))}
        for form, file in files.items():
            exported = cluster.kvctl("export", name, "--format", form)
            assert exported.code == DONE, exported
            (target / file).write_bytes(exported.bytes)
        recorded[name] = {"policy": policy, "files": list(files.values()), "records": records_of(lone, name)}
    record(target, **recorded)


if __name__ == "__main__":
    run_writer(__doc__, 1, write)
