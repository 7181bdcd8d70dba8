"""Fetches other people's programs and tests into build/redis-check/, once. Nothing is installed."""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence

import cluster
import redis_server
import servers
import wired

FOLDER = pathlib.Path(cluster.TREE, "build", "redis-check")
PROGRAMS, REDIS_SOURCE, DJANGO_REDIS_SOURCE, REDIS_PY_SOURCE, LIBRARIES, NODE = (
    FOLDER / name for name in ("programs", "redis", "django-redis", "python-redis", "libraries", "node"))
# The releases are fixed, since the lists of skipped tests fit one version. Debian 12 has Redis 7.0.
REDIS_RELEASE, LIBRARY_RELEASE = "bookworm", "trixie"
PROGRAM_PACKAGES = (*redis_server.PACKAGES, "prometheus-redis-exporter", "ruby3.1", "libruby3.1", "libyaml-0-2")
PYTHON_PACKAGES = """
    amqp asgiref async-timeout billiard celery channels-redis click click-didyoumean click-plugins click-repl dateutil
    deprecated django django-channels kombu limits msgpack pluggy prompt-toolkit pytest pytest-asyncio pytest-django
    pytest-mock redis rq sqlparse typing-extensions vine wcwidth wrapt""".split()
RUBY_PACKAGES = ("concurrent", "connection-pool", "rack", "redis-client", "sidekiq")
# These need no compiled code, so they run on either release.
LIBRARY_PACKAGES = (*(f"python3-{name}" for name in PYTHON_PACKAGES), *(f"ruby-{name}" for name in RUBY_PACKAGES))
NODE_PACKAGES = ("bullmq@6.9.0", "ioredis@6.2.0", "rate-limiter-flexible@11.7.1", "redlock@4.2.0")
FETCH_SECONDS_MAX = 600


class CannotFetch(Exception):
    """Says what is missing."""


def _run(*command: str, folder: str) -> None:
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=FETCH_SECONDS_MAX, check=False)
    if done.returncode != 0:
        raise CannotFetch(f"{command[0]} … {command[-1]}: {' '.join(done.stderr.split())[-300:]}")


def _from_debian(release: str, sources: list[pathlib.Path], packages: Sequence[str], unpacked: pathlib.Path) -> None:
    """Unpacks the source packages that `sources` are named after, and the binary `packages`."""
    with tempfile.TemporaryDirectory(dir=FOLDER) as downloads:
        options = servers.apt_options_for(release, downloads, ("deb", "deb-src"))
        if options is None:
            raise CannotFetch(f"the package lists of Debian {release}")
        for source in sources:
            _run("apt-get", "-q", *options, "source", "--download-only", source.name, folder=downloads)
            archive, = pathlib.Path(downloads).glob(f"{source.name}_*.orig.tar.?z")
            source.mkdir()
            subprocess.run(["tar", "-xf", archive, "-C", source, "--strip-components=1", "--no-same-owner"], check=True)
        _run("apt-get", "-q", *options, "download", *packages, folder=downloads)
        for package in pathlib.Path(downloads).glob("*.deb"):
            subprocess.run(["dpkg-deb", "-x", package, unpacked], check=True)


def _fetch() -> None:
    """Starts over if an earlier run broke off, or fetched other packages."""
    stamp = FOLDER / "fetched"
    wanted = " ".join((REDIS_RELEASE, *PROGRAM_PACKAGES, LIBRARY_RELEASE, *LIBRARY_PACKAGES, *NODE_PACKAGES))
    if stamp.exists() and stamp.read_text() == wanted:
        return
    shutil.rmtree(FOLDER, ignore_errors=True)
    NODE.mkdir(parents=True)
    _from_debian(REDIS_RELEASE, [REDIS_SOURCE], PROGRAM_PACKAGES, PROGRAMS)
    _from_debian(LIBRARY_RELEASE, [DJANGO_REDIS_SOURCE, REDIS_PY_SOURCE], LIBRARY_PACKAGES, LIBRARIES)
    _run("npm", "--prefix", ".", "install", "--ignore-scripts", "--no-audit", *NODE_PACKAGES, folder=str(NODE))
    stamp.write_text(wanted)


def fetch_and_isolate() -> None:
    """Starts this program anew in a network namespace, which nothing fetched can leave. Exits with 77 if it cannot."""
    try:
        _fetch()
        wired.isolate()
        missing = "" if wired.is_inside() else "network-namespaces"
    except CannotFetch as error:
        missing = f"Redis's tests and clients ({error})"
    if missing:
        print(f"missing capability: {missing}")
        sys.exit(77)


def environment() -> dict[str, str]:
    """The variables with which commands find all that was fetched."""
    python = (LIBRARIES / "usr/lib/python3/dist-packages", DJANGO_REDIS_SOURCE, DJANGO_REDIS_SOURCE / "tests")
    return {**os.environ, "PATH": f"{PROGRAMS}/usr/bin:{os.environ['PATH']}",
            "LD_LIBRARY_PATH": ":".join(map(str, PROGRAMS.glob("usr/lib/*-linux-*"))),
            "PYTHONPATH": ":".join(map(str, python)), "GEM_PATH": f"{LIBRARIES}/usr/share/rubygems-integration/all",
            "RUBYLIB": ":".join(map(str, PROGRAMS.glob("usr/lib/**/ruby/3.1.0"))),
            "NODE_PATH": str(NODE / "node_modules"), "TERM": "dumb"}
