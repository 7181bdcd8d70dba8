"""What other CMake projects get of this tree: configured as they would, and judged by the commands that would run.

Usage: embedded.py BUILD-FOLDER

Nothing is compiled, which would take minutes; tools/elsewhere does that. Where an archive is wanted, that of the
release build stands in. Everything lies in build/embedded-test/.
"""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PLACE = ROOT / "build" / "embedded-test"
# About twice what it takes, and a tenth of the whole tree.
CLIENT_COMPILATIONS_MAX = 40
NOT_FOR_CLIENT = ("RocksDB", "spdlog")
ONLY_FOR_PROGRAMS = ("CLI11", "nlohmann_json")

# An older standard, a test of its own, and a library that it exports.
PARENT = f"""\
cmake_minimum_required(VERSION 4.4)
project(parent LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 14)
enable_testing()
add_subdirectory("{ROOT}" quorate)
add_library(own STATIC "{ROOT}/examples/unit_test/cart.cc")
target_link_libraries(own PUBLIC quorate::client)
install(TARGETS own EXPORT own COMPONENT own EXCLUDE_FROM_ALL)
install(EXPORT own DESTINATION lib COMPONENT own EXCLUDE_FROM_ALL)
install(FILES CMakeLists.txt DESTINATION share)
add_executable(own_test EXCLUDE_FROM_ALL "{ROOT}/examples/unit_test/cart_test.cc")
target_link_libraries(own_test PRIVATE quorate::testing)
"""


def expect(holds: object, claim: str, seen: object = "") -> None:
    if not holds:
        sys.exit(f"embedded: not so: {claim}\n{seen}")
    print(f"  ok  {claim}", flush=True)


def run(*command: object) -> str:
    return subprocess.run([str(word) for word in command], check=True, text=True, stdout=subprocess.PIPE).stdout


def configure(name: str, source: Path, *arguments: str, without: tuple[str, ...] = ()) -> Path:
    """As on a machine that lacks GoogleTest and the packages `without`."""
    print(f"== {name}", flush=True)
    run("cmake", "-S", source, "-B", PLACE / name, "-G", "Ninja", "-Wno-unused-cli",
        "-DCMAKE_CXX_COMPILER=g++", "-DCMAKE_INSTALL_LIBDIR=lib", *arguments,
        *(f"-DCMAKE_DISABLE_FIND_PACKAGE_{package}=ON" for package in ("GTest", *without)))
    return PLACE / name


def commands(build: Path, target: str = "all") -> str:
    return run("ninja", "-C", build, "-t", "commands", target)


def objects(build: Path) -> list[str]:
    return re.findall(r" -o (\S+\.o) -c ", commands(build))


def installed(build: Path, *arguments: str) -> set[str]:
    prefix = PLACE / "prefix"
    shutil.rmtree(prefix, ignore_errors=True)
    run("cmake", "--install", build, "--prefix", prefix, *arguments)
    return {str(path.relative_to(prefix)) for path in prefix.rglob("*") if path.is_file()}


def expect_client_alone(build: Path) -> None:
    compiled = objects(build)
    expect(0 < len(compiled) <= CLIENT_COMPILATIONS_MAX,
           f"{len(compiled)} compilations, at most {CLIENT_COMPILATIONS_MAX}", compiled)
    targets = {path.partition(".dir/")[0] for path in compiled}
    strangers = [target for target in targets if re.search(r"_test|raft|storage|service/|tools/|_node", target)]
    expect(not strangers, "none of them of the server, a tool or a test", strangers)
    expect("-Werror" not in commands(build), "warnings are no errors")


def expect_client_installed(build: Path, archive: Path, release: Path) -> None:
    shutil.copy(release / "libquorate.a", archive)
    files = installed(build, "--component", "dev")
    wanted = {"lib/libquorate.a", "include/quorate/client.h", "lib/cmake/quorate/quorateConfig.cmake"}
    expect(wanted <= files and not any(re.search(r"^bin/|testing\.a$", path) for path in files),
           "--component dev installs the client alone", files)


def check_fetch_content(release: Path) -> None:
    build = configure("fetch-content", ROOT / "examples" / "fetch_content", f"-DFETCHCONTENT_SOURCE_DIR_QUORATE={ROOT}",
                      "-DQUORATE_URL=unused", without=NOT_FOR_CLIENT + ONLY_FOR_PROGRAMS)
    expect_client_alone(build)
    cache = (build / "CMakeCache.txt").read_text(encoding="utf-8")
    expect(not re.search("JEMALLOC|HTTPLIB|QUORATE_LUA|CPACK_DEBIAN", cache),
           "nothing of kvd or of its packages is looked for")
    expect_client_installed(build, build / "_deps" / "quorate-build", release)


def check_subdirectory() -> None:
    source = PLACE / "parent"
    source.mkdir(parents=True)
    (source / "CMakeLists.txt").write_text(PARENT, encoding="utf-8")
    build = configure("subdirectory", source, without=ONLY_FOR_PROGRAMS)
    expect_client_alone(build)
    own = next(line for line in commands(build).splitlines() if line.endswith("/cart.cc"))
    # C++20 is the compiler's default, so CMake need not name it.
    expect(set(re.findall(r"-std=\w+\+\+(\w+)", own)) <= {"20"} and " -W" not in own,
           "quorate::client brings C++20, and no warnings", own)
    expect("local_node" in commands(build, "own_test"), "quorate::testing is built for who links it")
    expect("Total Tests: 0" in run("ctest", "--test-dir", build, "-N"), "the project gets no tests of ours")
    files = installed(build)
    expect(files == {"share/CMakeLists.txt"}, "it installs its own files only", files)


def check_top_level(release: Path) -> None:
    """As ExternalProject and package builders configure it: without a preset."""
    build = configure("programs", ROOT)
    every = commands(build)
    expect("bin/kvd " in every and "bin/kvctl " in every, "kvd and kvctl are built")
    expect(not re.search(r"_test\.(cc|dir)|kvbench|-Werror", every), "no test is, and warnings are no errors")
    expect_client_installed(build, build, release)
    build = configure("client", ROOT, "-DQUORATE_BUILD=client", without=NOT_FOR_CLIENT + ONLY_FOR_PROGRAMS)
    expect_client_alone(build)
    expect_client_installed(build, build, release)
    # This machine has the headers that the client's users lack, so no compiler would miss them.
    read = run("ninja", "-C", release, "-t", "deps", *(path for path in objects(build) if (release / path).exists()))
    strangers = set(re.findall(r"/usr/include/(rocksdb|spdlog|gtest|gmock|CLI|nlohmann|toml|httplib)", read))
    expect("/usr/include/fmt/" in read and not strangers, "the client includes none of the server's libraries",
           strangers)


def main(release: str) -> None:
    shutil.rmtree(PLACE, ignore_errors=True)
    os.environ.pop("CXXFLAGS", None)
    check_fetch_content(Path(release))
    check_subdirectory()
    check_top_level(Path(release))
    expect(" -Werror " in commands(Path(release), "kvd"), "under the preset warnings are errors")


if __name__ == "__main__":
    main(*sys.argv[1:])
