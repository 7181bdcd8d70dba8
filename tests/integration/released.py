#!/usr/bin/env python3
"""The programs of the released commit, which released_test.py runs beside today's.

    released.py [JOBS]    builds them, unless they are in the cache, and prints their folder

They are kept under ${XDG_CACHE_HOME:-~/.cache}/quorate/, which may be deleted at any time.
Exit code 77: this clone or this system cannot build them; the last line says what is missing.
"""
from __future__ import annotations

import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
COMMIT = "0b68d7bd91687c1f7d84cdf31873f84b36da20c7"
FEATURE_LEVEL = 8
PROGRAMS = ("kvd", "kvctl", "history_load")
COMPILER = "clang++-19"
# What the programs link, and how its version begins where the commit asks for one: it compiles with Debian 12's.
LIBRARIES = {
    "libabsl-dev": "20220623.", "libfmt-dev": "9.", "libgrpc++-dev": "1.51.", "libprotobuf-dev": "3.21.",
    "librocksdb-dev": "7.", "libcpp-httplib-dev": "0.11.", "libspdlog-dev": "", "libjemalloc-dev": "",
    "libxxhash-dev": "", "libtomlplusplus-dev": "", "libstdc++-12-dev": "",
}
# The cheapest build there is: nothing is measured with these programs.
OPTIONS = ("-GNinja", f"-DCMAKE_CXX_COMPILER={COMPILER}", "-DCMAKE_BUILD_TYPE=None", "-DCMAKE_CXX_FLAGS=-O0 -g0 -w",
           "-DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=mold -s", "-DCMAKE_UNITY_BUILD=ON", "-DCMAKE_UNITY_BUILD_BATCH_SIZE=16")


class Missing(Exception):
    """Names the capability that this clone or this system lacks."""


def output_of(*command: str) -> str | None:
    try:
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        return None
    return done.stdout if done.returncode == 0 else None


def folder() -> pathlib.Path:
    """Where the programs are, once built. It is there whole or not at all."""
    if output_of("git", "cat-file", "-e", COMMIT + "^{commit}") is None:
        raise Missing(f"released-commit ({COMMIT[:7]} is not in this clone: git fetch --unshallow)")
    key = [*PROGRAMS, *OPTIONS, os.uname().machine]
    for package, wanted in LIBRARIES.items():
        version = output_of("dpkg-query", "-W", "-f", "${Version}", package) or "none"
        if version == "none" or not version.split(":")[-1].startswith(wanted):
            raise Missing(f"released-libraries ({COMMIT[:7]} needs Debian 12's {package}; here: {version})")
        key.append(version)
    if not shutil.which(COMPILER):
        raise Missing(f"released-libraries ({COMMIT[:7]} needs {COMPILER})")
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "quorate"
    return cache / f"{COMMIT[:7]}-{hashlib.sha256(' '.join(key).encode()).hexdigest()[:12]}"


def build(target: pathlib.Path, jobs: int) -> None:
    """A build that was interrupted goes on where it was. Of two at once the second waits, and finds it done."""
    work = target.with_suffix(".work")
    target.parent.mkdir(parents=True, exist_ok=True)
    with open(target.with_suffix(".lock"), "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if target.is_dir():
            return
        source, tree, programs = work / "source", work / "build", work / "programs"
        source.mkdir(parents=True, exist_ok=True)
        programs.mkdir(exist_ok=True)
        # The files get the commit's time, so that unpacking them again makes nothing compile anew.
        archive = subprocess.run(["git", "archive", COMMIT], cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout
        subprocess.run(["tar", "-x", "-C", source], input=archive, check=True)
        subprocess.run(["cmake", "-S", source, "-B", tree, *OPTIONS], check=True)
        subprocess.run(["cmake", "--build", tree, "-j", str(jobs), "--target", *PROGRAMS], check=True)
        for name in PROGRAMS:
            shutil.copy(tree / "bin" / name, programs)
            with open(programs / name, "rb") as copy:
                os.fsync(copy.fileno())
        programs.rename(target)
        shutil.rmtree(work)


def main() -> int:
    try:
        target = folder()
    except Missing as missing:
        print(f"missing capability: {missing}")
        return 77
    if not target.is_dir():
        build(target, int(sys.argv[1]) if len(sys.argv) > 1 else os.cpu_count() or 1)
    print(target)
    return 0


if __name__ == "__main__":
    sys.exit(main())
