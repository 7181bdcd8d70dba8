"""Checks what keeps builds short. Nothing else would notice its loss, because the programs would be the same.

Usage: rebuilds.py BUILD-FOLDER
"""

import contextlib
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path

import compile_commands

WITHOUT_ADMIN_API = ("storage", "redis", "service", "proto_internal")
SMALL_TARGET = "quorate_common"


def check_admin_api(build: str) -> None:
    headers = compile_commands.headers_by_object(build)
    for name in WITHOUT_ADMIN_API:
        read = {Path(path).name for output in headers if f"/quorate_{name}.dir/" in output for path in headers[output]}
        if not read or "admin.pb.h" in read:
            sys.exit(f"rebuilds: quorate_{name} must be built, and must not include admin.pb.h")


@contextlib.contextmanager
def configured_copy() -> Iterator[str]:
    with tempfile.TemporaryDirectory() as copy:
        for path in compile_commands.own_files("*"):
            Path(copy, path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(path, Path(copy, path))
        subprocess.run(["cmake", "--preset", "release"], cwd=copy, check=True)
        yield copy


def check_stable_bundles() -> None:
    """A new source changes its own bundle, and leaves the others in the compiler cache."""
    with configured_copy() as copy:
        def bundles() -> set[tuple[str, str]]:
            return {(path.name, path.read_text(encoding="utf-8"))
                    for path in Path(copy, "build/release/bundles").iterdir()}

        before = bundles()
        listing = Path(copy, "tools/kvctl/CMakeLists.txt")
        listing.write_text(listing.read_text(encoding="utf-8").replace("BUNDLE admin", "BUNDLE admin a_new_file.cc"),
                           encoding="utf-8")
        subprocess.run(["cmake", "--preset", "release"], cwd=copy, check=True)
        changed = {name for name, _ in before ^ bundles()}
    if changed != {"quorate_kvctl.admin.cc"}:
        sys.exit(f"rebuilds: a new source changed these bundles: {sorted(changed)}")


def build_in_new_copy(cache: str) -> list[str]:
    """Builds a small target with plain ninja, and returns what ccache counted."""
    with configured_copy() as copy:
        log = Path(copy, "ccache.log")
        commands = subprocess.check_output(["ninja", "-v", "-C", "build/release", SMALL_TARGET], cwd=copy, text=True,
                                           env={**os.environ, "CCACHE_DIR": cache, "CCACHE_STATSLOG": str(log)})
        if " -Winvalid-pch -include " not in commands:
            sys.exit("rebuilds: the preset does not use a precompiled header")
        return log.read_text(encoding="utf-8").split()


def main(build: str) -> None:
    check_admin_api(build)
    check_stable_bundles()
    with tempfile.TemporaryDirectory() as cache:
        compiled = build_in_new_copy(cache).count("cache_miss")
        reused = build_in_new_copy(cache).count("direct_cache_hit")
    print(f"one copy of the tree compiled {compiled} sources, and a second copy reused {reused}")
    if not 0 < compiled == reused:
        sys.exit("rebuilds: two clones do not share the compiler cache")


if __name__ == "__main__":
    main(*sys.argv[1:])
