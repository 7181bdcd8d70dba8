"""Transactions: a list of steps, or a function that runs until its reads are valid."""

import re
from collections.abc import Awaitable, Callable
from typing import Any, Protocol, TypeVar

from . import op
from ._batch import results_of_atomic
from ._call import Call, is_worth_trying
from ._cluster import Cluster
from ._errors import ConditionFalseError, NotDoneError, QuorateError
from ._nearest import jitter
from ._results import Result
from ._runtime import now, process_guard
from ._values import json_of, text_of, to_json
from .op import UNSET, Data, Operation, Seconds, Unset

T = TypeVar("T")

# The pause does not grow beyond this, or the clients that lost most would try least.
_RERUN_PAUSE_SECONDS_MAX = 0.016
_NUMBER = re.compile(rb"0|-?[1-9]\d{0,18}")
_INT64 = range(-2**63, 2**63)


class Named(Protocol):
    @property
    def name(self) -> str: ...
    def _refuse_session(self, what: str) -> None: ...


Step = tuple[str, Operation]
Read = Callable[[str, bytes, float], Awaitable[Result]]


def name_of(keyspace: str | Named) -> str:
    if isinstance(keyspace, str):
        return keyspace
    if not hasattr(keyspace, "_refuse_session"):
        raise op.wrong_type("keyspace", "a name or a Keyspace", keyspace)
    keyspace._refuse_session("a transaction")
    return keyspace.name


async def transact(cluster: Cluster, steps: list[Step], timeout: float, convert: Callable[[list[Result]], T],
                   request_id: str | None = None, retry_timeout: float | None = None) -> T:
    if not steps:
        return convert([])
    operations = [operation for _, operation in steps]
    call = Call(cluster, timeout, steps[0][0], writes=any(operation.writes for operation in operations),
                request_id=request_id, size=sum(operation.size for operation in operations))
    fields = [{operation.kind: operation.fields, "keyspace": keyspace} for keyspace, operation in steps]

    async def attempt(header: dict[str, Any]) -> list[Result]:
        response = await call.node.call("KeyValue.Transact", {"header": header, "operations": fields}, call.seconds)
        return results_of_atomic(operations, response)

    return convert(await call.run(
        attempt, lambda again: transact(cluster, steps, retry_timeout or timeout, convert, again)))


def _ttl_of(write: Operation) -> float | None:
    return write.fields["ttl_ms"] / 1000 or op.NEVER if "ttl_ms" in write.fields else None


class Transaction:
    """What a transaction's function reads and writes through. A keyspace is a name or a Keyspace.

    Writes are kept here until the function returns. Reads take no locks, so one run may see values that never existed
    together. The function then runs again, whatever it returned or raised.
    """

    def __init__(self, read: Read, deadline: float) -> None:
        self._read, self._deadline = read, deadline
        self._reads: dict[tuple[str, bytes], Result] = {}
        self._writes: dict[tuple[str, bytes], Operation] = {}
        self._checks: list[Step] = []
        self._failed_read: QuorateError | None = None
        self._has_ended = False

    async def get(self, keyspace: str | Named, key: Data) -> bytes | None:
        """Returns what this run has written to the key, or else its value, the same each time."""
        where = self._where(keyspace, key)
        if where not in self._reads and where not in self._writes:
            try:
                # Of two concurrent reads of one key, both return the one that is checked.
                self._reads.setdefault(where, await self._read(*where, self._deadline - now()))
            except QuorateError as error:
                self._failed_read = error
                raise
        write = self._writes.get(where)
        if write is None or write.kind == "touch":
            return self._reads[where].value
        if write.kind == "increment":
            return op.to_bytes("value", int(self._reads[where].value or 0) + write.fields["delta"])
        return write.fields.get("value")

    async def get_text(self, keyspace: str | Named, key: Data) -> str | None:
        return text_of(key, await self.get(keyspace, key))

    async def get_json(self, keyspace: str | Named, key: Data, default: Any = None) -> Any:
        return json_of(key, await self.get(keyspace, key), default)

    def put(self, keyspace: str | Named, key: Data, value: Data, *, ttl: Seconds | None = None) -> None:
        self._writes[self._where(keyspace, key)] = op.put(key, value, ttl=ttl)

    def put_json(self, keyspace: str | Named, key: Data, value: Any, *, ttl: Seconds | None = None) -> None:
        self.put(keyspace, key, to_json(value), ttl=ttl)

    def delete(self, keyspace: str | Named, key: Data) -> None:
        self._writes[self._where(keyspace, key)] = op.delete(key)

    async def increment(self, keyspace: str | Named, key: Data, delta: int = 1, *, ttl: Seconds | None = None) -> int:
        """Reads the key, and returns the sum. An absent key counts as 0, and only then does `ttl` apply."""
        operation = op.increment(key, delta, ttl=ttl)
        value = await self.get(keyspace, key)
        if value is not None and not (_NUMBER.fullmatch(value) and int(value) in _INT64):
            raise NotDoneError(f"the value of {key!r} is not a number", "NOT_A_NUMBER")
        where, total = self._where(keyspace, key), int(value or 0) + delta
        # A commit writes each key once, and only an increment keeps the stored ttl.
        if (earlier := self._writes.get(where)) is not None:
            ttl = ttl if value is None else _ttl_of(earlier)
            delta += earlier.fields.get("delta", 0)
        if total not in _INT64:
            raise NotDoneError(f"the sum for {key!r} does not fit a signed 64-bit integer", "NUMBER_OVERFLOW")
        if int(delta) not in _INT64:  # no single delta leads to the sum
            operation = op.put(key, total, ttl=self._reads[where].ttl or op.NEVER)
        elif earlier is not None:
            operation = (op.increment(key, delta, ttl=ttl) if earlier.kind == "increment" else
                         op.put(key, total, ttl=ttl))
        self._writes[where] = operation
        return total

    async def touch(self, keyspace: str | Named, key: Data, ttl: Seconds) -> bool:
        """Reads the key, and sets its ttl. Returns whether it exists."""
        operation = op.touch(key, op.to_seconds(ttl, "ttl"))
        if (value := await self.get(keyspace, key)) is not None:
            where = self._where(keyspace, key)
            is_alone = self._writes.get(where, operation).kind == "touch"
            self._writes[where] = operation if is_alone else op.put(key, value, ttl=ttl)
        return value is not None

    def check(self, keyspace: str | Named, key: Data, *, if_absent: bool = False, if_present: bool = False,
              if_version: str | None | Unset = UNSET, if_value: Data | None | Unset = UNSET) -> None:
        """Ends the transaction with ConditionFalseError unless the condition holds before its writes."""
        check = op.check(key, if_absent=if_absent, if_present=if_present, if_version=if_version, if_value=if_value)
        self._checks.append((self._where(keyspace, key)[0], check))

    def _where(self, keyspace: str | Named, key: Data) -> tuple[str, bytes]:
        if self._has_ended:
            raise RuntimeError("the transaction's function has returned, so this call would have no effect")
        return name_of(keyspace), op.to_bytes("key", key)

    def _steps(self, writes: dict[tuple[str, bytes], Operation]) -> list[Step]:
        """Each read becomes a condition, on the key's write if there is one. Writes go first, which is cheaper."""
        steps, checks = dict(writes), []
        for where, read in self._reads.items():
            step = op.check(where[1], if_version=read.version)
            write = steps.get(where)
            if write is not None and write.kind == "increment":  # it takes no condition
                checks.append((where[0], step))
                continue
            if write is not None and (write.kind == "put" or read.existed):
                step = Operation(write.kind, write.key, write.fields | step.fields, write.size)
            steps[where] = step
        return [(keyspace, operation) for (keyspace, _), operation in steps.items()] + checks


async def run_until_valid(cluster: Cluster, read: Read, function: Callable[[Transaction], Awaitable[T]],
                          timeout: float) -> T:
    deadline, runs, check_process = now() + timeout, 0, process_guard()

    async def guarded(transaction: Transaction) -> T:
        returned = await function(transaction)
        check_process()
        return returned

    while True:
        runs += 1
        if results := await _run_once(cluster, Transaction(read, deadline), guarded, timeout):
            return results[0]
        pause = jitter.uniform(0, min(runs / 1000, _RERUN_PAUSE_SECONDS_MAX))
        if not is_worth_trying(pause, deadline, timeout):
            raise NotDoneError(f"other writes changed what the transaction had read in each of its {runs} runs",
                               "CONFLICT")
        await cluster.runtime.sleep(pause)


async def _run_once(cluster: Cluster, transaction: Transaction, function: Callable[[Transaction], Awaitable[T]],
                    timeout: float) -> list[T]:
    """Returns the function's result, or nothing if a key that it read has changed."""
    steps: list[Step] | None = None
    try:
        try:
            returned = await function(transaction)
        finally:
            transaction._has_ended = True
        if transaction._failed_read is not None:
            raise transaction._failed_read
        steps = transaction._steps(transaction._writes)
        return [await transact(cluster, steps + transaction._checks, transaction._deadline - now(),
                               lambda _: returned, retry_timeout=timeout)]
    except Exception as error:
        if steps is not None and isinstance(error, QuorateError):
            if not isinstance(error, NotDoneError):
                raise
            if error.operation is not None and error.operation < len(steps):
                return []
            if error.reason not in ("CONDITION_FALSE", "INVALID_FIELD", "KEYSPACE_NOT_FOUND"):
                raise
        # The function may have given up, or asked for the impossible, because of values that never existed together.
        try:
            await transact(cluster, transaction._steps({}), transaction._deadline - now(), len)
        except ConditionFalseError:
            return []
        raise
