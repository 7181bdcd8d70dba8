"""Prints the public API of the Python package `quorate`, as in python_names.txt.

Each line is one fact that a program may rely on. A compatible change only adds lines, or alternatives to a line
with "takes".
"""

import dataclasses
import inspect
import re
import typing
from collections.abc import Iterator
from typing import Any

import quorate
import quorate.asyncio

PROTOCOLS = {"__enter__", "__exit__", "__aenter__", "__aexit__", "__iter__", "__next__", "__aiter__", "__anext__"}


def types_in(annotation: Any) -> Iterator[str]:
    """Each alternative of a union, and each word of a Literal. The package's private modules are left out."""
    if typing.get_origin(annotation) is typing.Literal:
        yield from map(repr, typing.get_args(annotation))
    elif "Union" in str(typing.get_origin(annotation)):
        for each in typing.get_args(annotation):
            yield from types_in(each)
    elif annotation is not inspect.Parameter.empty:
        text = annotation if isinstance(annotation, str) else inspect.formatannotation(annotation)
        yield re.sub(r"\w+\.|ForwardRef|[()']", "", text).replace("NoneType", "None")


def names_of_function(name: str, function: Any) -> Iterator[str]:
    signature = inspect.signature(function)
    parameters = [each for each in signature.parameters.values() if each.name != "self"]
    manner = ("async " if inspect.iscoroutinefunction(function) else
              "async generator " if inspect.isasyncgenfunction(function) else "")
    yield f"{manner}{name}({', '.join(each.name for each in parameters if each.default is each.empty)})"
    for position, each in enumerate(parameters, 1):
        default = "" if each.default is each.empty else f" = {each.default!r}"
        types = sorted(types_in(each.annotation))
        yield f"{name} {'keyword' if each.kind == each.KEYWORD_ONLY else position} {each.name}{default}"
        yield f"{name} {each.name} takes {' | '.join(types)}"
    if not inspect.isclass(function):
        yield f"{name} returns {' | '.join(sorted(types_in(signature.return_annotation)))}"


def members_of(cls: type) -> set[str]:
    members: set[str] = set()
    for base in cls.__mro__:
        if base.__module__.startswith("quorate"):
            members |= {*vars(base), *inspect.get_annotations(base)}
            members |= set(re.findall(r"self\.(\w+)(?:: [^=\n]+|, [\w., ]+)? = ", inspect.getsource(base)))
    return {each for each in members if not each.startswith("_") or each in PROTOCOLS}


def names_of_class(name: str, cls: type) -> Iterator[str]:
    yield f"class {name}"
    yield from (f"class {name} is a {base.__name__}" for base in cls.__mro__[1:] if issubclass(base, Exception))
    # Programs get the other classes from calls, and cannot construct them.
    if dataclasses.is_dataclass(cls) or issubclass(cls, (quorate.QuorateError, quorate.Session)):
        yield from names_of_function(name, cls)
    for member in members_of(cls):
        value = getattr(cls, member, None)
        if inspect.isfunction(value) and member not in PROTOCOLS:
            yield from names_of_function(f"{name}.{member}", value)
        else:
            yield f"{name}.{member}"


def names() -> Iterator[str]:
    for module in (quorate, quorate.asyncio, quorate.op):
        for member in module.__all__:
            name, value = f"{module.__name__}.{member}", getattr(module, member)
            if inspect.isclass(value):
                yield from names_of_class(name, value)
            elif callable(value):
                yield from names_of_function(name, value)
            else:
                yield f"module {name}" if inspect.ismodule(value) else f"{name} = {value!r}"


if __name__ == "__main__":
    print(*sorted(set(names())), sep="\n")
