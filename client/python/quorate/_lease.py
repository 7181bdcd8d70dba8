"""A key with a ttl that one client takes, renews and removes: a lock, or a place in its queue."""

import contextlib
import inspect
import math
import os
import threading
from collections.abc import Callable
from typing import TYPE_CHECKING

from . import op
from ._call import backoff
from ._cluster import log
from ._errors import ConditionFalseError, NotDoneError, QuorateError, UnknownOutcomeError
from ._runtime import now

if TYPE_CHECKING:
    from ._keyspace import Keyspace

# Twice the 1% by which the rates of two steady clocks may differ.
_DRIFT = 0.02
# How often an abandoned put is repeated, to learn whether there is a key to remove.
_ABANDONED_REPEATS_MAX = 3
_CONFIRMATIONS_MAX = 3
# A cancelled caller waits this long for the removal, in case it closes the client or exits next.
_CANCELLED_SECONDS = 1
# Well within the time for which nodes remember a request.
_RENEWAL_SECONDS_MAX = 60
_TRANSIENT = ("UNREACHABLE", "DEADLINE", "NOT_LEADER", "NO_LEADER", "LEADER_LOST", "WRONG_NODE", "STALE_EPOCH",
              "SHUTTING_DOWN", "STORE_POISONED", "QUEUE_FULL", "MEMORY_PRESSURE", "LOG_FULL", "QUOTA_EXCEEDED",
              "CONFLICT", "REQUEST_ID_EXPIRED")


def is_transient(error: QuorateError) -> bool:
    return error.reason in _TRANSIENT


class Lease:
    """It is held for its ttl, less the drift, from the *start* of the last successful call, because the node may count
    from any attempt of that call. A thread of its own takes it, so that a caller who gives up leaves no key."""

    def __init__(self, keyspace: "Keyspace", key: bytes, value: bytes, ttl: float,
                 on_lost: Callable[[], object] | None = None) -> None:
        self.key, self.token = key, ""
        self._keyspace, self._ttl, self._on_lost = keyspace, ttl, on_lost
        runtime = self._runtime = keyspace._cluster.runtime
        self._mutex, self._process = threading.Lock(), os.getpid()
        self._held_until = -math.inf  # never extended once it has passed
        self._was_taken = self._is_released = False
        self._error: QuorateError = NotDoneError("the cluster did not answer in time", "DEADLINE")
        self._ended = runtime.signal()
        self._taken_at = -math.inf
        keyspace._cluster.on_close.add(self.lose)
        self._decided = runtime.spawn(self._decide(value))

    def held_for(self) -> float:
        if self._process != os.getpid():  # a forked process does not inherit the lease
            return 0
        with self._mutex:
            return max(self._held_until - now(), 0)

    async def taken(self, deadline: float) -> None:
        """Raises ConditionFalseError if another client has the key. After any error, the lease is released."""
        try:
            if not await self._decided.wait_for(deadline - now()) or not self._was_taken:
                raise self._error
            self._runtime.spawn_for_caller(self._hold())
        except BaseException as error:
            await self.release()
            if not isinstance(error, QuorateError):
                await self._decided.wait_for(_CANCELLED_SECONDS)
            raise

    async def release(self, timeout: float | None = None) -> bool:
        """Returns whether it was held until now. If the key cannot be removed, it expires."""
        if self._process != os.getpid():
            return False
        with self._mutex:
            held_until, self._held_until = self._held_until, -math.inf
            was_held, removes = now() < held_until, self._was_taken and not self._is_released
            self._is_released = True
        self._ended.set()
        self._keyspace._cluster.on_close.discard(self.lose)
        try:
            # A key that is gone after its time may have expired since the release.
            return not (removes and await self._remove(timeout) and now() < held_until) and was_held
        except BaseException:
            await self._runtime.spawn(self._remove(timeout)).wait_for(_CANCELLED_SECONDS)
            raise

    def lose(self) -> None:
        """The key stays, since its holder may still be winding up."""
        with self._mutex:
            self._held_until = -math.inf
        self._ended.set()

    async def _decide(self, value: bytes) -> None:
        try:
            self._taken_at = await self._take(value)
            with self._mutex:
                if not (self._is_released or self._ended.is_set()):
                    self._was_taken, self._held_until = True, self._end_for(self._taken_at)
        except QuorateError as error:
            self._error = error
        if self.token and not self._was_taken and self._process == os.getpid():
            await self._remove()

    async def _hold(self) -> None:
        try:
            await self._renew(self._taken_at)
        finally:
            self._keyspace._cluster.on_close.discard(self.lose)
            self.lose()
        if not self._is_released and self._process == os.getpid():
            log.warning("the lock %r in keyspace %s is lost", self.key, self._keyspace.name)
            if self._on_lost is not None and inspect.isawaitable(returned := self._on_lost()):
                await returned

    async def _take(self, value: bytes) -> float:
        """Returns a time after which this client is known to have had the key."""
        sent, request_id, failures, abandoned = now(), None, 0, 0
        while not self.token:
            try:
                put = await self._keyspace.execute(op.put(self.key, value, ttl=self._ttl, if_absent=True), request_id)
                self.token = put.version or ""
            except UnknownOutcomeError as error:
                # A new put would mistake the key of the first for another client's.
                request_id, failures, abandoned = error.request_id, failures + 1, abandoned + self._is_released
                if not (error.can_retry and is_transient(error)) or abandoned > _ABANDONED_REPEATS_MAX:
                    raise
                await self._runtime.sleep(backoff(failures))
        # A late answer, or the remembered one to a repeat, may be of a key that has expired since.
        confirmations = 0
        while now() >= sent + self._ttl / 2 and not self._is_released:
            if confirmations == _CONFIRMATIONS_MAX:
                raise NotDoneError("the lock was free, but answers took more than half of its ttl", "DEADLINE")
            sent, confirmations = now(), confirmations + 1
            await self._keyspace.touch(self.key, self._ttl, if_version=self.token)
        return sent

    async def _renew(self, sent: float) -> None:
        pause, failures = sent + self._ttl / 3 - now(), 0
        while not await self._ended.wait_for(min(pause, self.held_for())) and (left := self.held_for()) > 0:
            sent = now()
            try:
                await self._keyspace.with_options(timeout=min(left, _RENEWAL_SECONDS_MAX)).touch(
                    self.key, self._ttl, if_version=self.token)
            except QuorateError as error:
                if error.reason in ("CONDITION_FALSE", "KEYSPACE_NOT_FOUND", "CLOSED"):
                    return
                # A touch of unknown outcome needs no repeat: whenever it lands, the key only lives longer.
                pause, failures = min(backoff(failures), self._ttl / 10), failures + 1
                continue
            with self._mutex:
                if now() < self._held_until:
                    self._held_until = self._end_for(sent)
            pause, failures = sent + self._ttl / 3 - now(), 0

    def _end_for(self, sent: float) -> float:
        return sent + self._ttl * (1 - _DRIFT)

    async def _remove(self, timeout: float | None = None) -> bool:
        """Returns whether the key was found gone or overwritten."""
        with contextlib.suppress(QuorateError):
            try:
                await self._keyspace.with_options(timeout=timeout).delete(self.key, if_version=self.token)
            except ConditionFalseError:
                return True
        return False
