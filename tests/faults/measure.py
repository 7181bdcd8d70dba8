"""What a history says besides right or wrong: rates, latencies, outages."""

import re

from history import operations

BIN_S = 0.25
WRITES = {"write", "delete", "cas", "increment", "add", "txn"}
REDIS_WRITES = {"SET", "INCR", "APPEND", "GETDEL", "RENAME", "PERSIST"}


def quantile(times, share):
    return times[min(len(times) - 1, int(share * len(times)))] if times else None


def is_write(begin):
    """A transaction that only looks is a read."""
    if begin["f"] == "redis":
        return not REDIS_WRITES.isdisjoint(begin["value"][0].split())
    steps = begin["value"] if begin["f"] == "txn" else None
    return begin["f"] in WRITES and (steps is None or any(step[0] != "r" for step in steps))


def how_it_ended(end):
    """A condition that did not hold was judged, which is an answer."""
    if end is None:
        return "info"
    return "ok" if end.get("error") == "condition-false" else end["type"]


def longest_gap(done, begin, end):
    """The longest time without an end among `done`, sorted."""
    moments = [begin, *done, end]
    gap, since = max(((b - a), a) for a, b in zip(moments, moments[1:]))
    return {"seconds": gap, "at": since - begin}


def calls_of(path):
    """(begin, end, how it ended, whether it writes, where the client is) of all but the last looks, which are no
    load; in seconds."""
    return [(begin["time"] / 1e9, end["time"] / 1e9 if end else None, how_it_ended(end), is_write(begin),
             begin.get("client", "outside")) for begin, end in operations(path) if not begin.get("final", False)]


def served(calls, begin, end):
    """Client's place → how many of 100 operations that were under way in this time were done."""
    by_place = {}
    for call in calls:
        if call[0] <= end and (call[1] is None or call[1] >= begin):
            by_place.setdefault(call[4], []).append(call[2] == "ok")
    return {place: round(100 * sum(done) / len(done)) for place, done in sorted(by_place.items())}


def since(begin, text):
    """Checkers tell times by the machine's clock, and the report's begins with the run."""
    return re.sub(r"\d+\.\d{4}(?= s)", lambda time: f"{float(time[0]) - begin:.4f}", text)


def measure(paths, faults):
    """`paths`: histories by label. Times are seconds since the first operation, `begun` on the machine's clock."""
    by_label = {label: calls_of(path) for label, path in paths.items()}
    calls = sorted((call for each in by_label.values() for call in each), key=lambda call: call[0])
    first = min([call[0] for call in calls[:1]] or [fault["begin"] for fault in faults] or [0])
    for fault in faults:
        fault["served"] = {label: served(calls, fault["begin"], fault["end"]) for label, calls in by_label.items()}
        fault["begin"] -= first
        fault["end"] -= first
    if not calls:
        return {"begun": first, "operations": {"ok": 0, "fail": 0, "info": 0}, "done": {"read": 0, "write": 0},
                "bins": [], "bin_seconds": BIN_S, "write_outage": longest_gap([], 0, 0)}
    last = max(end or begin for begin, end, *_ in calls)
    bins = [{"ok": 0, "fail": 0, "info": 0, "read": [], "write": []}
            for _ in range(int((last - first) / BIN_S) + 1)]
    counts = {"ok": 0, "fail": 0, "info": 0}
    for begin, end, kind, write, _ in calls:
        counts[kind] += 1
        at = bins[int(((end or begin) - first) / BIN_S)]
        at[kind] += 1
        if kind == "ok":
            at["write" if write else "read"].append(1000 * (end - begin))
    for each in bins:
        for what in ("read", "write"):
            times = sorted(each.pop(what))
            each[what] = {"p50": quantile(times, 0.5), "p99": quantile(times, 0.99)}
    written = sorted(end for _, end, kind, write, _ in calls if write and kind == "ok")
    return {"begun": first, "operations": counts, "bin_seconds": BIN_S, "bins": bins,
            "done": {"read": counts["ok"] - len(written), "write": len(written)},
            "write_outage": longest_gap(written, first, last)}
