"""The manifests of the Python and Node.js packages agree with each other and with the tree."""

import json
import pathlib
import re
import tomllib
import unittest

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent


def read(path):
    return (ROOT / path).read_text(encoding="utf-8")


class ManifestTest(unittest.TestCase):

    def test_they_have_the_version_of_the_tree(self):
        versions = {tomllib.loads(read("client/python/pyproject.toml"))["project"]["version"],
                    json.loads(read("client/node/package.json"))["version"],
                    re.search(r'__version__ = "(.*)"', read("client/python/quorate/__init__.py"))[1]}
        self.assertEqual(versions, set(re.findall(r"project\(quorate VERSION (\S+)", read("CMakeLists.txt"))))

    def test_an_install_from_git_gets_the_same_package(self):
        root, package = (json.loads(read(path)) for path in ("package.json", "client/node/package.json"))
        for field in ("name", "version", "engines", "dependencies"):
            self.assertEqual(root[field], package[field], field)
        self.assertLessEqual(root["devDependencies"].items(), package["devDependencies"].items())


if __name__ == "__main__":
    unittest.main()
