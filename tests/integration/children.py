"""Child processes that end with this one, even if it gets SIGKILL.

They join the process group of a guard: a shell that reads from a pipe which only this process writes to, and kills
its group when the pipe closes. That covers stopped children and their own children, in any network namespace.
PR_SET_PDEATHSIG would not do: it fires when the starting thread ends, and a child that is stopped before it has
asked for the signal never gets it.

A Ctrl-C at the terminal does not reach that group. It reaches this process, which ends its children itself.
"""

import functools
import os
import signal
import subprocess
import threading
from typing import Any

_starting_guard = threading.Lock()


@functools.cache
def _guarded_group() -> int:
    """The pipe's other end stays open until this process ends, and no program inherits it."""
    read_end, _ = os.pipe()
    # Signals are blocked because the kernel sends SIGHUP to an orphaned group that has a stopped member.
    guard = os.posix_spawn("/bin/sh", ["sh", "-c", "read -r nothing; kill -KILL 0"], os.environ,
                           file_actions=[(os.POSIX_SPAWN_DUP2, read_end, 0)],
                           setpgroup=0, setsigmask=signal.valid_signals())
    os.close(read_end)
    return guard


def start(command: list[str], **options: Any) -> subprocess.Popen[Any]:
    """As subprocess.Popen, from any thread."""
    with _starting_guard:
        group = _guarded_group()
    return subprocess.Popen(command, process_group=group, **options)
