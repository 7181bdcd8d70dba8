"""Celery, RQ, Sidekiq and BullMQ run with their default settings, and lose no job when other nodes die.

Each has a program in apps/, which connects to REDIS_URL. With the argument `features` it checks the library's
features. With `feed` it adds a job for each number on its input. The job pushes that number to `done:NAME`, and
increments `count:NAME`.
"""

import concurrent.futures
import pathlib
import shutil
import subprocess
import threading
import time

import children
import cluster
import outside
import resp_client
import served
from cluster import PATIENCE_S
from served import PYTHON

APPS = pathlib.Path(__file__).with_name("apps")
BIN = outside.LIBRARIES / "usr/bin"
PROGRAMS = {"celery": (PYTHON, "celery_app.py"), "rq": (PYTHON, "rq_app.py"),
            "sidekiq": ("ruby3.1", "sidekiq_app.rb"), "bullmq": ("node", "bullmq_app.js")}
WORKERS = {"celery": (PYTHON, "-m", "celery", "-A", "celery_app", "worker", "--concurrency=2", "--task-events"),
           "rq": (PYTHON, BIN / "rq", "worker", "--with-scheduler"),
           "sidekiq": ("ruby3.1", BIN / "sidekiq", "-r", "./sidekiq_app.rb", "-q", "default", "-q", "low"),
           "bullmq": ("node", "bullmq_app.js", "work")}
OPEN_JOBS_MAX = 4
# For each type, the command that counts its elements, and the words that list them, without the key.
READS = {"list": ("LLEN", "LRANGE", 0, -1), "set": ("SCARD", "SMEMBERS"), "hash": ("HLEN", "HKEYS"),
         "zset": ("ZCARD", "ZRANGE", 0, -1), "stream": ("XLEN", "XRANGE", "-", "+")}


class QueueTest(served.ServedTest):
    """Starts the programs, and shows their output if the test fails."""

    def setUp(self):
        super().setUp()
        shutil.copytree(APPS, self.folder, dirs_exist_ok=True)  # keeps bytecode out of the tree
        self.logs = {}

    def start(self, *command):
        url = f"redis://127.0.0.1:{self.port}"
        path = self.folder / f"{len(self.logs)}.log"
        with path.open("wb") as log:
            process = children.start(
                list(map(str, command)), cwd=self.folder, bufsize=0, stdin=subprocess.PIPE, stdout=log, stderr=log,
                env={**outside.environment(), "REDIS_URL": url, "RQ_REDIS_URL": url})
        self.logs[process] = path
        self.addCleanup(self.end, process, self._troubles())
        return process

    def end(self, process, troubles_before):
        if self._troubles() > troubles_before:
            print("----", *process.args, "\n", self.logs[process].read_text()[-3000:])
        with process:
            process.terminate()  # lets a worker end its children
            try:
                process.wait(PATIENCE_S)
            finally:
                process.kill()

    def finish(self, process):
        process.stdin.close()
        self.assertEqual(process.wait(PATIENCE_S), 0, self.logs[process].read_text())


class FeaturesTest(QueueTest):

    def test_the_queues_schedule_retry_and_report_jobs(self):
        for command in WORKERS.values():
            self.start(*command)
        for process in [self.start(*command, "features") for command in PROGRAMS.values()]:
            self.finish(process)


class OutageTest(QueueTest):

    def test_idle_workers_and_a_busy_sidekiq_outlast_a_lost_majority(self):
        """Sidekiq has the timeout that the manual advises."""
        if self.real:
            self.skipTest("it needs a cluster")
        client = self.enterContext(resp_client.Client(self.port))

        def feed(name, jobs):
            feeder = self.start(*PROGRAMS[name], "feed")
            feeder.stdin.writelines(b"%d\n" % job for job in jobs)
            self.finish(feeder)

        def wait_for(name, count):
            cluster.wait_until(lambda: client.call("LLEN", f"done:{name}") >= count, PATIENCE_S, f"{name} runs jobs")

        idle = sorted(PROGRAMS.keys() - {"sidekiq"})
        for name in idle:
            self.start(*WORKERS[name])
            feed(name, [0])
            wait_for(name, 1)
        backlog = range(3000)
        feed("sidekiq", backlog)
        self.start("env", "PATIENT=1", *WORKERS["sidekiq"])
        wait_for("sidekiq", 1)
        others = [node for node in self.nodes.nodes if node is not self.follower]
        for node in others:
            node.kill()
        time.sleep(15)  # longer than the libraries' timeouts
        for node in others:
            node.start(*served.FLAGS)
        for node in self.nodes.nodes:
            node.wait_ready()
        for name in idle:
            feed(name, [0])
            wait_for(name, 2)
        cluster.wait_until(lambda: set(map(int, client.call("LRANGE", "done:sidekiq", 0, -1))) == set(backlog),
                           PATIENCE_S, "Sidekiq has run every job")


class FaultsTest(QueueTest):
    """Beside the jobs, a *ledger* grows: one collection of each type, and a counter of their elements."""

    node_count = 4

    def setUp(self):
        if self.real:
            self.skipTest("it needs a cluster")
        super().setUp()
        self.client = self.enterContext(resp_client.Client(self.port))
        self.sent = dict.fromkeys(PROGRAMS, 0)
        self.entries = 0
        self.pause_s = 0.02
        self.ids = served.ids_of(self.nodes)

    def kvctl(self, *words):
        self.assert_code(cluster.DONE, self.nodes.kvctl_again(*map(str, words)))

    def extend_ledger(self, client, count):
        numbers = range(self.entries + 1, self.entries + count + 1)
        commands = [command for number in numbers for command in (
            ("RPUSH", "ledger:list", number), ("SADD", "ledger:set", number), ("HSET", "ledger:hash", number, ""),
            ("ZADD", "ledger:zset", number, number), ("XADD", "ledger:stream", "*", number, ""), ("INCR", "ledger"))]
        replies = client.pipeline([["MULTI"], *commands, ["EXEC"]])[-1]
        self.assertIsInstance(replies, list)
        self.assertEqual(replies[-1], numbers[-1], "an INCR was lost, or counted twice")
        self.entries += count

    def feed(self, feeders, stop):
        with resp_client.Client(self.port) as client:
            while not stop.wait(self.pause_s):
                self.extend_ledger(client, 1)
                for name, feeder in feeders.items():
                    if self.sent[name] - client.call("LLEN", f"done:{name}") < OPEN_JOBS_MAX:
                        feeder.stdin.write(b"%d\n" % self.sent[name])
                        self.sent[name] += 1

    def done(self, name):
        return sorted(map(int, self.client.call("LRANGE", f"done:{name}", 0, -1)))

    def wait_for_new_jobs(self):
        before = dict(self.sent)

        def have_run():
            self.assertEqual([each.args for each in self.logs if each.poll() is not None], [], "ended")
            if self.feeding.done():
                self.feeding.result()
            return all(self.sent[name] > before[name] + OPEN_JOBS_MAX for name in PROGRAMS)
        cluster.wait_until(have_run, PATIENCE_S, "each queue runs new jobs")

    def move_replica(self, source):
        """Moves it to the one node that has none."""
        target, = set(self.nodes.nodes) - set(served.holders_of(self.nodes))
        self.kvctl("partition", "move", "redis", 0, "--from", self.ids[source], "--to", self.ids[target], "--wait")

    def let_lead(self, node):
        def leads():
            self.nodes.kvctl("partition", "transfer-leader", "redis", "0", "--to", str(self.ids[node]))
            return served.leader_of(self.nodes) is node
        cluster.wait_until(leads, PATIENCE_S, f"{node.name} leads")
        self.wait_for_new_jobs()

    def kill_and_restart(self, node):
        node.kill()
        self.wait_for_new_jobs()
        node.start(*served.FLAGS)
        node.wait_ready()

    def check_collections(self, client):
        """Reads all of them, checks that they show one moment, and returns the ledger's length."""
        found = {}
        for key in client.call("KEYS", "*"):
            if (kind := client.call("TYPE", key)) in READS:
                count, read, *more = READS[kind]
                length, elements = client.pipeline([["MULTI"], [count, key], [read, key, *more], ["EXEC"]])[-1]
                self.assertEqual(len(elements), length, key)
                found[key.decode()] = [fields[0] for _, fields in elements] if kind == "stream" else elements
        entries = int(client.call("GET", "ledger"))
        for kind in READS:
            self.assertCountEqual(map(int, found[f"ledger:{kind}"]), range(1, entries + 1), kind)
        for name in PROGRAMS:
            self.assertEqual(int(client.call("GET", f"count:{name}")), len(found[f"done:{name}"]), name)
        jobs = [job for state in ("wait", "active", "completed") for job in found.get(f"bull:jobs:{state}", [])]
        self.assertCountEqual(map(int, jobs), range(1, int(client.call("GET", "bull:jobs:id") or 0) + 1))
        return entries

    def cause_faults(self, pool):
        """The clients' node first has no replica, and later one. The second kill interrupts a slow backup."""
        first, second, third = (node for node in self.nodes.nodes if node is not self.follower)
        self.move_replica(self.follower)
        self.let_lead(first)
        self.kill_and_restart(first)
        self.move_replica(first)
        self.let_lead(second)
        self.entries_before_backup = self.entries
        usual_pause_s, self.pause_s = self.pause_s, 2  # a backup ends only if it is faster than the writes
        backup = pool.submit(self.kvctl, "backup", "create", self.folder / "backup", "--bytes-per-second", "256KiB")
        cluster.wait_until(lambda: self.nodes.kvctl_again("backup", "jobs").json()["jobs"] or backup.done(),
                           PATIENCE_S, "the backup begins")
        self.kill_and_restart(second)
        backup.result()
        self.pause_s = usual_pause_s
        self.move_replica(second)
        self.let_lead(third)
        self.kill_and_restart(third)

    def test_no_job_is_lost_while_nodes_die_replicas_move_and_a_backup_runs(self):
        for command in WORKERS.values():
            self.start(*command)
        feeders = {name: self.start(*command, "feed") for name, command in PROGRAMS.items()}
        for _ in range(30):
            self.extend_ledger(self.client, 100)
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            self.feeding = pool.submit(self.feed, feeders, stop)
            try:
                self.wait_for_new_jobs()
                self.cause_faults(pool)
            finally:
                stop.set()
        self.feeding.result()
        for name, feeder in feeders.items():
            self.finish(feeder)
            jobs = range(self.sent[name])
            cluster.wait_until(lambda: set(self.done(name)) == set(jobs), PATIENCE_S, f"{name} has run every job")
            print(f"{name}: {len(jobs)} jobs, {len(self.done(name))} runs;", end=" ", flush=True)
            if name != "sidekiq":  # it sends a command again after 3 s, which an election may take
                self.assertCountEqual(self.done(name), jobs, name)
        self.assertEqual(self.check_collections(self.client), self.entries)

        self.kvctl("restore", self.folder / "backup", "redis", "--as", "restored")
        cluster.wait_until(lambda: self.client.call("AUTH", "restored", "-") == "OK", PATIENCE_S, "the node knows it")
        self.assertIn(self.check_collections(self.client), range(self.entries_before_backup, self.entries))
