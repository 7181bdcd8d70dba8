#!/usr/bin/env python3
"""Keeps the table of options in docs/operating/kvd.md equal to `kvd --help`.

    kvd_options.py [KVD]            fail if the page is out of date
    kvd_options.py --write [KVD]    rewrite the table

KVD is the program to ask; the default is build/dev/bin/kvd.
"""

import argparse
import difflib
import pathlib
import re
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
PAGE = ROOT / "docs" / "operating" / "kvd.md"
_TABLE = re.compile(r"(?<=<!-- options -->\n).*?(?=<!-- /options -->)", re.DOTALL)
# The padding after a long option is one blank, so a value is recognised by its capitals.
_OPTION = re.compile(r"  (--[a-z0-9-]+(?: [A-Z][A-Z:=,…\[\]]*(?= ))?) +(.+?)(?: Default: (.+)\.)?")


def table_of(help_text: str) -> str:
    rows = []
    for line in help_text.splitlines():
        if not line.startswith("  "):
            continue
        found = _OPTION.fullmatch(line)
        if found is None:
            raise ValueError(f"not an option: {line}")
        meaning = found[2].replace("|", r"\|")
        rows.append(f"| `{found[1]}` | {found[3] or ''} | {meaning} |")
    if not rows:
        raise ValueError("the help lists no options")
    return "\n".join(["| option | default | meaning |", "|---|---|---|", *rows]) + "\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--write", action="store_true")
    parser.add_argument("kvd", nargs="?", default=str(ROOT / "build/dev/bin/kvd"))
    arguments = parser.parse_args()
    table = table_of(subprocess.run([arguments.kvd, "--help"], check=True, stdout=subprocess.PIPE,
                                    encoding="utf-8", timeout=60).stdout)
    page = PAGE.read_text(encoding="utf-8")
    wanted, count = _TABLE.subn(lambda _: table, page)
    if count != 1:
        sys.exit("docs/operating/kvd.md needs one table between <!-- options --> and <!-- /options -->")
    if arguments.write:
        PAGE.write_text(wanted, encoding="utf-8")
    elif wanted != page:
        sys.stdout.writelines(difflib.unified_diff(page.splitlines(True), wanted.splitlines(True), "page", "--help"))
        sys.exit("docs/operating/kvd.md is out of date: run tools/check_steps/kvd_options.py --write")


if __name__ == "__main__":
    main()
