"""Watches, which resume at any node with their last token."""

import collections
import math
import os
import weakref
from typing import Any

from ._call import Call
from ._cluster import Cluster
from ._connection import Stream
from ._errors import NotDoneError, QuorateError
from ._failure import DEADLINE_EXCEEDED, UNAVAILABLE, Failure
from ._messages import words
from ._results import Event
from ._runtime import now
from .op import to_seconds

# A node sends a message every 5 s, so two are missing.
_SILENCE_SECONDS_MAX = 12
_CHECK_SECONDS = 0.5
# Then it may be the node that is cut off, not the partition that is down.
_STALL_SECONDS_MAX = 10
# A connection carries 1024 calls, and others would wait behind the watches for ever.
_WATCHES_MAX = 900


class _Feed:
    """Reads messages in the background, at most one ahead of the program."""

    def __init__(self, call: Call, request: dict[str, Any]) -> None:
        self._call, self._request = call, request
        self._arrived, self._taken = call.cluster.runtime.signal(), call.cluster.runtime.signal()
        self._message: Any = None
        self._stream: Stream | None = None
        self._silent_at = math.inf
        self._error: QuorateError = NotDoneError("the client is closed", "CLOSED")
        self._has_ended = False
        self._process = os.getpid()
        self.is_closed = False
        self.is_served = False
        call.cluster.open_watches.add(self)
        call.cluster.runtime.spawn(self._run(len(call.cluster.open_watches)))

    async def take(self, deadline: float) -> Any:
        """Returns None after the deadline, and once it is closed."""
        while not (self._has_ended or await self._arrived.wait_for(min(deadline - now(), _CHECK_SECONDS))):
            if self._process != os.getpid():
                raise NotDoneError("the watch belongs to the process that this one was forked from", "CLOSED")
            if now() >= self._silent_at and (stream := self._stream) is not None:
                stream.cancel()
            if now() >= deadline:
                return None
        if self.is_closed:
            return None
        if self._has_ended:
            raise self._error
        message = self._message
        self._arrived.clear()
        self._taken.set()
        return message

    def close(self) -> None:
        if self._process != os.getpid():
            return
        self.is_closed = True
        self._call.cancel()
        if (stream := self._stream) is not None:
            stream.cancel()
        self._taken.set()
        self._arrived.set()

    async def _run(self, count: int) -> None:
        open_watches, on_close = self._call.cluster.open_watches, self._call.cluster.on_close
        on_close.add(self._taken.set)
        try:
            if count > _WATCHES_MAX:
                raise NotDoneError(f"a client may have {_WATCHES_MAX} open watches; use another", "QUEUE_FULL")
            await self._call.run(self._read)
        except QuorateError as error:
            self._error = error
        finally:
            open_watches.discard(self)
            on_close.discard(self._taken.set)
            self._has_ended, self._stream = True, None
            self._arrived.set()

    async def _read(self, header: dict[str, Any]) -> None:
        del header["timeout_ms"]
        self._silent_at = math.inf
        stream = self._stream = self._call.node.watch({"header": header, **self._request})
        stalled_at = math.inf
        self._silent_at = now() + min(self._call.seconds, _SILENCE_SECONDS_MAX)
        try:
            # Closing sets _taken too, and the next message would replace one that is unread.
            while not (self.is_closed or self._call.cluster.is_closed):
                self._message = message = stream.read()
                self._silent_at = self._call.deadline = math.inf  # a watch that has begun never gives up
                self._call.note_progress()
                self.is_served = not message.stalled_partitions
                if message.resume_token:
                    self._request["resume_token"] = message.resume_token
                self._arrived.set()
                await self._taken.wait_for(math.inf)
                self._taken.clear()
                self._silent_at = now() + _SILENCE_SECONDS_MAX
                stalled_at = min(stalled_at, now()) if message.stalled_partitions else math.inf
                if now() > stalled_at + _STALL_SECONDS_MAX:
                    raise Failure(UNAVAILABLE, "partitions are stalled", reason="TOO_STALE")
        except Failure:
            if self.is_closed:
                return
            if stream.is_cancelled:
                raise Failure(DEADLINE_EXCEEDED, f"node {self._call.node.address}: it has fallen silent") from None
            raise
        finally:
            self.is_served = False
            stream.cancel()


class Watch:
    """An iterator of Events, for one reader at a time. It ends when it is closed, and raises NotDoneError on a failure
    that no retry can cure. Once it has started, it waits out any outage."""

    def __init__(self, cluster: Cluster, keyspace: str, request: dict[str, Any], timeout: float) -> None:
        self._cluster, self._keyspace, self._request, self._timeout = cluster, keyspace, request, timeout
        self._feed: _Feed | None = None
        self._is_closed = False
        self._has_started = False
        self._awaits_ready = request["from_now"] and not request["resume_token"]
        self._events: collections.deque[Event] = collections.deque()
        self._token_after_events: bytes = request["resume_token"]
        #: Starts a later watch of the same keys behind the events returned so far. A few may come again.
        self.resume_token: bytes = request["resume_token"]
        #: The partitions whose changes are delayed, as of the last message.
        self.stalled_partitions: list[int] = []

    @property
    def is_served(self) -> bool:
        """False while changes may be held up: no node serves the watch, or a partition is stalled. Only a watch that
        is being read notices that."""
        return self._feed is not None and self._feed.is_served and not self._is_closed

    async def start(self) -> None:
        """Waits until a node serves the watch. With from_now, every write that starts later is delivered."""
        while not (self._has_started and (self._events or not self._awaits_ready)) and await self._receive(math.inf):
            pass

    async def next(self, timeout: float | None = None) -> Event | None:
        """Returns the next event, or None if `timeout` seconds pass or the watch is closed."""
        deadline = math.inf if timeout is None else now() + to_seconds(timeout, "timeout")
        while self._is_closed or not self._events:
            if not await self._receive(deadline):
                return None
        if len(self._events) == 1:
            self.resume_token = self._token_after_events
        return self._events.popleft()

    def close(self) -> None:
        self._is_closed = True
        if self._feed is not None:
            self._feed.close()

    async def _receive(self, deadline: float) -> bool:
        if self._is_closed:
            return False
        if self._feed is None:
            self._feed = _Feed(Call(self._cluster, self._timeout, self._keyspace), self._request)
            weakref.finalize(self, self._feed.close)
        message = await self._feed.take(deadline)
        if message is None:
            return False
        kinds = words("WatchEventKind")
        self._events.extend(Event(kinds[event.kind], event.key, event.value, event.version.hex() or None,
                                  event.partition) for event in message.events if event.kind in kinds)
        self._has_started, self._awaits_ready = True, self._awaits_ready and not self._events
        self.stalled_partitions = message.stalled_partitions[:]
        self._token_after_events = message.resume_token or self._token_after_events
        if not self._events:
            self.resume_token = self._token_after_events
        return True

    def __aiter__(self) -> "Watch":
        return self

    async def __anext__(self) -> Event:
        if (event := await self.next()) is None:
            raise StopAsyncIteration
        return event

    async def __aenter__(self) -> "Watch":
        await self.start()
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()
