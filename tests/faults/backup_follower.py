"""`kvctl backup follow` runs during a soak, and its last snapshot must restore in another cluster."""

import datetime
import json
import os
import subprocess
import time
from typing import Any

import children
import cluster
import overload
import repair
import resp_client
from applications import Application
from cluster import PATIENCE_S, wait_until

# Each repartitioning starts a full backup, and each fault may keep one from being complete.
GAP_S_MAX = 600
INCOMPLETE = 12  # kvctl's exit code


def is_sound(backups: list[dict[str, Any]]) -> bool:
    """One that was taken during a fault may lack keyspaces, but none is damaged, and the last lacks nothing."""
    return backups[-1]["ok"] is True and all(each["ok"] is not None and not each["faults"] for each in backups)


def records(keyspace: str, nodes: cluster.Cluster) -> set[str]:
    """A restore changes versions and the length of ttls."""
    result = nodes.kvctl_again("scan", keyspace, "--ttl", output="jsonl")
    if result.code != 0:
        raise AssertionError(f"kvctl scan {keyspace}: {result}")
    return {json.dumps({**record, "version": None, "ttl_ms": bool(record.get("ttl_ms"))})
            for record in map(json.loads, result.output.splitlines())}


def redis_records(endpoint: str) -> set[str]:
    """The strings, and the list of JobQueue."""
    host, port = endpoint.split(":")
    with resp_client.Client(int(port), host) as client:
        found, cursor = {str(job) for job in enumerate(client.call("LRANGE", "jobs", 0, -1))}, None
        while cursor != b"0":
            cursor, keys = client.call("SCAN", cursor or 0, "COUNT", 1000, "TYPE", "string")
            found |= {str(pair) for pair in zip(keys, client.pipeline(("GET", key) for key in keys))}
    return found


class BackupFollower(Application):
    """Restarts the command when it exits, as the manual says that a supervisor should."""

    pause_s = 1

    def __init__(self, run: Any, programs: str) -> None:
        super().__init__(run, run.keyspaces[0])
        self.store, self.log_path = os.path.join(run.cluster.folder, "backups"), run.path("backup-follow.log")
        # For a keyspace that is saved, the nodes keep an hour of writes.
        self.command = [os.path.join(programs, "kvctl"), "--output", "jsonl", "backup", "follow", self.store,
                        "--interval", "5s", "--full-every", "10m", "--keep", "2", "--exclude", overload.KEYSPACE]
        self.begun = time.time()
        self.process: subprocess.Popen[bytes] | None = None

    def step(self) -> None:
        code = self.process.poll() if self.process else 0
        if code is not None and (code < 0 or code == cluster.USAGE):
            raise AssertionError(f"kvctl backup follow ended with {code}: {self.log_path}")
        if code is not None:
            self.counts["starts"] += 1
            with open(self.log_path, "ab") as log:
                self.process = children.start(self.command, stdout=log, stderr=log)

    def snapshots(self) -> list[float]:
        """The times of those that lack nothing."""
        with open(self.log_path, encoding="utf-8") as log:
            lines = [json.loads(line) for line in log if line.startswith('{"time"') and line.endswith("\n")]
        return [datetime.datetime.fromisoformat(each["time"]).timestamp() for each in lines if not each.get("missing")]

    def await_last_snapshot(self) -> None:
        def has_it() -> bool:
            self.step()
            return max(self.snapshots(), default=0) > now
        with repair.explained_by(repair.health):
            wait_until(lambda: not self.run.cluster.kvctl_again("tasks").json()["tasks"], PATIENCE_S, "all tasks end")
            self.run.cluster.kvctl_again("put", self.keyspace, "last", "change")
            now = time.time()
            self.run.cluster.kvctl_again("put", self.keyspace, "last", "change")  # no write, no snapshot
            wait_until(has_it, PATIENCE_S, "the backup has a snapshot of the end")
        self.end()

    def check(self) -> str | None:
        self.await_last_snapshot()
        times = self.snapshots()
        self.counts["snapshots"] = len(times)
        gap = round(max(b - a for a, b in zip([self.begun, *times], times)))
        self.counts["seconds without a complete snapshot, at most"] = gap
        if gap > GAP_S_MAX:
            self.wrong.append(f"no snapshot was complete for {gap} s")
        other = cluster.Cluster(3)
        try:
            other.enable_resp()
            other.start_and_init()
            verified = other.kvctl("backup", "verify", self.store, timeout=PATIENCE_S)
            if verified.code not in (0, INCOMPLETE) or not is_sound(verified.json()["backups"]):
                raise AssertionError(f"kvctl backup verify: {verified}")
            restored = other.kvctl("restore", self.store, "--regions", "any", "--replicas", "3", "--accept-older",
                                   "--freeze-ttls", timeout=PATIENCE_S)
            if restored.code != 0:
                raise AssertionError(f"kvctl restore: {restored}")
            for keyspace in self.run.keyspaces:
                self.compare(keyspace, other)
        finally:
            other.close()
        return None

    def compare(self, keyspace: str, other: cluster.Cluster) -> None:
        """A quorum keyspace is saved only with each full backup, so its copy may be older."""
        if keyspace == "redis":
            source, copy = map(redis_records, (self.run.redis_endpoints[0], f"127.0.0.1:{other.nodes[0].resp_port}"))
        else:
            source, copy = records(keyspace, self.run.cluster), records(keyspace, other)
        is_raft = other.kvctl_again("keyspace", "describe", keyspace).json()["replication"] == "raft"
        self.counts["restored records"] += len(copy)
        if not copy or (is_raft and source != copy):
            self.wrong.append(f"{keyspace} has {len(source)} records and its restored copy {len(copy)}; these differ: "
                              f"{sorted(source ^ copy)[:3]}")

    def end(self) -> None:
        super().end()
        self.kill()

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
