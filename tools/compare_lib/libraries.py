"""tools/compare --libraries: the Python and Node.js libraries beside python3-etcd3 and npm's etcd3."""

import collections
import itertools
import os
import subprocess

import figures
import servers
from servers import CompareError

KEYS = 1000
IN_FLIGHT = (1, 64)
PEER_PACKAGE = "etcd3@1.1.2"
PEER_PREFIX = os.path.join("build", "compare", "node")
# Only Debian's own Python finds Debian's packages.
PYTHON = ("/usr/bin/python3", "-B", os.path.join("tools", "compare_lib", "library_load.py"))
NODE = ("node", os.path.join("tools", "compare_lib", "library_load.js"))
# Each library, its program, and the program of etcd's library that it is compared with.
LIBRARIES = {"Python": ((*PYTHON, "blocking"), (*PYTHON, "etcd")),
             "asyncio": ((*PYTHON, "asyncio"), (*PYTHON, "etcd")),
             "Node.js": ((*NODE, "quorate"), (*NODE, "etcd"))}


def _install() -> None:
    subprocess.run(["tools/setup", "libraries"], check=True)
    subprocess.run(["npm", "--prefix", "client/node", "--silent", "run", "prepare"], check=True)
    if not os.path.isdir(os.path.join(PEER_PREFIX, "node_modules", "etcd3")):
        subprocess.run(["npm", "--prefix", PEER_PREFIX, "--silent", "install", "--ignore-scripts", PEER_PACKAGE],
                       check=True)


def _rate(program: tuple[str, ...], endpoint: str, operation: str, in_flight: int, seconds: float) -> float:
    environment = {**os.environ, "PYTHONPATH": "client/python", "NODE_PATH": os.path.join(PEER_PREFIX, "node_modules"),
                   "no_grpc_proxy": "127.0.0.1"}
    done = subprocess.run([*program, endpoint, operation, *map(str, (KEYS, in_flight, seconds))], env=environment,
                          capture_output=True, text=True, timeout=120 + 2 * seconds, check=False)
    if done.returncode != 0:
        raise CompareError(f"{' '.join(program)} {operation}: {done.stderr.strip()[-500:]}")
    return float(done.stdout)


def compare(programs: str, rounds: int, seconds: float, folder: str) -> str:
    """Each round asks the next node of either cluster, since a program does not know which one leads."""
    _install()
    etcd_program = servers.etcd_program(os.path.join("build", "etcd"))
    if not etcd_program:
        raise CompareError("there is no etcd to compare with")
    nodes, etcd = servers.Quorate(folder, programs), servers.Etcd(folder, etcd_program)
    rates: dict[tuple[str, str, int], list[tuple[float, float]]] = collections.defaultdict(list)
    try:
        nodes.start()
        etcd.start()
        _rate((*PYTHON, "etcd"), etcd.endpoints[0], "load", 1, 0)
        _rate((*PYTHON, "blocking"), nodes.endpoints[0], "load", 1, 0)
        for turn, name, operation, in_flight in itertools.product(range(rounds), LIBRARIES, ("get", "put"), IN_FLIGHT):
            ours, theirs = (_rate(program, cluster.endpoints[turn % servers.NODES], operation, in_flight, seconds)
                            for program, cluster in zip(LIBRARIES[name], (nodes, etcd)))
            rates[name, operation, in_flight].append((ours, theirs))
    finally:
        nodes.stop()
        etcd.stop()
    lines = [f"etcd {servers.etcd_version(etcd_program)}\n",
             "| library, operation, in flight | a second | etcd's library | ratio |", "|---|---:|---:|---:|"]
    for cell, pairs in rates.items():
        lines.append(figures.row(", ".join(map(str, cell)), [a for a, _ in pairs], [b for _, b in pairs],
                                 [a / b for a, b in pairs]))
    return "\n".join(lines)
