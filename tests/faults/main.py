"""Runs a cluster of real processes, lets clients work on it, breaks things, and judges what the clients
saw. `tools/faults --help` is for people; docs/internals/reliability.md says how to read a report."""

import argparse
import os
import random
import signal
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(os.path.dirname(HERE), "integration")]

import limits  # noqa: E402
import matrix  # noqa: E402
import nemeses  # noqa: E402
import regions  # noqa: E402
import released  # noqa: E402
import wired  # noqa: E402
from clients import WORKLOADS  # noqa: E402
from cluster import SEVERAL_LOOPS, TREE, missing_program  # noqa: E402
from run import Run, RunOptions  # noqa: E402

RIGHT, WRONG, USAGE = 0, 1, 2
SOAK_NEMESES = ["kill", "restart", "pause", "wipe", "move", "repartition", "region", "isolate", "bridge", "lossy",
                "slow-sync", "flood", "overload"]
# RocksDB keeps the blocks of deleted files until its cache is full. A larger one would still fill after an hour.
SOAK_SETTINGS = {"KVD_CACHE_BYTES": "32MiB"}


def list_of(known, what):
    def parse(text):
        names = text.split(",")
        for name in names:
            if name not in known:
                raise argparse.ArgumentTypeError(f"no {what} is called {name}; there are {', '.join(known)}")
        return names
    return parse


def parse(arguments):
    parser = argparse.ArgumentParser(
        prog="tools/faults", description=__doc__.split(". ")[0] + ".",
        formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="workloads:\n" + "".join(f"  {name:<16}{each.about}\n" for name, each in WORKLOADS.items()) +
               "\nnemeses:\n" + "".join(f"  {name:<16}{each.about}\n" for name, each in nemeses.ALL.items()) +
               "\nExit code: 0 what clients saw is right, or skipped; 1 wrong, or not judged; 2 wrong use.")
    parser.add_argument("--workload", choices=WORKLOADS, metavar="W", help="default: register")
    parser.add_argument("--nemesis", type=list_of([*nemeses.ALL, "script"], "nemesis"), metavar="N[,N…]",
                        help="several at a time, each at its own pace; default: kill, or what --script does")
    parser.add_argument("--nodes", type=int, metavar="K", help="default: 3")
    parser.add_argument("--seconds", type=int, metavar="S", help="with faults; default: 60")
    parser.add_argument("--seed", type=int, metavar="X",
                        help="draws faults and operations; real processes make of it what they will")
    parser.add_argument("--out", default=os.path.join(TREE, "build", "faults"), metavar="DIR",
                        help="default: build/faults of the tree")
    parser.add_argument("--matrix", action="store_true",
                        help="all pairs of workload and nemesis in few runs; goes on where it was ended")
    parser.add_argument("--soak", action="store_true",
                        help="all features at once on six nodes in three regions, by default for an hour; it also "
                             "restores a backup, and judges whether the nodes' memory, threads, files and disk level off")
    parser.add_argument("--upgrade-from", choices=[released.VERSION], metavar="RELEASE",
                        help=f"with --soak: the nodes begin as {released.VERSION}, whose libraries and kvctl stay in use")
    parser.add_argument("--proxies", action="store_true",
                        help="nodes speak through TCP proxies, as they do where the system gives them no networks of "
                             "their own")
    parser.add_argument("--endpoints", metavar="HOST:PORT,…",
                        help="a cluster of your own, instead of one that is started")
    parser.add_argument("--script", metavar="FILE",
                        help="with --endpoints: breaks things (FILE begin) and mends them (FILE end)")
    options = parser.parse_args(arguments)
    refuse_what_makes_no_sense(parser, options)
    if options.soak:
        options.workload, options.nodes = "soak", regions.NODES_MIN
        options.nemesis, options.seconds = options.nemesis or SOAK_NEMESES, options.seconds or 3600
    options.nemesis = options.nemesis or ["script" if options.script else "none" if options.endpoints else "kill"]
    options.workload = options.workload or "register"
    options.nodes, options.seconds = options.nodes or 3, options.seconds or 60
    if options.seed is None:
        options.seed = random.randrange(1, 1 << 31)
    return options


def refuse_what_makes_no_sense(parser, options):
    """Rather than pass over words that were meant for something."""
    def refuse(option, why):
        if getattr(options, option) is not None:
            parser.error(f"--{option.replace('_', '-')}: {why}")
    if options.matrix:
        for option in ("workload", "nemesis", "seconds", "endpoints", "script"):
            refuse(option, "--matrix plays all there is, on clusters of its own")
    if options.soak:
        for option in ("workload", "nodes", "endpoints"):
            refuse(option, "--soak plays its own workloads, on six nodes that it starts")
        if not set(options.nemesis or ()) <= set(SOAK_NEMESES):
            parser.error(f"--nemesis: --soak takes only {', '.join(SOAK_NEMESES)}, which can spare a node's process")
        if options.matrix or options.proxies:
            parser.error("--soak: goes with neither --matrix nor --proxies")
    else:
        refuse("upgrade_from", "is for --soak")
    if WORKLOADS[options.workload or "register"].uses_redis:
        refuse("endpoints", "the workload redis starts a cluster of its own")
    if options.endpoints:
        if options.proxies:
            parser.error("--proxies: is for clusters that are started, not for --endpoints")
        refuse("nodes", "the cluster of --endpoints has those it has")
        if options.nemesis not in (None, ["script"] if options.script else ["none"]):
            parser.error("--nemesis: a cluster of your own is broken by --script FILE, or by nobody")
    else:
        refuse("script", "is for --endpoints")
        if "script" in (options.nemesis or []):
            parser.error("--nemesis: script is for --endpoints")
    if options.script is not None:
        options.script = os.path.abspath(options.script)
        if not os.access(options.script, os.X_OK) or os.path.isdir(options.script):
            parser.error(f"--script: {options.script} is no program; is it there, and chmod +x?")
    if options.nodes is not None and options.nodes not in range(3, 10):
        parser.error("--nodes: 3 to 9; each key has three replicas")
    for name in options.nemesis or []:
        least = 0 if options.endpoints or options.soak else nemeses.ALL[name].nodes_min
        if (options.nodes or 3) < least:
            parser.error(f"--nemesis: {name} takes {least} nodes; --nodes {least}")
    if options.seconds is not None and options.seconds < 1:
        parser.error("--seconds: at least 1")


def play(options):
    lacking = {}
    if not options.endpoints:
        if not (wired.is_inside() or options.proxies):
            print("the system gives no network namespaces: nodes speak through proxies", flush=True)
        with limits.step("it is known what this machine can do"):
            lacking = nemeses.lacking(options.nemesis)
        for name, what in lacking.items():
            print(f"skipped: {name}: missing capability: {what}", flush=True)
        if len(lacking) == len(options.nemesis):
            return RIGHT
    kind = Run
    if options.soak:
        import soak  # it needs Debian's python3-grpcio, and no other run does
        if missing := soak.lacking(options.upgrade_from):
            print(f"skipped: soak: missing capability: {missing}", flush=True)
            return RIGHT
        kind = soak.Soak
    run = kind(RunOptions(workload=options.workload, nemesis=[each for each in options.nemesis if each not in lacking],
                          nodes=options.nodes, seconds=options.seconds, seed=options.seed, endpoints=options.endpoints,
                          script=options.script, upgrade_from=options.upgrade_from, lacking=lacking),
               os.path.join(options.out, time.strftime("%Y%m%d-%H%M%S")))
    return RIGHT if run.play()["verdict"] == "right" else WRONG


def main():
    options = parse(sys.argv[1:])
    missing = missing_program("kvctl", "history_load", *(() if options.endpoints else ("kvd",)))
    if missing:
        print(missing, file=sys.stderr)
        return USAGE
    os.environ["PATH"] += ":/usr/sbin:/sbin"  # iptables and mkfs.ext4
    os.environ.update({**SEVERAL_LOOPS, **(SOAK_SETTINGS if options.soak else {}), **os.environ})
    if options.matrix:
        return matrix.play(options, os.path.abspath(__file__))
    if not (options.endpoints or options.proxies):
        wired.isolate()
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)  # whoever ends it, all is mended first
    try:
        return play(options)
    except KeyboardInterrupt:
        print("ended before its time, and not judged", file=sys.stderr)
        return WRONG
    except limits.Overdue as error:
        print(f"not judged: {error}", file=sys.stderr)
        return WRONG


if __name__ == "__main__":
    sys.exit(main())
