"""Debian's podman below build/, for machines that have none.

Its package enables and starts five systemd units, and Debian's runc displaces that of Docker's packages: so they
are unpacked, never installed. The libraries that they link are installed, by tools/setup, since podman starts
itself again with an empty environment.
"""

import glob
import os
import shutil

import shell

FOLDER = os.path.abspath(os.path.join("build", "podman"))
_PACKAGES = ("podman", "podman-compose", "conmon", "runc", "netavark", "aardvark-dns",
             "golang-github-containers-common")
_DOWNLOAD_SECONDS = 300

ENGINE_CONF = f"""\
conmon_path = ["{FOLDER}/usr/bin/conmon"]
helper_binaries_dir = ["{FOLDER}/usr/lib/podman"]
[engine.runtimes]
runc = ["{FOLDER}/usr/sbin/runc", "{FOLDER}/usr/bin/runc"]
"""
# Which images it accepts; without this file, none.
POLICY_FLAGS = ("--signature-policy", f"{FOLDER}/etc/containers/policy.json")
COMPOSE = ["/usr/bin/python3", "-B", f"{FOLDER}/usr/lib/python3/dist-packages/podman_compose.py"]
PATH = f"{FOLDER}/usr/bin"


def provide() -> None:
    """Leaves it in FOLDER, whole or not at all; CannotRun says why not."""
    if os.path.isdir(FOLDER):
        return
    print("container-test: unpacking podman into build/podman, once", flush=True)
    partial = FOLDER + ".partial"
    shutil.rmtree(partial, ignore_errors=True)
    os.makedirs(partial)
    try:
        shell.run(["env", "-C", partial, "apt-get", "-q", "download", *_PACKAGES], seconds=_DOWNLOAD_SECONDS)
        for package in glob.glob(os.path.join(glob.escape(partial), "*.deb")):
            shell.run(["dpkg-deb", "-x", package, partial])
            os.remove(package)
    except shell.Failure as failure:
        raise shell.CannotRun(f"no docker daemon is here, and podman cannot be fetched: {failure}") from failure
    os.rename(partial, FOLDER)
