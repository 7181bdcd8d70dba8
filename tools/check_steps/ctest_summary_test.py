"""What counts as passed, failed and skipped."""

import os
import tempfile
import unittest
import xml.etree.ElementTree as ElementTree

import ctest_summary


def case(status, output="", inner=""):
    return ElementTree.fromstring(
        f'<testcase name="A.B" status="{status}">{inner}<system-out>{output}</system-out></testcase>')


class ClassifyTest(unittest.TestCase):
    def verdict(self, *arguments, require_all=False):
        return ctest_summary.classify(case(*arguments), require_all)[0]

    def test_run_passes(self):
        self.assertEqual(self.verdict("run"), "passed")

    def test_failure_fails(self):
        self.assertEqual(self.verdict("fail", "", "<failure/>"), "failed")

    def test_a_failure_names_its_cause(self):
        output = 'a ... ok\nFAIL: test_b\n  File "f", line 3, in test_b\n    b()\nAssertionError: 1 != 2\nRan 2 tests\n'
        self.assertEqual(ctest_summary.causes_in(case("fail", output)),
                         ["FAIL: test_b", 'File "f", line 3, in test_b', "AssertionError: 1 != 2"])

    def test_skip_for_listed_capability_is_skipped(self):
        self.assertEqual(self.verdict("notrun", "missing capability: containers"), "skipped")

    def test_skip_for_unlisted_capability_fails(self):
        self.assertEqual(self.verdict("notrun", "missing capability: patience"), "failed")

    def test_skip_without_reason_fails(self):
        self.assertEqual(self.verdict("notrun", "not today"), "failed")

    def test_disabled_fails(self):
        self.assertEqual(self.verdict("disabled"), "failed")

    def test_require_all_forbids_skips(self):
        self.assertEqual(
            self.verdict("notrun", "missing capability: containers", require_all=True), "failed")


class SeveralTest(unittest.TestCase):
    """One program that ran several cases, as GoogleTest tells it."""

    def counts(self, output):
        with tempfile.TemporaryDirectory() as folder:
            junit, counts = os.path.join(folder, "junit.xml"), os.path.join(folder, "counts")
            with open(junit, "wb") as out:
                out.write(b"<testsuite>" + ElementTree.tostring(case("run", output)) + b"</testsuite>")
            self.code = ctest_summary.main([junit, counts])
            with open(counts, encoding="utf-8") as found:
                return found.read().strip()

    def test_each_counts(self):
        self.assertEqual(self.counts("[==========] 12 tests ran.\n[  PASSED  ] 12 tests.\n"), "12 0 0")
        self.assertEqual(self.counts("[  PASSED  ] 1 test."), "1 0 0")
        self.assertEqual(self.counts("OK"), "1 0 0")

    def test_skipped_ones_need_a_reason(self):
        output = "[  PASSED  ] 11 tests.\n[  SKIPPED ] 1 test, listed below:\n[  SKIPPED ] A.B\n"
        self.assertEqual(self.counts("missing capability: containers\n" + output), "11 0 1")
        self.assertEqual(self.counts("not today\n" + output), "0 1 0")
        self.assertEqual(self.counts("skipped 'missing capability: strace'\nOK (skipped=2)\n"), "1 0 2")

    def test_nothing_passed_if_all_were_skipped(self):
        output = "skipped 'missing capability: strace'\nRan {} tests in 0.1s\n\nOK (skipped=2)\n"
        self.assertEqual((self.counts(output.format(2)), self.code), ("0 0 2", 77))
        self.assertEqual((self.counts(output.format(3)), self.code), ("1 0 2", 0))


if __name__ == "__main__":
    unittest.main()
