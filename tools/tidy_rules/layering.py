"""Who may include whom. A layer knows the ones below it and none above (server/README.md)."""

import re

from tidy_rules import cpp_source

# Folders of server/, lowest first; what a folder that is not named holds belongs to the one around it. Files
# directly in server/ form the layer on top.
LAYERS = ("runtime", "options", "storage", "placement", "redis", "redis/scripts", "replication",
          "replication/applying", "replication/snapshots", "replication/raft_groups", "replication/testing",
          "cluster/state", "cluster/planning", "cluster", "exchange", "quorum", "maintenance", "watch", "cache",
          "redis/execution", "entry", "service",
          "service/forwarding", "service/guard", "transactions", "jobs", "jobs/backup", "jobs/copy", "admin", "front",
          "front/grpc", "front/http", "front/resp")

# gRPC's types stay in adapters: files with `grpc` in their name in these folders, and nowhere else.
GRPC_FOLDERS = ("common/", "proto/", "server/front/grpc/", "server/runtime/",
                "client/src/", "tests/", "tools/kvbench/")
_GRPC_HEADER = re.compile(r"^(grpcpp|grpc|grpc\+\+)/|\.grpc\.pb\.h$")

# Rooms whose includes are a closed list: what they need beside the standard library.
_CLOSED = {
    "raft/": ("raft/", "absl/", "fmt/"),
    "server/placement/": ("server/placement/", "common/check.h", "common/routing_key.h", "raft/types.h",
                          "raft/check.h", "absl/", "fmt/", "xxhash.h"),
    "client/include/": ("quorate/", "client/include/", "absl/"),
}
_TEST_ONLY = ("gtest/", "gmock/", "tests/")
_WITHOUT_SERVER = ("common/", "proto/", "client/", "tools/kvctl/")


def layer_of(path):
    """The height of a path in server/, else None."""
    if not path.startswith("server/"):
        return None
    folder = path.removeprefix("server/").rpartition("/")[0]
    if not folder:
        return len(LAYERS)
    while folder and folder not in LAYERS:
        folder = folder.rpartition("/")[0]
    return LAYERS.index(folder) if folder else -1


def is_test(path):
    return bool(re.search(r"_test(_[a-z]+)?\.(cc|h)$|/test_[a-z_]+\.(cc|h)$", path))


def _is_standard(target, system):
    return system and re.fullmatch(r"[a-z_]+(\.h)?", target) and not target.startswith("xxhash")


def _closed_room(path, target, system):
    for room, allowed in _CLOSED.items():
        if not path.startswith(room) or _is_standard(target, system):
            continue
        if target.startswith(allowed) or (is_test(path) and target.startswith(_TEST_ONLY)):
            continue
        return (f"{room} may include only the standard library and {', '.join(allowed)}; "
                f"{target} is outside")
    return None


def _upward(path, target):
    own, theirs = layer_of(path), layer_of(target)
    if own == -1:
        return f"{path} is in no layer of server/ that tools/tidy_rules/layering.py knows"
    if own is not None and theirs is not None and theirs > own:
        return f"{target} is a layer above; a layer knows only the ones below it"
    if path.startswith(_WITHOUT_SERVER) and theirs is not None:
        return "clients include nothing of server/; what both sides share belongs in common/"
    if path.startswith("common/") and target.startswith(("client/", "quorate/")):
        return "common/ lies below the client"
    if path.startswith(("common/", "server/", "raft/", "client/")) and target.startswith("tools/"):
        return "nothing includes a tool"
    if not is_test(path) and not path.startswith("tests/") and target.startswith("tests/"):
        return "only tests include tests/"
    return None


def _grpc(path, target):
    if not _GRPC_HEADER.search(target):
        return None
    name = path.rsplit("/", 1)[-1]
    if "grpc" in name and path.startswith(GRPC_FOLDERS):
        return None
    return ("gRPC headers belong into adapters: a file with grpc in its name in "
            f"{', '.join(GRPC_FOLDERS)}")


def check(files):
    findings = []
    for path, content in files.items():
        if not cpp_source.is_cpp(path):
            continue
        for line, target, system in cpp_source.includes(content):
            for message in (_closed_room(path, target, system), _upward(path, target),
                            _grpc(path, target)):
                if message:
                    findings.append(f"{path}:{line}: layering: {message}")
    return findings
