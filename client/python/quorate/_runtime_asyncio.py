"""The Runtime of quorate.asyncio. It suspends in any event loop, and blocks in the library's own threads.

docs/decisions/0039-python-closes-its-channels-at-a-fork.md says why it does not use grpc.aio.
"""

import asyncio
import collections
import threading
from collections.abc import Coroutine
from typing import Any

from ._runtime import Runtime, Signal, now


def _wake(future: asyncio.Future[None]) -> None:
    if not future.done():
        future.set_result(None)


class _Wakeups:
    """Wakes one event loop once for all the answers of a message."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._futures: collections.deque[asyncio.Future[None]] = collections.deque()
        self._is_scheduled = False

    def add(self, future: asyncio.Future[None]) -> None:
        self._futures.append(future)
        if not self._is_scheduled:
            self._is_scheduled = True
            self.loop.call_soon_threadsafe(self._run)

    def _run(self) -> None:
        self._is_scheduled = False
        while self._futures:
            _wake(self._futures.popleft())


_thread = threading.local()


class _Waiter:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        wakeups: _Wakeups | None = getattr(_thread, "wakeups", None)
        if wakeups is None or wakeups.loop is not loop:
            wakeups = _thread.wakeups = _Wakeups(loop)
        self._wakeups, self.future = wakeups, loop.create_future()

    def release(self) -> None:
        self._wakeups.add(self.future)


class _LoopSignal(Signal):
    async def wait_for(self, seconds: float) -> bool:
        if (loop := asyncio._get_running_loop()) is None:
            return await super().wait_for(seconds)
        end = now() + min(seconds, threading.TIMEOUT_MAX)
        while not self._is_set:
            waiter = _Waiter(loop)
            timer = loop.call_later(end - now(), _wake, waiter.future)
            self._waiters.append(waiter)
            try:
                if not self._is_set:
                    await waiter.future
            finally:
                self._waiters.remove(waiter)
                timer.cancel()
            if now() >= end:
                break
        return self._is_set


class AsyncioRuntime(Runtime):
    def __init__(self) -> None:
        self._tasks: set[asyncio.Task[None]] = set()  # a loop refers to its tasks only weakly

    def signal(self) -> Signal:
        return _LoopSignal()

    def spawn_for_caller(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def for_caller(self, work: Coroutine[Any, Any, Any]) -> Any:
        return work

    def may_block(self) -> bool:
        return asyncio._get_running_loop() is None
