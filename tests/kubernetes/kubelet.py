"""A stand-in for the kubelets and the cluster's DNS server.

It runs the one container of each scheduled pod as a real process: with the pod's user, environment, volumes and
HTTP probes, in a root like the image's, and in a network namespace with an address that no pod had before.
It does not apply resource limits, seccomp or capabilities. It restarts no container: it fails the test instead.
"""

import base64
import contextlib
import ipaddress
import itertools
import os
import pathlib
import re
import shlex
import shutil
import socket
import struct
import subprocess
import threading
import time
import urllib.error
import urllib.request
from typing import Any

from control_plane import BRIDGE_ADDRESS, ControlPlane, fail, run

TREE = pathlib.Path(__file__).resolve().parents[2]
POLL_S = 0.3


def make_image() -> dict[str, str]:
    """Lays out `image` like the Dockerfile, with this machine's /usr. Returns the image's environment."""
    for directory in ("usr", "dev", "proc", "etc/quorate", "etc/alternatives", "var/lib/quorate", "run/quorate", "opt",
                      "backup", "var/tmp"):
        os.makedirs(f"image/{directory}")
    for link in ("bin", "lib", "lib64"):
        os.symlink(f"usr/{link}", f"image/{link}")
    os.symlink("/usr/bin/mawk", "image/etc/alternatives/awk")
    for program in ("kvd", "kvctl"):
        run("install", shutil.which(program), "image/opt")
    run("install", "-m", "644", TREE / "deploy/container/kvd.toml", "image/etc/quorate")
    pathlib.Path("image/etc/resolv.conf").write_text(f"nameserver {BRIDGE_ADDRESS}\n")
    (variables,) = re.findall(r"^ENV (.*)", (TREE / "Dockerfile").read_text(), re.MULTILINE)
    return {"PATH": "/opt:/usr/bin:/usr/sbin", **dict(each.split("=") for each in variables.split())}


def expand(text: str, environment: dict[str, str]) -> str:
    return re.sub(r"\$\$|\$\((\w+)\)", lambda found: environment.get(found[1], found[0]) if found[1] else "$", text)


class Container:
    """The running container of one pod."""

    def __init__(self, api: ControlPlane, pod: Any, address: str, environment: dict[str, str]) -> None:
        self.api, self.pod, self.address, self.environment = api, pod, address, dict(environment)
        self.name = pod["metadata"]["name"]
        (self.spec,) = pod["spec"]["containers"]
        self.security = pod["spec"]["securityContext"]
        self.started = self.ready = self.stopping = False
        self.probed: dict[str, float] = {}
        self.failures: dict[str, int] = {}
        self.reported: Any = None
        for variable in self.spec["env"]:
            self.environment[variable["name"]] = self._value_of(variable)
        command = self.spec.get("command", ["kvd"]) + self.spec.get("args", [])
        script = ["mount --bind image image", "mount --bind -o ro /usr image/usr", "mount --rbind /dev image/dev",
                  "mount -t proc proc image/proc", *map(self._mount, self.spec.get("volumeMounts", []))]
        if self.spec["securityContext"].get("readOnlyRootFilesystem"):
            script.append("mount -o remount,bind,ro image")
        script.append("exec chroot --userspec={runAsUser}:{runAsGroup} image ".format(**self.security)
                      + shlex.join(expand(word, self.environment) for word in command))
        self._connect()
        self.log = pathlib.Path(f"pod-{self.name}-{address}.log")
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{address}", "unshare", "--mount", "sh", "-ec", "\n".join(script)],
                env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def _value_of(self, variable: Any) -> str:
        if "valueFrom" not in variable:
            return expand(variable.get("value", ""), self.environment)
        if key := variable["valueFrom"].get("configMapKeyRef"):
            return self.api.call("GET", f"configmaps/{key['name']}")["data"][key["key"]]
        field = variable["valueFrom"]["fieldRef"]["fieldPath"]
        if label := re.fullmatch(r"metadata\.labels\['(.*)'\]", field):
            return self.pod["metadata"]["labels"].get(label[1], "")
        return self.pod["metadata"][field.removeprefix("metadata.")]

    def _mount(self, mount: Any) -> str:
        """Prepares a volume, with the owners and modes that fsGroup gives. Returns the command that mounts it."""
        volume = next(each for each in self.pod["spec"]["volumes"] if each["name"] == mount["name"])
        if secret := volume.get("secret"):
            source = pathlib.Path(f"secret-{self.address}")
            source.mkdir()
            for name, data in self.api.call("GET", f"secrets/{secret['secretName']}")["data"].items():
                (source / name).write_bytes(base64.b64decode(data))
                (source / name).chmod(secret["defaultMode"])
        elif "emptyDir" in volume:
            source = pathlib.Path(f"empty-{self.address}")
            source.mkdir(exist_ok=True)
        else:
            claim = self.api.call("GET", f"persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
            source = pathlib.Path(claim["spec"]["volumeName"])
            (source / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
        if "fsGroup" in self.security:
            run("chgrp", "-R", self.security["fsGroup"], source)
            run("chmod", "-R", "g+rX" if secret else "g+rwX", source)
            run("chmod", "g+s", source)
        return f"mount --bind -o {'ro' if mount.get('readOnly') else 'rw'} {source} image{mount['mountPath']}"

    def _connect(self) -> None:
        link = self.address
        run("ip", "-batch", "-", stdin=f"netns add {link}\nlink add {link} type veth peer name eth0 netns {link}\n"
                                       f"link set {link} master pods up\n")
        run("nsenter", f"--net=/run/netns/{link}", "ip", "-batch", "-",
            stdin=f"address add {self.address}/16 dev eth0\nlink set eth0 up\nlink set lo up\n")

    def execute(self, *command: str, stdin: str = "") -> str:
        """Does what `kubectl exec` would."""
        return run("nsenter", f"--target={self.process.pid}", "--net", "--mount", "--root", "--wd",
                   f"--setuid={self.security['runAsUser']}", f"--setgid={self.security['runAsGroup']}", "/usr/bin/env",
                   "-i", *(f"{name}={value}" for name, value in self.environment.items()), *command, stdin=stdin)

    def _probe(self, kind: str, before: bool) -> bool:
        """Probes if it is time to, and returns the verdict that holds now."""
        probe = self.spec.get(kind)
        if not probe or time.monotonic() < self.probed.get(kind, 0) + probe["periodSeconds"]:
            return before or not probe
        self.probed[kind] = time.monotonic()
        port = next(each["containerPort"] for each in self.spec["ports"] if each["name"] == probe["httpGet"]["port"])
        try:
            urllib.request.urlopen(f"http://{self.address}:{port}{probe['httpGet']['path']}",
                                   timeout=probe["timeoutSeconds"]).close()
            self.failures[kind] = 0
            return True
        except OSError:
            self.failures[kind] = self.failures.get(kind, 0) + 1
            return before and self.failures[kind] < probe["failureThreshold"]

    def status(self) -> Any:
        code = self.process.poll()
        if code is None and not self.stopping:
            self.started = self.started or self._probe("startupProbe", False)
            self.ready = self.started and self._probe("readinessProbe", self.ready)
            assert not self.started or self._probe("livenessProbe", True), f"{self.name} failed its liveness probe"
        elif self.pod["spec"]["restartPolicy"] == "Always":
            assert self.stopping and not code, f"{self.name} exited with {code}"
        ready = self.ready and code is None and not self.stopping
        return {"phase": "Running" if code is None else "Failed" if code else "Succeeded",
                "podIP": self.address, "podIPs": [{"ip": self.address}],
                "conditions": [{"type": "Ready", "status": str(ready)}]}


class Kubelet:
    """Works in threads of its own from its construction on."""

    def __init__(self, api: ControlPlane) -> None:
        self.api = api
        self.containers: dict[str, Container] = {}  # by the pod's uid, the oldest first; none is ever dropped
        self.held: set[str] = set()  # names of pods that may not start yet
        self.records: dict[str, list[str]] = {}
        self.addresses = (str(ipaddress.ip_address(BRIDGE_ADDRESS) + number) for number in itertools.count(1))
        self.environment = make_image()
        for work in (self._keep_in_step, self._serve_names):
            threading.Thread(target=work, daemon=True).start()

    def newest(self, prefix: str) -> Container:
        return [each for each in list(self.containers.values()) if each.name.startswith(prefix)][-1]

    def _keep_in_step(self) -> None:
        while True:
            try:
                for pod in self.api.call("GET", "pods")["items"]:
                    self._step(pod)
                self._read_endpoints()
            except Exception as error:
                # 404 and 409: an object went away or was replaced since the list.
                if not (isinstance(error, urllib.error.HTTPError) and error.code in (404, 409)):
                    fail()
            time.sleep(POLL_S)

    def _step(self, pod: Any) -> None:
        name, uid, deleted = pod["metadata"]["name"], pod["metadata"]["uid"], "deletionTimestamp" in pod["metadata"]
        if uid not in self.containers and "nodeName" in pod["spec"] and not deleted and name not in self.held:
            self.containers[uid] = Container(self.api, pod, next(self.addresses), self.environment)
        container = self.containers.get(uid)
        if container and deleted and not container.stopping:
            container.stopping = True
            container.process.terminate()
        if container and (status := container.status()) != container.reported:
            now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            conditions = [{**status["conditions"][0], "lastTransitionTime": now}]
            self.api.call("PATCH", f"pods/{name}/status",
                          {"metadata": {"uid": uid}, "status": {**status, "conditions": conditions}})
            container.reported = status
            if status["phase"] != "Running":
                run("ip", "-batch", "-", stdin=f"link delete {container.address}\nnetns delete {container.address}\n")
        if deleted and (not container or container.reported["phase"] != "Running"):
            self.api.call("DELETE", f"pods/{name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})

    def _read_endpoints(self) -> None:
        records: dict[str, list[str]] = {}
        for group in self.api.call("GET", "/apis/discovery.k8s.io/v1/namespaces/store/endpointslices")["items"]:
            service = group["metadata"]["labels"]["kubernetes.io/service-name"] + ".store.svc.cluster.local"
            for endpoint in group["endpoints"] or []:
                for name in (service, f"{endpoint.get('hostname')}.{service}"):
                    if endpoint["conditions"]["ready"]:
                        records.setdefault(name, []).extend(endpoint["addresses"])
        self.records = records

    def _serve_names(self) -> None:
        """Answers queries for A records (RFC 1035, section 4.1)."""
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        server.bind((BRIDGE_ADDRESS, 53))
        while True:
            query, sender = server.recvfrom(512)
            labels, at = [], 12
            while query[at]:
                labels.append(query[at + 1:at + 1 + query[at]].decode())
                at += 1 + query[at]
            known = self.records.get(".".join(labels), [])
            answers = known if query[at + 1:at + 3] == b"\0\1" else []
            reply = query[:2] + struct.pack("!5H", 0x8580 if known else 0x8583, 1, len(answers), 0, 0)
            reply += query[12:at + 5]
            reply += b"".join(struct.pack("!3HIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(each) for each in answers)
            with contextlib.suppress(OSError):  # the pod is gone
                server.sendto(reply, sender)
