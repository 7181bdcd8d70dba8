"""Finds the files that changed since the last landed commit. The default check confines clang-tidy to them."""

import functools
import pathlib
import re
import subprocess
from collections.abc import Callable, Iterable, Sequence

INCLUDE = re.compile(r'^#include ["<](.+?)[">]', re.MULTILINE)


def _git(root: pathlib.Path, *arguments: str) -> str | None:
    done = subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=False)
    return done.stdout if done.returncode == 0 else None


def base(root: pathlib.Path) -> str:
    """The last landed commit, which is where HEAD left origin's main branch. On it, or without an origin, HEAD~1."""
    landed = _git(root, "merge-base", "HEAD", "origin/main")
    return "HEAD~1" if landed in (None, _git(root, "rev-parse", "HEAD")) else str(landed).strip()


def since_landed(root: pathlib.Path) -> set[str] | None:
    """The paths that differ from the base, committed or not. None means that the history is missing."""
    # A source archive may lie inside another repository, which Git would find.
    if not (root / ".git").exists():
        return None
    edited = _git(root, "diff", "-z", "--name-only", "--no-renames", base(root), "--")
    new = _git(root, "ls-files", "-z", "--others", "--exclude-standard")
    return None if edited is None or new is None else set((edited + new).split("\0")[:-1])


def covering(bundles: Sequence[Sequence[str]], changed: set[str], headers: Iterable[str],
             read: Callable[[str], str]) -> list[int]:
    """The indexes of the bundles that have a changed source, and of enough others to include each changed header.

    The build's lists of headers do not help here, because they also name what only unlinted sources include.
    """
    paths = {name: path for path in headers for name in (path, path.rpartition("/include/")[2])}

    @functools.cache
    def includes(path: str) -> set[str]:
        return {paths[name] for name in INCLUDE.findall(read(path)) if name in paths}

    def changed_files_of(sources: Sequence[str]) -> set[str]:
        seen, new = set(sources), set(sources)
        while new:
            new = {header for path in new for header in includes(path)} - seen
            seen |= new
        return seen & changed

    chosen = [index for index, sources in enumerate(bundles) if changed.intersection(sources)]
    covered = {path for index in chosen for path in changed_files_of(bundles[index])}
    for index, sources in enumerate(bundles):
        if missing := changed_files_of(sources) - covered:
            chosen.append(index)
            covered |= missing
    return chosen
