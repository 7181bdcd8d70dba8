"""Tests which patches the step `mutants` refuses."""

import pathlib
import tempfile
import unittest

import mutants

DIFF = "--- a/raft/a.cc\n+++ b/raft/a.cc\n@@ @@\n-one\n+two\n"
FILES = {
    "raft/a.cc": "one\n",
    "raft/CMakeLists.txt": "quorate_test(a_test ONE_THREAD\n  SOURCES a_test.cc ${MAIN}\n  DEPENDS a)\n"
                           "quorate_test(b_test SOURCES below/b_test.cc)\n",
    "raft/a_test.cc": "TEST(A, Works) {}\nTEST_P(A, Varies) {}\nTEST_P(ScenarioTest, Holds) {}\n",
    "raft/below/b_test.cc": "TEST_F(B,\n       Works) {}\n",
    "tests/scenarios/raft/story.txt": "",
}


class MutantsTest(unittest.TestCase):

    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for path, text in FILES.items():
            self.write(path, text)

    def write(self, path, text):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(text, encoding="utf-8")

    def findings(self, *tries):
        self.write("tests/mutants/m.patch", "breaks: x\n" + "".join(f"try: {each}\n" for each in tries) + DIFF)
        tests = mutants.tests_by_program([self.root / "raft/CMakeLists.txt"])
        return "\n".join(mutants.findings(self.root, tests))

    def test_accepts_a_test_that_exists_and_the_simulation(self):
        for tries in (["a_test A.Works"], ["b_test B.Works", "simulation --nodes 4"], ["a_test Sizes/A.Varies/0"],
                      ["a_test Raft/ScenarioTest.Holds/story"], ["simulation --workload regions"]):
            self.assertEqual(self.findings(*tries), "", tries)

    def test_refuses_a_header_that_does_not_name_one_existing_test(self):
        for tries, why in (([], "its head lacks"),
                           (["c_test A.Works"], "there is no test program c_test"),
                           (["a_test"], "must name one test in full"),
                           (["a_test A.*"], "must name one test in full"),
                           (["a_test B.Works"], "a_test has no test B.Works"),
                           (["a_test Raft/ScenarioTest.Holds/gone"], "has no scenario gone"),
                           (["a_test A.Works", "b_test B.Works"], "may follow the first")):
            self.assertRegex(self.findings(*tries), f"^tests/mutants/m.patch: .*{why}")

    def test_a_patch_must_apply_in_exactly_one_place(self):
        for content, why in (("three\n", "is not there any more"), ("one\none\n", "stands in 2 places")):
            self.write("raft/a.cc", content)
            self.assertIn(why, self.findings("a_test A.Works"))

    def test_limits_the_number_of_patches(self):
        for number in range(mutants.MUTANTS_MAX - 1):
            self.write(f"tests/mutants/m{number}.patch", "breaks: x\ntry: simulation\n" + DIFF)
        self.assertEqual(self.findings("simulation"), "")
        self.write("tests/mutants/last.patch", "breaks: x\ntry: simulation\n" + DIFF)
        self.assertIn("101 patches, but the limit is 100", self.findings("simulation"))


if __name__ == "__main__":
    unittest.main()
