"""A run with all features at once, which may begin with a rolling upgrade: docs/internals/reliability.md."""

import concurrent.futures
import os
import pathlib
import time
from typing import Any

import limits
import nemeses
import overload
import regions
import released
import wired
from applications import NOT_JUDGED, CacheUser, Counter, JobQueue
from backup_follower import BackupFollower
from clients import QUORUM, WORKLOADS, Clients, Part, Workload
from cluster import BIN, PATIENCE_S, until_served, wait_until
from resources import Resources
from run import CALM_S, KEYSPACE, Run, RunOptions

# The checked histories, by keyspace.
HISTORIES = {
    KEYSPACE: WORKLOADS["register"].parts[0],
    "latest": Part("latest", (QUORUM,)),  # it gets local quorums with its regions
    "sloppy": WORKLOADS["pacelc"].parts[2],
    **{name: WORKLOADS[name].parts[0]
       for name in ("append-across", "bank-across", "session", "quorum", "siblings", "redis")},
    # The keys of the history have no ttl, so the cache must evict only those of CacheUser.
    "cache": Part("register", (("--evict", "lru", "--evict-only-ttl", "--budget", str(CacheUser.BUDGET_BYTES)),)),
}
COUNTERS, LIBRARIES = "counters", ("python", "node")
# Up to this length a soak has the pace of other runs. A longer one has the same number of faults of each kind.
SECONDS_AT_FULL_PACE = 240


def lacking(upgrade_from: str | None) -> str | None:
    if not wired.is_inside():
        return "network-namespaces"
    if not (released.ROOT / "client/node/dist/index.js").is_file():
        raise SystemExit("the Node.js library is not built; `tools/check setup typescript` does that")
    try:
        if upgrade_from and not released.folder().is_dir():
            raise SystemExit(f"{upgrade_from} is not built; tests/integration/released.py does that")
    except released.Missing as missing:
        return str(missing)
    return None


def too_little(counts: dict[str, Any]) -> str | None:
    """All others could do their work while one keyspace refuses everything."""
    failed = sum(count for what, count in counts.items() if what.endswith(("failed", "unknown", "not-done")))
    done = sum(count for what, count in counts.items() if what != "checkers") - failed
    return f"only {done} operations were done, and {failed} were not" if failed > done else None


class Soak(Run):

    def __init__(self, options: RunOptions, folder: str) -> None:
        super().__init__(options, folder, Workload("all features", tuple(HISTORIES.values())))
        self.calm_s = [each * max(1, options.seconds / SECONDS_AT_FULL_PACE) for each in CALM_S]
        self.first_programs = str(released.folder()) if options.upgrade_from else BIN
        self.programs = [BIN, self.first_programs]
        self.keyspaces = []
        self.clients: dict[str, Any] = {}  # by name

    def prepare(self, node: Any) -> None:
        regions.give_zone(node, self.nodes)
        nemeses.prepare(node, self.needed)
        node.programs = self.first_programs
        self.give_redis_port(node, "redis")

    def work(self) -> list[Any]:
        self.begun = time.monotonic()
        os.environ["KVCTL_ENDPOINTS"] = self.endpoints
        self.operate("cluster", "set", "--keep-dropped", "1m")
        wait_until(lambda: overload.create_keyspace(self), PATIENCE_S, "the keyspace that the backup excludes is there")
        try:
            self.start_clients()
            backup = self.add("backup", BackupFollower(self, self.first_programs))
            upgrade_s = self.options.seconds / 3 if self.options.upgrade_from else 0
            if upgrade_s:
                self.upgrade(upgrade_s)
            for node in self.nodes[:len(regions.NAMES)]:
                node.is_spared = True
            resources = self.add("resources", Resources(self))
            self.break_things(self.clients.values(), self.options.seconds - upgrade_s)
            others = [each for each in self.clients.values() if each not in (resources, backup)]
            ended = {resources: resources.finish()}
            with concurrent.futures.ThreadPoolExecutor(len(others)) as pool:
                ended.update(zip(others, pool.map(lambda each: each.finish(), others)))
            ended[backup] = backup.finish()
            return [ended[each] for each in self.clients.values()]
        finally:
            for each in self.clients.values():
                each.end()

    def operate(self, *words: str) -> None:
        """Repeats the command until the cluster takes it; a copy may be under way."""
        result = until_served(lambda: self.cluster.kvctl(*words), PATIENCE_S, again=range(1, 256))
        if result.code != 0:
            raise AssertionError(f"kvctl {' '.join(words)}: {result}")

    def add(self, name: str, clients: Any, *arguments: Any) -> Any:
        self.clients[name] = clients
        with limits.step(f"{name} starts"):
            clients.start(*arguments)
        return clients

    def add_keyspace(self, keyspace: str, policy: tuple[str, ...]) -> None:
        self.create(keyspace, (*policy, *regions.flags_for(policy, self.rng)))
        self.keyspaces.append(keyspace)

    def start_clients(self) -> None:
        """Each history has one client outside the cluster, and one that is cut off with a node."""
        for keyspace, part in HISTORIES.items():
            self.add_keyspace(keyspace, self.rng.choice(part.policies))
            self.add(keyspace, Clients(self, part, keyspace), [self.nodes[len(self.keyspaces) % len(self.nodes)]],
                     self.first_programs)
        self.add("cache user", CacheUser(self, "cache"))
        self.add("job queue", JobQueue(self, "redis"))
        self.add_keyspace(COUNTERS, ())
        for library in LIBRARIES:
            self.add(library, Counter(self, COUNTERS, library))
        if self.options.upgrade_from:
            tree = self.cluster.folder
            released.unpack_packages(pathlib.Path(tree))
            for library in LIBRARIES:
                self.add(f"{library} {self.options.upgrade_from}", Counter(self, COUNTERS, library, tree))

    def upgrade(self, seconds: float) -> None:
        """Faults come between two nodes' turns. As the manual says, each turn waits for a whole cluster."""
        for node in self.rng.sample(self.nodes, len(self.nodes)):
            self.break_things(self.clients.values(), seconds / len(self.nodes))
            self.say(f"{node.name} is upgraded")
            if (code := node.stop()[0]) != 0:
                raise AssertionError(f"{node.name} ended with {code} at SIGTERM")
            node.programs = BIN
            node.start()
            node.wait_ready()
        self.first_counted = len(self.faults)  # faults of the older nodes say little about today's

    def judge(self, ended: list[Any]) -> Any:
        judged, self.names = [], list(self.clients)
        for name, (code, counts, reasons) in zip(self.names, ended):
            self.say(f"{name}: " + ", ".join(f"{count} {what}" for what, count in counts.items() if what != "checkers"))
            lacks = None if code else too_little(counts)
            judged.append((NOT_JUDGED, counts, [lacks]) if lacks else (code, counts, reasons))
        return super().judge(judged)

    def labels(self) -> list[str]:
        return self.keyspaces
