"""The messages of proto/kv/v1, built from api.binpb, which client/update-stubs writes.

Generated Python code would tie the package to some versions of protobuf. The descriptor pool is private, so that a
program can also have stubs of its own.
"""

import functools
from importlib import resources
from typing import Any

from google.protobuf import descriptor_pb2, descriptor_pool, empty_pb2, message_factory, wrappers_pb2

_POOL = descriptor_pool.DescriptorPool()
for _file in descriptor_pb2.FileDescriptorSet.FromString(
        resources.files(__package__ or "quorate").joinpath("api.binpb").read_bytes()).file:
    _POOL.AddSerializedFile(_file.SerializeToString())

# Protobuf 4.21 has only the second, and 6 only the first.
_class_of = getattr(message_factory, "GetMessageClass", None) or message_factory.MessageFactory(_POOL).GetPrototype


@functools.cache
def message(name: str) -> Any:
    return _class_of(_POOL.FindMessageTypeByName(f"kv.v1.{name}"))


@functools.cache
def method(name: str) -> tuple[str, Any, Any]:
    """Returns the path and the request and response classes of a method such as "KeyValue.Get"."""
    if name == "Health.Check":  # these have the encoding of its messages
        return "/grpc.health.v1.Health/Check", empty_pb2.Empty, wrappers_pb2.Int32Value
    service, _, short = name.partition(".")
    found = _POOL.FindServiceByName(f"kv.v1.{service}").methods_by_name[short]
    return f"/kv.v1.{service}/{short}", message(found.input_type.name), message(found.output_type.name)


@functools.cache
def words(enum: str) -> dict[int, str]:
    """Returns an enum's values in lower case and without their prefix: READ_MODE_ANY is "any"."""
    unspecified, *values = _POOL.FindEnumTypeByName(f"kv.v1.{enum}").values
    prefix = unspecified.name.removesuffix("UNSPECIFIED")
    return {value.number: value.name.removeprefix(prefix).lower() for value in values}


def number_of(enum: str, what: str, word: str | int) -> int:
    for number, known in words(enum).items():
        if word == known or (enum == "QuorumSize" and word == number <= 7):
            return number
    raise ValueError(f"{what} must be one of {', '.join(words(enum).values())}, not {word!r}")
