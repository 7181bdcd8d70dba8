"""tools/compare: starts everything, measures it in turns, tells the figures."""

import argparse
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time

import backups
import builds
import cache_hits
import cores
import figures
import growth
import imports
import libraries
import overload
import redis_collections
import redis_server
import redis_speed
import servers
import slow_disk
import tables
from servers import CompareError

BINARIES = os.path.join("build", "release", "bin")
KEYS = 10_000
# So many that nearly every put is of a key that is not there.
NEW_KEYS = 10_000_000
# After a put with the short ttl, until its record is gone.
REMOVAL_SECONDS = 1.2

# A name, and the operations that are measured of it.
Series = tuple[str, tuple[str, ...]]
# Of --ceiling: the default keyspace, then without a call for each put, then without replication.
CEILING: list[Series] = [(name, ("put",)) for name in ("etcd", "spread", "spread-pipeline", servers.BARE)]
YCSB: list[Series] = [(name, figures.YCSB) for name in ("etcd", "spread", "spread-pipeline")]
TRANSACTIONS: list[Series] = [("spread", ("put", "transaction", "transfer")),
                              *((name, ("transfer",)) for name in ("etcd", "spread-pipeline", "quorate"))]


def add_comparisons(parser: argparse.ArgumentParser) -> None:
    others = parser.add_mutually_exclusive_group()
    others.add_argument("--modes", action="store_true",
                        help="instead of other servers: keyspaces with other promises")
    others.add_argument("--ceiling", action="store_true",
                        help="beside etcd alone: puts to 16 partitions, also with one copy and no fsync")
    others.add_argument("--ycsb", action="store_true", help="beside etcd alone: the YCSB workloads A to F")
    others.add_argument("--transactions", action="store_true",
                        help="a transaction on two partitions beside a put, and transfers beside etcd's")
    others.add_argument("--libraries", action="store_true",
                        help="the Python and Node.js libraries beside those of etcd")
    others.add_argument("--slow-disk", action="store_true",
                        help="beside db_bench: one node with data ten times its cache, where a read takes 1 ms")
    others.add_argument("--overload", action="store_true",
                        help="beside etcd alone: the puts answered in time, up to three times capacity")
    others.add_argument("--cores", type=int, metavar="N",
                        help="one node with the threads of so many cores: its busiest threads and locks")
    others.add_argument("--redis", action="store_true",
                        help="redis-benchmark on the Redis port, beside Valkey or Redis, and Kvrocks")
    others.add_argument("--redis-collections", action="store_true",
                        help="the same with collections of a thousand and a million elements, and BullMQ")
    others.add_argument("--cache", choices=("lru", "lfu"),
                        help="beside exact LRU: a cache whose budget is ten times the node's memory limit")
    others.add_argument("--against", metavar="COMMIT",
                        help="instead of other servers: this tree as it was at that commit")
    others.add_argument("--against-programs", metavar="FOLDER",
                        help="the same with the kvd, kvctl and kvbench that are in this folder")
    others.add_argument("--growth", type=float, metavar="GB",
                        help="instead of other servers: a cluster with so much data beside one with a tenth")
    others.add_argument("--backup", type=float, metavar="GB",
                        help="instead of other servers: backup and restore of so much data beside export and import")


def parse(arguments):
    def numbers(text):
        values = [int(word) for word in text.split(",")]
        if any(value < 1 for value in values):
            raise ValueError(text)
        return values

    parser = argparse.ArgumentParser(prog="tools/compare", description=(
        "Measures Quorate beside etcd, Redis and an echo server, in one run on this machine."))
    parser.add_argument("--quick", action="store_true", help="one round of half-second runs")
    parser.add_argument("--rounds", type=int, help="default 5")
    parser.add_argument("--seconds", type=float, help="counted in each run; default 3")
    parser.add_argument("--clients", type=numbers, default=[1, 16, 64, 256], metavar="N,…")
    parser.add_argument("--value-bytes", type=numbers, metavar="N,…", help="default 100,1024")
    add_comparisons(parser)
    parser.add_argument("--peers", action="store_true", help="with --against: the other servers too")
    parser.add_argument("--rate", type=float, help="open loop: so many operations a second; leaves Redis out")
    parser.add_argument("--expiry", action="store_true",
                        help="instead of other servers: puts with a ttl; goes with --against")
    parser.add_argument("--changes", action="store_true",
                        help="instead of other servers: puts to a keyspace that keeps its changes")
    parser.add_argument("--watchers", type=numbers, default=[], metavar="N,…",
                        help="instead of other servers: puts that so many watch; goes with --changes")
    parser.add_argument("--import", dest="import_file", metavar="FILE",
                        help="instead of gets and puts: kvctl import of this file; needs --against")
    parser.add_argument("--series", type=lambda text: text.split(","), metavar="NAME,…",
                        help="only these of what would be measured")
    parser.add_argument("--json", default=os.path.join("build", "compare", "figures.json"))
    parser.add_argument("--no-build", action="store_true")
    options = parser.parse_args(arguments)
    options.rounds = options.rounds or (1 if options.quick else 5)
    options.seconds = options.seconds or (0.5 if options.quick else 3.0)
    options.value_bytes = options.value_bytes or ([100] if options.quick else [100, 1024])
    check_together(parser, options)
    return options


def check_together(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    if options.rounds < 1 or options.seconds <= 0:
        parser.error("--rounds and --seconds must be above 0")
    if options.peers and (options.expiry or options.import_file or not (options.against or options.against_programs)):
        parser.error("--peers needs --against or --against-programs, and goes with no other comparison")
    if options.modes and options.expiry:
        parser.error("--modes and --expiry are two comparisons; run one after the other")
    alone = beside_etcd(options) or options.libraries or options.slow_disk or options.overload or options.cores
    if alone and (options.expiry or watching_series(options)):
        parser.error("--ceiling, --ycsb, --transactions, --libraries, --slow-disk, --overload and --cores go with no "
                     "other one")
    if (options.redis or options.redis_collections or options.cache) and (options.expiry or watching_series(options)):
        parser.error("--redis, --redis-collections and --cache go with no other comparison")
    if options.cores is not None and options.cores < 1:
        parser.error("--cores must be above 0")
    if watching_series(options) and (options.modes or options.expiry or options.against or options.against_programs):
        parser.error("--changes and --watchers go with no other comparison")
    if options.import_file and (options.expiry or not (options.against or options.against_programs)):
        parser.error("--import needs --against or --against-programs, and goes with no other comparison")
    if options.growth is not None and (options.growth < 0.001 or options.expiry or watching_series(options)):
        parser.error("--growth takes 0.001 at least, and goes with no other comparison")


def machine():
    """What the figures depend on beside the programs."""
    with open("/proc/cpuinfo", encoding="utf-8") as stream:
        models = [line.split(":", 1)[1].strip() for line in stream if line.startswith("model name")]
    with open("/proc/meminfo", encoding="ascii") as stream:
        memory = int(stream.readline().split()[1]) // (1 << 20)
    return {"processors": os.cpu_count(), "model": models[0] if models else "unknown",
            "memory_gib": memory, "kernel": os.uname().release,
            "load_before": os.getloadavg()[0], "at": time.strftime("%Y-%m-%dT%H:%MZ", time.gmtime())}


def output_of(command):
    told = subprocess.run(command, capture_output=True, text=True, check=False)
    return told.stdout.strip().split("\n")[0]


def chosen(series: list[Series], names: list[str] | None) -> list[Series]:
    """Those that --series names, each with its like of an earlier build."""
    known = list(dict.fromkeys(name.removesuffix(figures.BEFORE) for name, _ in series))
    for name in names or ():
        if name not in known:
            raise CompareError(f"--series: no '{name}' in this comparison; it has {', '.join(known)}")
    return [each for each in series if not names or each[0].removesuffix(figures.BEFORE) in names]


def beside_etcd(options: argparse.Namespace) -> list[Series]:
    """Those of a comparison that needs no other server than etcd."""
    return CEILING if options.ceiling else YCSB if options.ycsb else TRANSACTIONS if options.transactions else []


def watching_series(options: argparse.Namespace) -> list[Series]:
    """Those of --changes and --watchers: in `all-N` each of N watches all keys, in `own-N` one."""
    names = ["changes-1h"] if options.changes else []
    names += [f"{what}-{count}" for count in options.watchers for what in ("own", "all")]
    return [(name, ("put",)) for name in ("changes-off", *names)] if names else []


def watchers_of(series: str) -> list[str]:
    """kvbench's options for them."""
    what, _, count = series.partition("-")
    return ["--watchers", count, "--watch", what] if what in ("own", "all") else []


def keyspace_of(series: str) -> str:
    """Some series are the keyspace `quorate`, asked another way."""
    name = series.removesuffix(figures.BEFORE)
    if watchers_of(name):
        return "watched"
    return "quorate" if name in ("pipeline", "passed") else name.removesuffix("-pipeline")


def way_of(series: str, seed: int, seconds: float) -> tuple[list[str], float]:
    """How a series is run: kvbench's options, and the seconds to wait after it."""
    name = series.removesuffix(figures.BEFORE)
    if keyspace_of(name) in servers.WATCHING:
        return ["--pipeline", "--keys", str(KEYS), "--warm-up", str(seconds / 4), *watchers_of(name)], 0
    if name not in servers.TTLS:
        way = [f"--{each}" for each in ("pipeline", "passed") if name.endswith(each)]
        return [*way, "--keys", str(KEYS), "--warm-up", str(seconds / 4)], 0
    # Few keys would be written anew before they are due. Removal is under way when the counting
    # begins, and over when the next run does.
    ttl = servers.TTLS[name]
    way = ["--pipeline", "--keys", str(NEW_KEYS), "--seed", str(seed), "--warm-up",
           str(max(seconds / 4, REMOVAL_SECONDS))]
    if ttl is None:
        return way, 0
    return [*way, "--ttl", f"{ttl}s"], REMOVAL_SECONDS if ttl < REMOVAL_SECONDS else 0


class Comparison:
    """All servers, and the runs against them."""

    def __init__(self, options, folder):
        self._options = options
        self._runs = 0
        self.quorate = self.before = self.expiring = self.echo = self.etcd = self.redis = None
        self.versions = {"quorate": output_of([os.path.join(BINARIES, "kvd"), "--version"]),
                         "commit": output_of(["git", "describe", "--always", "--dirty"])}
        if any((options.growth, options.backup, options.slow_disk, options.overload, options.cores, options.libraries,
                options.redis, options.redis_collections, options.cache)):
            return
        if options.against:
            commit = builds.commit_of(options.against)
            programs = builds.build(commit, os.path.join("build", "compare", "commits"))
            self.before = servers.Quorate(os.path.join(folder, "before"), programs)
            self.versions["before"] = commit[:12]
        if options.against_programs:
            programs = builds.programs_in(options.against_programs)
            self.before = servers.Quorate(os.path.join(folder, "before"), programs)
            self.versions["before"] = programs
        if options.expiry:
            # Nodes of their own: what these series store must not weigh on one side of --against.
            self.expiring = servers.Quorate(os.path.join(folder, "expiry"), BINARIES, servers.TTLS)
        if watching_series(options):
            used = dict.fromkeys(keyspace_of(name) for name, _ in watching_series(options))
            self.quorate = servers.Quorate(folder, BINARIES, used)
            return
        if self.before or not options.expiry:
            more = servers.MODES if options.modes else [servers.BARE] if options.ceiling else ()
            self.quorate = servers.Quorate(folder, BINARIES, more)
        if options.modes or self.expiring or (self.before and not options.peers):
            return
        program = servers.etcd_program(os.path.join("build", "etcd"))
        if program:
            self.etcd = servers.Etcd(folder, program)
            self.versions["etcd"] = servers.etcd_version(program)
        if beside_etcd(options):
            return
        self.echo = servers.Echo(folder, BINARIES)
        program = not options.rate and servers.unpacked(os.path.join("build", "redis"), "redis-server",
                                                        redis_server.PACKAGES)
        if program:
            self.redis = redis_server.Redis(folder, program, KEYS)
            self.versions["redis"] = self.redis.version()

    def all(self):
        return [each for each in (self.quorate, self.before, self.expiring, self.etcd, self.redis, self.echo)
                if each]

    def series(self):
        """[(name, operations)] in the order of a round."""
        return chosen(self._all_series(), self._options.series)

    def _all_series(self) -> list[Series]:
        if watching := watching_series(self._options):
            return watching
        if beside := beside_etcd(self._options):
            return [each for each in beside if self.etcd or each[0] != "etcd"]
        if self._options.modes:
            # A follower serves a get itself, so only its puts are passed on.
            return [("quorate", ("get", "put")), ("passed", ("put",)),
                    *((mode, ("get",) if mode in ("lease", "any") else ("get", "put")) for mode in servers.MODES)]
        found: list[Series] = []
        if self.before:
            names = ("pipeline",) if self.expiring else ("quorate", "pipeline", "spread")
            found += [(name + of, ("get", "put")) for name in names for of in ("", figures.BEFORE)]
        if self.expiring:
            found += [(name, ("put",)) for name in servers.TTLS]
        peers: list[Series] = [("echo", ("get",))] if self.echo else []
        peers += [(name, ("get", "put")) for name, runs in (("etcd", self.etcd), ("redis", self.redis)) if runs]
        if found:
            return found + peers
        found = [("quorate", ("get", "put")), ("pipeline", ("get", "put")), *peers, ("spread", ("get", "put"))]
        if self.quorate.has_buffered:
            found.append(("buffered", ("put",)))
        return found

    def _servers_of(self, series: str) -> servers.Servers:
        if series.endswith(figures.BEFORE):
            return self.before
        if series in servers.TTLS:
            return self.expiring
        return {"echo": self.echo, "etcd": self.etcd}.get(series, self.quorate)

    def _kvbench(self, command, series, value_bytes, *more):
        group = self._servers_of(series)
        target = series if series in ("echo", "etcd") else "quorate"
        # An earlier build's client is measured with it.
        binaries = self.before.binaries if group is self.before else BINARIES
        words = [command, "--target", target, "--endpoints", ",".join(group.endpoints),
                 "--value-bytes", str(value_bytes), "--keyspace", keyspace_of(series), *more, "--random-values"]
        if command == "run":
            words += ["--server-pids", ",".join(map(str, group.pids))]
            words += ["--rate", str(self._options.rate)] if self._options.rate else []
        return servers.kvbench(binaries, words, 120 + 4 * self._options.seconds, f"on {series}")

    def load(self, value_bytes):
        """Reads find values of the size that is measured."""
        stores = {(self._servers_of(name), keyspace_of(name)): name for name, _ in self.series()
                  if name not in ("echo", "redis") and name not in servers.TTLS}
        for name in stores.values():
            self._kvbench("load", name, value_bytes, "--keys", str(KEYS))
        if "redis" in dict(self.series()):
            self.redis.load(value_bytes)

    def run(self, number, value_bytes, clients, operation, series):
        seconds = self._options.seconds
        if series == "redis":
            return {"series": series, "round": number, **self.redis.measure(operation, value_bytes, clients, seconds)}
        self._runs += 1
        way, pause = way_of(series, self._runs, seconds)
        found = self._kvbench("run", series, value_bytes, "--operation", operation, "--clients",
                              str(clients), "--seconds", str(seconds), *way)
        time.sleep(pause)
        return {"series": series, "round": number, **found}


def measure(comparison, options):
    plan = figures.plan(options.rounds, options.clients, options.value_bytes, comparison.series())
    runs, loaded = [], None
    for done, (number, value_bytes, clients, operation, series) in enumerate(plan):
        if loaded != value_bytes:
            comparison.load(value_bytes)
            loaded = value_bytes
        if sys.stderr.isatty():
            print(f"\r{done + 1}/{len(plan)}: {series} {operation} {clients} clients    ", end="",
                  file=sys.stderr, flush=True)
        runs.append(comparison.run(number, value_bytes, clients, operation, series))
    if sys.stderr.isatty():
        print(file=sys.stderr)
    return runs


def report(comparison, options, about, runs):
    os.makedirs(os.path.dirname(options.json) or ".", exist_ok=True)
    table = [{"ratio": name, "value_bytes": value_bytes, "clients": clients,
              **{label: spread.as_json() for label, spread in spreads.items()}}
             for name, value_bytes, clients, spreads in figures.ratios(runs)]
    with open(options.json, "w", encoding="utf-8") as stream:
        json.dump({"machine": about, "versions": comparison.versions, "rounds": options.rounds,
                   "seconds": options.seconds, "ratios": table, "runs": runs}, stream, indent=1,
                  ensure_ascii=False)
        stream.write("\n")
    print(f"{about['processors']} × {about['model']}, {about['memory_gib']} GiB, Linux "
          f"{about['kernel']}, load before {about['load_before']:.2f}, {about['at']}")
    print(", ".join(f"{name} {version}" for name, version in comparison.versions.items()))
    print(f"{options.rounds} rounds of {options.seconds:g} s; median (lowest–highest)\n")
    print(tables.ratios(runs))
    print(tables.absolute(runs))
    if options.watchers:
        print(tables.watchers(runs))
    if comparison.etcd and not comparison.quorate.has_buffered:
        print("put fsync ÷ buffered: this server has no keyspaces without fsync")
    print(f"every figure: {options.json}")


def own_tables(comparison: Comparison, options: argparse.Namespace, folder: str) -> str | None:
    """Runs a comparison that starts its own servers, if the options ask for one."""
    if options.import_file:
        return imports.compare(BINARIES, comparison.before.binaries, options.import_file, options.rounds, folder)
    if options.backup:
        return backups.compare(BINARIES, options.backup, options.rounds, folder)
    if options.growth:
        return growth.compare(BINARIES, options.growth, options.rounds, options.seconds, folder)
    if options.libraries:
        return libraries.compare(BINARIES, options.rounds, options.seconds, folder)
    if options.redis:
        return redis_speed.compare(BINARIES, options.rounds, options.seconds, folder)
    if options.redis_collections:
        return redis_collections.compare(BINARIES, options.rounds, options.seconds, options.quick, folder)
    if options.cache:
        return cache_hits.compare(BINARIES, options.cache, options.quick, folder)
    if options.slow_disk:
        chart = os.path.join("build", "compare", "slow-disk.svg")
        return slow_disk.compare(BINARIES, options.rounds, options.seconds, folder, chart)
    if options.overload:
        chart = os.path.join("build", "compare", "overload.svg")
        return overload.compare(BINARIES, options.rounds, options.seconds, folder, chart)
    return cores.measure(BINARIES, options.cores, options.rounds, options.seconds, folder) if options.cores else None


def main(arguments):
    options = parse(arguments)
    if not options.no_build:
        subprocess.run(["tools/setup", "build"], check=True)
        subprocess.run(["cmake", "--preset", "release"], check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["cmake", "--build", "--preset", "release", "--target", "kvd", "kvctl",
                        "kvbench"], check=True)
    about = machine()
    # Of the tree's own disk: fsync on a memory file system would measure nothing.
    os.makedirs(os.path.join("build", "compare"), exist_ok=True)
    folder = tempfile.mkdtemp(prefix="data-", dir=os.path.join("build", "compare"))
    try:
        comparison = Comparison(options, folder)
    except CompareError as error:
        os.rmdir(folder)
        print(f"compare: {error}", file=sys.stderr)
        return 1
    keep = False
    try:
        if shown := own_tables(comparison, options, folder):
            print(shown)
            return 0
        for each in comparison.all():
            each.start()
        runs = measure(comparison, options)
    except CompareError as error:
        print(f"compare: {error}; the servers' logs are in {folder}", file=sys.stderr)
        keep = True
        return 1
    finally:
        for each in comparison.all():
            each.stop()
        if not keep:
            shutil.rmtree(folder, ignore_errors=True)
    report(comparison, options, about, runs)
    return 0


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(130))
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
