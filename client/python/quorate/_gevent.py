"""What the library does once gevent has replaced the threads with greenlets."""

import os
import sys
import threading
from _queue import SimpleQueue  # gevent replaces the one in queue
from collections.abc import Callable
from typing import Any

from ._errors import NotDoneError

_POOL_THREADS = 10
_main_hub: Any = None


def has_greenlets() -> bool:
    """A server may patch long after the import."""
    monkey = sys.modules.get("gevent.monkey")
    return monkey is not None and bool(monkey.is_module_patched("threading"))


def spawn_greenlet(work: Callable[[], None]) -> None:
    sys.modules["gevent"].spawn(work)


def reserve_threads(count: int) -> None:
    pool = sys.modules["gevent"].get_hub().threadpool
    pool.maxsize = max(pool.maxsize, _POOL_THREADS + count)


def allow_finalizers_in_new_threads() -> None:
    """A gRPC call takes a lock when it is collected. In gevent 22.10, that fails in a thread whose state gevent is just
    setting up (https://github.com/gevent/gevent/issues/1961)."""
    state = getattr(sys.modules.get("gevent._hub_local"), "_Threadlocal", None)
    if state is not None and not hasattr(state, "hub"):
        state.hub = None


def note_main_hub() -> None:
    global _main_hub
    if has_greenlets() and not is_in_other_thread():
        _main_hub = sys.modules["gevent"].get_hub()


def is_in_other_thread() -> bool:
    return sys.platform == "linux" and threading.get_native_id() != os.getpid()


def run_in_main_thread(work: Callable[[], Any]) -> Any:
    """The greenlets of a pool's thread stop when its task ends, and other calls would wait for them."""
    if _main_hub is None:
        raise NotDoneError("under gevent, connect in the main thread, after patching", "UNSUPPORTED_PROCESS")
    answers: Any = SimpleQueue()

    def run() -> None:
        try:
            answers.put((work(), None))
        except BaseException as error:
            answers.put((None, error))

    _main_hub.loop.run_callback_threadsafe(spawn_greenlet, run)
    result, error = answers.get()
    if error is not None:
        raise error
    return result
