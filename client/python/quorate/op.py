"""Operations for batches, transactions and Keyspace.execute. Keyspace documents their arguments."""

import dataclasses
import datetime
import enum
import math
import numbers
from collections.abc import Iterable
from typing import Any

__all__ = ["NEVER", "Operation", "check", "delete", "get", "increment", "put", "touch"]

Data = str | bytes | bytearray | memoryview | int  # text is stored as UTF-8, and a number in decimal
Seconds = float | datetime.timedelta

NEVER = math.inf  # as a ttl: the key stays, whatever the keyspace's ttl

_TTL_SECONDS_MAX = 3_155_760_000


class Unset(enum.Enum):
    UNSET = 0


UNSET = Unset.UNSET


@dataclasses.dataclass(slots=True)
class Operation:
    """It can be used any number of times."""

    kind: str
    key: bytes
    fields: dict[str, Any]  # of its request
    size: int

    @property
    def writes(self) -> bool:
        return self.kind not in ("get", "check")


def wrong_type(what: str, wanted: str, given: object) -> TypeError:
    return TypeError(f"{what} must be {wanted}, not {type(given).__name__}")


def to_list(what: str, items: Iterable[Any]) -> list[Any]:
    """A string would pass for a list of its letters."""
    if isinstance(items, (str, bytes, bytearray, memoryview)) or not isinstance(items, Iterable):
        raise wrong_type(what, "a list", items)
    return list(items)


def to_pairs(what: str, items: Iterable[Any]) -> list[Any]:
    pairs = [to_list(f"each of {what}", each) for each in to_list(what, items)]
    if any(len(each) != 2 for each in pairs):
        raise ValueError(f"each of {what} must have two parts")
    return pairs


def to_operations(operations: Iterable[Operation]) -> list[Operation]:
    listed = to_list("operations", operations)
    for each in listed:
        if not isinstance(each, Operation):
            raise wrong_type("an operation", "one of quorate.op", each)
    return listed


def to_bytes(what: str, data: Data) -> bytes:
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, (bytes, bytearray, memoryview)):
        return bytes(data)
    if isinstance(data, int) and not isinstance(data, bool):
        return b"%d" % data
    raise wrong_type(what, "str, bytes or int", data)


def to_seconds(time: Seconds, what: str = "a time") -> float:
    if not isinstance(time, (float, int, datetime.timedelta, numbers.Number)):
        raise wrong_type(what, "a number of seconds or a timedelta", time)
    return time.total_seconds() if isinstance(time, datetime.timedelta) else time


def to_ms(what: str, time: Seconds) -> int:
    """Nodes take 0 for "never", so a time that has run out must not become that."""
    seconds = to_seconds(time, what)
    if seconds == NEVER:
        return 0
    if not 0 < seconds <= _TTL_SECONDS_MAX:
        raise ValueError(f"{what} must be above 0 s and at most 100 years, not {time}")
    return max(1, round(seconds * 1000))


def _version(text: str) -> bytes:
    try:
        return bytes.fromhex(text)
    except (TypeError, ValueError) as error:
        raise type(error)(f"if_version must be the version of a result, not {text!r:.80}") from None


def _condition(if_absent: bool, if_present: bool, if_version: str | None | Unset,
               if_value: Data | None | Unset) -> dict[str, Any]:
    # None is the version and the value of an absent key. It must not make the write unconditional.
    tests: list[dict[str, Any]] = [{"if_absent": True}] if if_absent else []
    if if_present:
        tests.append({"if_present": True})
    if if_version is not UNSET:
        tests.append({"if_absent": True} if if_version is None else {"if_version": _version(if_version)})
    if if_value is not UNSET:
        tests.append({"if_absent": True} if if_value is None else {"if_value": to_bytes("if_value", if_value)})
    if len(tests) > 1:
        raise ValueError("an operation takes at most one condition")
    return tests[0] if tests else {}


def _operation(kind: str, key: Data, fields: dict[str, Any], condition: dict[str, Any],
               ttl: Seconds | None = None) -> Operation:
    fields["key"] = to_bytes("key", key)
    if condition:
        fields["condition"] = condition
    if ttl is not None:
        fields["ttl_ms"] = to_ms("ttl", ttl)
    size = len(fields["key"]) + len(fields.get("value", b"")) + len(condition.get("if_value", b""))
    return Operation(kind, fields["key"], fields, size)


def get(key: Data) -> Operation:
    return _operation("get", key, {}, {})


def put(key: Data, value: Data, *, ttl: Seconds | None = None, if_absent: bool = False, if_present: bool = False,
        if_version: str | None | Unset = UNSET, if_value: Data | None | Unset = UNSET,
        context: bytes = b"") -> Operation:
    return _operation("put", key, {"value": to_bytes("value", value), "context": to_bytes("context", context)},
                      _condition(if_absent, if_present, if_version, if_value), ttl)


def delete(key: Data, *, if_present: bool = False, if_version: str | None | Unset = UNSET,
           if_value: Data | None | Unset = UNSET, context: bytes = b"") -> Operation:
    return _operation("delete", key, {"context": to_bytes("context", context)},
                      _condition(False, if_present, if_version, if_value))


def increment(key: Data, delta: int = 1, *, ttl: Seconds | None = None) -> Operation:
    if not isinstance(delta, int) or not -2**63 <= delta < 2**63:
        raise ValueError(f"delta must be a signed 64-bit integer, not {delta!r}")
    return _operation("increment", key, {"delta": int(delta)}, {}, ttl)


def touch(key: Data, ttl: Seconds | None = None, *, if_version: str | None | Unset = UNSET,
          if_value: Data | None | Unset = UNSET) -> Operation:
    return _operation("touch", key, {}, _condition(False, False, if_version, if_value), ttl)


def check(key: Data, *, if_absent: bool = False, if_present: bool = False, if_version: str | None | Unset = UNSET,
          if_value: Data | None | Unset = UNSET) -> Operation:
    """Fails its atomic batch or transaction unless the condition holds, and writes nothing."""
    return _operation("check", key, {}, _condition(if_absent, if_present, if_version, if_value))
