"""Locks. Their keys and their queue are those of the C++ library and of kvctl: docs/using/locks.md."""

import math
import re
import threading
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from . import op
from ._call import backoff, keyspace_info, request_id_text
from ._errors import (ConditionFalseError, LockLostError, LockTimeoutError, NotDoneError, QuorateError,
                      UnknownOutcomeError)
from ._lease import Lease, is_transient
from ._results import Result
from ._runtime import now, process_guard
from ._transaction import transact
from .op import Operation

if TYPE_CHECKING:
    from ._keyspace import Keyspace

_NAME_BYTES_MAX = 1024
_TTL_SECONDS_MIN, _TTL_SECONDS_MAX = 0.1, 86_400
# A dead waiter blocks others for this long, and a live one must keep its place across a leader change.
_PLACE_SECONDS_MIN, _PLACE_SECONDS_MAX = 2, 10
# Nodes may be at their limit of watches. A waiter that retried for ever would block a free lock.
_UNWATCHED_SECONDS_MAX = 2
_REQUEST_SECONDS_MIN = 1
_TAG = re.compile(rb"[^{]*\{([^}]+)\}")


class _Waiter:
    """Reads the queue, and tries the lock if nobody is ahead. Otherwise it joins the queue and watches the key that
    blocks it. The queue only decides who tries next, so its faults cost time or fairness, never mutual exclusion."""

    def __init__(self, lock: "Lock", wait: float | None) -> None:
        self._lock, self._cluster = lock, lock._keyspace._cluster
        self._deadline = math.inf if wait is None else now() + wait
        self._tries_once = wait == 0
        tag = _TAG.match(lock.key)
        self._routing_key = tag[1] if tag else lock.key
        self._prefix = b"{%s}~queue/%d/%s/" % (self._routing_key, len(lock.key), lock.key)
        self._place: Lease | None = None
        self._check_process = process_guard()

    async def run(self) -> Lease | None:
        lease = None
        try:
            lease = await self._wait(await self._has_queue())
            await self._leave()  # now, or a program that exits would leave a place that blocks others
            self._check_process()
            return lease
        except BaseException:
            await (self._leave() if lease is None else lease.release())
            raise

    async def _wait(self, has_queue: bool) -> Lease | None:
        failures = 0
        while True:
            try:
                blocker = await self._ahead() if has_queue else None
                if blocker is None and (lease := await self._try()):
                    return lease
                if now() < self._deadline:
                    await (self._join() if has_queue and not self._place else self._outwait(blocker))
                if now() >= self._deadline:
                    return None
            except QuorateError as error:
                if not is_transient(error) or now() >= self._deadline:
                    raise NotDoneError(f"the lock was not acquired: {error}", error.reason) from None
                failures += 1
                await self._cluster.runtime.sleep(backoff(failures))

    def _timeout(self) -> float:
        usual = self._lock._keyspace._timeout
        return usual if self._tries_once else min(usual, max(self._deadline - now(), _REQUEST_SECONDS_MIN))

    async def _has_queue(self) -> bool:
        """This is not retried beyond one timeout, since it is how a wrong address shows."""
        name = self._lock._keyspace.name
        info = await keyspace_info(self._cluster, name, self._timeout())
        if info.is_quorum:
            raise NotDoneError(f"locks need raft replication, and {name} has quorum", "NEEDS_RAFT")
        if info.is_cache:
            raise NotDoneError(f"{name} is a cache, which could evict the lock while it is held; use another keyspace",
                               "INVALID_FIELD")
        return info.routes_by_tag

    async def _ahead(self) -> bytes | None:
        """Returns the key of the waiter directly ahead. A newcomer reads the queue too, or it would jump it."""
        keyspace = self._lock._keyspace.with_options(timeout=self._timeout())
        queue = sorted([(entry.version, entry.key) async for entry in
                        keyspace.scan(self._prefix, routing_key=self._routing_key, keys_only=True)])
        if self._place and self._place.held_for() and (self._place.token, self._place.key) in queue:
            del queue[queue.index((self._place.token, self._place.key)):]
        elif self._place:
            lost = self._place.key
            await self._leave()
            queue = [entry for entry in queue if entry[1] != lost]
        return queue[-1][1] if queue else None

    async def _take(self, lease: Lease) -> Lease | None:
        try:
            await lease.taken(max(self._deadline, now() + self._timeout()))
        except ConditionFalseError:
            return None
        return lease

    async def _try(self) -> Lease | None:
        self._check_process()
        lock = self._lock
        return await self._take(Lease(lock._keyspace, lock.key, lock._value, lock._ttl, lock._on_lost))

    async def _join(self) -> None:
        self._check_process()
        key = self._prefix + request_id_text(self._cluster.new_request_id()).encode()
        ttl = min(max(self._lock._ttl, _PLACE_SECONDS_MIN), _PLACE_SECONDS_MAX)
        self._place = await self._take(Lease(self._lock._keyspace, key, b"", ttl))

    async def _leave(self) -> None:
        place, self._place = self._place, None
        if place:
            await place.release(_REQUEST_SECONDS_MIN)

    async def _outwait(self, blocker: bytes | None) -> None:
        """Returns when the key may be gone, the place is lost, the client has left the node, or the wait is over."""
        watch = self._lock._keyspace.watch(key=blocker or self._lock.key, keys_only=True)
        node, is_present, ends = self._cluster.current, False, min(self._deadline, now() + _UNWATCHED_SECONDS_MAX)
        try:
            while now() < ends and self._cluster.current is node and (self._place is None or self._place.held_for()):
                if event := await watch.next(min(ends - now(), _PLACE_SECONDS_MIN / 2)):
                    if event.kind in ("delete", "expire") or (event.kind == "ready" and not is_present):
                        return
                    is_present, ends = event.kind != "reset", self._deadline
        except NotDoneError:
            # This polls nodes that have no watches. The next read reports an error that lasts.
            await self._cluster.runtime.sleep(backoff(3))
        finally:
            watch.close()


class Lock:
    """One key with a ttl, which the library renews. Use it in a `with` block, which raises LockTimeoutError if the wait
    ends first, and LockLostError at its end if the lock was lost. It is not reentrant: each holder needs its own."""

    def __init__(self, keyspace: "Keyspace", name: bytes, ttl: float, value: bytes, wait: float | None,
                 on_lost: Callable[[], object] | None) -> None:
        if not 1 <= len(name) <= _NAME_BYTES_MAX:
            raise ValueError(f"a lock's name must have 1 to {_NAME_BYTES_MAX} bytes, not {len(name)}")
        if b"}" in name and not _TAG.match(name):
            raise ValueError('a lock\'s name may have a "}" only if it has a {tag}')
        if not _TTL_SECONDS_MIN <= ttl <= _TTL_SECONDS_MAX:
            raise ValueError(f"a lock's ttl must be {_TTL_SECONDS_MIN} s to {_TTL_SECONDS_MAX} s, not {ttl}")
        if on_lost is not None and not callable(on_lost):
            raise op.wrong_type("on_lost", "a function", on_lost)
        self.key, self._name = name, name.decode(errors="backslashreplace")
        self._keyspace, self._ttl, self._value, self._wait, self._on_lost = keyspace, ttl, value, wait, on_lost
        self._in_use = threading.Lock()
        self._lease: Lease | None = None

    def __repr__(self) -> str:
        return f"<quorate.Lock {self._name!r} in {self._keyspace.name}, {'held' if self.held else 'not held'}>"

    @property
    def held(self) -> bool:
        """It reads the clock, so it is right after a pause. Another pause may follow the check: see `commit`."""
        return self._lease is not None and self._lease.held_for() > 0

    @property
    def token(self) -> str:
        """The fencing token: the key's version, which is higher than every earlier holder's."""
        return self._acquired().token

    async def acquire(self) -> bool:
        """Returns False if others had the lock, or were queued for it, until the wait ended."""
        if not self._in_use.acquire(blocking=False):
            raise RuntimeError("this Lock is in use; get another from Keyspace.lock")
        try:
            self._lease = await _Waiter(self, self._wait).run()
        finally:
            if self._lease is None:
                self._in_use.release()
        return self._lease is not None

    async def release(self) -> bool:
        """Returns whether the lock was held until now. If the key cannot be removed, it expires."""
        lease, self._lease = self._lease, None
        if lease is None:
            return False
        self._in_use.release()
        return await lease.release()

    async def commit(self, operations: Iterable[Operation]) -> list[Result]:
        """Applies operations on any keys of the keyspace, all or none, and only if the key still has this token.

        No clock is involved. If the lock is lost, it raises ConditionFalseError with `operation` None.
        """
        lease = self._acquired()
        check = op.check(self.key, if_version=lease.token)
        return await self._commit(lease, [*op.to_operations(operations), check], None)

    async def _commit(self, lease: Lease, operations: list[Operation], request_id: str | None) -> list[Result]:
        keyspace, cluster = self._keyspace, self._keyspace._cluster
        try:
            return await transact(cluster, [(keyspace.name, each) for each in operations], keyspace._timeout,
                                  lambda results: results[:-1], request_id)
        except ConditionFalseError as error:
            if error.operation == len(operations) - 1:
                error.operation, error.args = None, (f"the lock {self._name} is lost, so nothing was applied",)
                lease.lose()
            raise
        except UnknownOutcomeError as error:
            if error.can_retry:
                again = error.request_id
                error._repeat = lambda: cluster.runtime.for_caller(self._commit(lease, operations, again))
            raise

    def _acquired(self) -> Lease:
        if self._lease is None:
            raise RuntimeError("the lock is not acquired")
        return self._lease

    async def __aenter__(self) -> "Lock":
        if not await self.acquire():
            raise LockTimeoutError(f"others had the lock {self._name} for {self._wait} s", "LOCK_TIMEOUT")
        return self

    async def __aexit__(self, kind: object, *exception: object) -> None:
        if self._lease is not None and not await self.release() and kind is None:
            raise LockLostError(f"the lock {self._name} was lost before the block ended", "LOCK_LOST")
