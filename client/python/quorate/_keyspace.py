"""The data calls."""

import copy
from collections.abc import AsyncIterator, Callable, Iterable, Mapping
from typing import Any, Literal, TypeVar

from . import op
from ._batch import BYTES_MAX, OPERATIONS_MAX, IndependentBatch, checked, results_of_atomic, run_in_parts
from ._call import LARGE_BYTES, Call, Repeat, keyspace_info
from ._cluster import Cluster
from ._errors import NotDoneError, QuorateError, UnknownOutcomeError
from ._failure import Failure
from ._lock import Lock
from ._messages import number_of
from ._results import Entry, Page, Result, absence_of, result_of
from ._runtime import now, process_guard
from ._scan import Scan, range_of
from ._session import Session
from ._values import json_of, text_of, to_json
from ._watch import Watch
from .op import UNSET, Data, Operation, Seconds, Unset

T = TypeVar("T")
ReadMode = Literal["linearizable", "bounded", "session", "any"]
QuorumSize = Literal["one", "quorum", "all", "local", "each"] | int

_METHODS = {kind: f"KeyValue.{kind.title()}" for kind in ("get", "put", "delete", "increment", "touch")}


def to_timeout(timeout: Seconds) -> float:
    if not op.to_seconds(timeout, "timeout") > 0:
        raise ValueError(f"timeout must be above 0 s, not {timeout}")
    return op.to_seconds(timeout)


class Keyspace:
    """The calls on one keyspace. Times are in seconds. A failed call raises NotDoneError or UnknownOutcomeError.

    A write takes at most one condition, and raises ConditionFalseError unless it holds. None as `if_version` or
    `if_value` means that the key must be absent.
    """

    name: str = ""  # a mock with this class as its spec has it too

    def __init__(self, cluster: Cluster, name: str, timeout: float) -> None:
        if not isinstance(name, str) or not name:
            raise ValueError(f"a keyspace needs a name, not {name!r}")
        self.name = name
        self._cluster, self._timeout = cluster, timeout
        self._session: Session | None = None
        self._read_header: dict[str, int] = {}
        self._write_header: dict[str, int] = {}

    def __repr__(self) -> str:
        return f"<quorate.Keyspace {self.name!r} at {self._cluster}>"

    def with_options(self, *, timeout: Seconds | None = None, read: ReadMode | None = None,
                     staleness: Seconds | None = None, quorum: QuorumSize | None = None,
                     session: Session | None = None) -> "Keyspace":
        """Returns a copy whose calls use these options.

        `timeout` bounds a call with all its retries. `read` says which replicas may answer, and `staleness` bounds a
        "bounded" read. `quorum` raises the read and the write quorum of a quorum keyspace. With a `session`, reads see
        all that the session has written or read; it covers single operations only.
        """
        if session and not isinstance(session, Session):
            raise op.wrong_type("session", "a quorate.Session", session)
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

    async def get_text(self, key: Data) -> str | None:
        """Like `get`, but raises ValueError unless the value is UTF-8."""
        return text_of(key, await self.get(key))

    async def get_json(self, key: Data, default: Any = None) -> Any:
        """Returns the parsed value, or `default` if the key is absent. Raises ValueError unless it is JSON."""
        return json_of(key, await self.get(key), default)

    async def read(self, key: Data) -> Result:
        """Like `get`, but returns the value with its version, ttl, siblings, context and receipt."""
        return await self.execute(op.get(key))

    async def put(self, key: Data, value: Data, *, ttl: Seconds | None = None, if_absent: bool = False,
                  if_present: bool = False, if_version: str | None | Unset = UNSET,
                  if_value: Data | None | Unset = UNSET, context: bytes = b"") -> Result:
        """Stores the value. Without `ttl`, the keyspace's ttl applies. `context` is that of an earlier `read`."""
        return await self.execute(op.put(key, value, ttl=ttl, if_absent=if_absent, if_present=if_present,
                                         if_version=if_version, if_value=if_value, context=context))

    async def put_json(self, /, key: Data, value: Any, **options: Any) -> Result:
        """Stores the value as JSON. The options are those of `put`."""
        return await self.put(key, to_json(value), **options)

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
        return await self._execute(op.to_operations([operation])[0], lambda result: result, request_id)

    async def get_many(self, keys: Iterable[Data]) -> list[bytes | None]:
        """Returns the values in the order of the keys. Like the next two, it is a `batch` that is not atomic."""
        return [each.value for each in await self.batch(map(op.get, op.to_list("keys", keys)))]

    async def put_many(self, pairs: Mapping[Any, Data] | Iterable[tuple[Data, Data]], *,
                       ttl: Seconds | None = None) -> None:
        listed = op.to_pairs("pairs", pairs.items() if isinstance(pairs, Mapping) else pairs)
        await self._batch([op.put(key, value, ttl=ttl) for key, value in listed], lambda _: None)

    async def delete_many(self, keys: Iterable[Data]) -> int:
        """Returns how many existed."""
        return await self._batch(map(op.delete, op.to_list("keys", keys)),
                                 lambda results: sum(each.existed for each in results))

    async def delete_prefix(self, prefix: Data) -> int:
        """Deletes the keys page by page, and returns their number. Keys that are written meanwhile may stay."""
        self._refuse_session("delete_prefix")
        if not op.to_bytes("prefix", prefix):
            raise ValueError("prefix must not be empty, which would delete all keys")
        check_process = process_guard()
        info = await keyspace_info(self._cluster, self.name, self._timeout, fresh=True)
        scan = Scan(self._cluster, self.name, info.fresh_read, range_of(prefix=prefix) | {"keys_only": True})
        # With siblings, a delete at fewer owners would miss values that the scan has found.
        own, deleter = self._write_header.get("quorum", 0), copy.copy(self)
        if info.is_quorum and (own < info.fresh_read["quorum"] or own == number_of("QuorumSize", "quorum", "quorum")):
            deleter._write_header = info.fresh_read
        count, has_deleted = 0, False
        try:
            while not scan.has_ended:
                entries = await scan.read(OPERATIONS_MAX, self._timeout)
                check_process()
                count += await deleter.delete_many(each.key for each in entries)
                has_deleted |= bool(entries)
        except QuorateError as error:
            if isinstance(error, NotDoneError) and not has_deleted:
                raise
            raise UnknownOutcomeError(f"{error}; at least {count} keys are deleted, and it is safe to call "
                                      "delete_prefix again", error.reason) from None
        return count

    async def batch(self, operations: Iterable[Operation], *, atomic: bool = False,
                    request_id: str | None = None) -> list[Result]:
        """Runs operations of quorate.op, and returns a result for each. If only some fail, it raises BatchError.

        Beyond 1024 operations or 4 MiB it sends several requests, which share the timeout. With `atomic`, all or none
        are applied; they must then fit one request, and all keys need one {tag}.
        """
        return await self._batch(operations, list, atomic, request_id)

    async def _batch(self, operations: Iterable[Operation], convert: Callable[[list[Result]], T], atomic: bool = False,
                     request_id: str | None = None) -> T:
        self._refuse_session("a batch")
        listed = op.to_operations(operations)
        if not listed:
            return convert([])
        fits = len(listed) <= OPERATIONS_MAX and sum(each.size for each in listed) <= BYTES_MAX
        if not (fits or atomic or request_id):
            return convert(await run_in_parts(listed, self._timeout, self._send_part))
        call = self._batch_call(listed, self._timeout, request_id)
        options = self._write_header  # a batch has no read mode

        async def repeat(again: str) -> T:
            return await self._batch(listed, convert, atomic, again)

        async def attempt(header: dict[str, Any]) -> list[Result]:
            request = {"header": header | options, "atomic": True,
                       "operations": [{operation.kind: operation.fields} for operation in listed]}
            return results_of_atomic(listed, await call.node.call("KeyValue.Batch", request, call.seconds))

        if atomic:
            return convert(await call.run(attempt, repeat))
        return convert(checked(await IndependentBatch(call, listed, options).run(repeat, self._repeat_of)))

    async def scan(self, prefix: Data = b"", *, begin: Data = b"", end: Data = b"", limit: int | None = None,
                   reverse: bool = False, keys_only: bool = False, routing_key: Data = b"") -> AsyncIterator[Entry]:
        """Yields the keys with the prefix, from `begin` to before `end`, in order. Each page has its own timeout."""
        scan = self._scan(limit or 0, reverse, keys_only, prefix=prefix, begin=begin, end=end, routing_key=routing_key)
        while not scan.has_ended and (limit is None or limit > 0):
            for entry in (entries := await scan.read(limit or 0, self._timeout)):
                yield entry
            limit = limit and limit - len(entries)

    async def page(self, prefix: Data = b"", *, cursor: str | None = None, limit: int = 100, begin: Data = b"",
                   end: Data = b"", reverse: bool = False, keys_only: bool = False, routing_key: Data = b"") -> Page:
        """Returns up to `limit` entries of a `scan`. Its cursor continues a call with the same range, in any process.

        A cursor that is wrong raises NotDoneError with the reason INVALID_FIELD. The last page may be empty.
        """
        scan = self._scan(limit, reverse, keys_only, prefix=prefix, begin=begin, end=end, routing_key=routing_key)
        if not 0 < limit < 2**63:
            raise ValueError(f"limit must be at least 1, and fit 63 bits, not {limit}")
        if not isinstance(cursor, str | None):
            raise op.wrong_type("cursor", "str or None", cursor)
        scan.continue_at(cursor or "")
        entries: list[Entry] = []
        deadline = now() + self._timeout
        while not scan.has_ended and len(entries) < limit:
            entries += await scan.read(limit - len(entries), deadline - now())
        return Page(entries, None if scan.has_ended else scan.cursor)

    def watch(self, prefix: Data = b"", *, key: Data | None = None, begin: Data = b"", end: Data = b"",
              routing_key: Data = b"", from_now: bool = False, resume_token: bytes = b"", fail_on_gap: bool = False,
              keys_only: bool = False) -> Watch:
        """Follows a key, a prefix or a range: the current state unless `from_now`, then every change."""
        request = range_of(prefix=prefix, key=b"" if key is None else key, begin=begin, end=end,
                           routing_key=routing_key, resume_token=resume_token)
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
        return Lock(keyspace, op.to_bytes("name", name), op.to_seconds(ttl, "ttl"), op.to_bytes("value", value),
                    None if wait is None else max(op.to_seconds(wait, "wait"), 0), on_lost)

    def _refuse_session(self, what: str) -> None:
        if self._session is not None:
            raise ValueError(f"a session does not cover {what}; use the keyspace without it")

    def _scan(self, limit: int, reverse: bool, keys_only: bool, **bounds: Data) -> Scan:
        self._refuse_session("a scan")
        if not hasattr(limit, "__index__"):
            raise op.wrong_type("limit", "an int", limit)
        return Scan(self._cluster, self.name, self._read_header,
                    range_of(**bounds) | {"reverse": bool(reverse), "keys_only": bool(keys_only)})

    def _batch_call(self, operations: list[Operation], timeout: float, request_id: str | None) -> Call:
        return Call(self._cluster, timeout, self.name, writes=any(each.writes for each in operations),
                    request_id=request_id, ids=len(operations), size=sum(each.size for each in operations))

    def _repeat_of(self, operation: Operation) -> Repeat:
        return lambda again: self.execute(operation, again)

    async def _send_part(self, part: list[Operation], timeout: float) -> list[Result]:
        if not part:
            return []
        if part[0].size <= BYTES_MAX:
            call = self._batch_call(part, timeout, None)
            return await IndependentBatch(call, part, self._write_header).run(None, self._repeat_of)
        try:  # no batch can carry it
            return [await self.with_options(timeout=timeout).execute(part[0])]
        except QuorateError as error:
            return [Result(part[0].key, error=error)]

    async def _execute(self, operation: Operation, convert: Callable[[Result], T], request_id: str | None = None) -> T:
        if operation.kind not in _METHODS:
            raise ValueError("a check belongs in an atomic batch or a transaction")
        call = Call(self._cluster, self._timeout, self.name, writes=operation.writes, request_id=request_id,
                    size=operation.size)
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
                if not self._cluster.runtime.may_block():
                    call.node.shared_pipeline()  # without an open stream, gRPC starts a thread for each such call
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
