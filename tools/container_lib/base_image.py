"""Debian's slim base image, made by mmdebstrap: no registry need be reachable."""

import os
import platform
import shutil
import tempfile

import shell

# This machine's release, since programs that were built here are put into the image.
SUITE = "trixie" if platform.freedesktop_os_release().get("VERSION_CODENAME") == "trixie" else "bookworm"
# What `FROM debian:bookworm-slim` means to podman.
NAME = f"docker.io/library/debian:{SUITE}-slim"
_BOOTSTRAP_SECONDS = 600
# No mount and no process of it stays, even if it is ended for taking too long.
_APART = ("unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc")

# What the official image leaves out to be slim.
_NOT_SLIM = ("doc", "man", "info", "locale")
# Without this hook, Debian 12 installs usrmerge and with it 45 MB of Perl, which the official image lacks.
_HOOKS = ("--hook-dir=/usr/share/mmdebstrap/hooks/merged-usr",) if SUITE == "bookworm" else ()


def _bootstrap(engine, folder):
    archive = os.path.join(folder, "base.tar")
    mirror = shell.run(["tools/setup", "mirror"]).stdout.strip()
    slim = [f"--dpkgopt=path-exclude=/usr/share/{name}/*" for name in _NOT_SLIM]
    shell.run([*_APART, "mmdebstrap", "--variant=minbase", *slim, *_HOOKS, SUITE, archive, mirror],
              env={**os.environ, "TMPDIR": folder}, seconds=_BOOTSTRAP_SECONDS)
    engine.run("import", *engine.policy_flags, archive, NAME, seconds=_BOOTSTRAP_SECONDS)


def provide(engine):
    """Leaves the image in the engine's store."""
    if engine.run("image", "exists", NAME, check=False).returncode == 0:
        return
    print("container-test: making the base image with mmdebstrap, once", flush=True)
    if not shutil.which("mmdebstrap"):
        raise shell.CannotRun("mmdebstrap is missing, which makes the base image")
    # Not in /tmp, which may forbid the device files that mmdebstrap makes.
    with tempfile.TemporaryDirectory(dir=os.path.abspath("build/container")) as folder:
        try:
            _bootstrap(engine, folder)
        except (shell.Failure, OSError) as problem:
            raise shell.CannotRun(f"no base image: {problem}") from problem
