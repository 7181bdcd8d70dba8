"""How the library waits.

All logic is written once, as coroutines that wait only through a Runtime. Those of this Runtime block their thread and
never suspend, so `finish` runs any call to its end without an event loop.
"""

import contextlib
import os
import sys
import threading
import time
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from typing import Any, TypeVar

import grpc

from ._errors import NotDoneError
from ._gevent import has_greenlets, is_in_other_thread, note_main_hub, run_in_main_thread, spawn_greenlet

T = TypeVar("T")


def now() -> float:
    """Where it can, this counts the time for which the machine was suspended, as a lock must."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if sys.platform == "linux" else time.monotonic()


def process_guard() -> Callable[[], None]:
    """Greenlets and tasks go on in a forked child. The result raises there, so that it repeats no write."""
    process = os.getpid()

    def check() -> None:
        if os.getpid() != process:
            raise NotDoneError("the call belongs to the process that this one was forked from", "CLOSED")

    return check


def finish(work: Any) -> Any:
    if has_greenlets():
        if is_in_other_thread():
            return run_in_main_thread(lambda: finish(work))
        note_main_hub()
    try:
        work.send(None)
    except StopIteration as stop:
        return stop.value
    raise RuntimeError("a blocking call cannot wait for an event loop; use quorate.asyncio")


def iterate(items: AsyncIterator[T]) -> Iterator[T]:
    while True:
        try:
            item = finish(anext(items))
        except StopAsyncIteration:
            return
        yield item


class Signal:
    """Like threading.Event. It has no lock of its own that a fork or an interrupt could leave held."""

    def __init__(self) -> None:
        self._is_set = False
        self._waiters: list[Any] = []  # each has `release`

    def set(self) -> None:
        self._is_set = True
        for waiter in self._waiters[:]:
            with contextlib.suppress(RuntimeError):  # another thread has woken it, or its event loop is closed
                waiter.release()

    def clear(self) -> None:
        self._is_set = False

    def is_set(self) -> bool:
        return self._is_set

    def wait(self, seconds: float) -> bool:
        waiter = threading.Lock()
        waiter.acquire()
        self._waiters.append(waiter)
        try:
            # A late wake-up may be of a `set` that was cleared since.
            end = now() + min(seconds, threading.TIMEOUT_MAX / 2)
            while not self._is_set and waiter.acquire(timeout=max(end - now(), 0)):
                pass
        finally:
            self._waiters.remove(waiter)
        return self._is_set

    async def wait_for(self, seconds: float) -> bool:
        return self._is_set or self.wait(seconds)


class Runtime:
    def signal(self) -> Signal:
        return Signal()

    async def sleep(self, seconds: float) -> None:
        await self.signal().wait_for(seconds)

    def spawn(self, work: Coroutine[Any, Any, Any]) -> Signal:
        """Runs it in a thread, which outlasts a cancellation and an event loop. Returns the signal of its end."""
        ended = self.signal()

        def run() -> None:
            try:
                finish(work)
            finally:
                ended.set()

        if has_greenlets():  # as a Thread, it would end with a traceback in a forked child
            spawn_greenlet(run)
        else:
            threading.Thread(target=run, name="quorate", daemon=True).start()
        return ended

    def spawn_for_caller(self, work: Coroutine[Any, Any, None]) -> None:
        """Runs it in the caller's event loop, if there is one."""
        self.spawn(work)

    def for_caller(self, work: Coroutine[Any, Any, Any]) -> Any:
        """Returns what a public method would: the result, or an awaitable."""
        return finish(work)

    def may_block(self) -> bool:
        """Under gevent, each call that blocks inside gRPC takes one of ten threads."""
        return not has_greenlets()

    async def result(self, future: grpc.Future) -> Any:
        done = self.signal()
        future.add_done_callback(lambda _: done.set())
        try:
            await done.wait_for(threading.TIMEOUT_MAX)
        except BaseException:
            future.cancel()
            raise
        return future.result()
