"""tools/compare --cores: one node with the threads of a larger machine, under streamed puts and gets in memory. On any
machine it shows what would limit the node there: its busiest thread, and the locks that its threads share."""

import collections
import os
import pathlib
import re
import subprocess

import figures
import servers

WORK = ("--clients", 800, "--connections", 4, "--warm-up", 0)
LINES_SHOWN = 12
# The places in a call stack that do not tell which lock it is.
UNTELLING = re.compile(r"Mutex|mutex|Timed|BeginHold|WaitWith|CondVar|condition_variable|^\?\?")


def _thread_nanoseconds(pid: int) -> collections.Counter[tuple[str, str]]:
    """By each thread's name and id."""
    return collections.Counter({((task / "comm").read_text().strip(), task.name):
                                int((task / "schedstat").read_text().split()[0])
                                for task in pathlib.Path(f"/proc/{pid}/task").iterdir()})


def _thread_shares(node: servers.OneNode, rounds: int, seconds: float) -> list[str]:
    shares = collections.defaultdict(list)
    for _ in range(rounds):
        before = _thread_nanoseconds(node.pids[0])
        node.bench("run", "spread", "--operation", "put", "--seconds", seconds, *WORK)
        used = _thread_nanoseconds(node.pids[0]) - before
        busiest: dict[str, int] = {}
        for (name, _id), nanoseconds in used.most_common():
            busiest.setdefault(re.sub(r"_\d+$", "", name), nanoseconds)
        for kind, nanoseconds in busiest.items():
            shares[kind].append(100 * nanoseconds / used.total())
    return ["| busiest thread of its kind, puts | % of the node's processor time |", "|---|---:|",
            *(f"| {kind} | {figures.with_range(values, 1)} |" for kind, values in shares.items() if max(values) >= 1)]


def _places_of(callers: set[str]) -> dict[str, list[str]]:
    """For each caller, given as FILE+OFFSET, our source files whose code is inlined there, or a library's function."""
    offsets = collections.defaultdict(list)
    for caller in callers:
        path, _, offset = caller.rpartition("+")
        offsets[path].append(int(offset))
    places = {}
    for path, numbers in offsets.items():
        output = subprocess.run(["addr2line", "-afCie", path, *(hex(number - 1) for number in numbers)],
                                capture_output=True, text=True, check=True).stdout
        for number, frames in zip(numbers, re.split(r"^0x.*\n", output, flags=re.MULTILINE)[1:]):
            sources = re.findall(r"\b(?:common|server)/(?:\w+/)*(\w+\.(?:cc|h)):\d", frames)
            places[f"{path}+{number}"] = sources or [frames.split("(")[0].strip()]
    return places


def _lock_times(node: servers.OneNode, operation: str, seconds: float, report: pathlib.Path) -> list[str]:
    node.start()
    done = node.bench("run", "spread", "--operation", operation, "--seconds", seconds, *WORK)["operations"]
    node.stop()
    locks = sorted((line.split() for line in report.read_text().splitlines()), key=lambda words: -int(words[0]))
    places = _places_of({caller for words in locks for caller in words[2:]})
    busiest: dict[str, str] = {}
    for held, taken, *callers in locks:
        name = next((place for caller in callers for place in places[caller] if not UNTELLING.search(place)), "?")
        busiest.setdefault(name, f"{int(held) / done:.0f} | {int(taken) / done:.2f}")
    return [f"| busiest lock taken in | ns held per {operation} | times per {operation} |", "|---|---:|---:|",
            *(f"| {name} | {cells} |" for name, cells in list(busiest.items())[:LINES_SHOWN])]


def measure(programs: str, cores: int, rounds: int, seconds: float, folder: str) -> str:
    """Returns three tables. The locks are timed in runs of their own, since that slows the node."""
    variables = {"KVD_CORES": str(cores)}
    node = servers.OneNode(folder, programs, variables)
    report = pathlib.Path(folder, "locks").absolute()
    try:
        node.start()
        node.create("spread")
        node.bench("load", "spread")
        tables = [_thread_shares(node, rounds, seconds)]
        node.stop()
        variables.update(LD_PRELOAD=os.path.abspath(os.path.join(programs, "lock_times.so")), LOCK_TIMES=str(report))
        tables += [_lock_times(node, operation, seconds, report) for operation in ("put", "get")]
    finally:
        node.stop()
    return "\n\n".join("\n".join(table) for table in tables)
