#include "tools/kvctl/cli/command.h"

#include <string>
#include <utility>

namespace quorate::kvctl {

Option& Command::Flag(const std::string& usage, Option::Target target, std::string text) {
  const size_t space = usage.find(' ');
  return options.emplace_back(
      Option{.name = usage.substr(0, space),
             .placeholder = space == std::string::npos ? "" : usage.substr(space + 1),
             .target = std::move(target),
             .help = std::move(text)});
}

Option& Command::Argument(const std::string& usage, Option::Target target, std::string text) {
  const bool required = !usage.starts_with('[');
  return options.emplace_back(Option{.name = required ? usage : usage.substr(1, usage.size() - 2),
                                     .target = std::move(target),
                                     .help = std::move(text),
                                     .required = required});
}

}  // namespace quorate::kvctl
