"""gRPC channels that give way to a fork.

gRPC works in a child only if it was shut down at the fork. So all channels are closed before each fork, and the parent
connects again afterwards (docs/decisions/0039-python-closes-its-channels-at-a-fork.md).
"""

import atexit
import contextlib
import functools
import gc
import os
import pathlib
import sys
import threading
import time
import weakref
from collections.abc import Callable
from typing import Any

import grpc

from ._errors import NotDoneError
from ._failure import UNAVAILABLE, Failure
from ._gevent import allow_finalizers_in_new_threads, has_greenlets, reserve_threads
from ._messages import method
from ._runtime import Runtime, now

# A fork waits this long for the calls under way, and no other begins. Then they fail as on a broken connection.
_DRAIN_SECONDS, _DRAIN_SECONDS_UNREPEATABLE = 0.3, 2
# gRPC shuts down in the background. If it did not last time, the program has other channels, and waiting is futile.
_SHUTDOWN_SECONDS, _SHUTDOWN_SECONDS_MIN = 2, 0.05
_CHECK_SECONDS = 0.001
_GRPC_THREADS = (b"grpc_global_tim", b"grpc_shutdown", b"event_engine", b"lifeguard", b"timer_manager")
_GRPC_VERSION = [int(part) for part in grpc.__version__.split(".")[:2]]
# These variables hold lists. While gRPC starts, the library adds to what the program has set.
_SETTINGS: dict[str, str] = {}
if _GRPC_VERSION < [1, 59]:
    # They keep their epoll instance after a shutdown, so parent and children would take each other's events.
    _SETTINGS["GRPC_POLL_STRATEGY"] = "poll"
if _GRPC_VERSION == [1, 51]:
    # Debian 13's build has this experiment on. While gRPC runs, a fork would wait forever for its polling thread.
    _SETTINGS["GRPC_EXPERIMENTS"] = "-posix_event_engine_enable_polling"

_open: set["weakref.ref[Channel]"] = set()
unrepeatable_writes: set[object] = set()
_forks: list[None] = []  # one for each that is under way
_runs_in = 0  # the process in which a channel has started gRPC, until that is known to be shut down
_shutdown_seconds: float = _SHUTDOWN_SECONDS


class Channel:
    """It is thread-safe without a lock: a call is listed before it looks for a fork, and a fork before it looks for
    calls."""

    def __init__(self, connect: Callable[[], Any]) -> None:
        global _runs_in
        self.is_closed = False
        self.calls: dict[object, Callable[[], object] | None] = {}  # each with what ends it early
        self._methods: dict[str, Any] = {}
        self._channel: Any = None
        self._closing = threading.Lock()  # under gevent, gRPC miscounts a second close
        _open.add(weakref.ref(self, _open.discard))
        if has_greenlets():  # gRPC waits for each channel in a thread of gevent's pool
            reserve_threads(len(_open))
        token = self.begin()
        before = {} if _runs_in else {name: os.environ.get(name) for name in _SETTINGS}
        for name, own in before.items():
            os.environ[name] = f"{own},{_SETTINGS[name]}" if own else _SETTINGS[name]
        _runs_in = os.getpid()
        try:
            self._channel = connect()
        finally:
            for name, own in before.items():
                if own is None:
                    os.environ.pop(name, None)
                else:
                    os.environ[name] = own
            self.end(token)

    def begin(self) -> object:
        token = object()
        self.calls[token] = None
        if _forks or self.is_closed:
            self.end(token)
            raise Failure(UNAVAILABLE, "the process is forking", reason="UNREACHABLE", sent=False)
        return token

    def end(self, token: object) -> None:
        self.calls.pop(token, None)

    def method(self, name: str, kind: str) -> Any:
        if (found := self._methods.get(name)) is None:
            if (channel := self._channel) is None:
                raise Failure(UNAVAILABLE, "the connection is closed", sent=False)
            path, request, response = method(name)
            found = self._methods[name] = getattr(channel, kind)(
                path, request_serializer=request.SerializeToString, response_deserializer=response.FromString)
        return found

    def close(self) -> None:
        self.is_closed = True
        if self._channel is not None and self._closing.acquire(blocking=False):
            self._channel.close()
            self._channel, self._methods = None, {}
        _open.discard(weakref.ref(self))


def _close_all() -> None:
    channels = [channel for each in _open.copy() if (channel := each()) is not None]
    began = now()
    while (calls := [stop for each in channels for stop in each.calls.copy().values()]) and (
            now() - began < (_DRAIN_SECONDS_UNREPEATABLE if unrepeatable_writes else _DRAIN_SECONDS)):
        for stop in filter(None, calls):
            stop()
        time.sleep(_CHECK_SECONDS)
    for channel in channels:
        channel.close()


def _has_grpc_threads() -> bool:
    if getattr(sys.modules.get("grpc._cython.cygrpc"), "g_gevent_pool", None):  # its greenlet has a thread
        return True
    if not os.path.isdir(threads := "/proc/self/task"):
        time.sleep(_SHUTDOWN_SECONDS_MIN)
        return False
    for thread in os.listdir(threads):
        with contextlib.suppress(OSError):  # it has just ended
            if pathlib.Path(threads, thread, "comm").read_bytes().startswith(_GRPC_THREADS):
                return True
    return False


@functools.cache
def _adapt_to_gevent() -> None:
    from grpc.experimental.gevent import init_gevent
    _close_all()  # their locks would block all greenlets
    allow_finalizers_in_new_threads()
    init_gevent()


def prepare_process(runtime: Runtime) -> None:
    """Raises an error where gRPC would hang or crash."""
    patcher, advice = sys.modules.get("eventlet.patcher"), ""
    if _runs_in not in (0, os.getpid()) and os.environ.get("GRPC_ENABLE_FORK_SUPPORT") not in ("1", "true"):
        advice = ("gRPC was running when this process was forked, and does not survive that: close the program's other "
                  "gRPC channels before the fork, or make the first call after it (in uWSGI, use --lazy-apps); "
                  "a connection to a silent node also keeps gRPC running for up to 20 s")
    elif patcher is not None and patcher.is_monkey_patched("thread"):
        advice = "gRPC does not work under eventlet: use gevent or threads"
    elif has_greenlets() and type(runtime) is not Runtime:
        advice = "quorate.asyncio needs real threads, which gevent has replaced: use quorate.connect"
    if advice:
        raise NotDoneError(advice, "UNSUPPORTED_PROCESS")
    if has_greenlets():
        _adapt_to_gevent()


async def outwait_forks(runtime: Runtime, deadline: float) -> None:
    while _forks and now() < deadline:
        await runtime.sleep(_CHECK_SECONDS)


def _before_fork() -> None:
    _forks.append(None)
    try:
        _shut_down()
    except BaseException:  # Python forks all the same
        _shut_down()
        raise


def _in_child() -> None:
    _forks.clear()
    unrepeatable_writes.clear()


def _shut_down() -> None:
    global _runs_in, _shutdown_seconds
    if _runs_in in (0, os.getpid()):
        _close_all()
    if _runs_in == os.getpid():
        deadline = now() + _shutdown_seconds
        while (is_running := _has_grpc_threads()) and now() < deadline:
            time.sleep(_CHECK_SECONDS)
        _runs_in, _shutdown_seconds = (_runs_in, _SHUTDOWN_SECONDS_MIN) if is_running else (0, _SHUTDOWN_SECONDS)


@atexit.register
def _at_exit() -> None:
    """gRPC's objects take locks when they are freed, which fails loudly once greenlets have ended."""
    if has_greenlets():
        _before_fork()
        time.sleep(_SHUTDOWN_SECONDS_MIN)  # readers let go of their streams
        _forks.pop()
        gc.collect()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_forks.pop, after_in_child=_in_child)
