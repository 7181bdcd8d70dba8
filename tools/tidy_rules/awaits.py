"""A bare co_await stands only where GCC 12 compiles it correctly: server/runtime/coroutine.h.

Clang accepts the other uses, so no test of the usual build would notice the memory that they corrupt."""

import re

from tidy_rules import cpp_source

_AWAIT = re.compile(r"(?<!operator )\bco_await\b")
# Nothing, co_return, or a declaration or assignment.
_STATEMENT_START = re.compile(r"[;{}][\s\\]*(?:co_return|[^;{}()?]*[^;{}()?=!<>]=)?\s*\Z")
_HARMLESS_LAMBDA = re.compile(r"\[&?\]\s*(?:\([^()]*\))?\s*\Z")


def _has_braces(operand: str) -> bool:
    """`operand` may go on beyond the statement's end. The bodies of [&] lambdas do not count."""
    depth = 0
    for mark in re.finditer(r"[;{}]", operand):
        if depth == 0 and mark.group() != "{":
            break
        if depth == 0 and not _HARMLESS_LAMBDA.search(operand, 0, mark.start()):
            return True
        depth += {"{": 1, "}": -1, ";": 0}[mark.group()]
    return False


def check(files: dict[str, str]) -> list[str]:
    findings = []
    for path, content in files.items():
        code = cpp_source.strip(content) if path.startswith("server/") and cpp_source.is_cpp(path) else ""
        for match in _AWAIT.finditer(code):
            if not _STATEMENT_START.search(code, 0, match.start()) or _has_braces(code[match.end():]):
                findings.append(f"{path}:{cpp_source.line_of(code, match.start())}: await: GCC 12 miscompiles a "
                                "co_await inside an expression or with braces in its operand; use CO_ASSIGN")
    return findings
