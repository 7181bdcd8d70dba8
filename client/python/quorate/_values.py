"""Values as text and as JSON."""

import json
from typing import Any

from .op import Data


def text_of(key: Data, value: bytes | None) -> str | None:
    try:
        return None if value is None else value.decode()
    except UnicodeDecodeError as error:
        raise ValueError(f"the value of {key!r} is not UTF-8 text: {error}") from None


def json_of(key: Data, value: bytes | None, default: Any = None) -> Any:
    try:
        # Given bytes, json guesses their encoding, and takes the binary 31 00 00 00 for the number 1.
        return default if value is None else json.loads(value.decode("utf-8-sig"))
    except (ValueError, RecursionError) as error:
        raise ValueError(f"the value of {key!r} is not JSON: {error}") from None


def to_json(value: Any) -> bytes:
    """NaN is refused, since other languages could not read it."""
    try:
        return json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()
    except (TypeError, ValueError) as error:
        kind = TypeError if isinstance(error, TypeError) else ValueError
        raise kind(f"value cannot be written as JSON: {error}") from None
