"""The manual keeps its shape: docs/internals/style.md, "Docs"."""

import collections
import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
MANUAL = sorted(str(path.relative_to(ROOT)) for path in ROOT.glob("docs/**/*.md") if path.parent.name != "decisions")
PAGES = {name: (ROOT / name).read_text(encoding="utf-8")
         for name in [*MANUAL, "README.md", "CONTRIBUTING.md", "CHANGELOG.md", "SECURITY.md", "deploy/README.md"]}
OLD_WORDS = (r"anew|(turn(s|ed|ing)?) back|marks? of (a )?deletions?|request memory|knobs?|mend(s|ed|ing)?|told|"
             r"folders?")
# Their tables quote a program's help, and Markdown cannot wrap a row.
GENERATED = ("docs/operating/kvd.md", "docs/operating/metrics.md")
GENERATED_ROW = ("| `--", "| `quorate_", "| `process_")
DIARY = r"20\d\d-\d\d-\d\d|(first|second|earlier|last) series|run records?|issue #?\d+|(an )?earlier (draft|attempt)s"


def without_blocks(text):
    """Lines keep their numbers."""
    return re.sub(r"^ *```.*?^ *```$", lambda block: "\n" * block.group().count("\n"), text, flags=re.M | re.S)


def as_shown(text):
    return re.sub(r"\[([^\]]*)\]\([^)]*\)", r"\1", without_blocks(text))


def where(pattern):
    """In prose; released names are in code spans."""
    found = []
    for name, text in PAGES.items():
        prose = re.sub(r"`[^`\n]*`", "", as_shown(text))
        for match in re.finditer(rf"\b({pattern.replace(' ', '[ ' + chr(10) + ']')})\b", prose, re.I):
            found.append(f"{name}:{prose.count(chr(10), 0, match.start()) + 1}: {match.group()}")
    return found


def section(name, heading):
    return PAGES[name].partition(f"\n## {heading}\n")[2].partition("\n## ")[0]


def rows_of(text):
    return [line for line in text.splitlines() if line.startswith("|")][2:]


def anchors_of(text):
    headings = re.findall(r"^#+ (.*)$", as_shown(text), re.M)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


class ManualTest(unittest.TestCase):
    maxDiff = None

    def test_lines_and_tables_fit_a_screen(self):
        wide = [f"{name}:{number}" for name, text in PAGES.items()
                for number, line in enumerate(as_shown(text).splitlines(), 1)
                if len(line) > (120 if line.lstrip().startswith("|") else 100)
                and not (name in GENERATED and line.startswith(GENERATED_ROW))]
        self.assertEqual(wide, [])

    def test_no_generated_row_continues_another(self):
        self.assertEqual([name for name in GENERATED if "\n| |" in PAGES[name]], [])

    def test_no_page_outgrows_one_topic(self):
        self.assertEqual([name for name in MANUAL if PAGES[name].count("\n") > 500], [])

    def test_it_uses_the_words_of_the_glossary(self):
        self.assertEqual(where(OLD_WORDS), [])

    def test_it_is_no_diary(self):
        self.assertEqual(where(DIARY), [])

    def test_no_sentence_stands_twice(self):
        places = collections.defaultdict(list)
        for name in [*MANUAL, "README.md"]:
            prose = re.sub(r"^ *[|#<].*$", "", as_shown(PAGES[name]), flags=re.M)
            for sentence in re.split(r"[.:]\s|\n\n", prose):
                if len(words := re.findall(r"\w+", sentence.lower())) >= 10:
                    places[" ".join(words)].append(name)
        self.assertEqual({sentence: names for sentence, names in places.items() if len(names) > 1}, {})

    def test_links_lead_somewhere(self):
        dead = []
        for name, text in PAGES.items():
            for path, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", without_blocks(text)):
                target = (ROOT / name).parent / path if path else ROOT / name
                if not target.exists() or (anchor and anchor not in anchors_of(target.read_text(encoding="utf-8"))):
                    dead.append(f"{name}: {path}#{anchor}")
        self.assertEqual(dead, [])

    def test_the_first_screen_of_the_readme_gets_a_user_running(self):
        screen = PAGES["README.md"].splitlines()[:24]
        for command in ("./tools/quickstart", "./tools/check"):
            self.assertTrue(any(line.startswith(command) for line in screen), command)

    def test_the_index_lists_every_page(self):
        listed = [f"docs/{page}" for page in re.findall(r"\]\(([\w/-]+\.md)\)", PAGES["docs/README.md"])]
        self.assertCountEqual([*listed, "docs/README.md"], MANUAL)

    def test_consistency_opens_with_five_policies_to_choose_from(self):
        self.assertIn("## Choose a policy", PAGES["docs/using/consistency.md"].splitlines()[:8])
        self.assertEqual(len(rows_of(section("docs/using/consistency.md", "Choose a policy"))), 5)

    def test_the_cost_of_policies_is_a_short_table(self):
        self.assertIn(len(rows_of(section("docs/operating/benchmarks.md", "What other policies cost"))), range(1, 13))


if __name__ == "__main__":
    unittest.main()
