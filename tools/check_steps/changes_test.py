"""Tests which files and bundles the default check selects."""

import pathlib
import subprocess
import tempfile
import unittest

import changes
import clang_tidy


class SinceLandedTest(unittest.TestCase):

    def setUp(self) -> None:
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.git("init", "--initial-branch=main")
        for name in ("same.cc", "committed.cc", "edited.cc", "old.cc"):
            (self.tree / name).write_text(name)
        (self.tree / ".gitignore").write_text("ignored.cc\n")
        self.commit()
        (self.tree / "committed.cc").write_text("changed")
        self.commit()

    def git(self, *arguments: str) -> str:
        command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
        return subprocess.run([*command, *arguments], cwd=self.tree, capture_output=True, text=True,
                              check=True).stdout.strip()

    def commit(self) -> None:
        self.git("add", ".")
        self.git("commit", "-m", "test")

    def test_committed_edited_moved_and_new_files_count(self) -> None:
        self.git("mv", "old.cc", "moved.cc")
        for name in ("edited.cc", "new file.cc", "ignored.cc"):
            (self.tree / name).write_text("changed")
        self.assertEqual(changes.since_landed(self.tree),
                         {"committed.cc", "edited.cc", "old.cc", "moved.cc", "new file.cc"})

    def test_a_shallow_clone_cannot_tell(self) -> None:
        self.git("clone", "--depth=1", self.tree.as_uri(), "shallow")
        self.assertIsNone(changes.since_landed(self.tree / "shallow"))

    def test_a_source_archive_cannot_tell_even_inside_a_clone(self) -> None:
        (self.tree / "archive").mkdir()
        self.assertIsNone(changes.since_landed(self.tree / "archive"))

    def test_all_commits_count_that_have_not_landed(self) -> None:
        self.git("clone", ".", "clone")
        self.tree /= "clone"
        self.assertEqual(changes.since_landed(self.tree), {"committed.cc"})
        for name in ("same.cc", "edited.cc"):
            (self.tree / name).write_text("changed")
            self.commit()
        self.assertEqual(changes.since_landed(self.tree), {"same.cc", "edited.cc"})


class SelectionTest(unittest.TestCase):

    def test_bundles_cover_each_changed_source_and_header(self) -> None:
        headers = {"outer.h": '#include "inner.h"\n', "inner.h": "#include <map>\n", "lib/include/api/public.h": ""}
        files = {"a.cc": "", "b.cc": '#include "outer.h"\n', "c.cc": '#include "inner.h"\n',
                 "d.cc": "#include <api/public.h>\n", **headers}
        bundles = [["a.cc", "b.cc"], ["c.cc"], ["d.cc"]]
        for changed, expected in (({"README.md", "deleted.h"}, []), ({"b.cc", "d.cc"}, [0, 2]), ({"inner.h"}, [0]),
                                  ({"inner.h", "c.cc"}, [1]), ({"outer.h", "c.cc"}, [0, 1]),
                                  ({"lib/include/api/public.h"}, [2])):
            with self.subTest(changed=changed):
                self.assertCountEqual(changes.covering(bundles, changed, headers, files.__getitem__), expected)

    def test_all_is_linted_without_history_or_with_changed_rules(self) -> None:
        units = [([("a.cc", "a.o")], ["-O2"])]
        self.assertEqual(clang_tidy.select(units, None), units)
        self.assertEqual(clang_tidy.select(units, {".clang-tidy"}), units)


if __name__ == "__main__":
    unittest.main()
