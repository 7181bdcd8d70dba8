"""Transactions: a list of steps, or a function that runs until its reads are valid."""

from collections.abc import Awaitable, Callable
from typing import Any, Protocol, TypeVar

from . import op
from ._batch import results_of_atomic
from ._call import Call, is_worth_trying
from ._cluster import Cluster, jitter
from ._errors import ConditionFalseError, NotDoneError, QuorateError
from ._results import Result
from ._runtime import now
from .op import UNSET, Data, Operation, Seconds, Unset

T = TypeVar("T")

# The pause does not grow beyond this, or the clients that lost most would try least.
_RERUN_PAUSE_SECONDS_MAX = 0.016


class Named(Protocol):
    @property
    def name(self) -> str: ...
    def _refuse_session(self, what: str) -> None: ...


Step = tuple[str, Operation]
Read = Callable[[str, bytes, float], Awaitable[Result]]


def name_of(keyspace: str | Named) -> str:
    if isinstance(keyspace, str):
        return keyspace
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

    async def get(self, keyspace: str | Named, key: Data) -> bytes | None:
        """Returns what this run has written to the key, or else its value, the same each time."""
        where = (name_of(keyspace), op.to_bytes("key", key))
        if where in self._writes:
            return self._writes[where].fields.get("value")
        if where not in self._reads:
            try:
                # Of two concurrent reads of one key, both return the one that is checked.
                self._reads.setdefault(where, await self._read(*where, self._deadline - now()))
            except QuorateError as error:
                self._failed_read = error
                raise
        return self._reads[where].value

    def put(self, keyspace: str | Named, key: Data, value: Data, *, ttl: Seconds | None = None) -> None:
        operation = op.put(key, value, ttl=ttl)
        self._writes[name_of(keyspace), operation.key] = operation

    def delete(self, keyspace: str | Named, key: Data) -> None:
        operation = op.delete(key)
        self._writes[name_of(keyspace), operation.key] = operation

    def check(self, keyspace: str | Named, key: Data, *, if_absent: bool = False, if_present: bool = False,
              if_version: str | None | Unset = UNSET, if_value: Data | None | Unset = UNSET) -> None:
        """Ends the transaction with ConditionFalseError unless the condition holds before its writes."""
        self._checks.append((name_of(keyspace), op.check(key, if_absent=if_absent, if_present=if_present,
                                                         if_version=if_version, if_value=if_value)))

    def _steps(self, writes: dict[tuple[str, bytes], Operation]) -> list[Step]:
        """Each read becomes a condition, on the key's write if there is one. Writes go first, which is cheaper."""
        steps = dict(writes)
        for where, read in self._reads.items():
            step = op.check(where[1], if_version=read.version)
            write = steps.get(where)
            if write is not None and (write.kind == "put" or read.existed):
                step = Operation(write.kind, write.key, write.fields | step.fields, write.size, write.feature_level)
            steps[where] = step
        return [(keyspace, operation) for (keyspace, _), operation in steps.items()]


async def run_until_valid(cluster: Cluster, read: Read, function: Callable[[Transaction], Awaitable[T]],
                          timeout: float) -> T:
    deadline, runs = now() + timeout, 0
    while True:
        runs += 1
        if results := await _run_once(cluster, Transaction(read, deadline), function, timeout):
            return results[0]
        pause = jitter.uniform(0, min(runs / 1000, _RERUN_PAUSE_SECONDS_MAX))
        if not is_worth_trying(pause, deadline):
            raise NotDoneError(f"other writes changed what the transaction had read in each of its {runs} runs",
                               "CONFLICT")
        await cluster.runtime.sleep(pause)


async def _run_once(cluster: Cluster, transaction: Transaction, function: Callable[[Transaction], Awaitable[T]],
                    timeout: float) -> list[T]:
    """Returns the function's result, or nothing if a key that it read has changed."""
    steps: list[Step] | None = None
    try:
        returned = await function(transaction)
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
