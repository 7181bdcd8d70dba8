"""The copy of the tree that mutants are built in, so that nobody's files are ever broken."""

import contextlib
import fcntl
import os
import shutil
import subprocess

import mutant

# The default check builds the same preset, and so fills the compiler cache for the copy.
PRESET = "dev"
OWN_FILES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "check_steps", "own-files")


def write_if_new(path, content):
    """Leaves a file alone that is equal already, so that nothing is built again for it."""
    with contextlib.suppress(FileNotFoundError):
        with open(path, "rb") as stream:
            if stream.read() == content:
                return
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "wb") as stream:
        stream.write(content)


class SourceTree:
    """`root` is the checkout, `copy` a folder of its own. The sources in `alone` are compiled outside
    their bundles, so that a patch recompiles one source instead of a whole bundle."""

    def __init__(self, root, copy, alone=()):
        self.root = root
        self.copy = copy
        self.alone = alone

    @contextlib.contextmanager
    def locked(self):
        """Gives False when another process works in the copy."""
        os.makedirs(self.copy, exist_ok=True)
        with open(self.copy + ".lock", "w", encoding="utf-8") as stream:
            try:
                fcntl.flock(stream, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                yield False
            else:
                yield True

    def refresh(self):
        """Makes the copy equal to the checkout, what an interrupted run left broken included."""
        paths = sorted(set(subprocess.check_output([OWN_FILES], cwd=self.root, text=True).splitlines()))
        for path in paths:
            with open(os.path.join(self.root, path), "rb") as stream:
                content = stream.read()
            target = os.path.join(self.copy, path)
            write_if_new(target, content)
            shutil.copymode(os.path.join(self.root, path), target)
        self._remove_others(set(paths))

    def _remove_others(self, paths):
        for folder, folders, files in os.walk(self.copy):
            if folder == self.copy:
                folders[:] = [name for name in folders if name != "build"]
            for name in files:
                path = os.path.join(folder, name)
                if os.path.relpath(path, self.copy) not in paths:
                    os.remove(path)

    def program(self, name):
        return os.path.join(self.copy, "build", PRESET, "bin", name)

    def configure(self):
        for command in (["cmake/configure", PRESET],
                        ["cmake", "--preset", PRESET, "-D", "QUORATE_ALONE=" + ";".join(self.alone)]):
            subprocess.run(command, cwd=self.copy, check=True, stdout=subprocess.DEVNULL)

    def build(self, targets, jobs):
        """Empty when all is built, else what the compiler said."""
        done = subprocess.run(["cmake", "--build", "--preset", PRESET, "-j", str(jobs),
                               "--target", *targets], cwd=self.copy, check=False, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return done.stdout if done.returncode else ""

    @contextlib.contextmanager
    def broken_by(self, a_mutant):
        """The copy with this patch, while it lasts."""
        read = mutant.reader(self.copy)
        changed = mutant.apply(a_mutant, read)
        whole = {path: read(path) for path in changed}
        try:
            for path, content in changed.items():
                write_if_new(os.path.join(self.copy, path), content.encode())
            yield
        finally:
            for path, content in whole.items():
                write_if_new(os.path.join(self.copy, path), content.encode())
