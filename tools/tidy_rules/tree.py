"""Reads the tree's own files and runs every rule over them."""

import os
import subprocess

from tidy_rules import (banned, circles, classes, composition, exceptions, layering, lengths, one_definition, pointers,
                        protos, purposes, reach, rooms, text)

# Each rule is a function from {path: content} to findings "path:line: rule: message".
RULES = (banned.check, circles.check, classes.check, composition.check, layering.check, lengths.check,
         one_definition.check, pointers.check, protos.check, purposes.check, reach.check, rooms.check, text.check)


def own_paths(root):
    """Tracked files and new ones that are not ignored, relative to the root."""
    command = os.path.join(os.path.dirname(__file__), "..", "check_steps", "own-files")
    return sorted(subprocess.check_output([command], cwd=root, text=True).splitlines())


def load(root):
    """Content by path; files that are not text are left out."""
    files = {}
    for path in own_paths(root):
        full = os.path.join(root, path)
        if not os.path.isfile(full) or os.path.islink(full):
            continue
        try:
            with open(full, encoding="utf-8") as stream:
                files[path] = stream.read()
        except UnicodeDecodeError:
            if path.endswith(".png"):  # a page may link to it
                files[path] = ""
    return files


def check(files):
    """All findings that no exception covers, and exceptions that cover none."""
    findings = []
    for rule in RULES:
        findings.extend(rule(files))
    return exceptions.apply(findings)
