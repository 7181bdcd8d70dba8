"""A limit for a whole step of a run, whatever it waits for: a pipe, a program, a thread or a lock."""

import contextlib
import os
import signal
import traceback
import types
from collections.abc import Iterator

from cluster import PATIENCE_S

# Longer than a wait for a condition within the step, whose own message says more.
STEP_S = 2 * PATIENCE_S
HERE = os.path.dirname(os.path.abspath(__file__))


class Overdue(Exception):
    """Not an AssertionError, which would blame the nodes."""


def place_of_wait(frame: types.FrameType | None) -> str:
    """The innermost line that belongs to the tests, and not to Python's library."""
    own = [each for each in traceback.extract_stack(frame) if each.filename.startswith(os.path.dirname(HERE))][-1]
    return f"{os.path.basename(own.filename)}:{own.lineno}: {own.line}"


@contextlib.contextmanager
def step(what: str) -> Iterator[None]:
    """Raises Overdue in the block after STEP_S, and again if its clean-up takes as long. Only for the main thread.
    Steps do not nest."""
    def give_up(_number: int, frame: types.FrameType | None) -> None:
        raise Overdue(f"not within {STEP_S} s: {what}; it waited at {place_of_wait(frame)}")
    before = signal.signal(signal.SIGALRM, give_up)
    signal.setitimer(signal.ITIMER_REAL, STEP_S, STEP_S)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)
        signal.signal(signal.SIGALRM, before)
