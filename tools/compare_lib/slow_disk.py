"""tools/compare --slow-disk: one node with data ten times its cache, on a disk that takes 1 ms for a read and serves
many at once. RocksDB's db_bench reads as much data on the same disk."""

import collections
import concurrent.futures
import os
import pathlib
import re
import statistics
import subprocess

import figures
import servers

CACHE_BYTES = 8 << 20
VALUE_BYTES = 1000
KEYS = 10 * CACHE_BYTES // VALUE_BYTES
# A counter takes about 50 bytes of a block.
COUNTERS = 10 * CACHE_BYTES // 50
CLIENTS = (1, 4, 16, 64)
# The name of a row, its keyspace and its operation.
WRITES = (("quorum put", "quorum", "put"), ("conditional put", "raft", "conditional-put"),
          ("increment", "counters", "increment"))
# These stand for the node's own settings.
DB_BENCH_OPTIONS = (f"--num={KEYS}", f"--value_size={VALUE_BYTES}", f"--cache_size={CACHE_BYTES}", "--bloom_bits=10",
                    "--compression_type=lz4", "--cache_index_and_filter_blocks", "--partition_index_and_filters",
                    "--pin_l0_filter_and_index_blocks_in_cache", "--pin_top_level_index_and_filter")

# The figure of each round, by a row's name and its clients.
Figures = dict[tuple[str, int], list[float]]


def rate_in(output: str) -> float:
    """Of db_bench."""
    found = re.search(r"micros/op (\d+) ops/sec", output)
    if not found:
        raise servers.CompareError(f"db_bench printed no rate: {output[-300:]!r}")
    return float(found[1])


def _db_bench(program: str, folder: str, variables: dict[str, str], *words: str) -> float:
    done = subprocess.run([program, f"--db={folder}/db_bench", *DB_BENCH_OPTIONS, *words], text=True, check=False,
                          env={**os.environ, **variables}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return rate_in(done.stdout)


def _round(node: servers.OneNode, seconds: float, seed: int, found: Figures) -> None:
    def run(keyspace: str, operation: str, clients: int, *more: object) -> dict[str, float]:
        keys = {"counters": COUNTERS, "small": 10}.get(keyspace, KEYS)
        return node.bench("run", keyspace, "--operation", operation, "--clients", clients, "--keys", keys, "--seed",
                          seed + clients, "--value-bytes", VALUE_BYTES, "--warm-up", seconds / 4, *more)
    timed = ("--seconds", seconds)
    for name, keyspace, counts in (("get", "raft", CLIENTS), ("quorum get", "quorum", (1, 64))):
        for clients in reversed(counts):  # the most first: they load the indexes
            found[name, clients].append(run(keyspace, "get", clients, *timed)["rate"])
    found["put elsewhere", 1].append(run("small", "put", 1, *timed)["p50_us"])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        gets = pool.submit(run, "raft", "get", 64, "--rate", 4000, "--seconds", 1.5 * seconds)
        found["put elsewhere", 64].append(run("small", "put", 1, *timed)["p50_us"])
        gets.result()
    for name, keyspace, operation in WRITES:
        seed += 100  # other keys than were read
        for clients in (1, 64):
            found[name, clients].append(run(keyspace, operation, clients, *timed)["rate"])


def table(found: Figures) -> str:
    def row(name: str, first: list[float], second: list[float]) -> str:
        return figures.row(name, first, second, [b / a for a, b in zip(first, second)])
    lines = ["| a second | 1 client | 64 clients | ratio |", "|---|---:|---:|---:|"]
    lines += [row(name, found[name, 1], found[name, 64])
              for name in ("get", "quorum get", *(each[0] for each in WRITES), "db_bench") if (name, 1) in found]
    lines.append(row("p50 µs of a put elsewhere: alone, beside gets", found["put elsewhere", 1],
                     found["put elsewhere", 64]))
    if ("db_bench", 64) in found:
        lines.append(row("64 clients: db_bench, get", found["db_bench", 64], found["get", 64]))
    return "\n".join(lines)


def chart(found: Figures) -> str:
    """An SVG with a bar for the median rate of gets, and one for db_bench, at each number of clients."""
    looks = {"get": ("Quorate", "#1f6fb2"), "db_bench": ("RocksDB alone", "#999")}
    series = {name: look for name, look in looks.items() if (name, 1) in found}
    rates = {(name, clients): statistics.median(found[name, clients]) for name in series for clients in CLIENTS}
    parts = ['<rect width="640" height="250" fill="#fff"/>',
             '<text x="12" y="22" font-weight="bold">Gets a second, data ten times the cache, 1 ms a disk read</text>']
    for group, clients in enumerate(CLIENTS):
        top = 40 + 52 * group
        parts.append(f'<text x="12" y="{top + 24}">{clients} in flight</text>')
        for line, (name, (label, colour)) in enumerate(series.items()):
            y, width = top + 21 * line, 370 * rates[name, clients] / max(rates.values())
            parts += [f'<rect x="100" y="{y}" width="{width:.0f}" height="19" fill="{colour}"/>',
                      f'<text x="{width + 106:.0f}" y="{y + 14}">{round(rates[name, clients], -1):,.0f} {label}</text>']
    return figures.svg(parts)


def compare(programs: str, rounds: int, seconds: float, folder: str, chart_path: str) -> str:
    """Returns a table of medians and ranges, and writes the chart."""
    flag = pathlib.Path(folder, "slow").absolute()
    slow = {"LD_PRELOAD": os.path.abspath(os.path.join(programs, "slow_reads.so")), "SLOW_READS": str(flag)}
    node = servers.OneNode(folder, programs, {**slow, "KVD_CACHE_BYTES": str(CACHE_BYTES)})
    db_bench = servers.unpacked(os.path.join("build", "rocksdb"), "db_bench", ["rocksdb-tools"])
    found: Figures = collections.defaultdict(list)
    try:
        node.start()
        for name in ("raft", "quorum"):
            node.create(name, "--replication", name)
            node.bench("load", name, "--keys", KEYS, "--value-bytes", VALUE_BYTES, "--clients", 256)
        node.create("small", "--partitions", "1")
        node.create("counters")
        node.bench("load", "counters", "--keys", COUNTERS, "--operation", "increment", "--clients", 1000)
        if db_bench:
            _db_bench(db_bench, folder, {}, "--benchmarks=fillseq,compact")
        for number in range(rounds):
            node.stop()  # so that no write of before is in memory
            node.start()
            flag.touch()
            _round(node, seconds, 1000 * number, found)
            for threads in CLIENTS if db_bench else ():
                found["db_bench", threads].append(_db_bench(
                    str(db_bench), folder, slow, "--benchmarks=readrandom", "--use_existing_db", "--readonly",
                    f"--threads={threads}", f"--duration={max(round(seconds), 1)}", "--ops_between_duration_checks=10"))
            flag.unlink()
    finally:
        node.stop()
    pathlib.Path(chart_path).write_text(chart(found), encoding="utf-8")
    return f"{table(found)}\n\nchart: {chart_path}"
