#include <string>
#include <vector>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/cli/cli.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/man_page.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/shell/completion.h"

namespace quorate::kvctl {
namespace {

absl::Status RunVersion(Context& context) {
  if (context.format() == Format::kTable || context.format() == Format::kPlain) {
    context.Write("kvctl " QUORATE_VERSION "\n");
  } else {
    context.PrintRow({"version"}, {{"version", QUORATE_VERSION}});
  }
  return absl::OkStatus();
}

absl::Status RunCompletion(Context& context, const std::string& shell) {
  context.Write(CompletionScript(shell));
  return absl::OkStatus();
}

absl::Status RunHelp(Context& context, const std::vector<std::string>& path) {
  const CommandInfo root = DescribeCommands(/*with_environment=*/true);
  const TypedLine found = ReadWords(root, path);
  if (found.path.size() != path.size() + 1) {
    return UsageError(fmt::format("there is no command '{}'", fmt::join(path, " ")));
  }
  context.Write(context.json() ? CommandJson(found.command()).dump() + "\n" : HelpText(path));
  return absl::OkStatus();
}

absl::Status RunMan(Context& context) {
  context.Write(ManPage(DescribeCommands()));
  return absl::OkStatus();
}

}  // namespace

void AddVersionCommand(Command& root) {
  Command& version = root.Add("version", "Print kvctl's version", RunVersion);
  version.offline = true;
  version.examples = {{"kvctl version", "same as kvctl --version"}};
}

void AddHelpCommand(Command& root) {
  auto& shell = root.NewFlags<std::string>();
  Command& completion =
      root.Add("completion", "Print a shell completion script", RunCompletion, shell);
  completion.Argument("SHELL", &shell, "bash, zsh or fish").OneOf({"bash", "zsh", "fish"});
  completion.examples = {
      {"source <(kvctl completion bash)", "enable completion in this shell"},
      {"kvctl completion zsh > ~/.zfunc/_kvctl", "in every zsh whose fpath has ~/.zfunc"},
      {"kvctl completion fish > ~/.config/fish/completions/kvctl.fish", "in every fish"}};
  auto& path = root.NewFlags<std::vector<std::string>>();

  Command& help = root.Add("help", "Show a command's help and examples", RunHelp, path);
  help.Argument("[COMMAND]", &path, "default: list all commands").Values(0, 8);
  help.examples = {{"kvctl help keyspace create", "show its arguments, flags and examples"},
                   {"kvctl help --output json", "describe all commands as JSON"}};

  Command& man = root.Add("man", "Print the manual page as roff", RunMan);
  man.examples = {{"kvctl man | man -l -", "read it without installing it"}};
  completion.offline = help.offline = man.offline = true;
}

}  // namespace quorate::kvctl
