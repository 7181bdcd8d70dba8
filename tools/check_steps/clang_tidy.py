"""Runs clang-tidy over our own sources, several at a time, and remembers which were clean.

Most of its time goes into the headers of the standard library, gRPC and Abseil that every source
reads. So it reads the sources in the bundles that the build compiles as one: a tenth of the work.

It does not use the precompiled header, so it also fails on a bundle that compiles only with that.
The tests in older_cpp_tests.txt are left out.

Usage: clang_tidy.py BUILD JOBS [--full]

Without --full, it reads only the bundles that cover the files changed since the last landed commit (changes.py).
What was clean is not looked at again (verdicts.py).
"""

import concurrent.futures
import functools
import os
import pathlib
import subprocess
import sys
import time

import changes
import compile_commands
import verdicts
from headers_alone import flags_for

SCRATCH = "build/clang-tidy"
OLDER_TESTS = "tools/check_steps/older_cpp_tests.txt"
WITH_VALUE = ("-o", "-MT", "-MF")


def language_arguments(arguments, left_out=WITH_VALUE):
    """What decides the meaning of a source: neither compiler, input nor outputs."""
    kept, skip = [], False
    for argument in arguments:
        if skip or argument in left_out:
            skip = not skip
        elif argument.startswith("-") and argument not in ("-c", "-MD"):
            kept.append(argument)
        elif kept and kept[-1] in ("-I", "-isystem", "-include"):
            kept.append(argument)
    return kept


def older_tests() -> set[str]:
    with open(OLDER_TESTS, encoding="utf-8") as stream:
        return {line.strip() for line in stream if not line.startswith("#")}


def bundles(commands):
    """Lists of (source, output) that are compiled as one, and the arguments that they are compiled with."""
    units = {}
    for source, arguments, output in commands:
        flags = language_arguments(arguments, (*WITH_VALUE, "-include"))
        units.setdefault(output, ([], flags))[0].append((source, output))
    return units.values()


def select(units: list, changed: set[str] | None) -> list:
    """The bundles to lint: all of them if the changes are unknown or the rules have changed."""
    if changed is None or ".clang-tidy" in changed:
        return units
    sources = [[source for source, _ in members] for members, _ in units]
    chosen = changes.covering(sources, changed, compile_commands.own_files("*.h"),
                              lambda path: pathlib.Path(path).read_text(encoding="utf-8"))
    return [units[index] for index in chosen]


@functools.cache
def gcc_folder() -> str:
    """Where the compiler's C++ library is. Left to itself, Clang takes Debian's older one."""
    return os.path.dirname(subprocess.check_output(["g++", "-print-libgcc-file-name"], text=True))


def tidy(build, sources, arguments, name):
    root = os.getcwd()
    unit = os.path.join(root, SCRATCH, f"{name}.cc")
    with open(unit, "w", encoding="utf-8") as stream:
        stream.writelines(f'#include "{os.path.join(root, source)}"\n' for source in sources)
    started = time.monotonic()
    older_headers = "|".join(path for path in older_tests() if path.endswith(".h"))
    # Clang's warnings count, as in the sanitizers' builds. Only Clang reads the annotations of locks.
    # GCC also checks the format strings: Clang rejects those in the headers of fmt 10.
    arguments = [argument for argument in arguments if not argument.startswith("-Wno-")]
    done = subprocess.run(["clang-tidy-22", "--quiet", f"--exclude-header-filter=/({older_headers})$", unit,
                           "--", *arguments, "-Wno-cpp", "-Wthread-safety", "-DFMT_CONSTEVAL=",
                           f"--gcc-install-dir={gcc_folder()}"], cwd=build,
                          capture_output=True, text=True, check=False)
    os.remove(unit)
    return done.returncode, done.stdout + done.stderr, time.monotonic() - started


def check_bundle(build, bundle, deps):
    members, arguments = bundle
    sources = [source for source, _ in members]
    # The build does not list the generated headers that are precompiled.
    headers = [*(path for _, output in members for path in deps[output]), *compile_commands.own_files("*.proto")]
    inputs = [*arguments, *sources], [".clang-tidy", OLDER_TESTS, *sources, *headers]
    mark = verdicts.mark_for(*inputs)
    if os.path.exists(mark):
        return sources, 0, "", 0.0
    code, text, seconds = tidy(build, sources, arguments, mark.name)
    if code == 0 and mark == verdicts.mark_for(*inputs):  # else a file was edited meanwhile
        with open(mark, "w", encoding="utf-8"):
            pass
    return sources, code, text, seconds


def main(build, jobs, *options):
    os.makedirs(SCRATCH, exist_ok=True)
    built, older = compile_commands.own_commands(build), older_tests()
    commands = [command for command in built if command[0] not in older]
    deps = compile_commands.headers_by_object(build)
    # Only the sanitizers' builds compile fuzz targets, so this build does not know which headers they read.
    for source in set(compile_commands.own_files("tests/*.cc")) - older - {command[0] for command in built}:
        commands.append((source, flags_for(source, built), source))
        deps[source] = compile_commands.own_files("*.h")
    units = list(bundles(commands))
    chosen = select(units, None if "--full" in options else changes.since_landed(pathlib.Path.cwd()))
    print(f"{len(chosen)} of {len(units)} bundles are selected")
    # The largest start first, so that no core waits long for the last one.
    chosen.sort(key=lambda bundle: len(bundle[0]), reverse=True)
    failed, looked_at, slowest = [], 0, (0.0, "")
    with concurrent.futures.ThreadPoolExecutor(int(jobs)) as pool:
        results = pool.map(lambda each: check_bundle(build, each, deps), chosen)
        for sources, code, text, seconds in results:
            looked_at += len(sources) if seconds > 0 else 0
            slowest = max(slowest, (seconds, sources[0]))
            if code != 0:
                failed += sources
                print(text)
    print(f"{len(commands)} sources, {looked_at} looked at; the slowest bundle begins with "
          f"{slowest[1]}: {slowest[0]:.1f} s")
    if failed:
        print("with findings, in these bundles:", *failed, sep="\n  ")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
