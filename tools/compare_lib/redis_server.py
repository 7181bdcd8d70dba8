"""One Redis that syncs its log before each answer, measured by its own redis-benchmark."""

import csv
import glob
import os
import subprocess
import time

import servers

PACKAGES = ("redis-server", "redis-tools", "liblzf1", "libatomic1")
# Goes before the command of a server, so that it cannot take all of the machine's memory.
MEMORY_CAP = ("prlimit", f"--data={4 << 30}")
PIPELINE = 16
COMMANDS = {"get": "get", "put": "set"}


def connections_and_depth(clients: int) -> tuple[int, int]:
    """So many in flight, in pipelines of 16 where that comes out even."""
    return (clients // PIPELINE, PIPELINE) if clients % PIPELINE == 0 else (clients, 1)


def figures_in(output: str) -> dict[str, float]:
    """Of `redis-benchmark --csv`, by kvbench's names."""
    try:
        row, = csv.DictReader(output.strip().splitlines())
        return {"rate": float(row["rps"]), "p50_us": 1000 * float(row["p50_latency_ms"]),
                "p99_us": 1000 * float(row["p99_latency_ms"])}
    except (KeyError, ValueError):
        raise servers.CompareError(f"redis-benchmark printed no figures: {output[-300:]!r}") from None


def environment_for(programs: str) -> dict[str, str]:
    """The variables with which the unpacked programs of this folder find their libraries."""
    return {**os.environ, "LD_LIBRARY_PATH": ":".join(glob.glob(os.path.join(programs, "..", "lib", "*-linux-*")))}


class Redis(servers.Servers):
    """One copy and no replication: a ceiling, not an equal."""

    def __init__(self, folder: str, program: str, keys: int) -> None:
        super().__init__(folder)
        self._programs = os.path.dirname(os.path.abspath(program))
        self._environment = environment_for(self._programs)
        self._keys = keys
        self._port = 0

    def _run(self, program: str, *words: object) -> str:
        told = subprocess.run([os.path.join(self._programs, program), *map(str, words)], env=self._environment,
                              capture_output=True, text=True, timeout=3600, check=False)
        return told.stdout or told.stderr

    def version(self) -> str:
        return self._run("redis-cli", "--version").strip().removeprefix("redis-cli ")

    def start(self) -> None:
        self._port, = servers.free_ports(1)
        self._start([os.path.join(self._programs, "redis-server"), "--bind", "127.0.0.1", "--port", str(self._port),
                     "--dir", self.folder, "--save", "", "--appendonly", "yes", "--appendfsync", "always"],
                    "redis", env=self._environment)
        self._wait(lambda: "PONG" in self._run("redis-cli", "-p", self._port, "ping"), "redis-server listening")

    def _benchmark(self, operation: str, value_bytes: int, clients: int, requests: int) -> dict[str, float]:
        connections, depth = connections_and_depth(clients)
        return figures_in(self._run("redis-benchmark", "-p", self._port, "-t", COMMANDS[operation], "-d", value_bytes,
                                    "-r", self._keys, "-c", connections, "-P", depth, "-n", requests, "--csv"))

    def load(self, value_bytes: int) -> None:
        """Keys are drawn at random: of ten times as many, hardly one is left out."""
        self._benchmark("put", value_bytes, 16 * PIPELINE, 10 * self._keys)

    def measure(self, operation: str, value_bytes: int, clients: int, seconds: float) -> dict[str, object]:
        """redis-benchmark counts requests, not seconds: a short run says how many fill the time."""
        probe = 100 * clients
        begun = time.monotonic()
        self._benchmark(operation, value_bytes, clients, probe)
        requests = max(probe, round(probe * seconds / (time.monotonic() - begun)))
        before = self.processor_seconds()
        found = self._benchmark(operation, value_bytes, clients, requests)
        return {"operation": operation, "value_bytes": value_bytes, "clients": clients, **found,
                "server_cpu_us": (self.processor_seconds() - before) * 1e6 / requests}
