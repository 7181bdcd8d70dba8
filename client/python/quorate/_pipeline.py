"""Lets concurrent single operations share one KeyValue.Pipeline stream."""

import dataclasses
import itertools
import math
import threading
from collections.abc import AsyncIterator
from typing import Any

from ._connection import Connection
from ._failure import DEADLINE_EXCEEDED, UNAVAILABLE, Failure
from ._messages import message
from ._runtime import Signal, now

_OPERATIONS_MAX = 1024
_MESSAGE_BYTES = 1 << 20  # a message ends with the operation that passes this
# In Python a message costs as much as several operations. Left alone, each answer would cause a message of one
# operation, so a busy pipeline pauses to gather more.
_BUSY_OPERATIONS = 8
_PAUSE_SECONDS_PER_OPERATION, _PAUSE_SECONDS_MAX = 50e-6, 4e-3


@dataclasses.dataclass(slots=True)
class _Pending:
    operation: Any
    answered: Signal
    answer: Any = None


class Pipeline:
    """One message carries whatever was queued while the last was written. It is thread-safe."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._metadata = connection.credentials.metadata()
        self._mutex = threading.RLock()  # the garbage collector may call stop_sending
        self._ids = itertools.count(1)
        self._unsent: dict[int, _Pending] = {}
        self._sent: dict[int, _Pending] = {}
        self._has_work = connection.runtime.signal()
        self._heard_at = -math.inf  # the node speaks first
        self._end: Failure | None = None  # once set, nothing more is sent
        connection.runtime.spawn(self._read())

    def is_usable(self) -> bool:
        if self._metadata != self._connection.credentials.metadata():
            self.stop_sending()
        return self._end is None

    async def send(self, kind: str, request: dict[str, Any], silence_max: float, deadline: float) -> Any:
        """While the node answers other operations, this one waits until `deadline`: it is queued, not lost."""
        operation = message("PipelineOperation")(id=next(self._ids), **{kind: request})
        pending, number = _Pending(operation, self._connection.runtime.signal()), operation.id
        with self._mutex:
            if self._end is not None:
                raise self._end.unsent()
            self._unsent[number] = pending
        if not self._has_work.is_set():
            self._has_work.set()
        try:
            while not await pending.answered.wait_for(silence_max):
                if now() >= min(deadline, self._heard_at + silence_max):
                    break
                silence_max = min(silence_max, deadline - now())
        finally:
            with self._mutex:
                was_sent = self._unsent.pop(number, None) is None
                self._sent.pop(number, None)
        if (answer := pending.answer) is not None:
            if answer.code:
                raise Failure.of_answer(answer)
            return getattr(answer, kind)
        if self._end is not None and not was_sent:
            raise self._end.unsent()
        if self._end is not None and pending.answered.is_set():
            # Whatever the stream's own error says, the node may have applied the operation.
            raise Failure(UNAVAILABLE, self._end.text)
        raise Failure(DEADLINE_EXCEEDED, f"node {self._connection.address}: no answer in time", sent=was_sent)

    def stop_sending(self, why: Failure | None = None) -> None:
        """Operations that were sent are still answered."""
        with self._mutex:
            self._end = why or Failure(UNAVAILABLE, f"node {self._connection.address}: its stream was closed")
            for pending in self._unsent.values():
                pending.answered.set()
        self._has_work.set()

    def _wind_up(self) -> bool:
        self.stop_sending()
        return not self._sent

    async def _messages(self) -> AsyncIterator[Any]:
        while self._end is None:
            await self._has_work.wait_for(math.inf)
            if len(self._sent) > max(len(self._unsent), _BUSY_OPERATIONS):
                pause = min(len(self._sent) * _PAUSE_SECONDS_PER_OPERATION, _PAUSE_SECONDS_MAX)
                await self._connection.runtime.sleep(pause)
            self._has_work.clear()
            if operations := self._take():
                yield message("PipelineRequest")(operations=operations)

    def _take(self) -> list[Any]:
        operations: list[Any] = []
        size = 0
        with self._mutex:
            if self._end is not None or self._heard_at == -math.inf:
                return []
            for number in list(itertools.islice(self._unsent, _OPERATIONS_MAX)):
                pending = self._sent[number] = self._unsent.pop(number)
                operations.append(pending.operation)
                size += pending.operation.ByteSize()
                if size > _MESSAGE_BYTES:
                    break
            if self._unsent:
                self._has_work.set()
        return operations

    async def _read(self) -> None:
        why = None
        try:
            stream = self._connection.pipeline(self._messages(), self._wind_up)
            while True:
                response = stream.read()
                is_first, self._heard_at = self._heard_at == -math.inf, now()
                if response.closing:
                    self.stop_sending()
                elif is_first:
                    self._has_work.set()
                for answer in response.answers:
                    if pending := self._sent.get(answer.id):
                        pending.answer = answer
                        pending.answered.set()
        except Failure as failure:
            why = failure
        finally:
            self.stop_sending(why)
            with self._mutex:
                for pending in self._sent.values():
                    pending.answered.set()
