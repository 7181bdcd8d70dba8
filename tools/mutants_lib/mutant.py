"""A mutant: a patch that breaks one thing, with a head that says what, and which test notices.

    breaks: what is wrong now, in one line
    try: quorum_test CoordinatorTest.abd_writer_crash_between_phases
    try: simulation --workload quorum

    --- a/raft/raft_core_ready.cc
    +++ b/raft/raft_core_ready.cc
    @@ …

The first `try` must kill it. A second one gives the arguments for tools/mutants --simulation.

The rest is a plain diff, which git apply understands too. It is applied here so that changes around it
do no harm, and so that it never lands in another place than the one that is meant: lines of context
may have changed, the lines that it takes away must be there, and exactly once.
"""

import dataclasses
import glob
import os

FOLDER = "tests/mutants"
SIMULATION = "simulation"


class Unusable(Exception):
    """A patch that is malformed, or that does not fit the tree any more."""


@dataclasses.dataclass(frozen=True)
class Hunk:
    """Lines as in the diff, without its line numbers, which are not believed."""
    path: str
    lines: tuple

    def side(self, sign, context):
        """What stands there before ("-") or after ("+"), with so many lines around it."""
        changed = [i for i, line in enumerate(self.lines) if line[:1] in ("-", "+")]
        first, last = max(changed[0] - context, 0), changed[-1] + context
        return [line[1:] for line in self.lines[first:last + 1] if line[:1] in (" ", sign)]


@dataclasses.dataclass(frozen=True)
class Killer:
    """A test program with a filter of gtest's, or "simulation" with arguments of cluster_sim."""
    program: str
    arguments: str = ""

    def __str__(self):
        return f"{self.program} {self.arguments}".strip()


@dataclasses.dataclass(frozen=True)
class Mutant:
    name: str
    breaks: str
    killers: tuple
    hunks: tuple

    def paths(self):
        return sorted({hunk.path for hunk in self.hunks})


def parse(name, text):
    """The mutant of a patch file's text."""
    breaks, killers, hunks, path = "", [], [], None
    lines = None
    for line in text.splitlines():
        if line.startswith("+++ b/"):
            path, lines = line[len("+++ b/"):], None
        elif line.startswith("--- a/"):
            lines = None
        elif line.startswith("@@") and path:
            lines = []
            hunks.append((path, lines))
        elif lines is not None:
            lines.append(line or " ")  # editors take the space of an empty line away
        elif line.startswith("breaks: "):
            breaks = line[len("breaks: "):].strip()
        elif line.startswith("try: "):
            program, _, arguments = line[len("try: "):].strip().partition(" ")
            killers.append(Killer(program, arguments))
    if not breaks or not killers:
        raise Unusable('its head lacks a line "breaks: …" or "try: …"')
    if not hunks or not all(any(l[:1] in "+-" for l in lines) for _, lines in hunks):
        raise Unusable("it changes nothing")
    return Mutant(name, breaks, tuple(killers), tuple(Hunk(p, tuple(l)) for p, l in hunks))


def places(lines, wanted):
    return [i for i in range(len(lines) - len(wanted) + 1) if lines[i:i + len(wanted)] == wanted]


def apply_hunk(hunk, content):
    """The file's content after this change."""
    lines = content.split("\n")
    removes = any(line.startswith("-") for line in hunk.lines)
    found = []
    for context in (3, 2, 1, 0):
        before = hunk.side("-", context)
        if context == 0 and not removes:
            break
        found = places(lines, before)
        if len(found) == 1:
            at = found[0]
            return "\n".join(lines[:at] + hunk.side("+", context) + lines[at + len(before):])
        if found:
            break
    shown = next((l[1:].strip() for l in hunk.lines if l[:1] == ("-" if removes else " ")), "")
    why = f"stands in {len(found)} places" if found else "is not there any more"
    raise Unusable(f"{hunk.path}: {why}: {shown}")


def apply(mutant, read):
    """{path: new content} of the files that it changes; `read` gives the content of a path."""
    changed = {}
    for hunk in mutant.hunks:
        try:
            content = changed[hunk.path] if hunk.path in changed else read(hunk.path)
        except FileNotFoundError:
            raise Unusable(f"{hunk.path}: there is no such file") from None
        changed[hunk.path] = apply_hunk(hunk, content)
    return changed


def load(root):
    """(mutants in order of their names, {file: why it is none})."""
    mutants, wrong = [], {}
    for path in sorted(glob.glob(os.path.join(root, FOLDER, "*.patch"))):
        name = os.path.basename(path)[:-len(".patch")]
        with open(path, encoding="utf-8") as stream:
            try:
                mutants.append(parse(name, stream.read()))
            except Unusable as error:
                wrong[name] = str(error)
    return mutants, wrong


def reader(root):
    """Reads files of the tree below `root`."""
    def read(path):
        with open(os.path.join(root, path), encoding="utf-8") as stream:
            return stream.read()
    return read
