"""Shows that each mutant of tests/mutants/ still applies and compiles, and that it is known to be dead.

Usage: mutants.py BUILD JOBS [--full]

Every patch must apply. Without --full, a mutant is compiled only if its patch, or a file that it patches, has changed
since the last release (changes.py).

Whether tests notice it is asked by tools/mutants, which takes an hour; here a mutant that no longer fits the
code is found in the commit that moved the code. Patched files are compiled without output, with the
arguments of the files that they stand for. Those of one target are compiled together, since the headers are most
of the work; where that fails, they are split in two. What compiled is not compiled again (verdicts.py).
"""

import concurrent.futures
import dataclasses
import os
import pathlib
import re
import subprocess
import sys
import tempfile

import changes
import compile_commands
import verdicts
from clang_tidy import language_arguments

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "mutants_lib"))

import mutant  # noqa: E402
import results  # noqa: E402

FOLDER = "build/mutants/compiled"


@dataclasses.dataclass(frozen=True)
class Part:
    """One source of a mutant as the compiler would see it."""
    name: str
    source: str
    changed: dict  # path → content, of all files that the mutant patches


def source_for(path, sources, read):
    """The source that shows whether `path` compiles: itself, or one that includes the header."""
    if path in sources:
        return path
    including = [each for each in sources if f'#include "{path}"' in read(each)]
    # Or by way of its own header.
    including = including or [each for each in sources if f'#include "{each[:-3]}.h"' in read(each)
                              and f'#include "{path}"' in (read(f"{each[:-3]}.h") or "")]
    if not including:
        raise mutant.Unusable(f"{path}: no source that is built includes it")
    return including[0]


def bundles(parts, arguments_of):
    """Lists of parts that can be one translation unit: of one target, no file twice, headers alone."""
    made = []
    for part in parts:
        wanted = arguments_of(part.source)
        has_header = any(path.endswith(".h") for path in part.changed)
        for arguments, paths, members in made:
            if not has_header and arguments == wanted and part.source not in paths:
                break
        else:
            paths, members = set(), []
            made.append((None if has_header else wanted, paths, members))
        paths.add(part.source)
        members.append(part)
    return [members for _, _, members in made]


def is_selected(part: Part, changed: set[str] | None) -> bool:
    return changed is None or not changed.isdisjoint([f"{mutant.FOLDER}/{part.name}.patch", *part.changed])


def split(parts: list[Part], diagnostics: str) -> tuple[list[Part], list[Part]]:
    """Separates the parts that have errors from the rest, or else makes halves.

    Most errors are clashes between the private names of two sources, which halving takes many rounds to separate.
    """
    named = set(re.findall(r"^(\S+):\d+:\d+: (?:fatal )?error: ", diagnostics, re.MULTILINE))
    failed = [part for part in parts if part.source in named]
    if 0 < len(failed) < len(parts):
        return failed, [part for part in parts if part.source not in named]
    return parts[:len(parts) // 2], parts[len(parts) // 2:]


class Compiler:
    """Compiles patched sources; what they do not change is read from the tree."""

    def __init__(self, build):
        self.build = build
        self.read = mutant.reader(os.getcwd())
        self.commands = {source: (tuple(language_arguments(arguments)), output)
                         for source, arguments, output in compile_commands.own_commands(build)}
        self.headers = compile_commands.headers_by_object(build)

    def arguments_of(self, source):
        return self.commands[source][0]

    def parts_of(self, one):
        changed = mutant.apply(one, self.read)
        return [Part(one.name, source, changed) for source in
                sorted({source_for(path, self.commands, self.read) for path in changed})]

    def mark_for(self, text, parts):
        headers = [path for part in parts for path in self.headers.get(self.commands[part.source][1], [])]
        return verdicts.mark_for([*self.arguments_of(parts[0].source), text], headers)

    def compile(self, parts):
        """[(mutant, what the compiler said)] of those that do not compile."""
        # Not by #include: the compiler does not tell of what is unused in an included file.
        text = "\n".join(f'#line 1 "{part.source}"\n{part.changed.get(part.source) or self.read(part.source)}'
                         for part in parts)
        headers = {path: content for part in parts for path, content in part.changed.items()
                   if path.endswith(".h")}
        mark = self.mark_for(text + "".join(headers.values()), parts)
        if os.path.exists(mark):
            return []
        with tempfile.TemporaryDirectory(dir=FOLDER) as folder:
            folder = os.path.abspath(folder)
            for path, content in {"unit.cc": text, **headers}.items():
                os.makedirs(os.path.dirname(os.path.join(folder, path)), exist_ok=True)
                with open(os.path.join(folder, path), "w", encoding="utf-8") as stream:
                    stream.write(content)
            done = subprocess.run(["g++", "-fsyntax-only", f"-I{folder}",
                                   *self.arguments_of(parts[0].source), f"{folder}/unit.cc"],
                                  cwd=self.build, capture_output=True, text=True, check=False)
        errors = []
        if done.returncode != 0:
            if len(parts) == 1:
                return [(parts[0].name, f"does not compile:\n{done.stderr[:3000]}")]
            errors = [error for some in split(parts, done.stderr) for error in self.compile(some)]
        # The mark differs if a file was edited meanwhile.
        if not errors and mark == self.mark_for(text + "".join(headers.values()), parts):
            mark.touch()
        return errors


def not_shown_dead(mutants, table):
    """Mutants that nobody has seen die, and rows of the table without a mutant."""
    names = {each.name for each in mutants}
    yield from ((name, f"nobody has seen it die: tools/mutants --only {name} --table")
                for name in sorted(names - set(table)))
    yield from ((name, f"{results.TABLE} names it, but there is no such mutant")
                for name in sorted(set(table) - names))


def main(build, jobs, *options):
    os.makedirs(FOLDER, exist_ok=True)
    mutants, wrong = mutant.load(os.getcwd())
    found = list(wrong.items())
    found += not_shown_dead(mutants, results.read_table(mutant.reader(os.getcwd())(results.TABLE)))
    compiler, parts = Compiler(build), []
    for one in mutants:
        try:
            parts += compiler.parts_of(one)
        except mutant.Unusable as error:
            found.append((one.name, f"does not apply any more: {error}"))
    changed = None if "--full" in options else changes.since_release(pathlib.Path.cwd())
    parts = [part for part in parts if is_selected(part, changed)]
    with concurrent.futures.ThreadPoolExecutor(int(jobs)) as pool:
        for errors in pool.map(compiler.compile, bundles(parts, compiler.arguments_of)):
            found += errors
    for name, why in found:
        print(f"{mutant.FOLDER}/{name}.patch: {why}")
    print(f"{len(mutants)} mutants, {len({part.name for part in parts})} selected for compiling, {len(found)} findings")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
