"""One run: a cluster, clients, a nemesis, and a verdict."""

import dataclasses
import heapq
import itertools
import json
import os
import random
import shutil
import sys
import time

import cluster
import limits
import measure
import nemeses
import proxies
import regions
import repair
import report
import wired
from clients import WORKLOADS, WRONG, Clients
from cluster import BIN


KEYSPACE = "faults"
# Between two faults of one nemesis; longer where it keeps the others waiting.
CALM_S = (0.5, 4)
CALM_UNDISTURBED_S = (15, 30)
# More at one time, and clients would see nothing but refusals.
FAULTS_MAX = 3
# A run goes on for so much longer where a nemesis has not had its turn yet.
MORE_S = 60
# Fewer that were done prove nothing, whatever the checkers say: of all, and of reads and of writes in a second.
OPERATIONS_MIN, DONE_A_SECOND_MIN = 100, 2


@dataclasses.dataclass
class RunOptions:
    workload: str
    nemesis: list
    nodes: int
    seconds: int
    seed: int
    endpoints: str = None
    script: str = None
    upgrade_from: str = None  # a release; only for a soak
    lacking: dict = dataclasses.field(default_factory=dict)  # nemeses that were wanted → why they are left out


def nemesis_of(name):
    return nemeses.SCRIPT if name == "script" else nemeses.ALL[name]


class Run:

    partitions = 4  # of each keyspace, at first

    def __init__(self, options, folder, workload=None):
        self.options = options
        self.folder = os.path.abspath(folder)
        self.rng = random.Random(options.seed)
        self.needed = frozenset().union(*(nemesis_of(name).needs for name in options.nemesis))
        self.calm_s = CALM_S
        self.programs = [BIN]  # the folders of the kvctl that an operator may use
        self.cluster = None
        self.faults = []  # as the report shows them
        self.first_counted = 0  # each nemesis must come among the faults from this one on
        self.policies = []  # of the keyspaces
        self.redis_endpoints = []
        self.lost = []  # ids of nodes whose folders are gone
        self.workload = workload or WORKLOADS[options.workload]
        self.names = [part.label or part.kind for part in self.workload.parts]
        self.keyspaces = [KEYSPACE + (f"-{number}" if number else "") for number in range(len(self.workload.parts))]
        self.unchecked = set()  # keyspaces without a history; a lost folder must not cost their majority either
        self.next = None  # the nemesis that waits until all else is mended
        self.is_over = False
        self.begun = 0.0

    def play(self):
        os.makedirs(self.folder, exist_ok=True)
        own = self.options.endpoints is None
        self.cluster = cluster.Cluster(self.options.nodes) if own else None
        try:
            if own:
                with limits.step("the cluster starts"):
                    (wired if wired.is_inside() else proxies).start(self.cluster, self.prepare)
            try:
                result = self.judge(self.work())
            except AssertionError as error:  # a node that does not come back, or ended by itself
                return self.condemn(str(error))
            except limits.Overdue as error:
                return self.condemn(str(error), "not judged")
            if not own and result["verdict"] == "right":
                self.drop_keyspaces()
            return result
        finally:
            if own:
                with limits.step("the cluster ends"):
                    self.end_cluster()

    def end_cluster(self):
        try:
            for node in self.nodes:
                if node.process is not None:
                    node.kill()
                if os.path.exists(node.log_path):
                    shutil.copy(node.log_path, self.folder)
            for node in self.nodes:
                if node.disk is not None:
                    node.disk.unplug()
        finally:
            self.cluster.close()

    def prepare(self, node):
        if self.workload.uses_redis:
            self.give_redis_port(node, KEYSPACE)
        if "region" in self.options.nemesis:
            regions.give_zone(node, self.nodes)
        nemeses.prepare(node, self.needed)

    def give_redis_port(self, node, keyspace):
        endpoint, command = f"{node.host}:{cluster.free_ports(1)[0]}", node.command
        node.command = lambda *more: command("--resp", f"{endpoint}={keyspace}", *more)
        self.redis_endpoints.append(endpoint)

    @property
    def nodes(self):
        return self.cluster.nodes

    def say(self, text):
        print(f"{time.monotonic() - self.begun:7.1f} s  {text}", flush=True)

    @property
    def endpoints(self):
        return self.options.endpoints or ",".join(node.address for node in self.nodes)

    def work(self):
        """Clients and faults, until both have ended: what the clients of each part say."""
        self.begun = time.monotonic()
        os.environ["KVCTL_ENDPOINTS"] = self.endpoints
        parts = [Clients(self, part, keyspace) for part, keyspace in zip(self.workload.parts, self.keyspaces)]
        try:
            for clients in parts:
                policy = self.rng.choice(clients.part.policies)
                placement = regions.flags_for(policy, self.rng) if "region" in self.options.nemesis else ()
                self.create(clients.keyspace, (*policy, *placement))
                with limits.step(f"the clients of {clients.keyspace} start"):
                    clients.start(self.nodes if self.cluster else [])
            self.break_things(parts, self.options.seconds)
            return [clients.finish() for clients in parts]
        finally:
            try:
                if self.cluster is None:
                    self.mend_all()
            finally:
                for clients in parts:
                    clients.end()

    def mend_all(self):
        """Whatever ended the run, nobody else would mend the user's own cluster."""
        for fault in self.faults:
            if "mend" in fault:
                self.end(fault)

    def create(self, keyspace, policy):
        self.policies.append(" ".join(policy))
        created = cluster.run([os.path.join(BIN, "kvctl"), "--timeout", "60s", "--output", "json", "keyspace", "create",
                               keyspace, "--partitions", str(self.partitions), *policy])
        if "keyspace-exists" in created.errors or (created.code == 0 and not created.json()["created"]):
            raise SystemExit(f"the keyspace {keyspace} is there already, and clients take an empty one; if it is of an "
                             f"earlier run: kvctl keyspace drop {keyspace}")
        if created.code != 0:
            raise SystemExit(f"no keyspace: {created.errors}")

    def drop_keyspaces(self):
        """In the user's own cluster; what is wrong stays there to be looked at."""
        for keyspace in self.keyspaces:
            dropped = cluster.run([os.path.join(BIN, "kvctl"), "--timeout", "60s", "keyspace", "drop", keyspace, "--yes"])
            if dropped.code != 0:
                print(f"the keyspace {keyspace} is left: {dropped.errors}", file=sys.stderr)

    def path(self, name):
        return os.path.join(self.folder, name)

    def break_things(self, parts, seconds):
        """Each nemesis of the mix at its own pace; in the end all is mended."""
        self.is_over = False
        end = time.monotonic() + seconds
        last_end = end + MORE_S
        number = itertools.count()  # what is due at one moment comes in the order it was planned
        due = [(time.monotonic() + self.rng.uniform(*self.calm_s), next(number), name, None)
               for name in self.options.nemesis if name != "none"]
        while not any(clients.have_ended() for clients in parts):
            now = time.monotonic()
            when = due[0][0] if due else end
            if min(when, end) > now:
                time.sleep(min(when, end, now + 1) - now)
                continue
            if now >= end:
                if not self.never_came() or now >= last_end:
                    break
                self.is_over = True
                end = now + 1
                continue
            _, _, name, fault = heapq.heappop(due)
            if fault is None:
                fault = self.begin(name)
                pause = CALM_S if fault is None else nemesis_of(name).lasts
            else:
                self.end(fault)
                fault, pause = None, CALM_UNDISTURBED_S if nemesis_of(name).undisturbed else self.calm_s
            heapq.heappush(due, (time.monotonic() + self.rng.uniform(*pause), next(number), name, fault))
        self.mend_all()
        if self.cluster is not None:
            self.await_whole()

    def await_whole(self):
        self.say("all is mended; waiting for all nodes")
        mended = time.monotonic()
        for node in self.nodes:
            with repair.explained_by(lambda: node.get("/readyz")[1] or "it does not answer"):
                node.wait_ready()
        self.say(f"all nodes are ready after {time.monotonic() - mended:.1f} s")
        # In the place of those whose folders are gone as well, which the operator has to give up.
        repair.await_all(self)
        self.say(f"all replicas are there after {time.monotonic() - mended:.1f} s")

    def never_came(self):
        return set(self.options.nemesis) - {"none"} - {
            fault["nemesis"] for fault in self.faults[self.first_counted:] if not fault.get("is_void")}

    def has_turn(self, name):
        """Who must not be disturbed waits for the others, and they for it: in a mixture it would hardly ever find
        all mended otherwise. When the time is over, only those have one that had none yet."""
        if self.is_over and name not in self.never_came():
            self.next = None if self.next == name else self.next
            return False
        under_way = [nemesis_of(fault["nemesis"]) for fault in self.faults if "end" not in fault]
        if self.next not in (None, name) or any(each.undisturbed for each in under_way):
            return False
        if len(under_way) >= FAULTS_MAX:
            return False
        if nemesis_of(name).undisturbed:
            self.next = name
            return not under_way
        return True

    def begin(self, name):
        with limits.step(f"{name} begins"):
            fault = nemesis_of(name).begin(self) if self.has_turn(name) else None
        if fault is None:
            return None  # not now
        self.next = None
        fault.update(nemesis=name, begin=time.monotonic())
        self.faults.append(fault)
        self.say(fault["what"])
        return fault

    def end(self, fault):
        with limits.step(f"{fault['nemesis']} is mended"):
            fault.pop("mend")()
        fault["end"] = time.monotonic()
        self.say(f"… mended: {fault['what']}")

    def condemn(self, why, verdict="wrong"):
        """The run did not reach its end, whatever the clients saw. If it is wrong, the nodes are at fault."""
        for fault in self.faults:
            fault.pop("mend", None)
            fault.setdefault("end", time.monotonic())
        return self.save({**dataclasses.asdict(self.options), "verdict": verdict, "policies": {}, "reasons": [why],
                          "checkers": {}, "counts": {}, "faults": self.faults, **self.measured()})

    def labels(self):
        """Of each keyspace, in the report."""
        return self.names

    def measured(self):
        labels = self.labels() if len(self.keyspaces) > 1 else [""]
        paths = {label: self.path(f"{keyspace}.jsonl") for label, keyspace in zip(labels, self.keyspaces)}
        return measure.measure({label: path for label, path in paths.items() if os.path.exists(path)}, self.faults)

    def judge(self, ended):
        """`ended`: (exit code, counts, what is wrong) of each part."""
        codes = {code for code, _, _ in ended}
        verdict = "right" if codes == {0} else "wrong" if WRONG in codes else "not judged"
        names = self.names
        several = len(names) > 1
        result = {**dataclasses.asdict(self.options), "verdict": verdict,
                  "policies": dict(zip(self.labels(), self.policies)),
                  "reasons": [f"{name}: {reason}" if several else reason
                              for name, (_, _, reasons) in zip(names, ended) for reason in reasons],
                  "checkers": {name: counts.pop("checkers", {}) for name, (_, counts, _) in zip(names, ended)},
                  "counts": {name: counts for name, (_, counts, _) in zip(names, ended)}, "faults": self.faults,
                  **self.measured()}
        least = DONE_A_SECOND_MIN * self.options.seconds
        missing = [f"only {count} {kind}s were done, and fewer than {least} prove nothing"
                   for kind, count in result["done"].items() if count < least]
        if result["operations"]["ok"] < OPERATIONS_MIN:
            missing.append(f"fewer than {OPERATIONS_MIN} operations were done")
        if self.never_came():
            missing.append(f"nothing was done by {', '.join(sorted(self.never_came()))}")
        if verdict == "right" and missing:
            result.update(verdict="not judged", reasons=missing)
        return self.save(result)

    def save(self, result):
        result["reasons"] = [measure.since(result["begun"], reason) for reason in result["reasons"]]
        with open(self.path("result.json"), "w", encoding="utf-8") as out:
            json.dump(result, out, indent=1)
        report.write(result, self.path("report.html"))
        for reason in result["reasons"]:
            print(reason, file=sys.stderr)
        print(f"{result['verdict']}: {result['operations']}, longest write outage "
              f"{result['write_outage']['seconds']:.1f} s; {self.path('report.html')}", flush=True)
        return result
