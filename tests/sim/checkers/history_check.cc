// history_check FILE
//
// Checks a history of docs/internals/formats.md, whatever kinds of operations are in it. Prints a
// line for each kind, and the smallest part of the history that shows what is wrong. Exit code: 0
// right, 1 wrong, 2 not decided, or called wrongly.
#include <fmt/format.h>

#include <fstream>
#include <optional>
#include <string>

#include "tests/sim/checkers/check_history.h"

int main(int argc, char** argv) {
  using quorate::sim::History;
  constexpr int kNotDecided = 2;
  if (argc != 2) {
    fmt::print(stderr, "usage: history_check FILE\n");
    return kNotDecided;
  }
  std::ifstream in(argv[1]);
  std::string why = "cannot be read";
  const std::optional<History> history =
      in.is_open() ? History::ReadJsonLines(in, &why) : std::nullopt;
  if (!history || history->entries().empty()) {
    fmt::print(stderr, "{}: {}\n", argv[1], history ? "nothing in it" : why);
    return kNotDecided;
  }
  int code = 0;
  for (const auto& each : quorate::sim::CheckHistory(*history)) {
    fmt::print("{}\n", Describe(each));
    if (each.result.ok) {
      continue;
    }
    if (each.result.decided) {
      code = 1;
    } else if (code == 0) {
      code = kNotDecided;
    }
  }
  return code;
}
