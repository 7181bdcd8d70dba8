#!/usr/bin/env python3
"""The programs of the released commits, which released_test.py runs beside today's.

    released.py [JOBS]    builds them, unless they are in the cache, and prints their folders

They are kept under ${XDG_CACHE_HOME:-~/.cache}/quorate/, which may be deleted at any time.
Exit code 77: this clone or this system cannot build some release. The others are built, and the last line says what
is missing.
"""
from __future__ import annotations

import dataclasses
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
PROGRAMS = ("kvd", "kvctl", "history_load")
DRIVERS = ("tests/integration/library_driver.py", "tests/integration/library_driver.js")
COMPILER = "clang++-19"
# 0.1.0 compiles only with Debian 12's.
FIRST_LIBRARIES = {
    "libabsl-dev": "20220623.", "libfmt-dev": "9.", "libgrpc++-dev": "1.51.", "libprotobuf-dev": "3.21.",
    "librocksdb-dev": "7.", "libcpp-httplib-dev": "0.11.", "libspdlog-dev": "", "libjemalloc-dev": "",
    "libxxhash-dev": "", "libtomlplusplus-dev": "", "libstdc++-12-dev": "",
}
SECOND_LIBRARIES = dict.fromkeys((
    *(package for package in FIRST_LIBRARIES if package != "libstdc++-12-dev"), "libstdc++6", "libssl-dev",
    "libedit-dev", "zlib1g-dev", "libbz2-dev", "liblzma-dev", "libzstd-dev"), "")
THIRD_LIBRARIES = {**SECOND_LIBRARIES, "libboost-dev": "", "libtinyxml2-dev": ""}
# The cheapest build there is: nothing is measured with these programs.
OPTIONS = ("-GNinja", f"-DCMAKE_CXX_COMPILER={COMPILER}", "-DCMAKE_BUILD_TYPE=None", "-DCMAKE_CXX_FLAGS=-O0 -g0 -w",
           "-DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=mold -s")


@dataclasses.dataclass(frozen=True)
class Release:
    commit: str
    feature_level: int
    libraries: dict[str, str]  # the packages that its programs link, and how their versions must begin
    options: tuple[str, ...]
    optimised: tuple[str, ...] = ()  # the targets that do not work without optimisation


RELEASES = {
    "0.1.0": Release("0b68d7bd91687c1f7d84cdf31873f84b36da20c7", 8, FIRST_LIBRARIES,
                     (*OPTIONS, "-DCMAKE_UNITY_BUILD=ON", "-DCMAKE_UNITY_BUILD_BATCH_SIZE=16")),
    # It has two classes named quorate::OpenWrites. The linker keeps one destructor for both, so kvd crashes at
    # SIGTERM. Only quorate_node destroys one of the two, and with optimisation it inlines the right destructor.
    "0.2.0": Release("52e5a79bb81f4a1c212a3610e62bd2208dbbf845", 15, SECOND_LIBRARIES,
                     (*OPTIONS, "-DQUORATE_BUILD=everything", "-DQUORATE_TOGETHER=16"), optimised=("quorate_node",)),
    "0.3.0": Release("2ac8fa0c2bc9ef57b26d3a6178cd363326a99a3c", 21, THIRD_LIBRARIES,
                     (*OPTIONS, "-DQUORATE_BUILD=everything", "-DQUORATE_TOGETHER=16")),
}


class Missing(Exception):
    """Names the capability that this clone or this system lacks."""


def output_of(*command: str) -> str | None:
    try:
        done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    except FileNotFoundError:
        return None
    return done.stdout if done.returncode == 0 else None


def require_commit(release: Release) -> None:
    name = release.commit[:7]
    if not (ROOT / ".git").exists():
        raise Missing(f"released-commit ({name} is not in a source archive: use a git clone)")
    if output_of("git", "cat-file", "-e", release.commit + "^{commit}") is None:
        raise Missing(f"released-commit ({name} is not in this clone: git fetch --unshallow)")


def unpack(release: Release, target: pathlib.Path, *paths: str) -> None:
    """The files get the commit's time, so that unpacking them again makes nothing compile anew."""
    archive = subprocess.check_output(["git", "archive", release.commit, *paths], cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", target], input=archive, check=True)


def unpack_packages(release: Release, target: pathlib.Path) -> None:
    """The Python and Node.js packages, ready for use, and their drivers (libraries.py)."""
    unpack(release, target, "client/python", "client/node", *DRIVERS)
    # With the versions of its own lock file, as its users have them.
    package = target / "client/node"
    subprocess.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline", "--silent"],
                   cwd=package, check=True)
    subprocess.run([package / "node_modules/.bin/tsc", "--project", package, "--noCheck"], check=True)


def folder(release: Release) -> pathlib.Path:
    """Where the programs are, once built. It is there whole or not at all."""
    require_commit(release)
    name = release.commit[:7]
    key = [*PROGRAMS, *release.options, *release.optimised, os.uname().machine]
    for package, wanted in release.libraries.items():
        version = output_of("dpkg-query", "-W", "-f", "${Version}", package) or "none"
        if version == "none" or not version.split(":")[-1].startswith(wanted):
            needed = f"Debian 12's {package}" if wanted else package
            raise Missing(f"released-libraries ({name} needs {needed}; here: {version})")
        key.append(version)
    if not shutil.which(COMPILER):
        raise Missing(f"released-libraries ({name} needs {COMPILER})")
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "quorate"
    return cache / f"{name}-{hashlib.sha256(' '.join(key).encode()).hexdigest()[:12]}"


def build(release: Release, target: pathlib.Path, jobs: int) -> None:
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
        unpack(release, source)
        hook = work / "optimised.cmake"
        hook.write_text("".join(f"cmake_language(DEFER CALL target_compile_options {name} PRIVATE -O2)\n"
                                for name in release.optimised), encoding="utf-8")
        subprocess.run(["cmake", "-S", source, "-B", tree, *release.options, f"-DCMAKE_PROJECT_INCLUDE={hook}"],
                       check=True)
        subprocess.run(["cmake", "--build", tree, "-j", str(jobs), "--target", *PROGRAMS], check=True)
        for name in PROGRAMS:
            shutil.copy(tree / "bin" / name, programs)
            with open(programs / name, "rb") as copy:
                os.fsync(copy.fileno())
        programs.rename(target)
        shutil.rmtree(work)


def main() -> int:
    lacking = []
    for release in RELEASES.values():
        try:
            target = folder(release)
        except Missing as missing:
            lacking.append(str(missing))
            continue
        if not target.is_dir():
            build(release, target, int(sys.argv[1]) if len(sys.argv) > 1 else os.cpu_count() or 1)
        print(target, flush=True)
    if lacking:
        print(f"missing capability: {'; '.join(lacking)}")
    return 77 if lacking else 0


if __name__ == "__main__":
    sys.exit(main())
