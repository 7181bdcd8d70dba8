"""How the library waits.

All logic is written once, as coroutines that wait only through a Runtime. The coroutines of BlockingRuntime block
their thread and never suspend, so `finish` runs any call to its end without an event loop.
"""

import os
import sys
import threading
import time
from collections.abc import AsyncIterator, Coroutine, Iterator
from typing import Any, Protocol, TypeVar

import grpc

T = TypeVar("T")


def now() -> float:
    """Where it can, this counts the time for which the machine was suspended, as a lock must."""
    return time.clock_gettime(time.CLOCK_BOOTTIME) if sys.platform == "linux" else time.monotonic()


class Signal(Protocol):
    """Like threading.Event."""

    def set(self) -> None: ...
    def clear(self) -> None: ...
    def is_set(self) -> bool: ...
    async def wait_for(self, seconds: float) -> bool: ...


class Runtime(Protocol):
    @property
    def channels(self) -> Any:
        """The module of gRPC that makes channels."""

    def owner(self) -> object:
        """Returns what connections belong to. They are useless under another owner."""

    def signal(self) -> Signal: ...
    async def sleep(self, seconds: float) -> None: ...
    def spawn(self, work: Coroutine[Any, Any, None]) -> None: ...

    def for_caller(self, work: Coroutine[Any, Any, Any]) -> Any:
        """Returns what a public method would: the result, or an awaitable."""

    async def result(self, returned: Any) -> Any:
        """Waits for what a method of gRPC returned."""

    async def read(self, stream: Any) -> Any:
        """Returns the next message, or None at the end."""

    def requests(self, messages: AsyncIterator[Any]) -> Any:
        """Returns the argument for a call that streams requests."""


def finish(work: Any) -> Any:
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


class _ThreadSignal(threading.Event):
    async def wait_for(self, seconds: float) -> bool:
        return self.wait(min(seconds, threading.TIMEOUT_MAX / 2))


class BlockingRuntime:
    channels: Any = grpc

    def owner(self) -> object:
        return os.getpid()

    def signal(self) -> Signal:
        return _ThreadSignal()

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    def spawn(self, work: Coroutine[Any, Any, None]) -> None:
        threading.Thread(target=finish, args=(work,), name="quorate", daemon=True).start()

    def for_caller(self, work: Coroutine[Any, Any, Any]) -> Any:
        return finish(work)

    async def result(self, returned: Any) -> Any:
        return returned

    async def read(self, stream: Any) -> Any:
        return next(stream, None)

    def requests(self, messages: AsyncIterator[Any]) -> Any:
        return iterate(messages)
