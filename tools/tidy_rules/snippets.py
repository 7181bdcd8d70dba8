"""Snippets that the rules must find, and their innocent neighbours that they must not."""

from collections.abc import Iterator

from tidy_rules import (banned, circles, classes, composition, exceptions, layering, lengths, one_definition, pointers,
                        protos, purposes, reach, rooms, text)

_BODY = "  x();\n"


def _function(lines, head="void F()"):
    return head + " {\n" + _BODY * (lines - 2) + "}\n"


def _class(body):
    return "class A {\n" + body + "};\n"


_LONG_IN_CLASS = ("namespace a {\nclass X {\n public:\n  struct Y {\n"
                  + _function(61, "  int G() const") + "  };\n};\n}\n")
_LONG_CONSTRUCTOR = _function(61, "X::X(int a) : a_{a}, b_(2)")
_SHORT_FUNCTIONS = "namespace a {\n" + _function(40) * 10 + "int a[] = {\n" + "1,\n" * 100 + "};\n}\n"
_TABLE = "<!-- rooms -->\n| `raft/` | the core |\n<!-- /rooms -->\n"

# (rule, path, content, text that a finding must hold; None: there must be no finding)
CASES = (
    (banned, "raft/a.cc", "std::thread t;", "std::thread"),
    (banned, "server/storage/a.cc", "std::this_thread::sleep_for(x);", "sleep"),
    (banned, "server/cluster/a.cc", "auto t = std::chrono::steady_clock::now();", "clock"),
    (banned, "server/cluster/a.cc", "auto t = absl::Now();", "clock"),
    (banned, "client/src/a.cc", "std::random_device seed;", "random"),
    (banned, "client/src/a.cc", "std::mt19937 engine;", "random"),
    (banned, "client/src/a.cc", "std::mt19937_64 engine{seed};", None),
    (banned, "server/service/a.cc", "int fd = socket(AF_INET, 0, 0);", "socket"),
    (banned, "server/service/a.cc", "x.socket(1); // socket(2)", None),
    (banned, "server/service/a.cc", 'Log("time(0) and rand()");', None),
    (banned, "server/service/a.cc", 'R"(std::thread)"; f(1\'000, \'"\'); // rand()', None),
    (banned, "server/service/a.cc", "/* std::thread */ deadline.time(0); Xtime(0);", None),
    (banned, "server/node.cc", 'getenv("HOME");', "getenv"),
    (banned, "server/main.cc", 'getenv("HOME");', None),
    (banned, "server/runtime/a.cc", "std::thread t;", None),
    (banned, "server/runtime/a.cc", "std::mutex m;", "std::mutex"),
    (banned, "common/mutex.h", "std::mutex m;", None),
    (banned, "examples/a/b.cc", "std::mutex m; std::thread t;", None),
    (banned, "client/src/a.cc", "absl::MutexLock lock(&m);", "absl::Mutex"),
    (banned, "server/front/grpc/grpc_server.cc", "std::thread poller;", None),
    (classes, "raft/a.h", _class("  int F(int a) const;\n" * 101), "A has 101 methods"),
    (classes, "raft/a.h", _class("  A(int b) : b_{b}, c_(b) {}\n" * 100), None),
    (classes, "raft/a.h", _class("  struct B {\n    int F() { return G(); }\n  };\n" * 101), None),
    (classes, "raft/a.h", _class("  std::function<void(int)> f_;\n  int a_ GUARDED_BY(b_) = C(1);\n" * 101), None),
    (classes, "raft/a.h", _class("  int a_;\n" * 999), "A has 1001 lines"),
    (composition, "server/node.cc", "a = A([b](int c) { b->D(c); });", "composition"),
    (composition, "server/node.cc", "a = A({.b = 1, .ask = [&parts] { parts.b->C(); }});", "composition"),
    (composition, "server/node.cc", "const auto tell = [b] { b->C(); };", "composition"),
    (composition, "server/node.cc", "RunAndWait(loops[0], [&parts] { parts.a->Stop(); });", None),
    (composition, "server/node.cc", "loops[0]->Post([&parts] { parts.a->Start(); parts.b[1](); });", None),
    (composition, "server/main.cc", "a = A([b] { b->C(); });", None),
    (layering, "raft/a.cc", '#include "server/runtime/runtime.h"', "raft/"),
    (layering, "raft/a.cc", '#include "internal/v1/raft.pb.h"', "raft/"),
    (layering, "raft/a.cc", "#include <rocksdb/db.h>", "raft/"),
    (layering, "raft/a.cc", '#include <vector>\n#include "absl/status/status.h"', None),
    (layering, "raft/a_test.cc", '#include "gtest/gtest.h"', None),
    (layering, "server/storage/a.h", '#include "server/placement/ring.h"', "layer above"),
    (layering, "server/cluster/a.h", '#include "server/node.h"', "layer above"),
    (layering, "server/node.h", '#include "server/service/a.h"', None),
    (layering, "server/placement/a.h", '#include "raft/types.h"', None),
    (layering, "server/placement/a.h", '#include "raft/raft_node.h"', "server/placement/"),
    (layering, "server/oddments/a.h", "#include <vector>", "no layer"),
    (layering, "client/include/quorate/a.h", "#include <grpcpp/grpcpp.h>", "client/include/"),
    (layering, "client/src/a.cc", '#include "server/storage/kv_store.h"', "client/"),
    (layering, "server/service/a.cc", "#include <grpcpp/grpcpp.h>", "adapters"),
    (layering, "server/front/grpc/grpc_a.cc", "#include <grpcpp/grpcpp.h>", None),
    (layering, "server/storage/grpc_a.cc", '#include "kv/v1/kv.grpc.pb.h"', "adapters"),
    (layering, "server/service/a.cc", '#include "tests/sim/sim_clock.h"', "only tests"),
    (lengths, "raft/a.cc", "int a;\n" * 2000, None),
    (lengths, "raft/a.cc", _function(61), "F has 61"),
    (lengths, "raft/a.cc", _function(60), None),
    (lengths, "raft/a.cc", _LONG_IN_CLASS, "G has 61"),
    (lengths, "raft/a.cc", _LONG_CONSTRUCTOR, "X has 61"),
    (lengths, "raft/a.cc", _SHORT_FUNCTIONS, None),
    (lengths, "raft/a_test.cc", _function(61, "TEST(A, B)"), "TEST has 61"),
    (lengths, "tools/a.py", "def f():\n" + "    x()\n" * 60, "f has 61"),
    (lengths, "tools/a", "#!/bin/bash\nf() {\n" + "  x\n" * 60 + "}\n", "f has 62"),
    (pointers, "raft/a.cc", "// As raft/gone.h has it.", "raft/gone.h"),
    (pointers, "raft/a.cc", "/* As in gone.cc. */", "gone.cc"),
    (pointers, "raft/a.cc", "// raft/a.cc, a.cc, raft/a, raft/*.cc, {a,a}.cc, NAME.cc; others/b.h, <b.h>", None),
    (pointers, "raft/a.cc", 'F("raft/gone.h");', None),
    (pointers, "raft/a.cc", '#include "raft/gone.h"', "raft/gone.h"),
    (pointers, "raft/a.cc", '#include "others/b.h"\n#include <vector>', None),
    (pointers, "raft/a.proto", "// As in `raft/gone`.", "raft/gone"),
    (pointers, "docs/a.md", "As in `docs/gone/`.", "docs/gone"),
    (pointers, "docs/a.md", "```\ndocs/gone.md\n```\n", None),
    (pointers, "docs/a.md", "[b](b.md)", "docs/b.md"),
    (pointers, "docs/a.md", "# A b: `c`\n[b](#a-b-c), [c](../README.md)", None),
    (pointers, "docs/a.md", "# A b\n[c](a.md#a-c)", "#a-c"),
    (protos, "proto/a.proto", "message A {\n}", "A needs"),
    (protos, "proto/a.proto", "// Why.\nmessage A {\n  string key = 1;\n}", "key needs"),
    (protos, "proto/a.proto", "// Why.\nenum A {\n  NONE = 0;\n}", "NONE needs"),
    (protos, "proto/a.proto", "// Why.\nservice S {\n  rpc Get(A) returns (B);\n}", "Get needs"),
    (protos, "proto/a.proto", "// Why.\nmessage A {\n  bytes k = 1;  // Of one key.\n}", None),
    (purposes, "raft/a.h", "// Of all.\n\nclass B final : public C {\n};", "say above B"),
    (purposes, "server/a.h", "\ntemplate <class T>\nclass [[nodiscard]] B {\n};", "say above B"),
    (purposes, "raft/a_b.h", "\nclass AB {\n};", "say above AB"),
    (purposes, "raft/a_b.h", "// Why.\n\nclass AB {\n};\nclass C;\nenum class D {\n};", None),
    (purposes, "raft/a.h", "\n// Why.\ntemplate <class T>\nclass B {\n};", None),
    (purposes, "raft/testing/a.h", "class B {\n};", None),
    (purposes, "raft/a.cc", "class B {\n};", None),
    (rooms, "README.md", _TABLE + "x", "in the table but not"),
    (text, "raft/a.h", "#ifndef A_H\n#define A_H\n#endif\n", "header-guard"),
    (text, "raft/a.h", "#ifndef RAFT_A_H_\n#define RAFT_A_H_\n#endif\n", None),
    (text, "docs/a.md", "a TO" "DO here", "marker"),
    (text, "docs/a.md", "see /ho" "me/someone/x", "local-path"),
    (text, "docs/a.md", "network/wor" "k/x and -home/ are fine", None),
    (text, "raft/a.cc", "int a;", "dead-file"),
)


def _with_company(path, content):
    """Some rules look at the tree around a file."""
    files = {path: content}
    if path != "README.md":
        files["README.md"] = ""
    return files


def _circle_failures():
    knows_b, knows_c = '#include "raft/b.h"\n', '#include "raft/c.h"\n'
    knows_a = '#include "raft/a.h"\n'
    for files, wanted in (
            ({"raft/a.h": "", "raft/a.cc": knows_a + knows_b, "raft/b.h": knows_a}, 2),
            ({"raft/a.h": knows_b, "raft/b.h": knows_c, "raft/c.h": "", "raft/c.cc": knows_c + knows_a}, 3),
            ({"raft/a.h": knows_b, "raft/b.h": "", "raft/b_test.cc": knows_b + knows_a}, 0),
            ({"raft/a.h": knows_b + knows_c, "raft/b.h": knows_c, "raft/c.h": ""}, 0)):
        found = circles.check(files)
        if len(found) != wanted:
            yield f"circles: {files}: {wanted} must be found, got {found}"


def _class_failures():
    """The lines of a class are those of all files that define its methods."""
    bodies = '#include "raft/a.h"\n' + _function(50, "std::vector<int> A::F(int a)") * 10
    for files, wanted in (({"raft/b.cc": bodies, "raft/c.cc": bodies}, True), ({"raft/b.cc": bodies}, False),
                          ({"raft/b.cc": bodies, "raft/c.cc": bodies.replace("A::", "B::")}, False)):
        found = classes.check({"raft/a.h": _class("  int a_;\n"), **files})
        if bool(found) != wanted:
            yield f"classes: {sorted(files)}: got {found}"


def _reach_failures():
    header = "enum class Kind { kOne };\nconstexpr int kMost = 1;\nstruct Pair {\n};\nint Sum(Pair pair);\n"
    for includes, used, wanted in (
            ('#include "raft/a.h"', "return Sum(Pair{kMost, 2});", None),
            ('#include "raft/b.h"', "return Sum(x);", None),
            ("", "return Sum(x);", "Sum is defined in raft/a.h"),
            ("", "Pair pair;", "Pair is defined in raft/a.h"),
            ("", "Use(kMost);", "kMost is defined in raft/a.h"),
            ("", "x.Sum(1); X::Sum(2); // Sum(3)", None),
            ("class Pair;", "const Pair& pair;", None)):
        files = {"raft/a.h": header, "raft/b.h": '#include "raft/a.h"\n',
                 "raft/c.cc": f"{includes}\nvoid F() {{\n  {used}\n}}\n"}
        found = reach.check(files)
        if len(found) != (wanted is not None) or (wanted and wanted not in found[0]):
            yield f"reach: {includes!r} and {used!r}: got {found}"


def _one_definition_failures() -> Iterator[str]:
    first = "namespace a::b {\nclass X {\n};\ninline constexpr int kMax = 1;\ninline int F(int x) { return x; }\n}\n"
    for second, wanted in (
            ("namespace a::b {\nclass X final : public Y {\n};\n}\n", "a::b::X"),
            ("namespace a {\nnamespace {\n}\nnamespace b {\nenum class X { kOne };\n}\n}\n", "a::b::X"),
            ("namespace a::b {\ninline constexpr long kMax = 2;\n}\n", "a::b::kMax"),
            ("namespace a::b {\nint\nF(int y = {}) {\n}\n}\n", "a::b::F(int)"),
            ("namespace a::b {\nclass X;\nint F(int y);\nint F(long x) {\n}\nstruct X::Y {};\n}\n", None),
            ("namespace a::b {\nnamespace {\nclass X {};\n}\n}\n", None),
            ("namespace a::b {\n}\nnamespace a {\nclass X {};\n}\n", None)):
        found = one_definition.check({"raft/a.h": first, "server/b.cc": second})
        if len(found) != (wanted is not None) or (wanted and f" {wanted} is also" not in found[0]):
            yield f"one-definition: {second!r}: got {found}"


def _failures():
    for module, path, content, wanted in CASES:
        found = module.check(_with_company(path, content))
        if wanted is None and found:
            yield f"{module.__name__}: must not be found in {content[:60]!r}: {found}"
        elif wanted is not None and not any(wanted in finding for finding in found):
            yield f"{module.__name__}: must be found ({wanted}) in {content[:60]!r}, got {found}"
    both = {"raft/a.cc": '#include "b.h"\n', "raft/a.h": "", "raft/CMakeLists.txt": "a.cc"}
    if not any("first-include" in finding for finding in text.check(both)):
        yield "text: a first include of another header must be found"
    yield from _class_failures()
    yield from _reach_failures()
    yield from _circle_failures()
    yield from _one_definition_failures()
    missing_row = rooms.check({"README.md": _TABLE, "raft/a.h": "", "proto/a.proto": ""})
    if len(missing_row) != 1 or "proto/" not in missing_row[0]:
        yield f"rooms: exactly the missing row must be found, got {missing_row}"
    if exceptions.apply(["a.cc:1: rule: x"], {("a.cc", "rule"): "why"}):
        yield "exceptions: a covered finding must go"
    if len(exceptions.apply([], {("a.cc", "rule"): "why"})) != 1:
        yield "exceptions: one that covers nothing must be found"


def run():
    failures = list(_failures())
    for failure in failures:
        print(failure)
    print(f"tidy self-test: {len(CASES) + 41} cases, {len(failures)} failed")
    return 1 if failures else 0
