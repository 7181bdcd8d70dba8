#!/usr/bin/env python3
"""Installs the Python and Node.js libraries outside the tree, in every way that the manual shows, and runs them.

It also runs an application under gunicorn and uvicorn.

It needs micromamba to install conda-forge's newest gRPC and protobuf into build/conda-python/ once.
Exit codes: 0 passed, 1 failed, 77 all but that passed.
"""

import importlib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

import doc_commands

ROOT = doc_commands.ROOT
CONDA = ROOT / "build" / "conda-python"
CONDA_PACKAGES = ("python>=3.13", "grpcio", "protobuf", "pip", "setuptools", "gevent", "gunicorn", "uvicorn", "pytest")
SECONDS_MAX = 1800
NEW_VENV = "/usr/bin/python3 -m venv --system-site-packages venv; . venv/bin/activate"
EXAMPLE_OUTPUT = ("ready", "put account/anna …", "put account/shop …")

sys.path.append(str(ROOT / "tests" / "integration"))
conda_forge = importlib.import_module("conda_forge")


def run(*command: object, cwd: pathlib.Path, **environment: str) -> str:
    print("$", *command, flush=True)
    return subprocess.run([str(word) for word in command], cwd=cwd, env={**os.environ, **environment}, check=True,
                          stdout=subprocess.PIPE, text=True, timeout=SECONDS_MAX).stdout


def new_checkout(directory: pathlib.Path) -> None:
    """Makes a repository of the packages as they are now, with nothing built and without proto/."""
    for name in run(ROOT / "tools/check_steps/own-files", "client/python", "client/node", "package.json",
                    cwd=ROOT).splitlines():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, directory / name)
    for words in (["init"], ["add", "."], ["-c", "user.name=check", "-c", "user.email=", "commit", "-m", "packages"]):
        run("env", "-u", "GIT_CONFIG_COUNT", "git", *words, cwd=directory)


def run_example(directory: pathlib.Path, *command: object) -> None:
    programs = os.environ.get("QUORATE_BIN", ROOT / "build/dev/bin")
    script = 'kvctl keyspace create shop --replicas 1 && "$@" "${KVCTL_ENDPOINTS}"'
    printed = run("kvctl", "demo", "--nodes", "1", "--", "sh", "-c", script, "sh", *command, cwd=directory,
                  PATH=f"{programs}:{os.environ['PATH']}").splitlines()
    if missing := [line for line in EXAMPLE_OUTPUT if doc_commands.missing_line([line], printed)]:
        raise AssertionError(f"{command} did not print {missing}: {printed}")


def install_as_shown(home: pathlib.Path, page: str, preparation: str) -> list[pathlib.Path]:
    """Each block of the page installs the package in another way. Returns their directories."""
    blocks = doc_commands.blocks_of((ROOT / "docs/using" / page).read_text(encoding="utf-8"), ["by client-packages"])
    directories = [home / f"{page}-{block.line}" for block in blocks]
    for block, directory in zip(blocks, directories):
        new_checkout(directory / "quorate")
        run("bash", "-ec", "\n".join([preparation, *block.commands, "rm -rf quorate"]), cwd=directory,
            PIP_NO_INDEX="1", npm_config_prefer_offline="true", npm_config_audit="false")
    return directories


def test_with_conda(home: pathlib.Path) -> None:
    python = CONDA / "bin/python"
    new_checkout(home / "quorate")
    run(python, "-m", "pip", "install", "--no-index", "--no-build-isolation", "--no-deps", "--force-reinstall",
        home / "quorate/client/python", cwd=home)
    print(run(python, "-c", "import grpc, google.protobuf as p; print(grpc.__version__, p.__version__)", cwd=home))
    for test, name in (("languages_test", "python"), ("libraries_test", "every_scenario"), ("libraries_test", "exact"),
                       ("web_servers_test", "restart")):
        run("/usr/bin/python3", "-B", ROOT / f"tests/integration/{test}.py", "-k", name, cwd=home,
            QUORATE_PYTHON=str(python))


def main() -> int:
    with tempfile.TemporaryDirectory(prefix="quorate-packages-") as name:
        home = pathlib.Path(name)
        for directory in install_as_shown(home, "python.md", NEW_VENV):
            run_example(directory, directory / "venv/bin/python3", ROOT / "examples/python/shop.py")
        for directory in install_as_shown(home, "node.md", "echo {} >package.json"):
            run_example(directory, "node", shutil.copy(ROOT / "examples/node/shop.mjs", directory))
            # The package's types must be complete without its sources.
            shutil.copy(directory / "shop.mjs", directory / "typed.mts")
            run(ROOT / "client/node/node_modules/.bin/tsc", "--noEmit", "--strict", "--module", "nodenext",
                "--types", "node", "typed.mts", cwd=directory)
        run("/usr/bin/python3", "-B", ROOT / "tests/integration/web_servers_test.py", cwd=home)
        if not conda_forge.install(CONDA, *CONDA_PACKAGES):
            print("missing capability: micromamba, for the newest gRPC; the packages passed with Debian's")
            return 77
        test_with_conda(home)
    return 0


if __name__ == "__main__":
    sys.exit(main())
