"""tools/compare --growth: the same work on two clusters, one with ten times the data, by few clients and ten times as
many."""

import collections
import os
import sys
import time

import figures
import servers
from servers import CompareError

VALUE_BYTES = 1000
CLIENTS = (64, 640)
STEP_SECONDS_MAX = 3600
# Three idle nodes take a fiftieth of a processor.
IDLE_SHARE = 0.15


def processor_seconds_when_idle(nodes: servers.Quorate) -> float:
    """Compactions belong to the work that caused them, and must not weigh on the next."""
    used = nodes.processor_seconds()
    for _ in range(STEP_SECONDS_MAX):
        time.sleep(1)
        before, used = used, nodes.processor_seconds()
        if used - before < IDLE_SHARE and not nodes.is_compacting():  # one that waits for the disk looks idle
            return used
    raise CompareError("the nodes never became idle")


def work(nodes: servers.Quorate, keys: int, name: str, *words: str) -> dict[str, float]:
    used = nodes.processor_seconds()
    done = servers.kvbench(nodes.binaries, [
        *words, "--target", "quorate", "--endpoints", ",".join(nodes.endpoints), "--keyspace", "spread", "--pipeline",
        "--keys", str(keys), "--value-bytes", str(VALUE_BYTES), "--random-values",
    ], STEP_SECONDS_MAX, f"with {keys} keys")
    used = processor_seconds_when_idle(nodes) - used
    return {f"{name}: a second": done["operations"] / done["seconds"],
            f"{name}: p99 ms": done["p99_us"] / 1000,
            f"{name}: server CPU µs": used / done["operations"] * 1e6}


def peak_mebibytes(pid: int) -> float:
    with open(f"/proc/{pid}/status", encoding="utf-8") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmHWM:")) / 1024


def _round(nodes: servers.Quorate, keys: int, seconds: float, seed: int) -> dict[str, float]:
    found: dict[str, float] = {}
    for operation in ("get", "put"):
        for clients in CLIENTS:
            found |= work(nodes, keys, f"{operation}, {clients} clients", "run", "--operation", operation, "--clients",
                          str(clients), "--seconds", str(seconds), "--warm-up", "0", "--seed", str(seed + clients))
    found["peak memory of a node, MiB"] = max(map(peak_mebibytes, nodes.pids))
    found["from SIGKILL of all to healthy, ms"] = nodes.kill_and_restart() * 1000
    processor_seconds_when_idle(nodes)
    return found


def compare(programs: str, gigabytes: float, rounds: int, seconds: float, folder: str) -> str:
    """A table of medians and ranges; `gigabytes` are the larger cluster's values, over all its nodes."""
    most = int(gigabytes * 1e9 / servers.NODES / VALUE_BYTES)
    clusters = {keys: servers.Quorate(os.path.join(folder, str(keys)), programs) for keys in (most // 10, most)}
    found: dict[str, dict[int, list[float]]] = collections.defaultdict(lambda: {keys: [] for keys in clusters})

    def note(keys: int, measured: dict[str, float]) -> None:
        for name, value in measured.items():
            found[name][keys].append(value)
            print(f"{keys} keys: {name}: {value:.0f}", file=sys.stderr)  # a run is long, and may be broken off
    try:
        for keys, nodes in clusters.items():
            nodes.start()
            note(keys, work(nodes, keys, "load", "load", "--clients", str(max(CLIENTS))))
        for number in range(rounds):
            for keys, nodes in clusters.items():
                note(keys, _round(nodes, keys, seconds, number))
    finally:
        for nodes in clusters.values():
            nodes.stop()
    lines = [f"| | {gigabytes / 10:g} GB | {gigabytes:g} GB | ratio |", "|---|---:|---:|---:|"]
    for name, sizes in found.items():
        small, large = sizes.values()
        lines.append(figures.row(name, small, large, [more / less for less, more in zip(small, large)]))
    return "\n".join(lines)
