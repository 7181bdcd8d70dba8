"""tools/compare --cache: a cache whose budget is ten times the node's memory limit, beside exact LRU."""

import collections
import contextlib
import dataclasses
import itertools
import os
import pathlib
import random
import sys
import time

import figures
import growth
import servers
from servers import CompareError

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "integration"))
import resp_client  # noqa: E402

MEMORY_MIB = 256
VALUE_BYTES = 32 << 10
ZIPF_EXPONENT = 0.9
# These are multiples of the number of values that fit into the budget. The warm-up fills the cache.
KEYS, WARM_UP_GETS, COUNTED_GETS = 20, 2, 2
PIPELINE = 64
BATCHES_OF_A_SAMPLE = 10
RETRY_SECONDS, REFUSED_SECONDS_MAX = 0.1, 60


class ExactLru:
    """A model of a cache with room for so many keys."""

    def __init__(self, room: int) -> None:
        self._room = room
        self._keys: collections.OrderedDict[int, None] = collections.OrderedDict()

    def hits_of(self, batch: list[int]) -> int:
        """Like the client, it reads the whole batch before it stores what was missing."""
        hits = sum(key in self._keys for key in batch)
        for key in batch:
            self._keys[key] = None
            self._keys.move_to_end(key)
        while len(self._keys) > self._room:
            self._keys.popitem(last=False)
        return hits


@dataclasses.dataclass
class Client:
    """Reads keys, and stores those that are missing."""

    connection: resp_client.Client
    retries: int = 0

    def _run(self, commands: list[tuple[resp_client.Word, ...]]) -> list[object]:
        give_up = time.monotonic() + REFUSED_SECONDS_MAX
        while time.monotonic() < give_up:
            replies = self.connection.pipeline(commands)
            errors = [reply for reply in replies if isinstance(reply, resp_client.Error)]
            if not errors:
                return replies
            self.retries += 1
            time.sleep(RETRY_SECONDS)
        raise CompareError(f"the cache keeps answering: {errors[0].text}")

    def hits_of(self, batch: list[int]) -> int:
        missing = [key for key, value in zip(batch, self._run([("GET", key) for key in batch])) if value is None]
        self._run([("SET", key, os.urandom(VALUE_BYTES)) for key in missing])
        return len(batch) - len(missing)


def _trace(room: int) -> list[list[int]]:
    weights = list(itertools.accumulate(rank ** -ZIPF_EXPONENT for rank in range(1, KEYS * room + 1)))
    draw = random.Random(1)
    return [draw.choices(range(len(weights)), cum_weights=weights, k=PIPELINE)
            for _ in range((WARM_UP_GETS + COUNTED_GETS) * room // PIPELINE)]


def _disk_bytes(folder: str) -> int:
    total = 0
    for file in pathlib.Path(folder).rglob("*"):
        with contextlib.suppress(FileNotFoundError):  # a compaction has just deleted it
            total += file.stat().st_size
    return total


def _measure(node: servers.OneNode, client: Client, budget: int) -> dict[str, str]:
    room = budget // VALUE_BYTES
    model, trace = ExactLru(room), _trace(room)
    hits, exact_hits, stored, disk = [], [], [], []
    began = time.monotonic()
    for number, batch in enumerate(trace):
        hits.append(client.hits_of(batch))
        exact_hits.append(model.hits_of(batch))
        if number % BATCHES_OF_A_SAMPLE == 0:
            stored.append(node.metric("quorate_cache_bytes") / budget)
            disk.append(_disk_bytes(node.folder) / budget)
    counted = COUNTED_GETS * room // PIPELINE
    return {"hit rate": f"{sum(hits[-counted:]) / (counted * PIPELINE):.1%}",
            "hit rate of exact LRU": f"{sum(exact_hits[-counted:]) / (counted * PIPELINE):.1%}",
            "stored bytes ÷ budget": figures.with_range(stored[-(counted // BATCHES_OF_A_SAMPLE + 1):], 3),
            "highest stored bytes ÷ budget": f"{max(stored):.3f}",
            "highest disk use ÷ budget": f"{max(disk):.2f}",
            "highest resident memory": f"{growth.peak_mebibytes(node.pids[0]):.0f} MiB",
            "gets a second": f"{len(trace) * PIPELINE / (time.monotonic() - began):.0f}",
            "pipelines sent again after an error": f"{client.retries}"}


def compare(programs: str, policy: str, quick: bool, folder: str) -> str:
    """A quick run has a budget of only a quarter of the memory limit."""
    budget = (MEMORY_MIB << 20) // 4 if quick else 10 * (MEMORY_MIB << 20)
    port, = servers.free_ports(1)
    node = servers.OneNode(folder, programs,
                           {"KVD_MEMORY_LIMIT_BYTES": f"{MEMORY_MIB}MiB", "KVD_RESP": f"127.0.0.1:{port}"})
    try:
        node.start()
        node.create("redis", "--routing", "redis", "--evict", policy, "--budget", str(budget))
        with resp_client.Client(port) as connection:
            found = _measure(node, Client(connection), budget)
    except OSError as error:
        raise CompareError(f"the cache did not answer: {error}") from error
    finally:
        node.stop()
    return "\n".join([f"| budget {budget >> 20} MiB, memory limit {MEMORY_MIB} MiB | `{policy}` |", "|---|---:|",
                      *(f"| {name} | {figure} |" for name, figure in found.items())])
