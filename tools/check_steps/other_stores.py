#!/usr/bin/env python3
"""Provides Debian's etcd and Redis to the commands of docs/using/coming-from.md: unpacked, never installed.

Each program gets a script of its name in build/other-stores/. Exit code 77: they cannot be fetched.
"""

import shlex
import sys

from doc_commands import OTHER_STORES, ROOT

sys.path.insert(0, str(ROOT / "tools" / "compare_lib"))
import redis_server  # noqa: E402
import servers  # noqa: E402

# Program: its folder below build/, which tools/compare shares, and its packages.
PROGRAMS = {
    "etcd": ("etcd", ("etcd-server",)),
    "etcdctl": ("etcd", ("etcd-client",)),
    "redis-server": ("redis", redis_server.PACKAGES),
    "redis-cli": ("redis", redis_server.PACKAGES),
}


def main() -> int:
    OTHER_STORES.mkdir(parents=True, exist_ok=True)
    for program, (name, packages) in PROGRAMS.items():
        folder = ROOT / "build" / name
        path = servers.unpacked(str(folder), program, packages)
        if path is None:
            return 77
        libraries = ":".join(map(str, folder.glob("usr/lib/*-linux-*")))
        script = OTHER_STORES / program
        script.write_text(f"#!/bin/sh\nexport LD_LIBRARY_PATH={shlex.quote(libraries)}\n"
                          f'exec {shlex.quote(path)} "$@"\n')
        script.chmod(0o755)
    return 0


if __name__ == "__main__":
    sys.exit(main())
