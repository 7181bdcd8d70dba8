"""tools/compare --redis-collections: small and large collections, and BullMQ, on the stores of --redis."""

import collections
import concurrent.futures
import functools
import itertools
import os
import subprocess
import sys
import time
from collections.abc import Callable

import redis_server
import redis_speed
from servers import CompareError

CLIENTS = 64
SIZES, QUICK_SIZES = (1000, 1_000_000), (100, 2000)
FILL_BATCH = 2000
ATTEMPTS_MAX = 10
# redis-benchmark replaces each with a new number of twelve digits, below the collection's size.
RANDOM = "__rand_int__"
# The commands that run at the same time. They keep the size, and nearly every write changes something.
WORKLOADS = {
    "LPUSH with BRPOP": ("LPUSH list:{size} {value}", "BRPOP list:{size} 5"),
    "HSET": ("HSET hash:{size} {random} {value}",),
    "ZADD": ("ZADD zset:{size} {random} {random}",),
    "ZRANK": ("ZRANK zset:{size} {random}",),
    "XADD": ("XADD stream:{size} MAXLEN {size} * field {value}",),
}
NODE_MODULES = os.path.abspath(os.path.join("build", "redis-check", "node", "node_modules"))


def _fill(address: str, size: int) -> None:
    value = b"x" * redis_speed.VALUE_BYTES
    with redis_speed.connect(address) as client:
        for first in range(0, size, FILL_BATCH):
            names = [b"%012d" % i for i in range(first, min(first + FILL_BATCH, size))]
            replies = [
                client.call("LPUSH", f"list:{size}", *[value] * len(names)),
                client.call("HSET", f"hash:{size}", *(word for name in names for word in (name, value))),
                client.call("ZADD", f"zset:{size}", *(word for name in names for word in (name, name))),
                # Without MULTI, Kvrocks would sync each entry.
                client.pipeline([["MULTI"], *[("XADD", f"stream:{size}", "*", "field", value)] * len(names),
                                 ["EXEC"]])[-1]]
            total = first + len(names)
            if replies[:3] != [total, len(names), len(names)] or client.call("XLEN", f"stream:{size}") != total:
                raise CompareError(f"filling {address}: {str(replies)[:300]}")


def _rate(benchmark: str, address: str, workload: str, size: int, requests: int) -> float:
    """Returns the rate of the workload's slowest command."""
    def run(command: str) -> float:
        words = command.format(size=size, random=RANDOM, value=RANDOM.ljust(redis_speed.VALUE_BYTES, "x")).split()
        return redis_server.figures_in(redis_speed.output_of(
            benchmark, "-u", f"redis://{address}", "-c", CLIENTS // len(WORKLOADS[workload]), "-n", requests,
            "-r", size, "--csv", *words))["rate"]
    pool = concurrent.futures.ThreadPoolExecutor()
    try:
        return min(pool.map(run, WORKLOADS[workload]))
    finally:
        pool.shutdown(wait=False)  # if the pushes have failed, the pops end only with the server


def timed_rate(run: Callable[[int], float], earlier: list[float], seconds: float) -> float:
    """Lengthens a run until it takes half of the time. It starts small, as one ZRANK may read a million members."""
    requests = max(16, round(max(earlier, default=0) * seconds))
    for _ in range(ATTEMPTS_MAX):
        rate = run(requests)
        if requests / rate >= seconds / 2:
            break
        requests = round(min(32 * requests, rate * seconds))
    return rate


def _job_rate(name: str, address: str, seconds: float) -> float:
    """Returns 0 if the store cannot run BullMQ."""
    done = subprocess.run(["node", os.path.join(os.path.dirname(__file__), "bullmq_load.js"), *address.split(":"),
                           str(CLIENTS), str(seconds)], env={**os.environ, "NODE_PATH": NODE_MODULES},
                          capture_output=True, text=True, timeout=120 + 2 * seconds, check=False)
    if done.returncode != 0:
        print(f"compare: BullMQ fails on {name}: {done.stderr.strip()[-300:]}", file=sys.stderr)
        return 0
    return float(done.stdout.split()[-1])


def _row(workload: str, size: int) -> str:
    return f"{workload} | {size:,}"


def growth_table(rates: redis_speed.Rates, names: list[str], sizes: tuple[int, int]) -> str:
    """Returns how many times as much a command costs in the large collection."""
    return redis_speed.table(["cost of", "elements", *names], {
        f"{workload} | {sizes[1]:,} ÷ {sizes[0]:,}":
            [redis_speed.ratio(*(rates[_row(workload, size)][name] for size in sizes)) for name in names]
        for workload in WORKLOADS})


def compare(programs: str, rounds: int, seconds: float, quick: bool, folder: str) -> str:
    if not os.path.isdir(os.path.join(NODE_MODULES, "bullmq")):
        raise CompareError("--redis-collections needs the BullMQ that `tools/check redis` fetches")
    sizes = QUICK_SIZES if quick else SIZES
    rates: redis_speed.Rates = collections.defaultdict(lambda: collections.defaultdict(list))

    def fill(address: str) -> None:
        began = time.monotonic()
        for size in sizes:
            _fill(address, size)
        print(f"compare: filled a store in {time.monotonic() - began:.0f} s", file=sys.stderr)

    with redis_speed.Stores(programs, folder) as stores:
        stores.start(fill)
        for number in range(rounds):
            for workload, size in itertools.product(WORKLOADS, sizes):
                for name, address in stores.in_turn(number):
                    found = rates[_row(workload, size)][name]
                    found.append(timed_rate(functools.partial(_rate, stores.benchmark, address, workload, size),
                                            found, seconds))
            for name, address in stores.in_turn(number):
                rates["BullMQ's jobs | –"][name].append(_job_rate(name, address, 2 * seconds))
    growth = growth_table(rates, ["leader", "follower", *stores.peers], sizes)
    return f"{stores.report(rates, rounds, seconds, 'elements')}\n\n{growth}"
