"""All pairs of a workload and a nemesis, in few runs; each run mixes several nemeses."""

import collections
import glob
import json
import os
import random
import sys

import children
import nemeses
from clients import WORKLOADS

RUN_S = 60
RUNS_MAX = 48


def plan(seed, nodes):
    """[(workload, [nemesis, …])]: each workload meets once each nemesis that `nodes` are enough for."""
    rng = random.Random(seed)
    names = [name for name, each in nemeses.ALL.items() if name != "none" and nodes >= each.nodes_min]
    parts = RUNS_MAX // len(WORKLOADS)
    runs = []
    for workload in WORKLOADS:
        order = rng.sample(names, len(names))
        runs += [(workload, order[part::parts]) for part in range(parts)]
    return rng.sample(runs, len(runs))  # so that the first ones show something of all


def judged(folder, nemesis):
    """The result of the run with these nemeses, or those of them that the machine can do, that was played there; one
    without a verdict is played again."""
    for path in glob.glob(folder + "/*/result.json"):
        with open(path, encoding="utf-8") as saved:
            result = json.load(saved)
        if result["verdict"] != "not judged" and {*result["nemesis"], *result.get("lacking", ())} == set(nemesis):
            return result
    return None


def play_one(command):
    """A Ctrl-C does not reach the run, so it is passed on: the run then removes its cluster's folder."""
    run = children.start(command)
    try:
        run.wait()
    except KeyboardInterrupt:
        run.terminate()
        run.wait()
        raise


def play(options, program):
    folder = os.path.join(options.out, f"matrix-{options.nodes}-{options.seed}")
    os.makedirs(folder, exist_ok=True)
    runs = plan(options.seed, options.nodes)
    print(f"{len(runs)} runs of {RUN_S} s; to go on with them: --matrix --nodes {options.nodes} "
          f"--seed {options.seed}", flush=True)
    results = []
    for number, (workload, names) in enumerate(runs, 1):
        at = os.path.join(folder, f"{number:02}-{workload}")
        if judged(at, names) is None:
            print(f"run {number} of {len(runs)}: {workload}, {' and '.join(names)}", flush=True)
            # Each in a process, and so in a network, of its own.
            play_one([sys.executable, "-B", program, "--workload", workload, "--nemesis", ",".join(names),
                      "--nodes", str(options.nodes), "--seconds", str(RUN_S),
                      "--seed", str(options.seed + number), "--out", at,
                      *(["--proxies"] if options.proxies else [])])
        results += [result for result in [judged(at, names)] if result]
        with open(os.path.join(folder, "table.md"), "w", encoding="utf-8") as out:
            out.write(table(results))
    print(table(results))
    return 0 if len(results) == len(runs) and all(each["verdict"] == "right" for each in results) else 1


def verdicts(results):
    count = collections.Counter(each["verdict"] for each in results)
    return ", ".join(f"{number} {verdict}" for verdict, number in sorted(count.items()))


def table(results):
    """What came of each workload, and how often it met each nemesis."""
    by_workload = {name: [each for each in results if each["workload"] == name] for name in WORKLOADS}
    by_workload = {name: runs for name, runs in by_workload.items() if runs}
    lines = ["| workload | runs | done | refused | unknown | faults | longest without a write |",
             "|---|---|---:|---:|---:|---:|---:|"]
    for name, runs in by_workload.items():
        done, refused, unknown = (sum(each["operations"][kind] for each in runs) for kind in ("ok", "fail", "info"))
        lines.append(f"| {name} | {verdicts(runs)} | {done} | {refused} | {unknown} | "
                     f"{sum(len(each['faults']) for each in runs)} | "
                     f"{max(each['write_outage']['seconds'] for each in runs):.1f} s |")
    lines += ["", f"| faults of | {' | '.join(by_workload)} |", "|---" + "|---:" * len(by_workload) + "|"]
    for nemesis in sorted({name for each in results for name in each["nemesis"]}):
        counts = (sum(fault["nemesis"] == nemesis for each in runs for fault in each["faults"])
                  for runs in by_workload.values())
        lines.append(f"| {nemesis} | {' | '.join(map(str, counts))} |")
    return "\n".join(lines) + "\n"
