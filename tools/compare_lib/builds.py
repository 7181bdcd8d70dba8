"""Programs of another commit of this tree, built beside today's."""

import os
import shutil
import subprocess
import tempfile

from servers import CompareError

PROGRAMS = ("kvd", "kvctl", "kvbench")


def commit_of(name: str) -> str:
    """The commit that `name` stands for, whole."""
    found = subprocess.run(["git", "rev-parse", "--verify", "--quiet", f"{name}^{{commit}}"],
                           capture_output=True, text=True, check=False)
    if found.returncode != 0:
        raise CompareError(f"there is no commit '{name}' in this checkout")
    return found.stdout.strip()


def programs_in(folder: str) -> str:
    """The folder, which has them all."""
    for program in PROGRAMS:
        if not os.access(os.path.join(folder, program), os.X_OK):
            raise CompareError(f"there is no {program} in {folder}; it needs {', '.join(PROGRAMS)}")
    return folder


def unpack(commit: str, folder: str) -> None:
    """Puts the commit's files into a new folder; an interrupted call leaves none."""
    os.makedirs(os.path.dirname(folder), exist_ok=True)
    half = tempfile.mkdtemp(prefix="unpacking-", dir=os.path.dirname(folder))
    try:
        with subprocess.Popen(["git", "archive", "--format=tar", commit],
                              stdout=subprocess.PIPE) as archive:
            unpacked = subprocess.run(["tar", "-x", "-C", half], stdin=archive.stdout, check=False)
        if archive.returncode != 0 or unpacked.returncode != 0:
            raise CompareError(f"the files of commit {commit[:12]} cannot be unpacked")
        os.rename(half, folder)
    finally:
        shutil.rmtree(half, ignore_errors=True)


def build(commit: str, folder: str) -> str:
    """The folder with the commit's programs, in a checkout of its own below `folder`; what was built
    before is used again."""
    source = os.path.abspath(os.path.join(folder, commit[:12]))
    if not os.path.isdir(source):
        unpack(commit, source)
    for command in (["cmake", "--preset", "release"],
                    ["cmake", "--build", "--preset", "release", "--target", *PROGRAMS]):
        done = subprocess.run(command, cwd=source, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, check=False)
        if done.returncode != 0:
            raise CompareError(f"commit {commit[:12]} does not build here: {' '.join(command)}\n"
                               f"{done.stdout[-2000:]}")
    return os.path.join(source, "build", "release", "bin")
