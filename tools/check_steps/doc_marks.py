#!/usr/bin/env python3
"""Requires that every block of commands in the pages is run, or says why not. Runs none of them.

    doc_marks.py PAGE…

doc_commands.py describes the marks. `by STEP` must name a step of tools/check. Since some blocks are never
run, each `tools/NAME` in a block must exist, and its --help must have the flags that follow it.
"""

import collections
import functools
import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

from doc_commands import ROOT, Block, Mistake, all_blocks_of

HELP_SECONDS_MAX = 120
# A tool, and its words up to a comment, the next command, or the `--` before another program's words.
_CALL = re.compile(r"(?<![\w/-])(?:\./)?(tools/[\w-]+)(?![\w/.-])((?:(?! -- )[^#;|&\n])*)")
_FLAG = re.compile(r"(?<![\w-])--\w[\w-]*")


@functools.cache
def steps() -> list[str]:
    return re.findall(r'^  "([\w-]+)\|', (ROOT / "tools" / "check").read_text(), re.MULTILINE)


@functools.cache
def flags_of(tool: str) -> list[str]:
    told = subprocess.run([ROOT / tool, "--help"], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=HELP_SECONDS_MAX, check=False)
    return ["--help", *_FLAG.findall(told.stdout)] if told.returncode == 0 else []


def faults_of(block: Block) -> Iterator[str]:
    if block.mark is None:
        yield "commands without a mark (docs/internals/testing.md, Commands in the manual)"
    elif block.mark.startswith("by ") and block.mark.removeprefix("by ") not in steps():
        yield f"tools/check has no step {block.mark.removeprefix('by ')}"
    for tool, words in _CALL.findall("\n".join(block.commands).replace("\\\n", " ")):
        if not (ROOT / tool).is_file():
            yield f"there is no program {tool}"
            continue
        for flag in _FLAG.findall(words):
            if flag not in flags_of(tool):
                yield f"{tool} --help does not list {flag}"


def main(pages: list[str]) -> int:
    faults = []
    counts: collections.Counter[str] = collections.Counter()
    for page in pages:
        try:
            blocks = all_blocks_of(pathlib.Path(page).read_text())
        except Mistake as mistake:
            faults.append(f"{page}: {mistake}")
            continue
        faults += [f"{page}:{block.line}: {fault}" for block in blocks for fault in faults_of(block)]
        counts.update((block.mark or "no mark").partition(":")[0] for block in blocks)
    print("\n".join([", ".join(f"{mark}: {count}" for mark, count in counts.most_common()), *faults]))
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]) if sys.argv[1:] else __doc__)
