#!/usr/bin/env python3
"""Tests the Helm chart against a real Kubernetes control plane, with a stand-in for the kubelet.

It needs root, and micromamba to install Kubernetes and Helm into build/kubernetes/ once.
QUORATE_BIN names the directory of kvd and kvctl. Exit codes: 0 passed, 1 failed, 77 cannot run here.
"""

import importlib
import os
import pathlib
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
BUILD = HERE.parents[1] / "build"
PROGRAMS = BUILD / "kubernetes"
PACKAGES = ("kubernetes-server=1.34", "kubernetes-client=1.34", "kubernetes-helm=4", "etcd")
# Every process and mount of the test ends with the first process in these namespaces.
UNSHARE = ("unshare", "--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child")
SECONDS_MAX = 1800

sys.path.append(str(HERE.parent / "integration"))
conda_forge = importlib.import_module("conda_forge")


def missing_capability() -> str:
    probe = [*UNSHARE, "sh", "-c", "ip link add pods type bridge && ip link add type veth"]
    if os.geteuid() != 0 or subprocess.run(probe, capture_output=True, check=False).returncode != 0:
        return "network-namespaces, as root"
    if not conda_forge.install(PROGRAMS, *PACKAGES):
        return "micromamba, to install Kubernetes and Helm"
    return ""


def main() -> int:
    if missing := missing_capability():
        print(f"missing capability: {missing}")
        return 77
    binaries = os.path.abspath(os.environ.get("QUORATE_BIN", BUILD / "dev" / "bin"))
    with tempfile.TemporaryDirectory(prefix="quorate-kubernetes-") as directory:
        # Nothing of the caller's environment gets in, least of all a kubeconfig or a proxy.
        environment = {"PATH": f"{binaries}:{PROGRAMS}/bin:/usr/bin:/usr/sbin", "HOME": directory,
                       "KUBECONFIG": f"{directory}/kubeconfig"}
        return subprocess.run([*UNSHARE, sys.executable, "-Bu", str(HERE / "scenario.py")], cwd=directory, umask=0o022,
                              env=environment, timeout=SECONDS_MAX, check=False).returncode


if __name__ == "__main__":
    sys.exit(__doc__ if sys.argv[1:] else main())
