#!/usr/bin/env python3
"""The programs and packages of the release from which a rolling upgrade works. Tests run them beside today's.

    released.py [JOBS]    builds the programs, unless they are in the cache, and prints their folder

They are kept under ${XDG_CACHE_HOME:-~/.cache}/quorate/, which may be deleted at any time.
Exit code 77: this clone lacks the release's commit.
"""

import fcntl
import hashlib
import os
import pathlib
import platform
import shutil
import subprocess
import sys
from collections.abc import Callable

VERSION = "0.4.0"
COMMIT = "714bd7d84c907f5efc9e2da46843f3eae8e9e3b1"

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ("kvd", "kvctl", "history_load")
DRIVERS = ("tests/integration/library_driver.py", "tests/integration/library_driver.js")
COMPILER = "g++"
# The cheapest build there is: nothing is measured with these programs. Debian 13's mold cannot link libatomic.
OPTIONS = ("-GNinja", f"-DCMAKE_CXX_COMPILER={COMPILER}", "-DCMAKE_BUILD_TYPE=None", "-DCMAKE_CXX_FLAGS=-O0 -g0 -w",
           "-DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=mold -fno-link-libatomic -s", "-DQUORATE_BUILD=everything",
           "-DQUORATE_PRECOMPILE=ON", "-DQUORATE_TOGETHER=16")


class Missing(Exception):
    """Names the capability that this clone lacks."""


def require_commit() -> None:
    if not (ROOT / ".git").exists():
        raise Missing(f"released-commit ({COMMIT[:8]} is not in a source archive: use a git clone)")
    if subprocess.run(["git", "cat-file", "-e", COMMIT + "^{commit}"], cwd=ROOT, capture_output=True).returncode != 0:
        raise Missing(f"released-commit ({COMMIT[:8]} is not in this clone: git fetch --unshallow)")


def unpack(target: pathlib.Path, *paths: str) -> None:
    """The files get the commit's time, so that unpacking them again makes nothing compile anew."""
    archive = subprocess.check_output(["git", "archive", COMMIT, *paths], cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", target], input=archive, check=True)


def cache_folder(name: str, tool: str, *settings: str) -> pathlib.Path:
    """Another version of the tool gets another folder. So does another system, whose shared libraries differ."""
    require_commit()
    key = [*settings, subprocess.check_output([tool, "--version"], text=True), platform.machine(),
           platform.freedesktop_os_release()["PRETTY_NAME"]]
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "quorate"
    return cache / f"{COMMIT[:8]}-{name}-{hashlib.sha256(' '.join(key).encode()).hexdigest()[:12]}"


def make_once(target: pathlib.Path, make: Callable[[pathlib.Path], pathlib.Path]) -> None:
    """`make` gets a folder to work in, and returns the part that becomes `target`.

    So `target` is there whole or not at all. Work that was interrupted goes on in the same folder. Of two callers at
    once the second waits, and finds it done.
    """
    target.parent.mkdir(parents=True, exist_ok=True)
    with open(target.with_suffix(".lock"), "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if target.is_dir():
            return
        work = target.with_suffix(".work")
        work.mkdir(exist_ok=True)
        made = make(work)
        subprocess.run(["sync", "--file-system", made], check=True)
        made.rename(target)
        shutil.rmtree(work)


def folder() -> pathlib.Path:
    """Where the programs are, once built."""
    return cache_folder("programs", COMPILER, *PROGRAMS, *OPTIONS)


def build_programs(work: pathlib.Path, jobs: int) -> pathlib.Path:
    source, tree, programs = work / "source", work / "build", work / "programs"
    source.mkdir(exist_ok=True)
    programs.mkdir(exist_ok=True)
    unpack(source)
    subprocess.run(["cmake", "-S", source, "-B", tree, *OPTIONS], check=True)
    subprocess.run(["cmake", "--build", tree, "-j", str(jobs), "--target", *PROGRAMS], check=True)
    for name in PROGRAMS:
        shutil.copy(tree / "bin" / name, programs)
    return programs


def build_packages(work: pathlib.Path) -> pathlib.Path:
    unpack(work, "client/python", "client/node")
    # With the versions of its own lock file, as its users have them.
    package = work / "client/node"
    subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline", "--silent"],
                   cwd=package, check=True)
    subprocess.run([package / "node_modules/.bin/tsc", "--project", package, "--noCheck"], check=True)
    return work / "client"


def unpack_packages(target: pathlib.Path) -> None:
    """The drivers (libraries.py), and a link to the Python and Node.js packages in the cache. Do not write there."""
    packages = cache_folder("packages", "node")
    make_once(packages, build_packages)
    unpack(target, *DRIVERS)
    (target / "client").symlink_to(packages)


def main() -> int:
    try:
        target = folder()
    except Missing as missing:
        print(f"missing capability: {missing}")
        return 77
    jobs = int(sys.argv[1]) if len(sys.argv) > 1 else os.cpu_count() or 1
    make_once(target, lambda work: build_programs(work, jobs))
    print(target)
    return 0


if __name__ == "__main__":
    sys.exit(main())
