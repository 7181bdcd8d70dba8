"""The Runtime of quorate.asyncio."""

import asyncio
import functools
import math
from collections.abc import AsyncIterator, Coroutine
from typing import Any

import grpc.aio

from ._runtime import Signal


def _wake(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


class _LoopSignal:
    """Unlike asyncio.Event, it waits with a timeout without a task of its own."""

    def __init__(self) -> None:
        self._is_set = False
        self._waiters: dict[asyncio.Future[None], None] = {}

    def set(self) -> None:
        self._is_set = True
        for waiter in self._waiters:
            _wake(waiter)

    def clear(self) -> None:
        self._is_set = False

    def is_set(self) -> bool:
        return self._is_set

    async def wait_for(self, seconds: float) -> bool:
        if not self._is_set:
            loop = asyncio.get_running_loop()
            waiter = loop.create_future()
            self._waiters[waiter] = None
            timer = None if seconds == math.inf else loop.call_later(seconds, _wake, waiter)
            try:
                await waiter
            finally:
                del self._waiters[waiter]
                if timer:
                    timer.cancel()
        return self._is_set


class AsyncioRuntime:
    def __init__(self) -> None:
        self._tasks: set[asyncio.Task[None]] = set()  # the loop refers to its tasks only weakly

    @functools.cached_property
    def channels(self) -> Any:
        # This reference is never released. With its last one, grpc.aio joins a thread, which may be waiting for the
        # event loop to take the events of some hundred calls that have just ended.
        grpc.aio.init_grpc_aio()
        return grpc.aio

    def owner(self) -> object:
        return asyncio.get_running_loop()

    def signal(self) -> Signal:
        return _LoopSignal()

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.create_task(work)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def for_caller(self, work: Coroutine[Any, Any, Any]) -> Any:
        return work

    async def result(self, returned: Any) -> Any:
        return await returned

    async def read(self, stream: Any) -> Any:
        message = await stream.read()
        return None if message is grpc.aio.EOF else message

    def requests(self, messages: AsyncIterator[Any]) -> Any:
        return messages
