"""tools/compare --redis: redis-benchmark on Quorate's Redis port, beside Valkey or Redis, and Kvrocks."""

import collections
import itertools
import json
import os
import pathlib
import subprocess
import sys
from collections.abc import Callable, Iterator
from typing import Any

import figures
import redis_server
import servers
from servers import CompareError

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "integration"))
import conda_forge  # noqa: E402
import resp_client  # noqa: E402

KEYS, VALUE_BYTES = 10_000, 100
# redis-benchmark's options. Without -r, it uses one key.
COMMANDS = {"SET": ("-t", "set", "-r", KEYS), "GET": ("-t", "get", "-r", KEYS), "INCR of one key": ("-t", "incr")}
# The number of connections, and of commands in the pipeline of each.
LOADS = ((1, 1), (64, 1), (64, 16))
REDIS_SETTINGS = ('save ""', "appendonly yes", "appendfsync always", "repl-diskless-sync-delay 0")
KVROCKS_SETTINGS = ("rocksdb.write_options.sync yes", "rocksdb.block_cache_size 256", "log-dir stdout")

# The rate of each round, by the row's first cells and then by series.
Rates = dict[str, dict[str, list[float]]]


def connect(address: str, timeout_seconds: float = 60) -> resp_client.Client:
    host, _, port = address.rpartition(":")
    return resp_client.Client(int(port), host, timeout=timeout_seconds)


def ask(address: str, *command: resp_client.Word) -> Any:
    """Returns the reply, or None if nobody answers."""
    try:
        with connect(address) as client:
            return client.call(*command)
    except OSError:
        return None


class RedisKeyspace(servers.Quorate):
    """Three kvd with Redis ports, and the keyspace that these serve."""

    def start(self) -> None:
        self._start_nodes(with_resp=True)
        create = ("keyspace", "create", "redis", "--routing", "redis", "--scripts", "on")
        self._wait(lambda: self._kvctl(*create).returncode == 0, "kvctl keyspace create redis")
        self._wait(lambda: self._kvctl("health").returncode == 0, "three kvd healthy")

    def roles(self) -> dict[str, str]:
        """Returns the Redis addresses of the present leader and of a follower."""
        leader = json.loads(self._kvctl("partition", "describe", "redis", "0").stdout)["leader_node"]
        for node in json.loads(self._kvctl("node", "list").stdout)["nodes"]:
            if node["id"] == leader:
                index = self.endpoints.index(node["address"])
                return {"leader": self.resp[index], "follower": self.resp[index - 1]}
        raise CompareError("the keyspace redis has no leader")


class Replicated(servers.Servers):
    """A primary, which is the first endpoint, and two replicas. It does not wait for them before it answers."""

    def __init__(self, folder: str, program: str) -> None:
        super().__init__(os.path.abspath(folder))
        self.program = os.path.abspath(program)
        self.name = os.path.basename(program).removesuffix("-server").capitalize()

    def start(self) -> None:
        ports = servers.free_ports(servers.NODES)
        self.endpoints = [f"127.0.0.1:{port}" for port in ports]
        flags, settings = (["-c"], KVROCKS_SETTINGS) if self.name == "Kvrocks" else ([], REDIS_SETTINGS)
        for port in ports:
            file = pathlib.Path(self.folder, f"{self.name}-{port}", "settings")
            file.parent.mkdir()
            role = "" if port == ports[0] else f"slaveof 127.0.0.1 {ports[0]}"
            file.write_text("\n".join(["bind 127.0.0.1", f"port {port}", f'dir "{file.parent}"', *settings, role, ""]))
            self._start([*redis_server.MEMORY_CAP, self.program, *flags, file], file.parent.name,
                        env=redis_server.environment_for(os.path.dirname(self.program)))
        self.wait_for_replicas()

    def wait_for_replicas(self) -> None:
        """Otherwise their backlog would slow down the next server's run."""
        mark = os.urandom(8)
        self._wait(lambda: ask(self.endpoints[0], "SET", "mark", mark) == "OK", f"{self.name} up")
        self._wait(lambda: all(ask(each, "GET", "mark") == mark for each in self.endpoints),
                   f"the replicas of {self.name} up to date")


def _from_conda_forge(name: str, version: str) -> str | None:
    """Returns the path of the program that has its package's name."""
    prefix = pathlib.Path("build", name.removesuffix("-server")).absolute()
    try:
        if conda_forge.install(prefix, f"{name}={version}"):
            return str(prefix / "bin" / name)
        print(f"compare: no {name}: it needs micromamba")
    except subprocess.SubprocessError:
        print(f"compare: no {name}: micromamba could not install it")
    return None


def output_of(program: str, *words: object) -> str:
    done = subprocess.run([program, *map(str, words)], env=redis_server.environment_for(os.path.dirname(program)),
                          capture_output=True, text=True, timeout=3600, check=False)
    if done.returncode != 0:
        raise CompareError(f"{os.path.basename(program)}: {done.stderr.strip()[-300:]}")
    return done.stdout.strip()


def _rate(benchmark: str, address: str, command: str, load: tuple[int, int], requests: int) -> float:
    return redis_server.figures_in(output_of(benchmark, "-u", f"redis://{address}", *COMMANDS[command],
                                             "-d", VALUE_BYTES, "-c", load[0], "-P", load[1], "-n", requests,
                                             "--csv"))["rate"]


def _timed_rate(benchmark: str, address: str, command: str, load: tuple[int, int], seconds: float) -> float:
    """redis-benchmark counts requests, not seconds. A first run warms up, and shows how many fill the time."""
    probe = 200 + 4 * load[0] * load[1]
    # Its clock counts milliseconds, so a short run may report an infinite rate.
    guess = min(_rate(benchmark, address, command, load, probe), 1000 * probe)
    return _rate(benchmark, address, command, load, max(probe, round(guess * seconds)))


def table(heads: list[str], rows: dict[str, list[str]]) -> str:
    return "\n".join([f"| {' | '.join(heads)} |", "|---|" + "---:|" * (len(heads) - 1),
                      *(f"| {row} | {' | '.join(cells)} |" for row, cells in rows.items())])


def ratio(above: list[float], below: list[float]) -> str:
    """Divides within each round."""
    return figures.with_range([a / b for a, b in zip(above, below)], 2) if all(below) else "–"


def tables(rates: Rates, peers: list[str], second_head: str = "clients") -> str:
    """Returns one table of rates, and one of ratios."""
    names = ["leader", "follower", *peers]
    pairs = [*(("leader", peer) for peer in peers), ("follower", peers[0])]
    absolute = {row: [figures.with_range(found[name]) for name in names] for row, found in rates.items()}
    ratios = {row: [ratio(found[ours], found[theirs]) for ours, theirs in pairs] for row, found in rates.items()}
    return "\n\n".join([table(["command", second_head, *names], absolute),
                        table(["command", second_head, *map(" ÷ ".join, pairs)], ratios)])


class Stores:
    """Quorate and its peers. The end of a `with` stops them."""

    def __init__(self, programs: str, folder: str) -> None:
        redis = servers.unpacked(os.path.join("build", "redis"), "redis-server", redis_server.PACKAGES)
        if not redis:
            raise CompareError("this comparison needs Debian's redis-benchmark")
        self.benchmark = os.path.join(os.path.dirname(redis), "redis-benchmark")
        others = (_from_conda_forge("valkey-server", "9.1") or redis, _from_conda_forge("kvrocks", "2.14"))
        self.peers = {peer.name: peer for peer in (Replicated(folder, program) for program in others if program)}
        self._quorate = RedisKeyspace(folder, programs)

    def __enter__(self) -> "Stores":
        return self

    def __exit__(self, *_: object) -> None:
        for each in (self._quorate, *self.peers.values()):
            each.stop()

    def start(self, fill: Callable[[str], object]) -> None:
        self._quorate.start()
        fill(self._quorate.roles()["leader"])
        for peer in self.peers.values():
            peer.start()
            fill(peer.endpoints[0])
            peer.wait_for_replicas()

    def in_turn(self, round_number: int) -> Iterator[tuple[str, str]]:
        """Yields the name and address of each series. Each round begins with another."""
        series = [*self._quorate.roles().items(), *((name, peer.endpoints[0]) for name, peer in self.peers.items())]
        turn = round_number % len(series)
        for name, address in series[turn:] + series[:turn]:
            yield name, address
            if name in self.peers:
                self.peers[name].wait_for_replicas()

    def report(self, rates: Rates, rounds: int, seconds: float, second_head: str) -> str:
        return "\n".join([*(output_of(peer.program, "--version") for peer in self.peers.values()),
                          "All keep three copies and fsync before they answer. Only Quorate waits for a replica.",
                          f"Commands a second in {rounds} rounds of {seconds:g} s; median (lowest–highest)\n",
                          tables(rates, list(self.peers), second_head)])


def compare(programs: str, rounds: int, seconds: float, folder: str) -> str:
    rates: Rates = collections.defaultdict(lambda: collections.defaultdict(list))
    with Stores(programs, folder) as stores:
        stores.start(lambda address: _rate(stores.benchmark, address, "SET", LOADS[-1], 10 * KEYS))
        for number, command, load in itertools.product(range(rounds), COMMANDS, LOADS):
            row = f"{command} | {load[0]}" + (f" × {load[1]}" if load[1] > 1 else "")
            for name, address in stores.in_turn(number):
                rates[row][name].append(_timed_rate(stores.benchmark, address, command, load, seconds))
    return stores.report(rates, rounds, seconds, "clients")
