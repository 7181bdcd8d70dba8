"""Which source stands for a patched file, what is compiled together, and who was not seen to die."""

import unittest

import mutants
from mutants import Part, mutant

SOURCES = {"raft/a.cc": '#include "raft/a.h"\n', "raft/b.cc": '#include "raft/c.h"\n'}


class MutantsTest(unittest.TestCase):

    def test_a_header_is_shown_by_a_source_that_includes_it(self):
        self.assertEqual(mutants.source_for("raft/a.cc", SOURCES, SOURCES.get), "raft/a.cc")
        self.assertEqual(mutants.source_for("raft/c.h", SOURCES, SOURCES.get), "raft/b.cc")
        with self.assertRaises(mutant.Unusable):
            mutants.source_for("raft/d.h", SOURCES, SOURCES.get)

    def test_one_target_together_no_file_twice_and_headers_alone(self):
        parts = [Part("m1", "raft/a.cc", {"raft/a.cc": ""}), Part("m2", "raft/a.cc", {"raft/a.cc": ""}),
                 Part("m3", "raft/b.cc", {"raft/b.cc": ""}), Part("m4", "server/c.cc", {}),
                 Part("m5", "raft/c.cc", {"raft/c.h": ""}), Part("m6", "raft/d.cc", {})]
        made = mutants.bundles(parts, lambda source: source.split("/", maxsplit=1)[0])
        self.assertEqual([[part.name for part in each] for each in made],
                         [["m1", "m3", "m6"], ["m2"], ["m4"], ["m5"]])

    def test_a_failed_bundle_is_split_by_its_errors_or_else_in_halves(self) -> None:
        a, b, c = (Part(name, f"raft/{name}.cc", {}) for name in "abc")
        clash = "raft/c.cc:7:1: error: redefinition of 'k'\nraft/b.cc:5:1: note: previous definition is here\n"
        self.assertEqual(mutants.split([a, b, c], clash), ([c], [a, b]))
        self.assertEqual(mutants.split([a, b, c], "raft/d.h:1:1: error: ambiguous\n"), ([a], [b, c]))
        self.assertEqual(mutants.split([b, c], clash.replace("note", "error")), ([b], [c]))

    def test_table_and_patches_name_the_same(self):
        known = [mutant.Mutant(name, "", (), ()) for name in ("dead", "new")]
        found = dict(mutants.not_shown_dead(known, {"dead": "d1", "gone": "d2"}))
        self.assertEqual(sorted(found), ["gone", "new"])
        self.assertIn("nobody has seen it die", found["new"])


if __name__ == "__main__":
    unittest.main()
