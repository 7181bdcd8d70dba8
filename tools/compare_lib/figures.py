"""From the figures of single runs to medians, ranges and ratios. Pure."""

import statistics
from collections.abc import Sequence

# What the series of an earlier commit's build are called by, behind the name of today's.
BEFORE = " before"
YCSB = tuple(f"ycsb-{letter}" for letter in "abcdef")
# (numerator, denominator, operation of each): targets as kvbench runs them.
RATIOS = (
    ("get ÷ echo", ("quorate", "get"), ("echo", "get")),
    ("get ÷ etcd", ("quorate", "get"), ("etcd", "get")),
    ("put ÷ etcd", ("quorate", "put"), ("etcd", "put")),
    ("get pipeline ÷ etcd", ("pipeline", "get"), ("etcd", "get")),
    ("put pipeline ÷ etcd", ("pipeline", "put"), ("etcd", "put")),
    ("get pipeline ÷ redis", ("pipeline", "get"), ("redis", "get")),
    ("put pipeline ÷ redis", ("pipeline", "put"), ("redis", "put")),
    ("get spread ÷ etcd", ("spread", "get"), ("etcd", "get")),
    ("put spread ÷ etcd", ("spread", "put"), ("etcd", "put")),
    ("put fsync ÷ buffered", ("quorate", "put"), ("buffered", "put")),
    # With --ceiling.
    *((f"put {name} ÷ etcd", (name, "put"), ("etcd", "put")) for name in ("spread-pipeline", "bare")),
    # With --ycsb.
    *((f"{workload} {name} ÷ etcd", (name, workload), ("etcd", workload))
      for name in ("spread", "spread-pipeline") for workload in YCSB),
    # With --transactions.
    ("transaction spread ÷ put", ("spread", "transaction"), ("spread", "put")),
    *((f"transfer {name} ÷ etcd", (name, "transfer"), ("etcd", "transfer"))
      for name in ("quorate", "spread", "spread-pipeline")),
    # With --modes.
    *((f"{operation} {mode} ÷ raft", (mode, operation), ("quorate", operation))
      for mode in ("passed", "lease", "any", "one", "quorum", "atomic") for operation in ("get", "put")
      if (mode, operation) not in (("lease", "put"), ("any", "put"), ("passed", "get"))),
    # With --expiry.
    *((f"put {name} ÷ no-ttl", (name, "put"), ("no-ttl", "put")) for name in ("ttl-1h", "ttl-1s")),
    # With --changes.
    ("put changes-1h ÷ changes-off", ("changes-1h", "put"), ("changes-off", "put")),
    # With --against.
    *((f"{operation} {name} ÷ before", (name, operation), (name + BEFORE, operation))
      for name in ("quorate", "pipeline", "spread") for operation in ("get", "put")),
)
# Field of a run, and how a ratio of it is called.
MEASURES = (("rate", "rate"), ("p50_us", "p50"), ("p99_us", "p99"),
            ("server_cpu_us", "server CPU"))


class Spread:
    """Median, lowest and highest over the rounds."""

    def __init__(self, values):
        self.median = statistics.median(values)
        self.low, self.high = min(values), max(values)

    def as_json(self):
        return {"median": self.median, "low": self.low, "high": self.high}


def cell_of(run):
    """What is measured once a round."""
    return (run["series"], run["operation"], run["value_bytes"], run["clients"])


def by_cell(runs):
    """{cell: [run of each round, in order of rounds]}"""
    cells = {}
    for run in sorted(runs, key=lambda each: each["round"]):
        cells.setdefault(cell_of(run), []).append(run)
    return cells


def absolute(runs):
    """[(cell, {field: Spread})], cells in the order they were first measured in."""
    return [(cell, {field: Spread([run[field] for run in group]) for field, _ in MEASURES})
            for cell, group in by_cell(runs).items()]


def ratios(runs):
    """[(name, value bytes, clients, {measure: Spread})]: the ratio is taken in each round, between
    runs that were next to each other in time, and then the median of these ratios."""
    cells = by_cell(runs)
    found = []
    # With --watchers.
    watched = dict.fromkeys(run["series"] for run in runs if "watchers" in run)
    more = [(f"put {name} ÷ changes-off", (name, "put"), ("changes-off", "put")) for name in watched]
    for name, above, below in (*RATIOS, *more):
        for (series, operation, value_bytes, clients), group in cells.items():
            other = cells.get((*below, value_bytes, clients))
            if (series, operation) != above or other is None:
                continue
            of_round = {run["round"]: run for run in other}
            pairs = [(run, of_round[run["round"]]) for run in group if run["round"] in of_round]
            spreads = {}
            for field, label in MEASURES:
                values = [mine[field] / theirs[field] for mine, theirs in pairs if theirs[field]]
                if values:
                    spreads[label] = Spread(values)
            found.append((name, value_bytes, clients, spreads))
    return found


def plan(rounds, clients, value_bytes, series):
    """[(round, value bytes, clients, operation, series)]: everything once a round; those that are
    compared with each other directly one after another, each round beginning with another one."""
    runs = []
    for number in range(rounds):
        for size in value_bytes:
            for count in clients:
                for operation in ("get", "put", "transaction", "transfer", *YCSB):
                    names = [name for name, operations in series if operation in operations]
                    turn = number % max(len(names), 1)
                    runs.extend((number, size, count, operation, name)
                                for name in names[turn:] + names[:turn])
    return runs


def with_range(values: Sequence[float], digits: int = 0) -> str:
    """A figure with its range over the rounds."""
    spread = Spread(values)
    return f"{spread.median:.{digits}f} ({spread.low:.{digits}f}–{spread.high:.{digits}f})"


def row(name: str, first: Sequence[float], second: Sequence[float], ratios_of_both: Sequence[float]) -> str:
    """Of a table: two figures and their ratio, each with its range over the rounds."""
    return f"| {name} | {with_range(first)} | {with_range(second)} | {with_range(ratios_of_both, 2)} |"


def svg(parts: Sequence[str]) -> str:
    """A chart of the manual, from its elements."""
    return "\n".join(['<svg xmlns="http://www.w3.org/2000/svg" width="640" height="250" font-family="sans-serif" '
                      'font-size="13">', *parts, "</svg>\n"])
