"""The Python and Node.js packages keep the public API of every release (tests/formats/README.md). Prints what is new;
a release adds that to the files."""

import pathlib
import subprocess
import unittest

import cluster
import libraries

FORMATS = pathlib.Path(cluster.TREE, "tests", "formats")


def facts_of(lines):
    """A parameter may take more than it did, so each of its types is a fact of its own."""
    facts = set()
    for line in lines:
        subject, takes, types = line.partition(" takes ")
        facts.update(subject + takes + each for each in types.split(" | "))
    return facts


class PackageNamesTest(unittest.TestCase):

    def assert_names_stay(self, command, file):
        today = subprocess.check_output(command, env=libraries.ENVIRONMENT, text=True).splitlines()
        released = facts_of((FORMATS / file).read_text(encoding="utf-8").splitlines())
        self.assertGreater(len(released), 300)
        for line in today:
            if not facts_of([line]) <= released:
                print("new:", line)
        gone = sorted(released - facts_of(today))
        self.assertFalse(gone, "\n".join(["released, and now gone or changed:", *gone]))

    def test_python(self):
        self.assert_names_stay([*libraries.PYTHON, FORMATS / "python_names.py"], "python_names.txt")

    def test_node(self):
        self.assert_names_stay(["node", FORMATS / "node_names.js"], "node_names.txt")


if __name__ == "__main__":
    cluster.main()
