"""Finds the files that changed since the last release. The default check confines its slowest linters to them."""

import functools
import pathlib
import re
import subprocess
from collections.abc import Callable, Iterable, Sequence

RELEASE_HEADING = re.compile(r"^## \S+ \(commit `([0-9a-f]+)`\)", re.MULTILINE)
INCLUDE = re.compile(r'^#include ["<](.+?)[">]', re.MULTILINE)


def last_release(root: pathlib.Path) -> str | None:
    """The commit of the first release in the changelog."""
    found = RELEASE_HEADING.search((root / "CHANGELOG.md").read_text(encoding="utf-8"))
    return found[1] if found else None


def since_release(root: pathlib.Path) -> set[str] | None:
    """The paths that differ from the last release, committed or not. None means that the history is missing."""
    commit = last_release(root)
    # A source archive may lie inside another repository, which Git would find.
    if commit is None or not (root / ".git").exists():
        return None
    changed: set[str] = set()
    for arguments in (["diff", "-z", "--name-only", "--no-renames", commit, "--"],
                      ["ls-files", "-z", "--others", "--exclude-standard"]):
        done = subprocess.run(["git", *arguments], cwd=root, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            return None
        changed.update(done.stdout.split("\0")[:-1])
    return changed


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
