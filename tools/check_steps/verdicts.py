"""Remembers what a slow check has found clean, for all clones of this user, as ccache does for the compiler.

A verdict is an empty file under ${XDG_CACHE_HOME:-~/.cache}/quorate/verdicts/, which may be deleted at any time. Its
name is a hash of all that the check has read: its own script, its arguments, the files of the tree, and the versions
of the compilers and of the packages that hold system headers. Failures are never remembered.
"""

import functools
import hashlib
import os
import pathlib
import subprocess
import sys
from collections.abc import Iterable


@functools.cache
def _packages() -> str:
    return "".join(subprocess.check_output(command, text=True)
                   for command in (["dpkg-query", "-W", "*-dev", "*clang*"], ["g++", "--version"]))


def mark_for(texts: Iterable[str], files: Iterable[str]) -> pathlib.Path:
    """The file that exists once these inputs were clean. Where the clone lies makes no difference."""
    root = os.getcwd()
    parts = [pathlib.Path(sys.argv[0]).read_bytes(), _packages().encode()]
    parts += [text.replace(root, "").encode() for text in texts]
    for path in sorted({os.path.relpath(path, root) for path in files}):
        parts += [path.encode(), pathlib.Path(path).read_bytes()]
    name = hashlib.sha256(b"".join(hashlib.sha256(part).digest() for part in parts)).hexdigest()
    folder = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache", "quorate", "verdicts")
    folder.mkdir(parents=True, exist_ok=True)
    return folder / name
