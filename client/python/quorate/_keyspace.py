"""The data calls."""

import copy
from collections.abc import AsyncIterator, Callable, Iterable
from typing import Any, Literal, TypeVar

from . import op
from ._batch import IndependentBatch, results_of_atomic
from ._call import LARGE_BYTES, Call
from ._cluster import Cluster
from ._failure import Failure
from ._lock import Lock
from ._messages import number_of
from ._results import Entry, Result, absence_of, result_of
from ._session import Session
from ._watch import Watch
from .op import UNSET, Data, Operation, Seconds, Unset

T = TypeVar("T")
ReadMode = Literal["linearizable", "bounded", "session", "any"]
QuorumSize = Literal["one", "quorum", "all"] | int

_FEATURE_LEVEL_OF_REVERSE = 15
_METHODS = {kind: f"KeyValue.{kind.title()}" for kind in ("get", "put", "delete", "increment", "touch")}


def to_timeout(timeout: Seconds) -> float:
    if not op.to_seconds(timeout) > 0:
        raise ValueError(f"timeout must be above 0 s, not {timeout}")
    return op.to_seconds(timeout)


def _range(**bounds: Data) -> dict[str, Any]:
    return {name: op.to_bytes(name, bound) for name, bound in bounds.items()}


class Keyspace:
    """The calls on one keyspace. Times are in seconds. A failed call raises NotDoneError or UnknownOutcomeError.

    A write takes at most one condition, and raises ConditionFalseError unless it holds. None as `if_version` or
    `if_value` means that the key must be absent.
    """

    def __init__(self, cluster: Cluster, name: str, timeout: float) -> None:
        if not isinstance(name, str) or not name:
            raise ValueError(f"a keyspace needs a name, not {name!r}")
        self.name = name
        self._cluster, self._timeout = cluster, timeout
        self._session: Session | None = None
        self._read_header: dict[str, int] = {}
        self._write_header: dict[str, int] = {}

    def with_options(self, *, timeout: Seconds | None = None, read: ReadMode | None = None,
                     staleness: Seconds | None = None, quorum: QuorumSize | None = None,
                     session: Session | None = None) -> "Keyspace":
        """Returns a copy whose calls use these options.

        `timeout` bounds a call with all its retries. `read` says which replicas may answer, and `staleness` bounds a
        "bounded" read. `quorum` raises the read and the write quorum of a quorum keyspace. With a `session`, reads see
        all that the session has written or read; it covers single operations only.
        """
        other = copy.copy(self)
        other._timeout = self._timeout if timeout is None else to_timeout(timeout)
        other._session = session or self._session
        if quorum is not None:
            other._write_header = {"quorum": number_of("QuorumSize", "quorum", quorum)}
        other._read_header = self._read_header | other._write_header
        if read is not None:
            other._read_header["read_mode"] = number_of("ReadMode", "read", read)
            if read != "bounded":
                other._read_header.pop("staleness_bound_ms", None)
        if staleness is not None:
            other._read_header["staleness_bound_ms"] = op.to_ms("staleness", staleness)
            other._read_header["read_mode"] = number_of("ReadMode", "read", read or "bounded")
        if other._session is not None:
            other._read_header.setdefault("read_mode", number_of("ReadMode", "read", "session"))
        return other

    async def get(self, key: Data) -> bytes | None:
        """Returns the value, or None if the key is absent."""
        return await self._execute(op.get(key), lambda result: result.value)

    async def read(self, key: Data) -> Result:
        """Like `get`, but returns the value with its version, ttl, siblings, context and receipt."""
        return await self.execute(op.get(key))

    async def put(self, key: Data, value: Data, *, ttl: Seconds | None = None, if_absent: bool = False,
                  if_present: bool = False, if_version: str | None | Unset = UNSET,
                  if_value: Data | None | Unset = UNSET, context: bytes = b"") -> Result:
        """Stores the value. Without `ttl`, the keyspace's ttl applies. `context` is that of an earlier `read`."""
        return await self.execute(op.put(key, value, ttl=ttl, if_absent=if_absent, if_present=if_present,
                                         if_version=if_version, if_value=if_value, context=context))

    async def delete(self, key: Data, *, if_present: bool = False, if_version: str | None | Unset = UNSET,
                     if_value: Data | None | Unset = UNSET, context: bytes = b"") -> bool:
        """Returns whether the key existed."""
        operation = op.delete(key, if_present=if_present, if_version=if_version, if_value=if_value, context=context)
        return await self._execute(operation, lambda result: result.existed)

    async def increment(self, key: Data, delta: int = 1, *, ttl: Seconds | None = None) -> int:
        """Returns the sum. An absent key counts as 0, and only then does `ttl` apply."""
        return await self._execute(op.increment(key, delta, ttl=ttl), lambda result: result.number)

    async def touch(self, key: Data, ttl: Seconds | None = None, *, if_version: str | None | Unset = UNSET,
                    if_value: Data | None | Unset = UNSET) -> bool:
        """Sets the key's ttl, and keeps its value and version. Returns whether the key exists."""
        operation = op.touch(key, ttl, if_version=if_version, if_value=if_value)
        return await self._execute(operation, lambda result: result.existed)

    async def execute(self, operation: Operation, request_id: str | None = None) -> Result:
        """Runs one operation of quorate.op. `request_id` repeats the same operation after an unknown outcome."""
        return await self._execute(operation, lambda result: result, request_id)

    async def batch(self, operations: Iterable[Operation], *, atomic: bool = False,
                    request_id: str | None = None) -> list[Result]:
        """Runs up to 1024 operations of quorate.op in one request, and returns a result for each.

        If only some fail, it raises BatchError. With `atomic`, all or none are applied, and all keys need one {tag}.
        """
        self._refuse_session("a batch")
        listed = list(operations)
        if not listed:
            return []
        writes = any(operation.writes for operation in listed)
        call = Call(self._cluster, self._timeout, self.name, writes=writes, request_id=request_id, ids=len(listed),
                    size=sum(each.size for each in listed), feature_level=max(each.feature_level for each in listed))
        options = self._write_header  # a batch has no read mode

        async def repeat(again: str) -> list[Result]:
            return await self.batch(listed, atomic=atomic, request_id=again)

        async def attempt(header: dict[str, Any]) -> list[Result]:
            request = {"header": header | options, "atomic": True,
                       "operations": [{operation.kind: operation.fields} for operation in listed]}
            return results_of_atomic(listed, await call.node.call("KeyValue.Batch", request, call.seconds))

        if atomic:
            return await call.run(attempt, repeat)
        return await IndependentBatch(call, listed, options).run(
            repeat, lambda operation: lambda again: self.execute(operation, again))

    async def scan(self, prefix: Data = b"", *, begin: Data = b"", end: Data = b"", limit: int | None = None,
                   reverse: bool = False, keys_only: bool = False, routing_key: Data = b"") -> AsyncIterator[Entry]:
        """Yields the keys with a prefix, or from `begin` to before `end`, in order. Each page has its own timeout."""
        self._refuse_session("a scan")
        request = _range(prefix=prefix, begin=begin, end=end, routing_key=routing_key)
        request.update(reverse=reverse, keys_only=keys_only, single_page=True)
        while limit is None or limit > 0:
            call = Call(self._cluster, self._timeout, self.name,
                        feature_level=_FEATURE_LEVEL_OF_REVERSE if reverse else 0)
            request["limit"] = limit or 0
            page = await call.run(lambda header: call.node.call(
                "KeyValue.Scan", {"header": header | self._read_header, **request}, call.seconds))
            for entry in page.entries:
                yield Entry(entry.key, entry.value, entry.version.hex(), entry.ttl_ms / 1000 or None,
                            tuple(entry.siblings))
            if not page.next_page_token:
                return
            request["page_token"] = page.next_page_token
            limit = limit and limit - len(page.entries)

    def watch(self, prefix: Data = b"", *, key: Data | None = None, begin: Data = b"", end: Data = b"",
              routing_key: Data = b"", from_now: bool = False, resume_token: bytes = b"", fail_on_gap: bool = False,
              keys_only: bool = False) -> Watch:
        """Follows a key, a prefix or a range: the current state unless `from_now`, then every change."""
        request = _range(prefix=prefix, key=b"" if key is None else key, begin=begin, end=end, routing_key=routing_key,
                         resume_token=resume_token)
        if key is not None and not request["key"]:
            raise ValueError("key must not be empty")
        request.update(from_now=bool(from_now), fail_on_gap=bool(fail_on_gap), keys_only=bool(keys_only))
        return Watch(self._cluster, self.name, request, self._timeout)

    def lock(self, name: Data, ttl: Seconds = 10, *, wait: Seconds | None = None, value: Data = b"",
             on_lost: Callable[[], object] | None = None) -> Lock:
        """Returns a lock that is not yet acquired. Waiters get it in arrival order.

        It outlasts a dead holder by `ttl`. `wait` bounds the wait for it: None waits for ever, and 0 tries once.
        `value` identifies the holder to others. `on_lost` is called in the background if the lock is lost.
        """
        self._refuse_session("a lock")
        keyspace = Keyspace(self._cluster, self.name, self._timeout).with_options(read="linearizable")
        return Lock(keyspace, op.to_bytes("name", name), op.to_seconds(ttl), op.to_bytes("value", value),
                    None if wait is None else max(op.to_seconds(wait), 0), on_lost)

    def _refuse_session(self, what: str) -> None:
        if self._session is not None:
            raise ValueError(f"a session does not cover {what}; use the keyspace without it")

    async def _execute(self, operation: Operation, convert: Callable[[Result], T], request_id: str | None = None) -> T:
        if operation.kind not in _METHODS:
            raise ValueError("a check belongs in an atomic batch or a transaction")
        call = Call(self._cluster, self._timeout, self.name, writes=operation.writes, request_id=request_id,
                    size=operation.size, feature_level=operation.feature_level)
        call.is_urgent = operation.kind in ("touch", "delete")
        open_calls = self._cluster.open_calls
        open_calls.add(call)
        try:
            return convert(await call.run(lambda header: self._attempt(call, operation, header),
                                          lambda again: self._execute(operation, convert, again)))
        finally:
            open_calls.discard(call)

    async def _attempt(self, call: Call, operation: Operation, header: dict[str, Any]) -> Result:
        header.update(self._write_header if call.writes else self._read_header)
        if (session := self._session) is not None:
            header["session_token"] = session._token()
        request = {"header": header, **operation.fields}
        try:
            # Alone, an operation is faster as a call of its own.
            if len(self._cluster.open_calls) > 1 and operation.size <= LARGE_BYTES:
                response = await call.node.shared_pipeline().send(operation.kind, request, call.seconds, call.deadline)
            else:
                response = await call.node.call(_METHODS[operation.kind], request, call.seconds)
        except Failure as failure:
            if session is not None and failure.detail is not None:
                session._add(failure.detail.session_token)
            if failure.reason != "KEY_NOT_FOUND":
                raise
            return absence_of(operation, failure.detail)
        if session is not None:
            session._add(response.header.session_token)
        return result_of(operation, response, response.header)
