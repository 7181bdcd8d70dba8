"""A verdict holds in another clone, and for nothing that differs."""

import contextlib
import os
import pathlib
import sys
import tempfile
import unittest
from unittest import mock

import verdicts


class VerdictTest(unittest.TestCase):

    def setUp(self):
        self.enterContext(mock.patch.dict(os.environ, XDG_CACHE_HOME=self.enterContext(tempfile.TemporaryDirectory())))
        self.enterContext(mock.patch.object(sys, "argv", [os.path.abspath(__file__)]))

    def mark_in_a_new_clone(self, flag="-O2", name="a.h", content="a"):
        with tempfile.TemporaryDirectory() as clone, contextlib.chdir(clone):
            pathlib.Path(name).write_text(content, encoding="utf-8")
            return verdicts.mark_for([flag, f"-I{os.getcwd()}/build"], [os.path.abspath(name)])

    def test_only_what_was_read_decides(self):
        mark = self.mark_in_a_new_clone()
        self.assertEqual(self.mark_in_a_new_clone(), mark)
        for other in ({"flag": "-O0"}, {"name": "b.h"}, {"content": "b"}):
            self.assertNotEqual(self.mark_in_a_new_clone(**other), mark)
        with mock.patch.object(verdicts, "_packages", lambda: "clang-20"):
            self.assertNotEqual(self.mark_in_a_new_clone(), mark)


if __name__ == "__main__":
    unittest.main()
