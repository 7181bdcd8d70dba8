import contextlib
import io
import tempfile
import unittest

import doc_marks


def fenced(mark, commands, language="sh"):
    return (f"<!-- check: {mark} -->\n" if mark else "") + f"```{language}\n{commands}\n```\n"


class MarksTest(unittest.TestCase):
    def judge(self, text):
        with tempfile.NamedTemporaryFile("w") as page, contextlib.redirect_stdout(io.StringIO()) as said:
            page.write(text)
            page.flush()
            return doc_marks.main([page.name]), said.getvalue()

    def assert_passes(self, text):
        code, said = self.judge(text)
        self.assertEqual(code, 0, said)

    def assert_fails(self, text, why):
        code, said = self.judge(text)
        self.assertEqual(code, 1, text)
        self.assertIn(why, said)

    def test_each_kind_of_mark_passes(self):
        for mark in ("run", "retry", "by install", "not run: it needs root"):
            self.assert_passes(fenced(mark, "true"))

    def test_commands_without_a_mark_fail(self):
        for text in (fenced("", "true"), fenced("", "true", "bash"), fenced("", "$ true", ""),
                     "  ```sh\n  true\n  ```\n", fenced("run", "true") + fenced("", "true"),
                     fenced("given: true", "true")):
            self.assert_fails(text, "without a mark")

    def test_other_blocks_need_no_mark(self):
        self.assert_passes(fenced("", "int x;", "cpp") + fenced("", "a drawing", ""))

    def test_a_mark_that_is_misspelt_or_gives_no_reason_fails(self):
        for mark in ("rnu", "not run", "not run: ", "by"):
            self.assert_fails(fenced(mark, "true"), "no such mark")

    def test_a_block_that_never_ends_fails(self):
        self.assert_fails("```sh\ntrue\n", "ends within a block")

    def test_the_step_must_exist(self):
        self.assert_fails(fenced("by nobody", "true"), "no step nobody")

    def test_the_tool_must_exist(self):
        self.assert_fails(fenced("not run: slow", "./tools/gone"), "no program tools/gone")

    def test_flags_must_be_in_the_help(self):
        self.assert_passes(fenced("not run: slow", "tools/elsewhere --again --release 13"))
        for commands in ("tools/elsewhere --again --releas 13", "tools/elsewhere --again \\\n  --releas=13",
                         "run='tools/elsewhere --releas'"):
            self.assert_fails(fenced("not run: slow", commands), "tools/elsewhere --help does not list --releas")

    def test_flags_of_comments_and_other_programs_do_not_count(self):
        for rest in ("# or --other", "| sort --other", "&& ls --other", "-- bash --other", "\nls --other"):
            self.assert_passes(fenced("not run: slow", f"tools/elsewhere --again {rest}"))


if __name__ == "__main__":
    unittest.main()
