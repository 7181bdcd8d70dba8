"""Reads the lists of tests that cannot pass here, in skipped/NAME.txt.

A line at the margin is a reason. The indented lines below it name tests, where `*` stands for any text.
"""

import pathlib
import re


def patterns(name: str) -> list[str]:
    """Returns a regular expression for each indented line. Tcl and Python read them alike."""
    path = pathlib.Path(__file__).with_name("skipped") / f"{name}.txt"
    lines = path.read_text().splitlines() if path.exists() else []
    if lines and lines[0].startswith(" "):
        raise ValueError(f"{path} must begin with a reason")
    return ["^" + ".*".join(map(re.escape, line.strip().split("*"))) + " *$" for line in lines if line.startswith(" ")]


def unused(name: str, skipped_tests: list[str]) -> list[str]:
    """Returns the patterns that match none of these tests."""
    return [each for each in patterns(name) if not any(re.match(each, test) for test in skipped_tests)]
