"""What a file names is defined in a header that it includes, itself or through others.

Builds compile several sources of a target as one (quorate_sources in cmake/), where a missing include is not
noticed. Looked at are names that one header alone defines; of others' libraries nothing is known here."""

import re

from tidy_rules import cpp_source

_TYPE = re.compile(r"^(?:struct|class|enum class|enum) (?:[A-Z_]+(?:\([^)\n]*\))? )*(\w+)[^;{()]*\{", re.MULTILINE)
_ALIAS = re.compile(r"^using (\w+) =", re.MULTILINE)
_CONSTANT = re.compile(r"^(?:inline )?constexpr [^\n=({;]*?\b(k[A-Z]\w*)\b", re.MULTILINE)
_FUNCTION = re.compile(r"^(?:\[\[nodiscard\]\] )?(?:inline |constexpr )*[A-Za-z_][\w:<>,&* ]*? [&*]?([A-Z]\w+)\(",
                       re.MULTILINE)
_MACRO = re.compile(r"^#define (QUORATE_\w+)", re.MULTILINE)
# Somebody else's, or a forward one, will do.
_DECLARED = re.compile(
    r"\b(?:struct|class|enum class|enum|using|typename|concept)(?:\.\.\.)? (?:[A-Z_]+(?:\([^)\n]*\))? )*(?:\w+::)*(\w+)"
    r"|[\w>&*](?<!\breturn)(?<!\belse)(?<!\bnew) [&*]?(\w+)(?= ?[={;(,)])")
_ENUM = re.compile(r"\benum\b[^{;]*\{([^}]*)\}")
_NAME = re.compile(r"(?<![\w.])(?<!->)(?<!::)([A-Za-z_]\w*)\b")


def _defined(content: str) -> set[str]:
    return {match.group(1) for expression in (_TYPE, _ALIAS, _CONSTANT, _FUNCTION, _MACRO)
            for match in expression.finditer(content)}


def _declared(content: str) -> set[str]:
    names = {name for found in _DECLARED.findall(content) for name in found}
    return names.union(*(re.findall(r"\bk\w+", body) for body in _ENUM.findall(content)))


def check(files: dict[str, str]) -> list[str]:
    sources = {path: cpp_source.strip(content) for path, content in files.items() if cpp_source.is_cpp(path)}
    defined = {path: _defined(content) for path, content in sources.items()}
    declared = {path: _declared(content) for path, content in sources.items()}
    of_protos = {name for path, content in files.items() if path.endswith(".proto")
                 for name in re.findall(r"^ *(?:message|enum|service) (\w+)", content, re.MULTILINE)}
    owners: dict[str, set[str]] = {}
    for path, names in defined.items():
        for name in names if path.endswith(".h") else ():
            owners.setdefault(name, set()).add(path)
    included = {path: [other for _, other in cpp_source.included_files(path, files[path], files)] for path in sources}
    closures = {path: cpp_source.reached(path, included) | {path} for path in sources}
    findings = []
    for path, content in sources.items():
        for name in sorted(set(_NAME.findall(content))):
            (owner, *others) = owners.get(name, {path})
            if (others or owner in closures[path] or name in of_protos
                    or any(name in declared[each] for each in closures[path])):
                continue
            line = cpp_source.line_of(content, re.search(rf"(?<![\w.]){name}\b", content).start())
            findings.append(f"{path}:{line}: reach: {name} is defined in {owner}, which nothing that this file "
                            "includes brings")
    return findings
