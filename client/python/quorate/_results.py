"""What a call returns. A version is 32 hexadecimal digits; of one key, a later version compares higher."""

import dataclasses
from typing import Any

from ._errors import QuorateError
from ._messages import words
from ._values import json_of, text_of
from .op import Operation


@dataclasses.dataclass(slots=True)
class Receipt:
    """How a request was served. proto/kv/v1/receipt.proto explains the fields."""

    served_by: str  # such as "leader_lease"
    node_id: int
    linearizable: bool
    age_max: float | None  # in seconds
    owners: list[int]
    stand_ins: list[int]
    restamped: bool
    group_id: int
    era: int
    applied_index: int
    region: str | None = None  # with a "local" quorum, the only one whose owners were counted


class _HasValue:
    __slots__ = ()

    def text(self: Any) -> str | None:
        """Returns the value as text, or None if there is none."""
        return text_of(self.key, self.value)

    def json(self: Any) -> Any:
        """Returns the value's parsed JSON, or None if there is none."""
        return json_of(self.key, self.value)


@dataclasses.dataclass(slots=True)
class Result(_HasValue):
    """The result of one operation."""

    key: bytes
    version: str | None = None  # None: the key is absent
    value: bytes | None = None  # of a get; None: the key is absent
    existed: bool = False  # a get, a delete or a touch found the key
    number: int = 0  # the sum of an increment
    ttl: float | None = None  # the seconds that a get's key has left; None: it never expires
    siblings: tuple[bytes, ...] = ()  # values that were written concurrently with `value`
    context: bytes = b""  # quorum keyspaces: pass it to the write that replaces these values
    receipt: Receipt | None = None
    error: QuorateError | None = None  # only in BatchError.results


@dataclasses.dataclass(slots=True)
class Entry(_HasValue):
    """One key of a scan."""

    key: bytes
    value: bytes  # empty with keys_only
    version: str
    ttl: float | None
    siblings: tuple[bytes, ...]


@dataclasses.dataclass(slots=True)
class Page:
    """One page of a scan."""

    entries: list[Entry]
    cursor: str | None  # of the next page, and safe in a URL; None: this is the last one


@dataclasses.dataclass(slots=True)
class Event(_HasValue):
    """One event of a watch.

    To mirror the keys, clear the copy on "reset", store the key on "present" and "put", and remove it on "delete" and
    "expire". The copy is complete from "ready" on. "reset" and "ready" have no key.
    """

    kind: str
    key: bytes
    value: bytes
    version: str | None
    partition: int


def receipt_of(receipt: Any) -> Receipt:
    return Receipt(words("ServedBy").get(receipt.served_by, "unknown"), receipt.node_id, receipt.linearizable,
                   receipt.age_max_ms / 1000 if receipt.HasField("age_max_ms") else None, receipt.owners[:],
                   receipt.stand_ins[:], receipt.restamped, receipt.group_id, receipt.era, receipt.applied_index,
                   receipt.region or None)


def result_of(operation: Operation, answer: Any, header: Any, receipt: Receipt | None = None) -> Result:
    """A BatchResult is its own header. `receipt` replaces the header's."""
    result = Result(operation.key, header.version.hex() or None, receipt=receipt or receipt_of(header.receipt))
    if operation.kind == "get":
        result.value, result.existed, result.ttl = answer.value, True, answer.ttl_ms / 1000 or None
        result.siblings, result.context = tuple(answer.siblings), answer.context
    elif operation.kind == "increment":
        result.number = getattr(answer, "number", answer.value)
    elif operation.kind != "put":
        result.existed = answer.existed if operation.kind == "delete" else result.version is not None
    return result


def absence_of(operation: Operation, detail: Any) -> Result:
    return Result(operation.key, receipt=receipt_of(detail.receipt) if detail.HasField("receipt") else None)
