"""One partition of the network, played against real processes, as clients of four keyspaces see it on
either side: one keyspace of each PACELC class. Prints the table of docs/internals/reliability.md."""

import argparse
import json
import subprocess
import sys
import tempfile
import time

import cluster
import wired

BEFORE_S, HEALED_S = 10, 20
CLASSES = {
    "PC/EC": (),
    "PC/EL": ("--read", "any"),
    "PA/EC": ("--replication", "quorum", "--on-partition", "sloppy"),
    "PA/EL": ("--replication", "quorum", "--on-partition", "sloppy", "--read", "one", "--write", "one"),
}
MOST, FEW = (1, 2, 3), (4, 5)


def create(nodes, name, words):
    """Where replicas go follows from the keyspace's number: until two are with most of the nodes."""
    by_address = {node.address: number for number, node in enumerate(nodes.nodes, 1)}
    numbers = {each["id"]: by_address[each["address"]] for each in nodes.status()["nodes"]}
    for attempt in range(30):
        tried = f"{name.replace('/', '')}-{attempt}"
        nodes.create_keyspace(tried, "--partitions", "1", *words, replicas=3)
        replicas = nodes.kvctl_again("partition", "describe", tried, "0").json()["replicas"]
        if sum(numbers[replica["node"]] in MOST for replica in replicas) == 2:
            return tried
    raise SystemExit("no keyspace has its replicas on both sides")


def text_of(calls, stale):
    count = {outcome: sum(call["outcome"] == outcome for call in calls)
             for outcome in ("done", "not-done", "unknown")}
    times = sorted(1000 * (call["end"] - call["begin"]) for call in calls)
    more = "".join(f", {number} {word}" for word, number in
                   (("refused", count["not-done"]), ("unknown", count["unknown"]),
                    ("missed a write", stale)) if number)
    return f"{count['done']} of {len(calls)}{more}; {times[len(times) // 2]:.1f} ms, at most {times[-1]:.0f}"


def is_stale(read, writes):
    return read["outcome"] == "done" and any(
        write["outcome"] == "done" and write["end"] < read["begin"] and write["version"] > read["version"]
        for write in writes)


def play(nodes, seconds):
    names = {label: create(nodes, label, words) for label, words in CLASSES.items()}
    load = f"{cluster.BIN}/paced_load"
    clients = []
    for side in (MOST, FEW):
        there = [nodes.nodes[number - 1] for number in side]
        command = there[0].inside(load, ",".join(node.address for node in there),
                                  ",".join(names.values()), str(BEFORE_S + seconds + HEALED_S))
        # Not a pipe: nobody reads it before the end, and a client that cannot print stands still.
        saw = tempfile.TemporaryFile(mode="w+")
        clients.append((subprocess.Popen(command, stdout=saw), saw))
    wired.ip("link", "add", "far", "type", "bridge")
    wired.ip("link", "set", "far", "up")
    time.sleep(BEFORE_S)
    cut = time.monotonic()
    for number in FEW:
        nodes.nodes[number - 1].plug_into("far")
    time.sleep(seconds)
    healed = time.monotonic()
    for number in FEW:
        nodes.nodes[number - 1].plug_into("bridge")
    calls = []
    for client, saw in clients:
        if client.wait() != 0:
            raise SystemExit("a client failed")
        saw.seek(0)
        calls.append([json.loads(line) for line in saw])
    return names, calls, cut, healed


def report(names, calls, cut, healed):
    phases = {"before": (0, cut), "cut": (cut, healed), "healed": (healed, float("inf"))}
    print("| class | phase | side | writes done | reads done |\n|---|---|---|---|---|")
    for label, name in names.items():
        writes = [call for side in calls for call in side if call["keyspace"] == name and call["f"] == "write"]
        for phase, (begin, end) in phases.items():
            for side, where in zip(calls, ("2 of 3 replicas", "1 of 3 replicas")):
                of = {kind: [call for call in side if call["keyspace"] == name and call["f"] == kind
                             and begin <= call["begin"] < end] for kind in ("write", "read")}
                stale = sum(is_stale(read, writes) for read in of["read"])
                print(f"| {label} | {phase} | {where} | {text_of(of['write'], 0)} | {text_of(of['read'], stale)} |")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=60, help="how long the network is cut")
    options = parser.parse_args()
    wired.isolate()
    if not wired.is_inside():
        sys.exit("the system gives no network namespace")
    nodes = cluster.Cluster(5)
    try:
        report(*play(wired.start(nodes), options.seconds))
    finally:
        nodes.close()


if __name__ == "__main__":
    main()
