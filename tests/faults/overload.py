"""The nemesis `overload`: kvbench offers a keyspace of its own far more writes than the nodes can take."""

import json
import os
import subprocess
from typing import Any

import children
from cluster import BIN
from repair import kvctl

KEYSPACE = "overload"
SECONDS = 6
LASTS_S = (SECONDS + 2, SECONDS + 4)
LOAD = ("--target", "quorate", "--operation", "put", "--pipeline", "--keys", "2000", "--value-bytes", "8192",
        "--random-values", "--rate", "20000", "--clients", "2048", "--deadline-ms", "1000", "--warm-up", "0")


def create_keyspace(run: Any) -> bool:
    if kvctl("keyspace", "create", KEYSPACE, "--partitions", "4") is None:
        return False
    run.unchecked.add(KEYSPACE)
    return True


def begin(run: Any) -> dict[str, Any] | None:
    if not create_keyspace(run):
        return None
    load = children.start([os.path.join(BIN, "kvbench"), "run", "--endpoints", run.endpoints, "--keyspace", KEYSPACE,
                           *LOAD, "--seconds", str(SECONDS), "--output", "json"],
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    # It counts only once writes have failed. Otherwise a run would end, and cut its only overload short.
    fault: dict[str, Any] = {"what": "overload by writes of 8 KiB", "is_void": True}

    def mend() -> None:
        load.kill()  # it begins late if a node that it connects to is paused or cut off
        output, errors = load.communicate()
        counts = json.loads(output) if output.endswith("\n") else None
        fault["is_void"] = not (counts and counts["failures"])
        fault["what"] += (f" ({counts['operations']} done, {counts['failures']} not)" if counts
                          else f" ({errors.strip() or 'cut short'})")
    fault["mend"] = mend
    return fault
