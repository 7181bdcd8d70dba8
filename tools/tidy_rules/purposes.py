"""A class in a header of the node or of Raft says what it is for: above itself, or at the head of the file that has
its name. Whether that is well said no machine can tell."""

import os
import re

from tidy_rules import cpp_source

FOLDERS = ("common/", "server/", "raft/")

_OF_TESTS = re.compile(r"/testing/|_fixture\.h$")
_CLASS = re.compile(r"^(?:template <[^\n]*\n)?class (?:\[\[\w+\]\] |[A-Z]+_[A-Z_]+(?:\([^)\n]*\))? )*(\w+)[^;{]*\{",
                    re.MULTILINE)


def check(files: dict[str, str]) -> list[str]:
    findings = []
    for path, content in files.items():
        if not path.startswith(FOLDERS) or not path.endswith(".h") or _OF_TESTS.search(path):
            continue
        lines, source = content.split("\n"), cpp_source.strip(content)
        own = os.path.basename(path).removesuffix(".h").replace("_", "")
        for match in _CLASS.finditer(source):
            line = cpp_source.line_of(source, match.start())
            above = line > 1 and lines[line - 2].startswith("//")
            if not above and not (match.group(1).lower() == own and content.startswith("//")):
                findings.append(f"{path}:{line}: purpose: say above {match.group(1)} what it is for, who owns it, "
                                "and which threads may call it")
    return findings
