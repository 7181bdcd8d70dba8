"""No two files define the same type, inline variable or function in the same namespace.

The compiler sees one of the definitions at a time, and the linker silently keeps one copy of whatever is inline. An
object of one class then gets the other's destructor, perhaps only in builds that inline less.

The rule reads what clang-format leaves at the start of a line. It compares the types of parameters as they are
spelt. The compiler reports clashes within a bundle."""

import re
from collections.abc import Iterator

from tidy_rules import cpp_source

_NAMESPACE = r"(?:inline )?namespace ?(?P<namespace>[\w:]*) \{"
_TYPE = (r"(?:struct|class|union|enum class|enum) (?:\[\[\w+\]\] |alignas\([^)]*\) |[A-Z_]{2,}(?:\([^)\n]*\))? )*"
         r"(?P<type>\w+(?:::\w+)*(?:<[\w:<>, ]*>)?)(?: final)?(?=\s+(?::[^;{]*)?\{)")
_VARIABLE = r"inline [^=({;]*?\b(?!operator)(?P<variable>\w+)(?=(?:\[\w*\])?\s*[={;])"
_FUNCTION = (r"(?!static )(?:\[\[\w+\]\] )?[A-Za-z_][\w:<>,&* ]*\s(?P<function>[A-Z]\w*|operator[^\w (]+)"
             r"\((?P<parameters>(?:[^;{}]|= \{\})*)\)(?=[\w:<>&* -]*\{)")
_TOKEN = re.compile(rf"^(?:{_NAMESPACE}|{_TYPE}|{_VARIABLE}|{_FUNCTION})|[{{}}]", re.MULTILINE)
_PARAMETER_NAME = re.compile(r"(?<=[\w>&*]) \w+(?: = [^,]*)?(?=,|$)")


def _definitions(source: str) -> Iterator[tuple[str, int]]:
    """Yields the qualified name and the offset of each definition that other files can link to."""
    scopes: list[str] = []  # A scope that is not a named namespace is an empty string.
    for token in _TOKEN.finditer(source):
        if token[0] == "}":
            del scopes[-1:]
        elif token[0].endswith("{"):
            scopes.append(token["namespace"] or "")
        elif all(scopes):
            name = token["type"] or token["variable"]
            if not name:
                name = f"{token['function']}({_PARAMETER_NAME.sub('', ' '.join(token['parameters'].split()))})"
            yield "::".join([*scopes, name]), token.start()


def check(files: dict[str, str]) -> list[str]:
    findings = []
    defined_in: dict[str, str] = {}
    for path, content in files.items():
        # Each example is a program of its own.
        if not cpp_source.is_cpp(path) or path.startswith("examples/"):
            continue
        source = cpp_source.strip(content)
        for name, offset in _definitions(source):
            if defined_in.setdefault(name, path) != path:
                findings.append(f"{path}:{cpp_source.line_of(source, offset)}: one-definition: {name} is also "
                                f"defined in {defined_in[name]}; rename one of them")
    return findings
