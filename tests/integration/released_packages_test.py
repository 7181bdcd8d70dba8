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

SCENARIOS = "tests/integration/library_scenarios.py"


class ReleasedPackagesTest(libraries.LibraryTest):

    def setUp(self):
        try:
            released.require_commit()
        except released.Missing as missing:
            self.skipTest(f"missing capability: {missing}")
        self.tree = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-")))
        released.unpack(self.tree, SCENARIOS, *released.DRIVERS)
        self.enterContext(mock.patch.dict(libraries.ENVIRONMENT, PYTHONPATH=str(self.tree / "client/python")))

    def play_scenarios(self):
        self.enterContext(mock.patch.dict(libraries.DRIVERS, libraries.drivers_in(self.tree), clear=True))
        libraries_test.play(self, runpy.run_path(str(self.tree / SCENARIOS))["SCENARIOS"])

    def test_released_packages_play_their_scenarios(self):
        released.unpack_packages(self.tree)
        self.play_scenarios()

    def test_released_packages_pass_their_own_tests(self):
        released.unpack_packages(self.tree)
        self.start_cluster(relayed=False)
        for command in ([*libraries.PYTHON, "../python/tests/library_test.py"], ["node", "tests/library.test.js"]):
            subprocess.run(command, cwd=self.tree / "client/node", timeout=3 * PATIENCE_S, check=True,
                           env={**libraries.ENVIRONMENT, "QUORATE_NODE": self.nodes.nodes[0].address})

    def test_todays_packages_play_the_released_scenarios(self):
        (self.tree / "client").symlink_to(released.ROOT / "client")
        self.play_scenarios()


if __name__ == "__main__":
    cluster.main()
