"""The released Python and Node.js packages work with today's kvd, and programs that were written for them work with
today's packages. The programs are the release's own tests, drivers and scenarios, as git has them."""

import pathlib
import runpy
import subprocess
import tempfile
from unittest import mock

import cluster
import libraries
import libraries_test
import released
from cluster import PATIENCE_S

RELEASE = released.RELEASES["0.3.0"]
PROGRAMS = [f"tests/integration/library_{name}" for name in ("driver.py", "driver.js", "scenarios.py")]


class ReleasedPackagesTest(libraries.LibraryTest):

    def setUp(self):
        try:
            released.require_commit(RELEASE)
        except released.Missing as missing:
            self.skipTest(f"missing capability: {missing}")
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-")))
        released.unpack(RELEASE, self.tree, *PROGRAMS)
        self.enterContext(mock.patch.dict(libraries.ENVIRONMENT, PYTHONPATH=str(self.tree / "client/python")))

    def unpack_packages(self):
        released.unpack(RELEASE, self.tree, "client/python", "client/node")
        modules = self.tree / "client/node/node_modules"
        modules.symlink_to(released.ROOT / "client/node/node_modules")
        subprocess.run([modules / ".bin/tsc", "--project", modules.parent, "--noCheck"], check=True)

    def play_scenarios(self):
        python, node, scenarios = (str(self.tree / path) for path in PROGRAMS)
        drivers = {"python": [*libraries.PYTHON, python, "blocking"], "asyncio": [*libraries.PYTHON, python, "asyncio"],
                   "node": ["node", node]}
        self.enterContext(mock.patch.dict(libraries.DRIVERS, drivers, clear=True))
        libraries_test.play(self, runpy.run_path(scenarios)["SCENARIOS"])

    def test_released_packages_play_their_scenarios(self):
        self.unpack_packages()
        self.play_scenarios()

    def test_released_packages_pass_their_own_tests(self):
        self.unpack_packages()
        self.start_cluster(relayed=False)
        for command in ([*libraries.PYTHON, "../python/tests/library_test.py"], ["node", "tests/library.test.js"]):
            subprocess.run(command, cwd=self.tree / "client/node", timeout=3 * PATIENCE_S, check=True,
                           env={**libraries.ENVIRONMENT, "QUORATE_NODE": self.nodes.nodes[0].address})

    def test_todays_packages_play_the_released_scenarios(self):
        (self.tree / "client").symlink_to(released.ROOT / "client")
        self.play_scenarios()


if __name__ == "__main__":
    cluster.main()
