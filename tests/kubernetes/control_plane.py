"""A real Kubernetes control plane on loopback: etcd, API server, controller manager and scheduler.

Use it only inside the namespaces that main.py makes. Their end is what stops the processes.
"""

import json
import os
import pathlib
import secrets
import ssl
import subprocess
import time
import traceback
import urllib.request
from collections.abc import Callable
from typing import Any, NoReturn

SERVER = "https://127.0.0.1:6443"
BRIDGE_ADDRESS = "10.74.0.1"
PATIENCE_S = 300
CONTROLLERS = ("statefulset,deployment,replicaset,job,endpointslice,disruption,garbagecollector,serviceaccount,"
               "persistentvolume-binder,pvc-protection")


def run(*command: object, stdin: str = "") -> str:
    """Returns the output of a command that must succeed."""
    done = subprocess.run([str(word) for word in command], input=stdin, capture_output=True, text=True,
                          timeout=2 * PATIENCE_S, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{command}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
    return done.stdout


def wait_until(condition: Callable[[], object], what: str) -> None:
    end = time.monotonic() + PATIENCE_S
    while not condition():
        if time.monotonic() > end:
            raise AssertionError(f"not within {PATIENCE_S} s: {what}")
        time.sleep(0.2)


def fail() -> NoReturn:
    """Ends the test from any thread, with the ends of the latest logs and the exception that is being handled."""
    for log in sorted(pathlib.Path().glob("*.log"), key=os.path.getmtime)[-10:]:
        print(f"---- {log}", *log.read_text(errors="replace").splitlines()[-10:], sep="\n")
    traceback.print_exc()
    os._exit(1)


class ControlPlane:
    """Keeps its files in the current directory, among them `kubeconfig`."""

    def __init__(self) -> None:
        self.token = secrets.token_hex()
        pathlib.Path("tokens").write_text(f"{self.token},test,test,system:masters\n")
        run("kvctl", "cert", "ca", "--dir", "api")
        run("kvctl", "cert", "node", "--dir", "api")
        self.tls = ssl.create_default_context(cafile="api/ca.crt")
        run("kubectl", "config", "set-cluster", "test", "--server", SERVER, "--certificate-authority", "api/ca.crt")
        run("kubectl", "config", "set-credentials", "test", "--token", self.token)
        run("kubectl", "config", "set-context", "test", "--cluster=test", "--user=test", "--namespace=store")
        run("kubectl", "config", "use-context", "test")
        self._start("etcd", "--data-dir=etcd")
        self._start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--bind-address=127.0.0.1",
                    f"--advertise-address={BRIDGE_ADDRESS}", "--service-cluster-ip-range=10.75.0.0/24",
                    "--tls-cert-file=api/node.crt", "--tls-private-key-file=api/node.key", "--token-auth-file=tokens",
                    "--service-account-issuer=test", "--service-account-key-file=api/node.crt",
                    "--service-account-signing-key-file=api/node.key",
                    "--feature-gates=PodTopologyLabelsAdmission=true",
                    "--disable-admission-plugins=TaintNodesByCondition")
        wait_until(self._is_ready, "the API server is ready")
        common = ("--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0")
        self._start("kube-controller-manager", *common, f"--controllers={CONTROLLERS}",
                    "--pvclaimbinder-sync-period=1s")
        self._start("kube-scheduler", *common)

    @staticmethod
    def _start(*command: str) -> None:
        with open(f"{command[0]}.log", "wb") as log:
            subprocess.Popen(command, stdout=log, stderr=log)

    def _is_ready(self) -> bool:
        try:
            return bool(run("kubectl", "get", "--raw", "/readyz"))
        except AssertionError:
            time.sleep(1)
            return False

    def call(self, method: str, path: str, body: Any = None) -> Any:
        """A path without a leading slash is below the core API's namespace `store`."""
        kind = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        url = SERVER + (path if path.startswith("/") else f"/api/v1/namespaces/store/{path}")
        request = urllib.request.Request(url, json.dumps(body).encode() if body else None, method=method,
                                         headers={"Authorization": f"Bearer {self.token}", "Content-Type": kind})
        with urllib.request.urlopen(request, context=self.tls, timeout=PATIENCE_S) as response:
            return json.load(response)
