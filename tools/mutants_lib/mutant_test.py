"""Patches: what is understood, and where they land."""

import os
import sys
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import mutant  # noqa: E402

PATCH = """breaks: two is forgotten
try: raft_test
try: simulation --moves --nodes 4

--- a/a.cc
+++ b/a.cc
@@ -1,5 +1,4 @@
 zero
 one
-two
 three
"""


def patched(text, content):
    return mutant.apply(mutant.parse("m", text), lambda path: {"a.cc": content}[path])["a.cc"]


class MutantTest(unittest.TestCase):

    def test_reads_head_and_hunks(self):
        parsed = mutant.parse("m", PATCH)
        self.assertEqual(parsed.breaks, "two is forgotten")
        self.assertEqual([str(each) for each in parsed.killers],
                         ["raft_test", "simulation --moves --nodes 4"])
        self.assertEqual(parsed.paths(), ["a.cc"])

    def test_refuses_what_says_or_changes_nothing(self):
        for text in ("", PATCH.replace("breaks", "broke"), PATCH.replace("try", "by"),
                     PATCH.replace("-two", " two")):
            with self.assertRaises(mutant.Unusable):
                mutant.parse("m", text)

    def test_lands_where_its_lines_are(self):
        self.assertEqual(patched(PATCH, "zero\none\ntwo\nthree\n"), "zero\none\nthree\n")
        self.assertEqual(patched(PATCH, "new\n" * 50 + "zero\none\ntwo\nthree"),
                         "new\n" * 50 + "zero\none\nthree")

    def test_changes_around_it_do_no_harm(self):
        self.assertEqual(patched(PATCH, "0\none\ntwo\n3\n"), "0\none\n3\n")
        self.assertEqual(patched(PATCH, "0\n1\ntwo\n3\n"), "0\n1\n3\n")

    def test_context_tells_equal_lines_apart(self):
        self.assertEqual(patched(PATCH, "two\nzero\none\ntwo\nthree\n"), "two\nzero\none\nthree\n")

    def test_never_lands_elsewhere(self):
        with self.assertRaisesRegex(mutant.Unusable, "a.cc: is not there any more: two"):
            patched(PATCH, "zero\none\nthree\n")
        with self.assertRaisesRegex(mutant.Unusable, "stands in 2 places"):
            patched(PATCH, "two\n0\n1\ntwo\n")

    def test_an_insertion_needs_its_context(self):
        insertion = PATCH.replace("-two", "+two")
        self.assertEqual(patched(insertion, "zero\none\nthree\n"), "zero\none\ntwo\nthree\n")
        with self.assertRaises(mutant.Unusable):
            patched(insertion, "0\n1\n3\n")

    def test_missing_files_are_named(self):
        def read(path):
            raise FileNotFoundError(path)
        with self.assertRaisesRegex(mutant.Unusable, "a.cc: there is no such file"):
            mutant.apply(mutant.parse("m", PATCH), read)


if __name__ == "__main__":
    unittest.main()
