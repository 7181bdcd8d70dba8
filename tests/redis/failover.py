#!/usr/bin/env python3
"""Kills the leader under writes, and counts the acknowledged writes that Quorate and Redis with Sentinel lose.

Each node has a network namespace of its own. QUORATE_BIN names the folder of kvd and kvctl.
Exit codes: 0 done, 1 Quorate lost a write or something failed, 77 cannot run here.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import pathlib
import shutil
import subprocess
import sys
import threading
import time
from typing import NamedTuple

TREE = pathlib.Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(TREE / folder) for folder in ("tests/integration", "tests/faults", "tools/compare_lib")]

import children  # noqa: E402
import cluster  # noqa: E402
import figures  # noqa: E402
import network  # noqa: E402
import outside  # noqa: E402
import redis_server  # noqa: E402
import served  # noqa: E402
import wired  # noqa: E402
from cluster import PATIENCE_S  # noqa: E402
from redis_speed import REDIS_SETTINGS, ask, connect  # noqa: E402

SERIES = ("quorate", "sentinel", "sentinel-wait")
# For how many seconds the leader is cut off from the other nodes before it dies. Clients still reach it.
FAULTS = {"kill": 0, "cut, then kill": 1}
WRITERS, KEYS_OF_A_READ = 16, 500
CALM_SECONDS, TIMEOUT_SECONDS, RECONNECT_SECONDS = 2, 1, 0.02
REDIS_PORT, SENTINEL_PORT = 6379, 26379
# The defaults are 30 s and 3 minutes, which would make Redis's pause far longer.
SENTINEL_SETTINGS = ("sentinel down-after-milliseconds main 1000", "sentinel failover-timeout main 3000")


class Quorate:
    """Three kvd. A client begins at the leader, and takes the next node after a failure."""

    def __init__(self, nodes: cluster.Cluster, cleanup: contextlib.ExitStack) -> None:
        served.start_with_keyspace(nodes)
        for node in nodes.nodes:
            cleanup.callback(node.kill)
        self.leader = served.leader_of(nodes)
        self._addresses = [f"{node.host}:{node.resp_port}"
                           for node in (self.leader, *network.others_of(nodes, self.leader))]

    def address(self, failures: int) -> str:
        return self._addresses[failures % len(self._addresses)]

    def kill_leader(self) -> None:
        self.leader.kill()


class Sentinel:
    """A Redis and a Sentinel on each node. A client asks the next Sentinel for the primary after a failure."""

    def __init__(self, nodes: cluster.Cluster, cleanup: contextlib.ExitStack) -> None:
        self._cleanup = cleanup
        self._processes: dict[cluster.Node, list[subprocess.Popen[bytes]]] = collections.defaultdict(list)
        self._sentinels = [f"{node.host}:{SENTINEL_PORT}" for node in nodes.nodes]
        self.leader = nodes.nodes[0]
        primary = f"{self.leader.host} {REDIS_PORT}"
        for node in nodes.nodes:
            role = [] if node is self.leader else [f"replicaof {primary}"]
            self._start(node, REDIS_PORT, [*REDIS_SETTINGS, *role])
        self._wait_for(b"master_link_status:up", [f"{node.host}:{REDIS_PORT}" for node in nodes.nodes[1:]])
        for node in nodes.nodes:
            self._start(node, SENTINEL_PORT, [f"sentinel monitor main {primary} 2", *SENTINEL_SETTINGS], "--sentinel")
        self._wait_for(b"slaves=2,sentinels=3", self._sentinels)

    @staticmethod
    def _wait_for(text: bytes, addresses: list[str]) -> None:
        cluster.wait_until(lambda: all(text in (ask(each, "INFO") or b"") for each in addresses), PATIENCE_S, text)

    def _start(self, node: wired.WiredNode, port: int, settings: list[str], *flags: str) -> None:
        file = pathlib.Path(node.data_dir, f"{port}.conf")
        file.parent.mkdir(exist_ok=True)
        file.write_text("\n".join([f"bind {node.host}", f"port {port}", "protected-mode no", *settings, ""]))
        with open(node.log_path, "ab") as log:
            process = children.start(node.inside(*redis_server.MEMORY_CAP, "redis-server", str(file), *flags),
                                     cwd=node.data_dir, env=outside.environment(), stdout=log)
        self._cleanup.callback(process.wait)
        self._cleanup.callback(process.kill)
        self._processes[node].append(process)

    def address(self, failures: int) -> str:
        primary = ask(self._sentinels[failures % len(self._sentinels)], "SENTINEL", "get-master-addr-by-name", "main")
        if not primary:
            raise ConnectionError("this Sentinel is down")
        return b":".join(primary).decode()

    def kill_leader(self) -> None:
        for process in self._processes[self.leader]:
            process.kill()
            process.wait()


class Write(NamedTuple):
    """One that was acknowledged."""

    answered: float
    sent: float
    key: str
    address: str


def write(store: Quorate | Sentinel, name: int, waits: bool, done: list[Write], stop: threading.Event) -> None:
    """Sets new keys, one at a time. If it `waits`, a write counts only once WAIT reports a replica."""
    keys = (f"{name}-{number}" for number in itertools.count())
    failures = 0
    while not stop.wait(RECONNECT_SECONDS):
        with contextlib.suppress(OSError), connect(address := store.address(failures), TIMEOUT_SECONDS) as server:
            while not stop.is_set():
                key, sent = next(keys), time.monotonic()
                replies = server.pipeline([("SET", key, key), *([("WAIT", 1, 0)] if waits else [])])
                if replies not in (["OK"], ["OK", 1], ["OK", 2]):
                    break
                done.append(Write(time.monotonic(), sent, key, address))
        failures += 1


def read_back(done: list[Write]) -> list[Write]:
    """Returns those that the server of the last write still has."""
    kept = []
    with connect(done[-1].address) as server:
        for first in range(0, len(done), KEYS_OF_A_READ):
            batch = done[first:first + KEYS_OF_A_READ]
            values = server.call("MGET", *(each.key for each in batch))
            assert isinstance(values, list), values
            kept += [each for each, value in zip(batch, values) if value == each.key.encode()]
    return kept


def longest_gap(writes: list[Write]) -> float:
    return max(later.answered - earlier.answered for earlier, later in itertools.pairwise(sorted(writes)))


def run_once(nodes: cluster.Cluster, series: str, cut_seconds: float) -> tuple[int, int, float]:
    """Returns the acknowledged writes, the lost ones, and the pause."""
    done: list[Write] = []
    stop = threading.Event()
    for node in nodes.nodes:
        shutil.rmtree(node.data_dir, ignore_errors=True)
    with contextlib.ExitStack() as cleanup:
        store: Quorate | Sentinel = Quorate(nodes, cleanup) if series == "quorate" else Sentinel(nodes, cleanup)
        pool = cleanup.enter_context(concurrent.futures.ThreadPoolExecutor(WRITERS))
        cleanup.callback(stop.set)
        writers = [pool.submit(write, store, name, series == "sentinel-wait", done, stop) for name in range(WRITERS)]
        cluster.wait_until(lambda: done, PATIENCE_S, "a first write")
        time.sleep(CALM_SECONDS)
        if cut_seconds:
            cleanup.callback(network.alone(nodes, store.leader)["mend"])
            time.sleep(cut_seconds)
        store.kill_leader()
        killed = time.monotonic()
        cluster.wait_until(lambda: done[-1].sent > killed, PATIENCE_S, "a write after the kill")
        time.sleep(CALM_SECONDS)
        stop.set()
        for writer in writers:
            writer.result()
        kept = read_back(done)
    return len(done), len(done) - len(kept), longest_gap(kept)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="default 5")
    parser.add_argument("--series", nargs="+", choices=SERIES, default=SERIES, help="default all")
    options = parser.parse_args()
    outside.fetch_and_isolate()
    found = collections.defaultdict(list)
    with contextlib.closing(cluster.Cluster()) as nodes:
        wired.connect(nodes)
        try:
            for _, fault, series in itertools.product(range(options.rounds), FAULTS, options.series):
                found[fault, series].append(run_once(nodes, series, FAULTS[fault]))
        except AssertionError:
            nodes.show_logs()
            raise
    print("| fault | store | acknowledged | lost | rounds with a loss | pause, s |\n|---|---|---:|---:|---:|---:|")
    for (fault, series), runs in found.items():
        acknowledged, lost, pauses = zip(*runs)
        print(f"| {fault} | `{series}` | {figures.with_range(acknowledged)} | {figures.with_range(lost)} | "
              f"{len(runs) - lost.count(0)} of {len(runs)} | {figures.with_range(pauses, 2)} |")
    return int(any(lost for fault in FAULTS for _, lost, _ in found[fault, "quorate"]))


if __name__ == "__main__":
    sys.exit(main())
