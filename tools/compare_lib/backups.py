"""tools/compare --backup: backup beside export, restore beside import, and the pause of writes."""

import collections
import os
import re
import shutil
import subprocess
import sys
import time
import urllib.request

import figures
import growth
import servers
from servers import CompareError

PARTITIONS = (16, 1024)
PAUSE_SECONDS = 10


def _kvctl(nodes: servers.Quorate, *words: str) -> list[str]:
    return [os.path.join(nodes.binaries, "kvctl"), "--endpoints", ",".join(nodes.endpoints), "--timeout", "60s", *words]


def _timed(nodes: servers.Quorate, output: str, *words: str) -> tuple[float, float]:
    """Returns the command's seconds and its peak memory in MiB. Like a backup, its output ends up on the disk."""
    growth.processor_seconds_when_idle(nodes)
    began = time.monotonic()
    with open(output, "wb") as file:
        process = subprocess.Popen(_kvctl(nodes, *words), stdout=file, stderr=subprocess.DEVNULL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        os.fsync(file.fileno())
    if process.returncode != 0:
        raise CompareError(f"kvctl {' '.join(words)} exited with {process.returncode}")
    return time.monotonic() - began, usage.ru_maxrss / 1024


def _copies(nodes: servers.Quorate, folder: str) -> dict[str, tuple[float, float]]:
    file, store, told = (os.path.join(folder, name) for name in ("export", "backups", "told"))
    found = {"export": _timed(nodes, file, "export", "spread", "--no-snapshot"),
             "backup": _timed(nodes, told, "backup", "create", store, "spread")}
    _timed(nodes, told, "keyspace", "create", "copy")
    for name, words in (("import", ("copy", file)), ("restore", (store, "--as", "copy"))):
        found[name] = _timed(nodes, told, name, *words)
        _timed(nodes, told, "keyspace", "drop", "copy", "--yes")
    shutil.rmtree(store)
    print(found, file=sys.stderr)  # a run is long, and may be broken off
    return found


def _pauses(nodes: servers.Quorate) -> tuple[float, float]:
    """Returns the sum of all pauses so far in ms, and their number."""
    pages = "".join(urllib.request.urlopen(f"http://{address}/metrics").read().decode() for address in nodes.http)
    total, count = (sum(map(float, re.findall(rf"^quorate_backup_pause_seconds_{part} (\S+)", pages, re.MULTILINE)))
                    for part in ("sum", "count"))
    return total * 1000, count


def _pause(nodes: servers.Quorate, keyspace: str, folder: str) -> tuple[float, float]:
    """Returns the mean pause of a partition beside one writing client, and that client's median put, in ms."""
    store = os.path.join(folder, keyspace)
    total, count = _pauses(nodes)
    with subprocess.Popen(_kvctl(nodes, "backup", "follow", store, keyspace, "--interval", "2s"),
                          stdout=subprocess.DEVNULL) as follow:
        try:
            puts = servers.kvbench(nodes.binaries, [
                "run", "--operation", "put", "--clients", "1", "--seconds", str(PAUSE_SECONDS), "--target", "quorate",
                "--endpoints", ",".join(nodes.endpoints), "--keyspace", keyspace], growth.STEP_SECONDS_MAX, keyspace)
        finally:
            follow.terminate()
    total_after, count_after = _pauses(nodes)
    if count_after == count:
        raise CompareError(f"no snapshot of {keyspace} was taken")
    return (total_after - total) / (count_after - count), puts["p50_us"] / 1000


def compare(programs: str, gigabytes: float, rounds: int, folder: str) -> str:
    """Tables of medians and ranges; `gigabytes` are the values of one copy."""
    nodes = servers.Quorate(os.path.join(folder, "nodes"), programs)
    told = os.path.join(folder, "told")
    pauses: dict[int, list[tuple[float, float]]] = collections.defaultdict(list)
    try:
        nodes.start()
        _timed(nodes, told, "cluster", "set", "--keep-dropped", "0")
        for partitions in PARTITIONS:
            _timed(nodes, told, "keyspace", "create", f"p{partitions}", "--partitions", str(partitions))
            _timed(nodes, told, "health", "--wait", "60s")
            pauses[partitions] = [_pause(nodes, f"p{partitions}", folder) for _ in range(rounds)]
            _timed(nodes, told, "keyspace", "drop", f"p{partitions}", "--yes")
        growth.work(nodes, int(gigabytes * 1e9 / growth.VALUE_BYTES), "load", "load", "--clients", "640")
        copies = [_copies(nodes, folder) for _ in range(rounds)]
    finally:
        nodes.stop()
    lines = ["| | MB a second | of the older way | ratio | peak MiB of kvctl |", "|---|---:|---:|---:|---:|"]
    for new, old in (("backup", "export"), ("restore", "import")):
        ours, theirs = ([gigabytes * 1000 / each[name][0] for each in copies] for name in (new, old))
        row = figures.row(f"{new} beside {old}", ours, theirs, [a / b for a, b in zip(ours, theirs)])
        lines.append(f"{row} {max(each[new][1] for each in copies):.0f} |")
    lines += ["", "| partitions | mean pause, ms | ÷ median put |", "|---:|---:|---:|"]
    for partitions, measured in pauses.items():
        lines.append(f"| {partitions} | {figures.with_range([pause for pause, _ in measured], 1)} | "
                     f"{figures.with_range([pause / put for pause, put in measured], 1)} |")
    return "\n".join(lines)
