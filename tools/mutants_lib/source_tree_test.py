"""The copy: equal to the checkout, broken only for a while, and one process's."""

import os
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

import mutant  # noqa: E402
from source_tree import SourceTree  # noqa: E402

PATCH = "breaks: x\ntry: y\n--- a/a.cc\n+++ b/a.cc\n@@ @@\n-one\n+two\n"


class SourceTreeTest(unittest.TestCase):

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = folder.name
        subprocess.run(["git", "init", "-q", self.root], check=True)
        self.write(".gitignore", "/build/\n")
        self.write("a.cc", "one\n")
        self.write("below/b.md", "text\n")
        self.tree = SourceTree(self.root, os.path.join(self.root, "build", "copy"))
        self.tree.refresh()

    def write(self, path, text):
        path = os.path.join(self.root, path)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as stream:
            stream.write(text)

    def copied(self, path):
        return mutant.reader(self.tree.copy)(path)

    def test_is_equal_to_the_checkout_but_for_what_was_built(self):
        self.write("build/copy/build/dev/a.o", "object")
        self.write("build/copy/a.cc", "left broken")
        os.remove(os.path.join(self.root, "below/b.md"))
        self.tree.refresh()
        self.assertEqual(self.copied("a.cc"), "one\n")
        self.assertEqual(self.copied("build/dev/a.o"), "object")
        self.assertFalse(os.path.exists(os.path.join(self.tree.copy, "below/b.md")))

    def test_what_is_equal_is_not_written_and_so_not_built_again(self):
        path = os.path.join(self.tree.copy, "a.cc")
        os.utime(path, (1, 1))
        self.tree.refresh()
        self.assertEqual(os.stat(path).st_mtime, 1)

    def test_compiles_the_given_sources_alone(self):
        with mock.patch.object(subprocess, "run") as run:
            SourceTree(self.root, self.tree.copy, ["a.cc", "below/b.cc"]).configure()
        self.assertIn("QUORATE_ALONE=a.cc;below/b.cc", run.call_args.args[0])

    def test_is_broken_for_a_while(self):
        with self.assertRaises(ValueError), self.tree.broken_by(mutant.parse("m", PATCH)):
            self.assertEqual(self.copied("a.cc"), "two\n")
            raise ValueError
        self.assertEqual(self.copied("a.cc"), "one\n")

    def test_belongs_to_one_process(self):
        with self.tree.locked() as first:
            with SourceTree(self.root, self.tree.copy).locked() as second:
                self.assertEqual((first, second), (True, False))
        with self.tree.locked() as later:
            self.assertTrue(later)


if __name__ == "__main__":
    unittest.main()
