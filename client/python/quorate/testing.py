"""A temporary cluster for tests. quorate.pytest_plugin makes fixtures of it."""

import os
import shutil
import subprocess
import tempfile

__all__ = ["DemoCluster"]

# `kvctl demo` stops when this does, which is at the end of its input at the latest: also if the tests are killed.
_PROGRAM = '"$0" cluster set --keep-dropped 0 >&2 && echo "$KVCTL_ENDPOINTS" && read line'
_STOP_SECONDS = 60


class DemoCluster:
    """Runs `kvctl demo` until it is closed. kvctl is the program that $KVCTL names, or else the one in PATH."""

    def __init__(self, nodes: int = 1) -> None:
        name = os.environ.get("KVCTL") or "kvctl"
        if (kvctl := shutil.which(name)) is None:
            raise FileNotFoundError(f"{name} is not found: install Quorate, or set KVCTL to the path of kvctl")
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("KVCTL_", "KVD_"))}
        with tempfile.TemporaryFile("w+") as errors:
            self._process = subprocess.Popen(
                [kvctl, "demo", "--nodes", str(nodes), "--", "/bin/sh", "-c", _PROGRAM, kvctl], env=environment,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True)
            assert self._process.stdout is not None
            #: The argument for `connect`.
            self.endpoints: str = self._process.stdout.readline().strip()
            if not self.endpoints:
                self.close()
                errors.seek(0)
                raise RuntimeError(f"kvctl demo failed: {errors.read().strip()}")
        #: The variables that lead kvctl and `connect_from_env` to this cluster.
        self.environment = {"KVCTL_ENDPOINTS": self.endpoints, "KVCTL_CACERT": "none", "KVCTL_TOKEN_FILE": "none"}

    def close(self) -> None:
        """Stops the nodes, and deletes their data."""
        if self._process.returncode is None:
            self._process.communicate("\n", _STOP_SECONDS)  # a forked child may hold the pipe open

    def __enter__(self) -> "DemoCluster":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()
