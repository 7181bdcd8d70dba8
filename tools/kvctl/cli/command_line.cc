#include "tools/kvctl/cli/command_line.h"

#include <utility>

#include "common/text_parsing.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

namespace quorate::kvctl {

CLI::Option* OneOf(CommandLine& line, CLI::Option* option, std::vector<std::string> choices,
                   const std::string& placeholder) {
  option->check(CLI::IsMember(choices).description(""));
  option->type_name(placeholder.empty() ? fmt::format("{}", fmt::join(choices, "|")) : placeholder);
  line.notes[option].choices = std::move(choices);
  return option;
}

CLI::Option* Meaning(CommandLine& line, CLI::Option* option, const std::string& meaning) {
  line.notes[option].meaning = meaning;
  return option;
}

CLI::Option* NotFromEnvironment(CommandLine& line, CLI::Option* option) {
  line.typed_only.insert(option);
  return option;
}

CLI::Option* OptionalText(CLI::App* command, const std::string& name,
                          std::optional<std::string>& text, const std::string& help) {
  return command->add_option_function<std::string>(
      name, [&text](const std::string& given) { text = given; }, help);
}

CLI::Option* NotEmpty(CLI::Option* option) {
  return option->check([](const std::string& text) {
    return text.empty() ? "it is empty; give a value or leave the flag out" : "";
  });
}

CLI::Option* AsSize(CLI::Option* option) {
  const auto in_bytes = [](std::string& text) {
    const auto bytes = ParseSize(text);
    if (bytes.ok()) {
      text = fmt::to_string(*bytes);
    }
    // Hexadecimal is the parser's to read.
    return text.starts_with("0x") ? "" : std::string(bytes.status().message());
  };
  return option->transform(CLI::Validator(in_bytes, ""))->type_name("SIZE");
}

CLI::Option* TtlOption(CLI::App* command, std::optional<std::string>& text,
                       const std::string& help) {
  return OptionalText(command, "--ttl", text, help)->type_name("TIME|never");
}

CLI::App* Command(CLI::App& parent, CommandLine& line, const std::string& name,
                  const std::string& description, std::function<int(Context&)> run) {
  CLI::App* command = parent.add_subcommand(name, description);
  command->fallthrough();
  command->callback([&line, run = std::move(run)] { line.run = run; });
  return command;
}

CLI::App* OfflineCommand(CLI::App& app, CommandLine& line, const std::string& name,
                         const std::string& description, std::function<int(Context&)> run) {
  line.offline.insert(name);
  return Command(app, line, name, description, std::move(run));
}

CLI::App* Noun(CLI::App& app, const std::string& name, const std::string& description) {
  CLI::App* noun = app.add_subcommand(name, description);
  noun->require_subcommand(1)->fallthrough();
  return noun;
}

}  // namespace quorate::kvctl
