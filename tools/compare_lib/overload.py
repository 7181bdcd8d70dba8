"""tools/compare --overload: the puts that are answered within a second, from half to three times capacity."""

import collections
import os
import pathlib
import statistics

import figures
import servers

LOADS = (0.5, 1.0, 1.5, 2.0, 3.0)
VALUE_BYTES = 4000
DEADLINE_MS = 1000
CONNECTIONS = 16  # for the capacity too, which is higher over a single one
LOOKS = {"quorate": ("Quorate", "#1f6fb2"), "etcd": ("etcd", "#999")}

# Each round's rate of answers in time, divided by that round's capacity, by server and offered load.
Figures = dict[tuple[str, float], list[float]]


def _rate(programs: str, name: str, cluster: servers.Servers, seconds: float, *more: object) -> float:
    words = ["run", "--target", name, "--endpoints", ",".join(cluster.endpoints), "--operation", "put",
             "--value-bytes", VALUE_BYTES, "--seconds", seconds, "--warm-up", seconds / 2,
             "--connections", CONNECTIONS, *more]
    keyspace = ["--keyspace", "spread"] if name == "quorate" else []
    return servers.kvbench(programs, [*map(str, words), *keyspace], 2 * seconds + 120, name)["rate"]


def table(found: Figures, capacities: dict[str, list[float]]) -> str:
    lines = [f"| offered ÷ capacity | {' | '.join(LOOKS[name][0] for name in capacities)} |",
             "|---|" + "---:|" * len(capacities)]
    lines += [f"| {load:g} | {' | '.join(figures.with_range(found[name, load], 2) for name in capacities)} |"
              for load in LOADS]
    return "\n".join([*lines, f"| capacity, puts/s | {' | '.join(map(figures.with_range, capacities.values()))} |"])


def chart(found: Figures) -> str:
    """An SVG with a line through the medians of each server."""
    top = max(1.0, *[statistics.median(rounds) for rounds in found.values()])

    def at(load: float, answered: float) -> tuple[int, int]:
        return round(50 + 170 * load), round(210 - 170 * answered / top)
    parts = ['<rect width="640" height="250" fill="#fff"/>',
             '<text x="12" y="22" font-weight="bold">Puts answered within 1 s, by offered load; both ÷ capacity</text>']
    for answered in (0, 0.5, 1):
        y = at(0, answered)[1]
        parts += [f'<path d="M50 {y}H560" stroke="#ddd"/>', f'<text x="20" y="{y + 4}">{answered:g}</text>']
    parts += [f'<text x="{at(load, 0)[0]}" y="232" text-anchor="middle">{load:g}</text>' for load in LOADS]
    for name in dict.fromkeys(name for name, _ in found):
        points = [at(load, statistics.median(found[name, load])) for load in LOADS]
        label, colour = LOOKS[name]
        line = " ".join(f"{x},{y}" for x, y in points)
        parts += [f'<polyline points="{line}" fill="none" stroke="{colour}" stroke-width="3"/>',
                  f'<text x="568" y="{points[-1][1] + 4}" fill="{colour}">{label}</text>']
    return figures.svg(parts)


def compare(programs: str, rounds: int, seconds: float, folder: str, chart_path: str) -> str:
    """Returns a table of medians and ranges, and writes the chart. Each round has new clusters, one at a time. The
    servers get half of the cores, so that the client can offer more than they serve."""
    etcd = servers.etcd_program(os.path.join("build", "etcd"))
    cores = sorted(os.sched_getaffinity(0))
    found: Figures = collections.defaultdict(list)
    capacities: dict[str, list[float]] = collections.defaultdict(list)
    for number in range(rounds):
        for name in LOOKS if etcd else ["quorate"]:
            own = os.path.join(folder, f"{name}-{number}")
            os.mkdir(own)
            cluster: servers.Etcd | servers.Quorate
            cluster = servers.Etcd(own, etcd) if name == "etcd" else servers.Quorate(own, programs)
            try:
                os.sched_setaffinity(0, cores[:len(cores) // 2] or cores)  # which its children inherit
                cluster.start()
                os.sched_setaffinity(0, cores[len(cores) // 2:])
                capacities[name].append(capacity := _rate(programs, name, cluster, seconds, "--clients", 64))
                for load in LOADS:
                    rate = _rate(programs, name, cluster, seconds, "--rate", load * capacity,
                                 "--clients", round(2 * load * capacity), "--deadline-ms", DEADLINE_MS)
                    found[name, load].append(rate / capacity)
            finally:
                cluster.stop()
                os.sched_setaffinity(0, cores)
    pathlib.Path(chart_path).write_text(chart(found), encoding="utf-8")
    return f"{table(found, capacities)}\n\nchart: {chart_path}"
