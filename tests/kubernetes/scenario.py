"""The life of one release of the chart, as docs/operating/kubernetes.md describes it. main.py starts this."""

import json
import os
import random
import socket
import sys
import time
from collections.abc import Callable
from typing import Any

from control_plane import BRIDGE_ADDRESS, PATIENCE_S, ControlPlane, fail, run, wait_until
from kubelet import TREE, Kubelet

CHART = TREE / "deploy/helm/quorate"
VALUES = ("--set=image=localhost/quorate:test,tls.nodeSecret=node,tls.adminSecret=admin,minReadySeconds=1,"
          "options.cores=2,options.cache-bytes=64MiB,options.snapshot-bytes-per-second=1MiB")
DOMAIN = "db.store.svc.cluster.local"
WAIT = ("--wait", "--wait-for-jobs", f"--timeout={PATIENCE_S}s")
# `single` has no second copy, so it survives a scale-down only if the drain is complete.
KEYSPACES = {"raft": "--replicas 3", "sloppy": "--replication quorum --on-partition sloppy", "single": "--replicas 1"}


def records_of(keyspace: str) -> dict[str, str]:
    """At the snapshot rate in VALUES, moving a partition of `single` takes longer than stopping a pod."""
    size = 60_000 if keyspace == "single" else 10
    return {f"key-{number}": random.Random(number).randbytes(size).hex() for number in range(200)}


def error_of(action: Callable[..., object], *words: object) -> str:
    """Returns "" if the command succeeds."""
    try:
        action(*words)
    except AssertionError as error:
        return str(error)
    return ""


def prepare(api: ControlPlane) -> None:
    """Creates what a Kubernetes cluster and its administrator provide."""
    api.call("POST", "/api/v1/namespaces",
             {"metadata": {"name": "store", "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
    for number, zone in enumerate("aaaabc"):
        labels = {"kubernetes.io/hostname": f"host-{number}", "topology.kubernetes.io/zone": zone}
        room = {"cpu": "8", "memory": "32Gi", "pods": "99"}
        api.call("POST", "/api/v1/nodes",
                 {"metadata": {"name": f"host-{number}", "labels": labels}, "status": {"capacity": room}})
    for number in range(13):
        api.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": f"volume-{number}"}, "spec": {
            "capacity": {"storage": "20Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/unused"}}})
    run("kvctl", "cert", "ca")
    run("kvctl", "cert", "node", "--host", f"*.{DOMAIN}")
    run("kvctl", "cert", "user", "admin")
    for who in ("node", "admin"):
        run("kubectl", "create", "secret", "generic", who, "--type=kubernetes.io/tls", "--from-file=certs/ca.crt",
            f"--from-file=tls.crt=certs/{who}.crt", f"--from-file=tls.key=certs/{who}.key")


class Scenario:
    """Each step starts from the state in which the one before left the release `db`."""

    def __init__(self) -> None:
        self.api = ControlPlane()
        prepare(self.api)
        self.kubelet = Kubelet(self.api)
        self.keyspaces = dict(KEYSPACES)
        self.cluster_id = ""

    def kvctl(self, words: str, release: str = "db", stdin: str = "") -> str:
        return self.kubelet.newest(f"{release}-admin").execute("kvctl", "--timeout=60s", *words.split(), stdin=stdin)

    def nodes(self) -> list[Any]:
        return json.loads(self.kvctl("node list -o json"))["nodes"]

    def pods(self) -> dict[str, str]:
        listed = self.api.call("GET", "pods?labelSelector=app.kubernetes.io/component=node")["items"]
        return {pod["metadata"]["name"]: pod["status"].get("podIP", "") for pod in listed}

    def upgrade(self, values: str, wait: bool = True) -> None:
        run("helm", "upgrade", "db", CHART, "--reuse-values", f"--set={values}", *(WAIT if wait else ()))

    def refused_upgrade(self, values: str) -> str:
        """Returns what the hook printed."""
        before = self.pods()
        assert error_of(run, "helm", "upgrade", "db", CHART, "--reuse-values", f"--set={values}")
        assert self.pods() == before
        return self.kubelet.newest("db-resize").log.read_text()

    def wait_for(self, job: str) -> None:
        run("kubectl", "wait", "--for=condition=Complete", job, f"--timeout={PATIENCE_S}s")
        run("kubectl", "rollout", "status", "statefulset/db", "deployment/db-admin", f"--timeout={PATIENCE_S}s")

    def verify(self, pods: int, sloppy_flags: str = "") -> None:
        """The pods form the first cluster, which is healthy, uses them all and has all data."""
        wait_until(lambda: len(self.pods()) == pods, f"{pods} pods")
        for pod in self.pods():
            status = self.kvctl(f"--endpoints {pod}.{DOMAIN}:7400 status -o json")
            assert json.loads(status)["cluster_id"] == self.cluster_id, pod
        self.kvctl(f"health --wait {PATIENCE_S}s")
        assert sum(node["alive"] and not node["drained"] for node in self.nodes()) == pods, self.nodes()
        self.kubelet.newest("db-admin").execute("mktemp", "-p", "/var/tmp")  # as a large export does
        for keyspace in self.keyspaces:
            flags = sloppy_flags if keyspace == "sloppy" else ""
            exported = map(json.loads, self.kvctl(f"export {keyspace} -o jsonl {flags}").splitlines())
            assert {record["key"]: record["value"] for record in exported} == records_of(keyspace), keyspace

    def balance(self) -> None:
        self.kvctl("balance status --wait")
        wait_until(lambda: all(node["replicas"] for node in self.nodes() if node["alive"]), "all pods have replicas")

    def delete_volume(self, pod: str) -> None:
        run("kubectl", "delete", "pvc", f"data-{pod}", "--wait=false")
        run("kubectl", "delete", "pod", pod, "--ignore-not-found")

    def install(self) -> None:
        assert "insecure=true" in error_of(run, "helm", "install", "db", CHART, "--set=image=any")
        five = ("helm", "install", "db", CHART, VALUES, "--set=replicas=5", "--dry-run=server")
        assert "the hosts are in 3 zones" in error_of(run, *five)
        run(*five, r"--set=nodeSelector.topology\.kubernetes\.io/zone=a")
        self.kubelet.held = {"db-0"}
        run("helm", "install", "db", CHART, VALUES)
        wait_until(lambda: self.pods().get("db-2"), "db-2 runs")
        # There is no cluster to answer the hook yet. Only an upgrade that removes pods may fail for that.
        assert "does not answer" in self.refused_upgrade("replicas=2")
        self.upgrade("options.cache-bytes=32MiB", wait=False)
        self.kubelet.held = set()
        self.wait_for("job/db-init-3")
        self.cluster_id = json.loads(self.kvctl("status -o json"))["cluster_id"]
        self.kvctl("auth enable")
        self.kvctl("cluster set --replace-after 8s")
        for keyspace, policy in self.keyspaces.items():
            self.kvctl(f"keyspace create {keyspace} --partitions 8 {policy}")
            self.kvctl(f"import {keyspace} - --format map", stdin=json.dumps(records_of(keyspace)))
        self.verify(3)
        assert sorted(node["zone"] for node in self.nodes()) == ["a", "b", "c"], self.nodes()
        budget = self.api.call("GET", "/apis/policy/v1/namespaces/store/poddisruptionbudgets/db")["status"]
        assert (budget["expectedPods"], budget["disruptionsAllowed"]) == (3, 1), budget

    def roll(self) -> None:
        before = self.pods()
        self.upgrade("options.slow-request-ms=1000")
        assert not self.api.call("GET", "/apis/batch/v1/namespaces/store/jobs")["items"], "an upgrade ran init"
        assert not set(before.values()) & set(self.pods().values())
        self.verify(3)

    def grow_to_five(self) -> None:
        before = self.pods()
        self.upgrade("replicas=5")
        assert before.items() <= self.pods().items(), "a pod was restarted"
        self.balance()
        self.verify(5)

    def refuse_too_few_pods(self) -> None:
        self.kvctl("keyspace create wide --replication quorum --replicas 4 --partitions 1")
        assert "keyspace wide" in self.refused_upgrade("replicas=3")
        self.kvctl("keyspace drop wide --yes")
        self.kvctl("keyspace purge wide")
        self.verify(5)

    def shrink_to_three(self) -> None:
        self.upgrade("replicas=3")
        assert "kvctl node remove" in error_of(self.kvctl, "export sloppy"), "the stopped nodes may have hints"
        self.verify(3, sloppy_flags="--quorum 3")

    def roll_back_to_five(self) -> None:
        run("helm", "rollback", "db", "5", *WAIT)
        self.balance()
        self.verify(5)
        assert len(self.nodes()) == 5, "the retained volumes must return under their old ids"

    def lose_a_volume(self) -> None:
        self.kvctl("keyspace drop single --yes")
        self.kvctl("keyspace purge single")
        del self.keyspaces["single"]
        self.delete_volume("db-0")
        wait_until(lambda: len(self.nodes()) == 6 and self.kubelet.newest("db-0").ready, "db-0 is a new node")
        status = self.kvctl("status -o json")
        assert "holds nothing, and a newer node" in status, f"db-0 is ready before the rebuild: {status}"
        self.verify(5)

    def reinstall_without_the_first_volume(self) -> None:
        run("helm", "uninstall", "db")
        wait_until(lambda: not self.api.call("GET", "pods")["items"], "all pods are gone")
        self.delete_volume("db-0")
        assert "db-init" not in run("helm", "install", "db", CHART, VALUES, "--set=replicas=1", "--dry-run=server")
        # The worst order: the empty pod and the Job run while no member of the cluster does.
        self.kubelet.held = {"db-1", "db-2", "db-3", "db-4"}
        known = self.kubelet.newest("db-init")
        run("helm", "install", "db", CHART, VALUES, "--set=replicas=5,spread.skipZoneCheck=true")
        wait_until(lambda: (job := self.kubelet.newest("db-init")) is not known
                   and ("named by --join" in job.log.read_text() or job.process.poll() is not None), "init has tried")
        assert self.kubelet.newest("db-init").process.poll() is None, "init created a second cluster"
        self.kubelet.held = set()
        self.wait_for("job/db-init-1")
        self.verify(5)

    def remove_a_pod_for_good(self) -> None:
        self.upgrade("replicas=4")
        (node,) = (node["id"] for node in self.nodes() if node["address"].startswith("db-4."))
        wait_until(lambda: not error_of(self.kvctl, f"node remove {node} --yes"), "db-4 is removed")
        self.delete_volume("db-4")
        self.upgrade("replicas=5")
        self.verify(5)

    def back_up_and_restore(self) -> None:
        assert "either backup.url or backup.claim" in error_of(self.upgrade, "backup.schedule=@daily")
        self.api.call("POST", "persistentvolumeclaims", {"metadata": {"name": "backups"}, "spec": {
            "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}})
        self.upgrade("backup.schedule=@daily,backup.claim=backups,backup.serviceAccountAnnotations.role=backups")
        job = run("kubectl", "get", "cronjob/db-backup", "-o", "yaml")
        assert "serviceAccountName: db-backup" in job and "activeDeadlineSeconds: 82800" in job, job
        run("kubectl", "create", "job", "now", "--from=cronjob/db-backup")
        self.wait_for("job/now")
        self.upgrade("backup.schedule=")
        self.kvctl("keyspace drop raft --yes")
        self.kvctl("restore /backup/db raft")
        self.verify(5)

    def install_without_tls_on_one_host(self) -> None:
        def pods() -> Any:
            return self.api.call("GET", "pods?labelSelector=app.kubernetes.io/instance=plain")["items"]

        install = ("helm", "install", "plain", CHART, "--set=image=any,insecure=true,minReadySeconds=0,options.cores=2",
                   r"--set=redis.enabled=true,nodeSelector.kubernetes\.io/hostname=host-0")
        run(*install)
        wait_until(lambda: sum("anti-affinity" in json.dumps(pod["status"]) for pod in pods()) == 2,
                   "two pods wait for hosts of their own")
        run("helm", "uninstall", "plain")
        wait_until(lambda: not pods(), "its pods are gone")
        run(*install, "--set=spread.shareHosts=true", *WAIT)
        self.kvctl(f"health --wait {PATIENCE_S}s", "plain")
        with socket.create_connection((self.pods()["plain-0"], 6379), PATIENCE_S) as connection:
            connection.sendall(b"GET greeting\r\n")
            reply = connection.recv(1024)
            assert b"keyspace create redis" in reply, reply


def main() -> int:
    assert os.getpid() == 1, "main.py starts this in namespaces of its own"
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    run("ip", "-batch", "-", stdin="link set lo up\nlink add pods address 02:00:00:00:00:01 type bridge\n"
                                   f"address add {BRIDGE_ADDRESS}/16 dev pods\nlink set pods up\n")
    begin = time.monotonic()
    try:
        scenario = Scenario()
        for step in (scenario.install, scenario.roll, scenario.grow_to_five, scenario.refuse_too_few_pods,
                     scenario.shrink_to_three, scenario.roll_back_to_five, scenario.lose_a_volume,
                     scenario.reinstall_without_the_first_volume, scenario.remove_a_pod_for_good,
                     scenario.back_up_and_restore, scenario.install_without_tls_on_one_host):
            print(f"{time.monotonic() - begin:4.0f} s  {step.__name__}")
            step()
    except Exception:
        fail()
    print(f"{time.monotonic() - begin:4.0f} s  passed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
