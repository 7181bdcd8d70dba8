"""What the build folder knows of our own sources: how each is compiled and which headers it read."""

import json
import os
import re
import shlex
import subprocess


def own_files(pattern: str) -> list[str]:
    return subprocess.check_output(["tools/check_steps/own-files", pattern], text=True).splitlines()


def own_commands(build):
    """(source relative to the root, compile arguments, output) of each source that is not generated. Those that
    are compiled together (quorate_sources in cmake/) have one output, and keep their order."""
    root = os.getcwd()
    with open(os.path.join(build, "compile_commands.json"), encoding="utf-8") as stream:
        entries = json.load(stream)
    found = []
    for entry in entries:
        path = os.path.join(entry["directory"], entry["file"])
        sources = _compiled_together(path) or [os.path.relpath(path, root)]
        arguments = shlex.split(entry["command"])
        found += [(source, arguments, arguments[arguments.index("-o") + 1]) for source in sources
                  if not source.startswith(("..", "build" + os.sep))]
    return sorted(found, key=lambda command: command[2])


def _compiled_together(path):
    if not os.path.dirname(path).endswith("/bundles"):
        return []
    with open(path, encoding="utf-8") as stream:
        return re.findall(r'^#include "(.+)"$', stream.read(), re.MULTILINE)


def headers_by_object(build):
    """For each object file, the files inside the tree (generated ones too) that it was made from."""
    log = subprocess.run(["ninja", "-C", build, "-t", "deps"], check=True, capture_output=True,
                         text=True).stdout
    root = os.getcwd()
    deps, current = {}, None
    for line in log.split("\n"):
        if line.startswith("    ") and current is not None:
            path = os.path.normpath(os.path.join(root, build, line.strip()))
            if path.startswith(root + os.sep):
                current.append(path)
        elif ": #deps" in line:
            current = deps.setdefault(line.split(": #deps")[0], [])
    return deps
