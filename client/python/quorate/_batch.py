"""Several operations in one request."""

import dataclasses
import re
from collections.abc import Awaitable, Callable
from typing import Any

from ._call import Call, Repeat
from ._errors import BatchError, NotDoneError, QuorateError
from ._failure import UNAVAILABLE, Failure
from ._results import Result, absence_of, receipt_of, result_of
from ._runtime import now, process_guard
from .op import Operation

OPERATIONS_MAX, BYTES_MAX = 1024, 4 << 20
# These failures are final, so a later operation on the key overtakes nothing.
_OF_CONTENTS = ("CONDITION_FALSE", "NOT_A_NUMBER", "NUMBER_OVERFLOW")


def _cause_of(errors: list[QuorateError]) -> QuorateError:
    return next((each for each in errors if each.reason != "BATCH_NOT_APPLIED"), errors[0])


def checked(results: list[Result]) -> list[Result]:
    if errors := [result.error for result in results if result.error is not None]:
        cause = _cause_of(errors)
        failed = BatchError(f"{len(errors)} of {len(results)} operations failed, the first with: {cause}", cause.reason)
        failed.results = results
        raise failed
    return results


def _parts_of(operations: list[Operation]) -> list[list[Operation]]:
    parts: list[list[Operation]] = []
    size = 0
    for operation in operations:
        size += operation.size
        if not parts or len(parts[-1]) == OPERATIONS_MAX or size > BYTES_MAX:
            parts.append([])
            size = operation.size
        parts[-1].append(operation)
    return parts


def _blame_one(answers: list[Result], places: list[int], skipped: NotDoneError) -> bool:
    """A node refuses a whole part for one invalid operation, which it counts within the part. Returns whether so."""
    if not (answers and all(isinstance(each.error, NotDoneError) for each in answers)):
        return False
    if not (match := re.match(r"operations\[(\d+)", getattr(answers[0].error, "field", ""))):
        return False
    for index, answer in enumerate(answers):
        if index == int(match[1]) and isinstance(error := answer.error, NotDoneError):
            name = f"operations[{places[index]}"
            error.args, error.field = (str(error).replace(match[0], name),), error.field.replace(match[0], name)
        else:
            answer.error = skipped
    return True


async def run_in_parts(operations: list[Operation], timeout: float,
                       send: Callable[[list[Operation], float], Awaitable[list[Result]]]) -> list[Result]:
    """Sends one part after the other, and nothing more for a key that has failed."""
    results: list[Result] = []
    failed: set[bytes] = set()
    skipped = unsent = NotDoneError("another operation of the batch failed", "BATCH_NOT_APPLIED")
    deadline, check_process = now() + timeout, process_guard()
    for part in _parts_of(operations):
        check_process()
        if (left := deadline - now()) <= 0:
            unsent = NotDoneError("the timeout passed before it was sent", "DEADLINE")
            break
        places = [place for place, each in enumerate(part, len(results)) if each.key not in failed]
        answered = await send([operations[place] for place in places], left)
        answers, is_invalid = iter(answered), _blame_one(answered, places, skipped)
        added = [Result(each.key, error=skipped) if each.key in failed else next(answers) for each in part]
        failed.update(each.key for each in added if each.error and each.error.reason not in _OF_CONTENTS)
        results += added
        if is_invalid:
            break
    results += [Result(each.key, error=unsent) for each in operations[len(results):]]
    if all(isinstance(each.error, NotDoneError) and each.error.reason not in _OF_CONTENTS for each in results):
        raise _cause_of([each.error for each in results if each.error])
    return checked(results)


def results_of_atomic(operations: list[Operation], response: Any) -> list[Result]:
    """Raises the Failure of the operation at fault, unless all were applied."""
    results, receipt = [], receipt_of(response.header.receipt)
    for index, (operation, answer) in enumerate(zip(operations, response.results, strict=True)):
        failure = Failure.of_answer(answer) if answer.code else None
        if failure is None:
            results.append(result_of(operation, answer, answer, receipt))
        elif failure.reason == "KEY_NOT_FOUND" and operation.kind == "get":
            results.append(Result(operation.key, receipt=receipt))
        elif failure.reason != "BATCH_NOT_APPLIED":
            answer.error.operation = index
            raise failure
    if len(results) < len(operations):
        raise next(Failure.of_answer(answer) for answer in response.results if answer.code)
    return results


@dataclasses.dataclass(eq=False)
class _Item:
    index: int
    operation: Operation
    may_be_applied: bool
    result: Result | None = None
    failure: Failure | None = None

    @property
    def needs_new_id(self) -> bool:
        """A node calls an old id unknown, since it cannot know that no earlier attempt was applied."""
        return self.failure is not None and self.failure.reason == "REQUEST_ID_EXPIRED" and not self.may_be_applied


class IndependentBatch:
    """A batch that is not atomic. It retries the operations that have no outcome yet, each under its own id."""

    def __init__(self, call: Call, operations: list[Operation], header: dict[str, Any]) -> None:
        self._call, self._header = call, header
        self._items = [_Item(index, operation, call.may_be_applied and operation.writes)
                       for index, operation in enumerate(operations)]
        self._open = self._items

    async def run(self, repeat_all: Repeat | None, repeat_one: Callable[[Operation], Repeat]) -> list[Result]:
        """With `repeat_all`, it raises an error that all operations share. Other errors are in the results."""
        try:
            await self._call.run(self._attempt, repeat_all)
        except QuorateError as error:
            if repeat_all and (len(self._open) == len(self._items) or (
                    isinstance(error, NotDoneError) and not any(i.result or i.may_be_applied for i in self._items))):
                raise
            for item in self._open:
                item.failure = self._call.failure
        return [item.result or Result(item.operation.key, error=self._call.error_for(
            item.failure, item.may_be_applied, self._id_of(item), repeat_one(item.operation))) for item in self._items]

    def _id_of(self, item: _Item) -> dict[str, Any] | None:
        first = self._call.request_id
        return first and {**first, "sequence": first["sequence"] + item.index}

    async def _attempt(self, header: dict[str, Any]) -> None:
        while self._open:
            operations = [{item.operation.kind: item.operation.fields,
                           "sequence": (self._id_of(item) or {}).get("sequence", 0) if item.operation.writes else 0}
                          for item in self._open]
            try:
                response = await self._call.node.call(
                    "KeyValue.Batch", {"header": header | self._header, "operations": operations}, self._call.seconds)
            except Failure as failure:
                for item in self._open:
                    item.may_be_applied |= item.operation.writes and failure.may_be_applied
                if self._call.is_repeatable and failure.is_transient:
                    self._end_overtaken_gets()
                raise
            for item, answer in zip(self._open, response.results, strict=True):
                self._take(item, answer)
            self._raise_what_is_left()

    def _take(self, item: _Item, answer: Any) -> None:
        if not answer.code:
            item.result = result_of(item.operation, answer, answer)
            return
        item.failure = Failure.of_answer(answer)
        if item.failure.reason == "KEY_NOT_FOUND":
            item.result = absence_of(item.operation, answer.error)
        item.may_be_applied |= item.operation.writes and item.failure.may_be_applied and not item.needs_new_id
        self._call.may_be_applied |= item.may_be_applied and self._call.is_repeatable

    def _raise_what_is_left(self) -> None:
        """Returns only if nothing is left, or less than was sent and nothing that needs a pause."""
        sent, left = len(self._open), []
        unsure = set()  # a later operation must not overtake a write that cannot be repeated
        for item in self._open:
            if item.result is None and item.failure is not None:
                if item.may_be_applied and not self._call.is_repeatable:
                    unsure.add(item.operation.key)
                elif item.operation.key not in unsure and (
                        item.failure.is_transient or item.needs_new_id or item.failure.reason == "ANSWER_TOO_LARGE"):
                    left.append(item)
        self._open = left
        self._end_overtaken_gets()
        failures = [item.failure for item in self._open if item.failure is not None]
        expired = [each for each in failures if each.reason == "REQUEST_ID_EXPIRED"]
        if expired and not self._call.may_be_applied:  # otherwise it would end all items, so the others go first
            raise expired[0]
        for failure in failures:
            if failure.is_transient:
                raise failure
        if failures and len(left) == sent:
            raise (expired or failures)[0]

    def _end_overtaken_gets(self) -> None:
        written = set()
        for item in reversed(self._items):
            if item.may_be_applied or (item.result is not None and item.operation.writes):
                written.add(item.operation.key)
            elif item.operation.kind == "get" and item.operation.key in written and item in self._open:
                item.failure = Failure(UNAVAILABLE, "the get has no answer, and a retry might read what a later "
                                       "operation of the batch wrote")
                self._open = [each for each in self._open if each is not item]
