"""Installs the release build and uses what was installed the way its users do.

Usage: install.py BUILD-FOLDER JOBS

The examples are built against the installed library, by CMake and by pkg-config, and run against a
cluster of the installed programs. Everything lies in build/install-test/.
"""

import concurrent.futures
import contextlib
import difflib
import os
import pathlib
import re
import shutil
import subprocess
import sys

import doc_commands

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PLACE = os.path.join(ROOT, "build", "install-test")
PREFIX = os.path.join(PLACE, "prefix")
READER = os.path.join(PLACE, "reader")  # where the commands of the manual are typed
COMPILER = "g++"
# Debian 12's Abseil includes <ciso646>, which answers with a #warning.
WARNINGS = "-Wall -Wextra -Werror -Wno-cpp"
# What each program of examples/cookbook prints, however slow the machine and however often it has run.
COOKBOOK = {
    "cart": ["siblings: yes", "siblings after saving: no", "in the cart: milk", "in the cart: pears"],
    "configuration": ["settings: {shop}db=alpha {shop}port=5432", "settings: {shop}db=beta {shop}port=6432",
                      "settings: {shop}db=beta"],
    "feature_flags": ["25 %: on for 252 of 1000 users", "100 %: on for 1000 of 1000 users",
                      "0 %: on for 0 of 1000 users"],
    "job_queue": ["anna takes order-17, delivery 1", "ben takes order-17, delivery 2: send the receipt",
                  "anna finishes late: condition-false", "ben finishes: done", "the job afterwards: key-not-found"],
    "leader_election": ["anna writes: done", "ben tries: condition-false, anna leads", "leader: ben",
                        "ben writes: done", "anna wakes and writes: not-done, condition-false", "report: by ben",
                        "leader after ben resigns: key-not-found"],
    "leaderboard": ["cleo 200", "anna 120", "dan 30"],
    "rate_limiter": ["allowed: 5 of 20", "counted: 20, until the window ends", "allowed in the next window: 5 of 20"],
    "session_store": ["visit: anna", "prolonged: yes", "after logout: key-not-found", "after idling: key-not-found"],
    "transfer": ["paid: 3 of 8", "anna 10, ben 90"],
    "unique_ids": ["a server handed out 250 ids"] * 4 + ["different ones: 1000"],
    "unique_index": ["ben tries: another user has info@example.com", "after anna changes hers: ben",
                     "after ben leaves: key-not-found"],
    "web_cache": ["overtaken: 200 apples cost 3"] + ["then: 200 apples cost 4"] * 3 + ["the origin was asked 2 times"],
}

sys.path.insert(0, os.path.join(ROOT, "tests", "integration"))
import cluster  # noqa: E402


def say(what):
    print(f"== {what}", flush=True)


def fail(what):
    sys.exit(f"install: {what}")


def run(*command, **options):
    print("+ " + " ".join(command), flush=True)
    return subprocess.run(command, check=True, text=True, **options)


def output_of(*command, **options):
    return run(*command, stdout=subprocess.PIPE, **options).stdout


def run_marked(step: str, page: str, folder: str, **variables: str) -> None:
    """The commands that the page leaves to this step of the check."""
    try:
        print(doc_commands.run_by(step, pathlib.Path(ROOT, page), folder, {**os.environ, **variables}), flush=True)
    except doc_commands.Mistake as mistake:
        fail(mistake)


def install(build):
    """Installs to one folder and moves it, since the package files must not care where they lie."""
    say("install")
    shutil.rmtree(PLACE, ignore_errors=True)
    first = os.path.join(PLACE, "first")
    run("cmake", "--install", build, "--prefix", first, stdout=subprocess.DEVNULL)
    os.rename(first, PREFIX)


def check_no_path_of_ours():
    say("no path of this tree in what users read")
    for folder, _, names in os.walk(PREFIX):
        for name in names:
            if not re.search(r"\.(cmake|pc|h|proto|toml|service)$", name):
                continue
            path = os.path.join(folder, name)
            with open(path, encoding="utf-8") as file:
                if ROOT in file.read():
                    fail(f"{path} names {ROOT}")


def check_runtime(build: str) -> None:
    say("the programs load a C++ runtime that is their own or Debian's, and nothing from the current directory")
    for program in ("kvd", "kvctl"):
        found = re.search(r"libstdc\+\+\.so\.6 => (\S+)", output_of("ldd", os.path.join(PREFIX, "bin", program)))
        path = os.path.realpath(found[1]) if found else "no libstdc++"
        if not path.startswith((os.path.realpath(PREFIX), "/usr/lib/")):
            fail(f"{program} loads {path}, which other machines lack")
        for folders in re.findall(r"R(?:UN)?PATH.*\[(.*)]", output_of("readelf", "-d", f"{build}/bin/{program}")):
            if "" in folders.split(":"):
                fail(f"{program} searches the current directory for libraries: {folders}")


def check_versions() -> None:
    say("a project may ask for this version or an earlier one, but not for a later one")
    found = re.search(r"project\(quorate VERSION (\d+)\.(\d+)\.(\d+)", pathlib.Path(ROOT, "CMakeLists.txt").read_text())
    major, minor, patch = map(int, found.groups())
    accepted = ["0.1", "0.1.0", "0.2", "0.2.0", "0.3", "0.3.0", "0.4", "0.4.0", f"{major}.{minor}", f"{major}.{minor}.{patch}"]
    refused = [f"{major}.{minor}.{patch + 1}", f"{major}.{minor + 1}", f"{major + 1}.0"]
    project = pathlib.Path(PLACE, "versions")
    project.mkdir()
    (project / "CMakeLists.txt").write_text("\n".join([
        "cmake_minimum_required(VERSION 4.4)", "project(versions CXX)",
        *(f'find_package(quorate {version} QUIET PATHS "{PREFIX}" NO_DEFAULT_PATH)\n'
          f'message(STATUS "quorate {version}: ${{quorate_FOUND}}")' for version in accepted + refused)]))
    said = output_of("cmake", "-S", str(project), "-B", str(project / "build"), "-G", "Ninja",
                     f"-DCMAKE_CXX_COMPILER={COMPILER}")
    by_cmake = re.findall(r"^-- quorate (\S+): 1$", said, re.MULTILINE)
    by_pkg_config = [version for version in accepted + refused if subprocess.run(
        ["pkg-config", f"--atleast-version={version}", f"{PREFIX}/lib/pkgconfig/quorate.pc"]).returncode == 0]
    for tool, versions in (("find_package", by_cmake), ("pkg-config", by_pkg_config)):
        if versions != accepted:
            fail(f"{tool} accepts {versions} instead of {accepted}")


def check_headers(jobs):
    """Each public header alone, with no folder of this tree to find a private one in."""
    say("public headers compile alone")
    include = os.path.join(PREFIX, "include")
    headers = []
    for folder, _, names in os.walk(include):
        headers += [os.path.relpath(os.path.join(folder, name), include) for name in names]
    if "quorate/client.h" not in headers:
        fail("quorate/client.h is not installed")
    run("xargs", "-P", jobs, "-I{}", "sh", "-c",
        f"echo '#include \"{{}}\"' | {COMPILER} -std=c++20 {WARNINGS} -Wpedantic "
        f"-fsyntax-only -x c++ -I'{include}' -", input="\n".join(sorted(headers)) + "\n")


def build_by_cmake(example, jobs):
    say(f"examples/{example} by CMake")
    build = os.path.join(PLACE, example)
    run("cmake", "-S", os.path.join(ROOT, "examples", example), "-B", build, "-G", "Ninja",
        f"-DCMAKE_PREFIX_PATH={PREFIX}", f"-DCMAKE_CXX_COMPILER={COMPILER}",
        f"-DCMAKE_CXX_FLAGS={WARNINGS}", stdout=subprocess.DEVNULL)
    run("cmake", "--build", build, "-j", jobs)
    return os.path.join(build, example)


def build_by_pkg_config(example):
    say(f"examples/{example} by pkg-config, as docs/operating/install.md says")
    os.makedirs(READER, exist_ok=True)
    shutil.copy(os.path.join(ROOT, "examples", example, "main.cc"), READER)
    os.symlink(PREFIX, os.path.join(READER, "PREFIX"))
    run_marked("install", "docs/operating/install.md", READER)
    return os.path.join(READER, "my_program")


def build_cookbook(jobs: str) -> None:
    say("the cookbook, built and tried as docs/using/cookbook.md says")
    os.makedirs(READER, exist_ok=True)
    os.symlink(os.path.join(ROOT, "examples"), os.path.join(READER, "examples"))
    run_marked("install", "docs/using/cookbook.md", READER, PATH=f"{PREFIX}/bin:{os.environ['PATH']}", KVCTL_TIMEOUT="60s",
               CMAKE_PREFIX_PATH=PREFIX, CMAKE_GENERATOR="Ninja", CMAKE_BUILD_PARALLEL_LEVEL=jobs,
               CXX=COMPILER, CXXFLAGS=WARNINGS, LDFLAGS="-fuse-ld=mold -fno-link-libatomic")


def check_hello(programs, folder=os.path.join(PREFIX, "bin")):
    say("hello, in a cluster of the installed programs")
    cluster.BIN = folder
    with contextlib.closing(cluster.Cluster(nodes=1)) as one:
        one.start_and_init()
        one.create_keyspace("visits")
        # The examples wait a few seconds for an answer; the leaders of a new keyspace on a busy disk may
        # take longer.
        cluster.wait_until(
            lambda: one.kvctl("import", "visits", "-", stdin=b"".join(
                b'{"key":"k%d","value":""}\n' % i for i in range(200))).code == cluster.DONE,
            cluster.PATIENCE_S, "all partitions take writes")
        for visit, program in enumerate(programs, 1):
            lines = output_of(program, one.nodes[0].address, "visits").splitlines()
            if lines != ["hello, world", f"visit {visit}"]:
                fail(f"{program} printed {lines}")


def check_cookbook_is_listed() -> None:
    say("each program of the cookbook is run here, and named by its page")
    there = {name.removesuffix(".cc") for name in os.listdir(os.path.join(ROOT, "examples", "cookbook"))
             if name.endswith(".cc")}
    with open(os.path.join(ROOT, "docs", "using", "cookbook.md"), encoding="utf-8") as page:
        named = set(re.findall(r"examples/cookbook/(\w+)\.cc", page.read()))
    for where, names in (("COOKBOOK", set(COOKBOOK)), ("docs/using/cookbook.md", named)):
        if names != there:
            fail(f"examples/cookbook and {where} differ in {sorted(names ^ there)}")


def fault_of_recipe(name: str, address: str) -> str:
    """Empty if there is none. The second run finds the keyspace, and what the first has left in it."""
    for which in ("first", "second"):
        try:
            done = subprocess.run([os.path.join(READER, "build", "cookbook", name), address], capture_output=True,
                                  text=True, timeout=cluster.PATIENCE_S, check=False)
        except subprocess.TimeoutExpired:
            return f"{name}, {which} run: no end within {cluster.PATIENCE_S} s"
        difference = list(difflib.unified_diff(COOKBOOK[name], done.stdout.splitlines(), "expected", "printed",
                                               lineterm=""))
        if done.returncode != 0 or difference:
            return "\n".join([f"{name}, {which} run: exit code {done.returncode}", *difference, done.stderr])
    return ""


def check_cookbook(jobs: str) -> None:
    say("the cookbook, in a cluster of the installed programs")
    cluster.BIN = os.path.join(PREFIX, "bin")
    # Three nodes, since what people copy must not create keyspaces of one replica.
    with contextlib.closing(cluster.Cluster(nodes=3)) as three:
        three.start_and_init()
        with concurrent.futures.ThreadPoolExecutor(int(jobs)) as pool:
            found = pool.map(lambda name: fault_of_recipe(name, three.nodes[0].address), COOKBOOK)
            faults = [fault for fault in found if fault]
        if faults:
            three.show_logs()
            fail("\n".join(faults))
    print(f"{len(COOKBOOK)} programs printed what they should, twice", flush=True)


def settle_disk() -> None:
    """The examples' requests have time limits: what was written must not stand before their fsyncs."""
    subprocess.run(["timeout", "120", "sync", "-f", PLACE], check=False)


def main(arguments):
    build, jobs = arguments
    check_cookbook_is_listed()
    install(build)
    check_no_path_of_ours()
    check_runtime(build)
    check_versions()
    check_headers(jobs)
    by_cmake = build_by_cmake("hello", jobs)
    unit_test = build_by_cmake("unit_test", jobs)
    settle_disk()
    build_cookbook(jobs)
    settle_disk()
    run(unit_test)
    check_hello([by_cmake, by_cmake, build_by_pkg_config("hello")])
    check_cookbook(jobs)
    say("all well")


if __name__ == "__main__":
    main(sys.argv[1:])
