"""Small applications that run during a soak. Each one checks its own answers."""

import collections
import itertools
import random
import threading
from typing import Any

import resp_client
from clients import WRONG
from cluster import PATIENCE_S
from libraries import Driver
from library_scenarios import one
from repair import kvctl

NOT_JUDGED = 3  # as the exit code of history_load


class Application:
    """Repeats `step` on a thread. To a run it looks like clients.Clients."""

    pause_s = 0.05

    def __init__(self, run: Any, keyspace: str) -> None:
        self.run, self.keyspace = run, keyspace
        self.rng = random.Random(run.rng.getrandbits(32))
        self.counts: collections.Counter[str] = collections.Counter()
        self.wrong: list[str] = []
        self._stopped = threading.Event()
        self._thread = threading.Thread(target=self._repeat, daemon=True)

    def step(self) -> None:
        raise NotImplementedError

    def check(self) -> str | None:
        """Called once, when the cluster is whole and all clients have stopped. Adds to `wrong`, and returns why the
        run proves nothing, if so."""
        raise NotImplementedError

    def start(self) -> None:
        self._thread.start()

    def _repeat(self) -> None:
        try:
            while not self.wrong and not self._stopped.wait(self.pause_s):
                self.step()
        except AssertionError as error:
            self.wrong.append(str(error))

    def have_ended(self) -> bool:
        return not self._thread.is_alive()

    def finish(self) -> tuple[int, dict[str, Any], list[str]]:
        if self.have_ended() and not self.wrong:
            return NOT_JUDGED, dict(self.counts), ["its thread ended with an exception"]
        self._stopped.set()
        self._thread.join(PATIENCE_S)
        try:
            lacks = self.check() if self.have_ended() else f"it has not stopped {PATIENCE_S} s later"
        except AssertionError as error:  # the verdicts of the others still count
            self.wrong.append(str(error))
        if self.wrong:
            return WRONG, dict(self.counts), self.wrong
        return NOT_JUDGED if lacks else 0, dict(self.counts), [lacks] if lacks else []

    def end(self) -> None:
        self._stopped.set()


class LibraryApplication(Application):

    def __init__(self, run: Any, keyspace: str, library: str, tree: str | None = None) -> None:
        super().__init__(run, keyspace)
        self.driver = Driver(library, tree, endpoints=run.endpoints, timeout_ms=3000)

    def end(self) -> None:
        super().end()
        self.driver.process.kill()


class Counter(LibraryApplication):
    """Increments a key of its own. The library retries, so it must count each increment exactly once."""

    def __init__(self, run: Any, keyspace: str, library: str, tree: str | None = None) -> None:
        super().__init__(run, keyspace, library, tree)
        self.key = f"{library}-{'released' if tree else 'today'}"
        self.last = self.in_doubt = 0

    def step(self) -> None:
        answer = self.driver.ask(self.keyspace, {"do": "count", "keys": [self.key]})
        total = answer.get("sums", [None])[0]
        self.counts["not-done" if answer["outcome"] == "done" and total is None else answer["outcome"]] += 1
        if answer["outcome"] == "unknown":
            self.in_doubt += 1
        elif total is not None:
            skipped = total - self.last - 1
            if not 0 <= skipped <= self.in_doubt:
                self.wrong.append(f"{total} followed {self.last}, with {self.in_doubt} increments in doubt")
            self.last, self.in_doubt = total, self.in_doubt - skipped

    def check(self) -> str | None:
        before = self.last
        self.step()
        return "no increment was done at the end" if self.last == before else None


class CacheUser(LibraryApplication):
    """Writes far more than a cache's budget, each key once. A get returns that value, until it misses."""

    BUDGET_BYTES, VALUE_BYTES = 512 << 10, 2048

    def __init__(self, run: Any, keyspace: str) -> None:
        super().__init__(run, keyspace, "python")
        self.outcomes: list[str] = []  # of each key's put, or that the key is evicted

    def value(self, number: int) -> str:
        return random.Random(number).randbytes(self.VALUE_BYTES // 2).hex()

    def step(self) -> None:
        number = len(self.outcomes)
        put = one("put", f"page/{number}", self.value(number), ttl_ms=86_400_000)
        self.outcomes.append(self.driver.ask(self.keyspace, put)["outcome"])
        number = max(0, number - self.rng.randrange(2 * self.BUDGET_BYTES // self.VALUE_BYTES))
        answer = self.driver.ask(self.keyspace, one("get", f"page/{number}"))
        if answer["outcome"] != "done":
            self.counts["not-done"] += 1
        elif answer.get("value") is None:
            if self.outcomes[number] == "done":
                self.outcomes[number] = "evicted"
            self.counts["evicted" if self.outcomes[number] == "evicted" else "absent"] += 1
        elif answer["value"] == self.value(number) and self.outcomes[number] in ("done", "unknown"):
            self.counts["hit"] += 1
        else:
            self.wrong.append(f"page/{number} ({self.outcomes[number]}) has a value that it cannot have")

    def check(self) -> str | None:
        while len(self.outcomes) < 3 * self.BUDGET_BYTES // self.VALUE_BYTES:  # a short run has not filled the cache
            self.step()
        stats = kvctl("keyspace", "stats", self.keyspace)
        if stats and stats["keyspaces"][0]["bytes"] > 1.1 * self.BUDGET_BYTES:
            self.wrong.append(f"the cache is over its budget: {stats}")
        return None if stats and self.counts["hit"] and self.counts["evicted"] else "it saw no hit, eviction or size"


class JobQueue(Application):
    """Pushes numbered jobs on a Redis list and pops them, through one node after the other."""

    BACKLOG, PADDING = 50, "." * 800

    def __init__(self, run: Any, keyspace: str) -> None:
        super().__init__(run, keyspace)
        self.client: resp_client.Client | None = None
        self.numbers = itertools.count(1)
        self.pushed: dict[int, str] = {}  # the outcome of each job that has not come back

    def call(self, *words: str) -> tuple[str, Any]:
        """The outcome and the reply."""
        outcome, reply = "not-done", None
        try:
            if self.client is None:
                host, port = self.rng.choice(self.run.redis_endpoints).split(":")
                self.client = resp_client.Client(int(port), host, timeout=10)
            outcome = "unknown"
            reply = self.client.call(*words)
            outcome = ("done" if not isinstance(reply, resp_client.Error)
                       else "unknown" if reply.code == "UNKNOWN" else "not-done")
        except OSError:
            pass
        if self.client and (outcome != "done" or self.rng.random() < 0.01):
            self.client.close()
            self.client = None
        self.counts[f"{words[0]} {outcome}"] += 1
        return outcome, reply

    def take(self, job: bytes | None) -> None:
        """None: the list is empty. A push that is in doubt may take effect late."""
        number = int(job.rstrip(b".")) if job else next(self.numbers)
        pushed = self.pushed.pop(number, "not-done") if job else "done"
        if pushed == "not-done":
            self.wrong.append(f"job {number} came twice, out of order, or although its push was refused")
        elif pushed == "done":
            for skipped in [each for each, outcome in self.pushed.items() if outcome == "done" and each < number]:
                del self.pushed[skipped]
                self.counts["jobs lost with a pop"] += 1
            if self.counts["jobs lost with a pop"] > self.counts["LPOP unknown"]:
                self.wrong.append(f"more jobs before {number} are gone than pops are in doubt")

    def step(self) -> None:
        number = next(self.numbers)
        self.pushed[number], length = self.call("RPUSH", "jobs", f"{number}{self.PADDING}")
        if self.pushed[number] == "done" and length > self.BACKLOG:
            outcome, job = self.call("LPOP", "jobs")
            if outcome == "done":
                self.take(job)

    def check(self) -> str | None:
        outcome, jobs = self.call("LRANGE", "jobs", "0", "-1")
        if outcome != "done":
            return f"the list cannot be read at the end: {jobs}"
        for job in (*jobs, None):
            self.take(job)
        return None if self.counts["LPOP done"] else "no job was popped"
