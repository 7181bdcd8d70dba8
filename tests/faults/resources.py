"""What the spared nodes of a soak use: memory, threads, open files and disk space must level off."""

import collections
import contextlib
import json
import os
import pathlib
import statistics
import time
from collections.abc import Sequence
from typing import Any

from applications import Application

# A shorter run ends while caches, logs and the table of request ids still fill.
SECONDS_MIN = 1800
# The median of the last third may exceed that of the middle third by this share and this much. What grows steadily
# from nothing rises by two thirds.
SHARE = 0.15
SLACK = {"memory MiB": 16, "threads": 2, "files": 16, "disk MiB": 32}
PARTS_SHOWN = 6
# Readers start on demand until there are --readers of them, so they have this limit and need not level off.
READERS_MAX = 64


def disk_bytes(directory: str) -> int:
    """Without the space that a node reserves, behind which growth could hide."""
    total = 0
    for parent, _, names in os.walk(directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += os.stat(os.path.join(parent, name)).st_size
    return total


def threads_of(pid: int) -> collections.Counter[str]:
    """By name."""
    names: collections.Counter[str] = collections.Counter()
    for name in pathlib.Path(f"/proc/{pid}/task").glob("*/comm"):
        with contextlib.suppress(OSError):  # it has ended
            names[name.read_text(encoding="ascii").strip()] += 1
    return names


def use_of(node: Any) -> dict[str, Any]:
    with open(f"/proc/{node.process.pid}/status", encoding="ascii") as lines:
        status = {words[0]: words[1] for words in map(str.split, lines) if len(words) > 1}
    threads = threads_of(node.process.pid)
    if threads["reader"] > READERS_MAX:
        raise AssertionError(f"{node.name} has {threads['reader']} readers")
    return {"memory MiB": int(status["VmRSS:"]) >> 10, "threads": threads.total() - threads["reader"],
            "threads by name": threads,
            "files": len(os.listdir(f"/proc/{node.process.pid}/fd")), "disk MiB": disk_bytes(node.data_dir) >> 20}


def medians(values: Sequence[int], parts: int) -> list[int]:
    return [round(statistics.median(values[part * len(values) // parts:(part + 1) * len(values) // parts]))
            for part in range(parts)]


def growth(what: str, values: Sequence[int]) -> str | None:
    _, middle, last = medians(values, 3)
    return f"{what} grew from {middle} to {last}" if last > (1 + SHARE) * middle + SLACK[what] else None


class Resources(Application):

    pause_s = 2

    def __init__(self, run: Any) -> None:
        super().__init__(run, "")
        self.samples: dict[Any, list[dict[str, Any]]] = {node: [] for node in run.nodes if node.is_spared}
        self.begun = time.monotonic()

    def step(self) -> None:
        with open(self.run.path("resources.jsonl"), "a", encoding="utf-8") as out:
            for node, samples in self.samples.items():
                if node.process.poll() is not None:
                    raise AssertionError(f"{node.name} ended with {node.process.returncode}")
                samples.append(use_of(node))
                seconds = round(time.monotonic() - self.run.begun)
                print(json.dumps({"seconds": seconds, "node": node.name, **samples[-1]}), file=out)

    def check(self) -> str | None:
        if min(map(len, self.samples.values())) < PARTS_SHOWN:
            return "it ended too early"
        for node, samples in self.samples.items():
            for what in SLACK:
                values = [sample[what] for sample in samples]
                self.run.say(f"{node.name}, {what}: medians {medians(values, PARTS_SHOWN)}, at most {max(values)}")
                if time.monotonic() - self.begun >= SECONDS_MIN and (grown := growth(what, values)):
                    self.wrong.append(f"{node.name}: {grown}")
        return None
