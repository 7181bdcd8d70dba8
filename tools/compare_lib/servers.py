"""The servers that are compared: started on free ports of loopback, waited for, stopped."""

import glob
import json
import os
import shutil
import socket
import subprocess
import time
import urllib.request
from collections.abc import Sequence

START_SECONDS_MAX = 60
STOP_SECONDS_MAX = 30
NODES = 3
# The nodes share this machine. These are variables, so that the caller's environment can override them.
SHARED_MACHINE = {"KVD_CORES": str(max(len(os.sched_getaffinity(0)) // NODES, 1)), "KVD_CACHE_BYTES": "256MiB"}


class CompareError(Exception):
    """Something that ends the comparison, said in one sentence."""


def free_ports(count):
    """Ports that were free a moment ago, all different."""
    sockets = [socket.socket() for _ in range(count)]
    try:
        for each in sockets:
            each.bind(("127.0.0.1", 0))
        return [each.getsockname()[1] for each in sockets]
    finally:
        for each in sockets:
            each.close()


def addresses(kinds):
    """So many lists with an address for each node."""
    found = [f"127.0.0.1:{port}" for port in free_ports(kinds * NODES)]
    return [found[kind * NODES:(kind + 1) * NODES] for kind in range(kinds)]


def kvbench(binaries: str, words: Sequence[str], seconds_max: float, what: str) -> dict[str, float]:
    """The figures of one run."""
    done = subprocess.run([os.path.join(binaries, "kvbench"), *words, "--output", "json"],
                          capture_output=True, text=True, timeout=seconds_max, check=False)
    if done.returncode != 0:
        raise CompareError(f"kvbench {words[0]} {what}: {done.stderr.strip()}")
    return json.loads(done.stdout)


class Servers:
    """Processes of one kind. Owner of them: stop() ends what was started, also after a failure."""

    def __init__(self, folder):
        self.folder = folder
        self.endpoints = []
        self._processes = []

    @property
    def pids(self):
        return [process.pid for process in self._processes]

    def processor_seconds(self) -> float:
        """Of all processes so far, user and kernel."""
        ticks = 0
        for pid in self.pids:
            with open(f"/proc/{pid}/stat", encoding="ascii") as stream:
                ticks += sum(map(int, stream.read().rpartition(")")[2].split()[11:13]))
        return ticks / os.sysconf("SC_CLK_TCK")

    def _start(self, command, name, **options):
        path = os.path.join(self.folder, f"{name}.log")
        with open(path, "ab") as log:
            self._processes.append(subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **options))
        return path

    def _wait(self, condition, what):
        give_up = time.monotonic() + START_SECONDS_MAX
        while not condition():
            dead = [p for p in self._processes if p.poll() is not None]
            if dead or time.monotonic() > give_up:
                raise CompareError(f"{what}: {'a server ended' if dead else 'not in time'}")
            time.sleep(0.1)

    def stop(self):
        for process in self._processes:
            process.terminate()
        for process in self._processes:
            try:
                process.wait(timeout=STOP_SECONDS_MAX)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
        self._processes = []


# Keyspaces that give other promises than `quorate`, by what a keyspace is made with.
MODES = {
    "lease": ("--lease", "on"),
    "any": ("--read", "any"),
    "one": ("--replication", "quorum", "--read", "one", "--write", "one"),
    "quorum": ("--replication", "quorum", "--no-atomic"),
    "atomic": ("--replication", "quorum", "--atomic"),
}
# Keyspaces like `quorate`, by the ttl in seconds of what is put into them.
TTLS = {"no-ttl": None, "ttl-1h": 3600, "ttl-1s": 1}
# Keyspaces like `quorate` for --changes and --watchers. Only `watched` has watchers: what they leave
# behind must not weigh on the others.
WATCHING = {"changes-off": (), "changes-1h": ("--changes", "1h"), "watched": ()}
# The keyspace that is `spread` with one copy and no fsync.
BARE = "bare"


def knobs_of(keyspace: str) -> tuple[str, ...]:
    """What it is made with. Its name is that of its series."""
    if keyspace == BARE:
        return ("--replicas", "1", "--durability", "buffered")
    partitions = () if keyspace == "spread" else ("--partitions", "1")
    more = {**MODES, **WATCHING, "buffered": ("--durability", "buffered")}.get(keyspace, ())
    return ("--replicas", str(NODES), *partitions, *more)


class Quorate(Servers):
    """Three kvd with keyspaces named as the series that are run on them: `quorate` has one
    partition, hence one Raft group, as etcd has; `spread` as many as the server makes unasked;
    `buffered` is the first without fsync, where the server knows that."""

    def __init__(self, folder, binaries, modes=()):
        super().__init__(folder)
        self.binaries = binaries
        self._modes = modes
        self.http = []
        self.resp = []
        self.has_buffered = False

    def _start_nodes(self, with_resp: bool = False) -> None:
        os.makedirs(self.folder, exist_ok=True)
        self.endpoints, self.http, peers, self.resp = addresses(4)
        for node in range(NODES):
            others = ",".join(peer for peer in peers if peer != peers[node])
            self._start([os.path.join(self.binaries, "kvd"), "--data-dir",
                         os.path.join(self.folder, f"kvd-{node + 1}"), "--listen",
                         self.endpoints[node], "--http", self.http[node], "--peer-listen", peers[node],
                         "--join", others, *(["--resp", self.resp[node]] if with_resp else [])],
                        f"kvd-{node + 1}", env={**SHARED_MACHINE, **os.environ})
        self._wait(lambda: self._kvctl("init", endpoints=self.endpoints[:1]).returncode == 0,
                   "kvctl init")
        self._wait(self._all_ready, "three kvd ready")

    def start(self):
        self._start_nodes()
        # Some knobs are refused until all nodes have told their level.
        for name in ("quorate", "spread", *self._modes):
            self._wait(lambda: self._create(name).returncode == 0, f"kvctl keyspace create {name}")
        self.has_buffered = self._create("buffered").returncode == 0

    def kill_and_restart(self) -> float:
        """Seconds from the new start until every partition has its replicas and a leader."""
        killed, self._processes = self._processes, []
        for process in killed:
            process.kill()
            process.wait()
        began = time.monotonic()
        for number, process in enumerate(killed, 1):
            self._start(process.args, f"kvd-{number}", env={**SHARED_MACHINE, **os.environ})
        self._wait(lambda: self._kvctl("health").returncode == 0, "three kvd healthy again")
        return time.monotonic() - began

    def is_compacting(self) -> bool:
        """Or flushing, on any node."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for address in self.http:
            with direct.open(f"http://{address}/metrics", timeout=60) as answer:
                if any(line.startswith(b"quorate_rocksdb_running_") and float(line.split()[-1]) for line in answer):
                    return True
        return False

    def _kvctl(self, *words, endpoints=None):
        return subprocess.run([os.path.join(self.binaries, "kvctl"), "--endpoints",
                               ",".join(endpoints or self.endpoints), "--output", "json",
                               "--timeout", "5s", *words],
                              capture_output=True, timeout=60, check=False)

    def _create(self, name):
        return self._kvctl("keyspace", "create", name, *knobs_of(name))

    def _all_ready(self):
        status = self._kvctl("status")
        if status.returncode != 0:
            return False
        nodes = json.loads(status.stdout).get("nodes", [])
        return sum(1 for node in nodes if node.get("alive") and node.get("ready")) == NODES


class OneNode(Quorate):
    """One kvd with `variables` in its environment. It keeps its data from one start to the next."""

    def __init__(self, folder: str, binaries: str, variables: dict[str, str]) -> None:
        super().__init__(folder, binaries)
        self._variables = variables
        self._addresses = [f"127.0.0.1:{port}" for port in free_ports(3)]
        self.endpoints, self.http = self._addresses[:1], self._addresses[1:2]

    def start(self) -> None:
        os.makedirs(self.folder, exist_ok=True)
        listen, http, peer = self._addresses
        self._start([os.path.join(self.binaries, "kvd"), "--data-dir", os.path.join(self.folder, "kvd"), "--listen",
                     listen, "--http", http, "--peer-listen", peer], "kvd", env={**os.environ, **self._variables})
        self._wait(self._is_healthy, "kvd healthy")
        self._wait(lambda: not self.is_compacting(), "the end of compactions")

    def _is_healthy(self) -> bool:
        self._kvctl("init")  # refused from the second start on
        return self._kvctl("health").returncode == 0

    def create(self, name: str, *knobs: str) -> None:
        self._wait(lambda: self._kvctl("keyspace", "create", name, "--replicas", "1", *knobs).returncode == 0,
                   f"kvctl keyspace create {name}")

    def metric(self, name: str) -> float:
        """Returns the sum over its labels."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{self.http[0]}/metrics", timeout=60) as answer:
            return sum(float(line.split()[-1]) for line in answer if line.startswith(f"{name}{{".encode()))

    def bench(self, command: str, keyspace: str, *words: object) -> dict[str, float]:
        """Runs kvbench over a stream, with random values."""
        return kvbench(self.binaries, [command, "--target", "quorate", "--endpoints", self.endpoints[0], "--pipeline",
                                       "--random-values", "--keyspace", keyspace, *map(str, words)], 3600,
                       f"on {keyspace}")


class Etcd(Servers):
    """Three members; all options at their defaults but the quota, which long runs would reach."""

    QUOTA_BYTES = 8 << 30

    def __init__(self, folder, program):
        super().__init__(folder)
        self._program = program

    def start(self):
        self.endpoints, peers = addresses(2)
        members = ",".join(f"m{node + 1}=http://{peers[node]}" for node in range(NODES))
        environment = {**os.environ, "ETCD_UNSUPPORTED_ARCH": os.uname().machine}
        for node in range(NODES):
            client, peer = f"http://{self.endpoints[node]}", f"http://{peers[node]}"
            self._start([self._program, "--name", f"m{node + 1}", "--data-dir",
                         os.path.join(self.folder, f"etcd-{node + 1}"),
                         "--listen-client-urls", client, "--advertise-client-urls", client,
                         "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                         "--initial-cluster", members, "--logger", "zap", "--log-level", "error",
                         "--quota-backend-bytes", str(self.QUOTA_BYTES)],
                        f"etcd-{node + 1}", env=environment)
        self._wait(lambda: all(self._listens(address) for address in self.endpoints),
                   "three etcd listening")

    @staticmethod
    def _listens(address):
        host, port = address.rsplit(":", 1)
        try:
            socket.create_connection((host, int(port)), timeout=1).close()
        except OSError:
            return False
        return True


class Echo(Servers):
    """kvbench's own server."""

    def __init__(self, folder, binaries):
        super().__init__(folder)
        self.binaries = binaries

    def start(self):
        self.endpoints = [f"127.0.0.1:{free_ports(1)[0]}"]
        log = self._start([os.path.join(self.binaries, "kvbench"), "echo-server", "--listen",
                           self.endpoints[0]], "echo")
        self._wait(lambda: os.path.getsize(log) > 0, "echo server listening")


def unpacked(folder: str, program: str, packages: Sequence[str], apt_options: Sequence[str] = ()) -> str | None:
    """Path of a program of Debian's packages, fetched and unpacked if it is not there yet; installing would start a
    service. None: cannot be had; the reason has been printed."""
    path = os.path.join(folder, "usr", "bin", program)
    if os.path.exists(path):
        return path
    os.makedirs(folder, exist_ok=True)
    if shutil.which("apt-get") is None or shutil.which("dpkg-deb") is None:
        print(f"compare: no {program}: this is not a Debian system")
        return None
    fetched = subprocess.run(["apt-get", "-q", *apt_options, "download", *packages], cwd=folder,
                             capture_output=True, text=True, check=False)
    if fetched.returncode != 0:
        print(f"compare: no {program}: apt-get download {' '.join(packages)}: {fetched.stderr.strip()[-300:]}")
        return None
    for package in glob.glob(os.path.join(folder, "*.deb")):
        subprocess.run(["dpkg-deb", "-x", package, folder], check=True)
    return path


def apt_options_for(release: str, folder: str, kinds: Sequence[str] = ("deb",)) -> list[str] | None:
    """Makes apt-get use another release of Debian, from the system's mirror, with its lists kept in `folder`. The
    system's own lists and packages stay as they are. None: the release cannot be had."""
    if shutil.which("apt-get") is None:
        return None
    mirrors = subprocess.run(["apt-get", "indextargets", "--format", "$(REPO_URI)", "Label: Debian"],
                             capture_output=True, text=True, check=False).stdout.split()
    if not mirrors:
        return None
    folder = os.path.abspath(folder)
    os.makedirs(os.path.join(folder, "lists", "partial"), exist_ok=True)
    with open(os.path.join(folder, "sources.list"), "w", encoding="utf-8") as sources:
        keyring = "/usr/share/keyrings/debian-archive-keyring.gpg"
        sources.writelines(f"{kind} [signed-by={keyring}] {mirrors[0]} {release} main\n" for kind in kinds)
    options = [f"-oDir::Etc::SourceList={folder}/sources.list", "-oDir::Etc::SourceParts=-",
               f"-oDir::State::Lists={folder}/lists", f"-oDir::Cache={folder}"]
    updated = subprocess.run(["apt-get", "-q", *options, "update"], capture_output=True, check=False)
    return options if updated.returncode == 0 else None


def etcd_program(folder):
    """etcd 3.5 from Debian 13 if that can be fetched and runs here, else the system's own version."""
    newer = os.path.join(folder, "trixie")
    program = os.path.join(newer, "usr", "bin", "etcd")
    if not os.path.exists(program) and (options := apt_options_for("trixie", newer)):
        unpacked(newer, "etcd", ["etcd-server"], options)
    return program if os.path.exists(program) and etcd_version(program) else unpacked(folder, "etcd", ["etcd-server"])


def etcd_version(program):
    told = subprocess.run([program, "--version"], capture_output=True, text=True, check=False)
    return told.stdout.split("\n", 1)[0].removeprefix("etcd Version: ").strip()
