"""Installs the programs that tests need from conda-forge."""

import pathlib
import shutil
import subprocess


def install(prefix: pathlib.Path, *packages: str) -> bool:
    """Fills `prefix` unless an earlier run has. Returns False if that needs micromamba and there is none."""
    if not (prefix / "installed").exists():
        if not shutil.which("micromamba"):
            return False
        shutil.rmtree(prefix, ignore_errors=True)
        subprocess.run(["micromamba", "create", "--yes", "--quiet", "--prefix", str(prefix), "--override-channels",
                        "--channel", "conda-forge", *packages], timeout=1800, check=True)
        (prefix / "installed").touch()
    return True
