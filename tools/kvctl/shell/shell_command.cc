#include <fcntl.h>
#include <histedit.h>
#include <langinfo.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <clocale>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/cli/byte_argument.h"
#include "tools/kvctl/cli/cli.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/config_file.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/process/child_process.h"
#include "tools/kvctl/shell/complete_command.h"

namespace quorate::kvctl {
namespace {

using TypedLines = struct history;  // libedit's

constexpr int kHistoryLines = 1000;

// Splits a line by the quotes, backslashes and comments of a POSIX shell, without expansion.
// Returns nullopt for an open quote or a final backslash.
std::optional<std::vector<std::string>> WordsOfLine(std::string_view line) {
  std::vector<std::string> words;
  bool is_in_word = false;
  char quote = '\0';
  for (size_t i = 0; i < line.size(); ++i) {
    const char byte = line[i];
    if (quote == '\0' && (byte == ' ' || byte == '\t' || byte == '\n')) {
      is_in_word = false;
      continue;
    }
    if (!is_in_word && byte == '#') {
      break;
    }
    if (!std::exchange(is_in_word, true)) {
      words.emplace_back();
    }
    if (quote == '\0' ? byte == '\'' || byte == '"' : byte == quote) {
      quote = quote == '\0' ? byte : '\0';
      continue;
    }
    const char next = i + 1 < line.size() ? line[i + 1] : '\n';
    const bool escapes =
        byte == '\\' && (quote == '\0' || (quote == '"' && (next == '"' || next == '\\')));
    if (escapes && next == '\n') {
      return std::nullopt;
    }
    words.back() += line[escapes ? ++i : i];
  }
  return quote == '\0' ? std::optional(std::move(words)) : std::nullopt;
}

class Shell {
 public:
  Shell(Context& context, const CommandInfo& root, const std::map<std::string, std::string>& flags);

  int RunScript();
  int RunOnTerminal();

 private:
  // Returns nullopt to exit. `input` is the command's standard input, or negative for the shell's.
  std::optional<int> RunLine(const std::string& line, int input);
  int Use(const std::vector<std::string>& words);
  int RunKvctl(std::vector<std::string> words, int input);
  unsigned char Complete(EditLine* editor);
  static Shell* Of(EditLine* editor) {
    void* shell = nullptr;
    el_get(editor, EL_CLIENTDATA, &shell);
    return static_cast<Shell*>(shell);
  }
  EditLine* MakeEditor(TypedLines* lines);

  Context& context_;
  const CommandInfo& root_;
  std::map<std::string, std::string> variables_;  // of each command
  std::string prompt_;
};

std::string PromptFor(const std::string& keyspace) {
  return fmt::format("kvctl{}{}> ", keyspace.empty() ? "" : " ", keyspace);
}

Shell::Shell(Context& context, const CommandInfo& root,
             const std::map<std::string, std::string>& flags)
    : context_(context), root_(root), prompt_(PromptFor(context.options().keyspace)) {
  for (const FlagInfo& flag : root.flags) {
    if (const auto typed = flags.find(flag.name);
        typed != flags.end() && !flag.environment.empty()) {
      variables_[flag.environment] = flag.value.empty() ? "1" : typed->second;
    }
  }
  // Passed as a variable, the certificate would lose its precedence over a token.
  if (flags.contains("--cert") && context.options().credentials.token_file.empty()) {
    variables_["KVCTL_TOKEN_FILE"] = kNoAuthority;
  }
}

std::optional<int> Shell::RunLine(const std::string& line, int input) {
  auto words = line.contains('\0') ? std::nullopt : WordsOfLine(line);
  if (!words) {
    return context_.Report(UsageError("a quote of this line is not closed, or it is not text"));
  }
  if (words->empty()) {
    return kExitDone;
  }
  if (words->front() == "exit" || words->front() == "quit") {
    return std::nullopt;
  }
  if (words->front() == "use") {
    return Use(*words);
  }
  words->erase(words->begin(), words->begin() + (words->front() == "kvctl" ? 1 : 0));
  return RunKvctl(*std::move(words), input);
}

int Shell::Use(const std::vector<std::string>& words) {
  GlobalOptions options;
  const absl::Status status = words.size() == 2
                                  ? ApplySetting("keyspace", words[1], &options)
                                  : absl::InvalidArgumentError("it takes the name of a keyspace");
  if (!status.ok()) {
    PrintError(context_.json(), "use",
               {.code = kExitUsage, .reason = "usage", .message = std::string(status.message())});
    return kExitUsage;
  }
  variables_["KVCTL_KEYSPACE"] = options.keyspace;
  prompt_ = PromptFor(options.keyspace);
  return kExitDone;
}

int Shell::RunKvctl(std::vector<std::string> words, int input) {
  std::error_code error;
  words.insert(words.begin(), std::filesystem::read_symlink("/proc/self/exe", error).string());
  std::fflush(stdout);
  const auto child =
      ChildProcess::Start({.command = std::move(words), .environment = variables_, .input = input});
  if (!child.ok()) {
    return context_.Report(
        CommandError(kExitCannotRun, "cannot-run", std::string(child.status().message())));
  }
  int status = 0;
  TEMP_FAILURE_RETRY(waitpid(child->pid(), &status, 0));
  return ExitCodeOfStatus(status);
}

int Shell::RunScript() {
  constexpr size_t kLineBytesMax = size_t{2} << 20;
  // A command must not read the lines behind its own.
  const int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
  std::optional<int> code = kExitDone;
  for (std::string line; code == kExitDone && ReadLine(std::cin, kLineBytesMax, &line);) {
    code = line.size() > kLineBytesMax
               ? context_.Report(
                     UsageError("a line is longer than 2 MiB; pass a large value as @FILE"))
               : RunLine(line.substr(0, line.size() - (line.ends_with('\r') ? 1 : 0)), nothing);
  }
  close(nothing);
  return code.value_or(kExitDone);
}

unsigned char Shell::Complete(EditLine* editor) {
  const LineInfo* const line = el_line(editor);
  const std::string typed(line->buffer, line->cursor);
  auto words = WordsOfLine(typed);
  if (!words) {
    el_insertstr(editor, "\t");  // within quotes it is text
    return CC_REFRESH;
  }
  if (words->empty() || typed.ends_with(' ')) {
    words->emplace_back();
  }
  const Completion completion = CompleteWithNames(root_, *words, [this](const std::string& name) {
    const char* const inherited = std::getenv(name.c_str());
    return variables_.contains(name) ? variables_[name] : inherited == nullptr ? "" : inherited;
  });
  std::vector<std::string> offers;
  for (const Candidate& candidate : completion.candidates) {
    offers.push_back(candidate.word);
  }
  if (offers.empty()) {
    return CC_ERROR;
  }
  std::string common = offers[0] + " ";
  for (const std::string& offer : offers) {
    const std::string whole = offer + " ";
    common.erase(std::mismatch(common.begin(), common.end(), whole.begin(), whole.end()).first,
                 common.end());
  }
  if (common.size() > words->back().size()) {
    el_insertstr(editor, common.substr(words->back().size()).c_str());
    return CC_REFRESH;
  }
  context_.Write("\n" + Wrapped(fmt::format("{}", fmt::join(offers, " "))));
  return CC_REDISPLAY;
}

EditLine* Shell::MakeEditor(TypedLines* lines) {
  // In a locale of ASCII the editor would drop all other characters from what is typed.
  if (std::setlocale(LC_CTYPE, "") == nullptr ||
      std::string_view(nl_langinfo(CODESET)) == "ANSI_X3.4-1968") {
    std::setlocale(LC_CTYPE, "C.UTF-8");
  }
  EditLine* const editor = el_init("kvctl", stdin, stdout, stderr);
  el_set(editor, EL_CLIENTDATA, this);
  el_set(editor, EL_EDITOR, "emacs");
  el_set(editor, EL_SIGNAL, 1);
  el_set(editor, EL_HIST, history, lines);
  el_set(editor, EL_PROMPT, +[](EditLine* each) { return Of(each)->prompt_.data(); });
  el_set(
      editor, EL_ADDFN, "complete", "completes a word",
      +[](EditLine* each, int) { return Of(each)->Complete(each); });
  el_set(editor, EL_BIND, "^I", "complete", nullptr);
  el_set(editor, EL_BIND, "^R", "em-inc-search-prev", nullptr);
  el_set(editor, EL_BIND, "^W", "ed-delete-prev-word", nullptr);
  return editor;
}

int Shell::RunOnTerminal() {
  // Caught, not ignored: the commands would inherit that.
  struct sigaction interrupt{};
  interrupt.sa_handler = [](int) {};
  sigaction(SIGINT, &interrupt, nullptr);
  const std::string path = StatePath("history");
  std::error_code error;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), error);
  TypedLines* const lines = history_init();
  HistEvent event;
  history(lines, &event, H_SETSIZE, kHistoryLines);
  history(lines, &event, H_SETUNIQUE, 1);
  history(lines, &event, H_LOAD, path.c_str());
  EditLine* const editor = MakeEditor(lines);
  context_.Write("Commands of kvctl, and: use KEYSPACE, exit. TAB completes.\n");
  for (bool goes_on = true; goes_on;) {
    int count = 0;
    errno = 0;
    const char* const typed = el_gets(editor, &count);
    if (typed == nullptr) {
      goes_on = errno == EINTR;
      context_.Write("\n");
      continue;
    }
    const std::string line = typed;
    if (line != "\n" && !line.starts_with(' ')) {
      history(lines, &event, H_ENTER, line.c_str());
      history(lines, &event, H_SAVE, path.c_str());
    }
    goes_on = RunLine(line, -1).has_value();
  }
  el_end(editor);
  history_end(lines);
  return kExitDone;
}

// Runs each line in a kvctl process of its own, so Ctrl-C ends only that line. Lines inherit the
// global flags. Piped input stops at the first line that fails, with its exit code.
absl::Status RunShell(Context& context) {
  const CommandInfo root = DescribeCommands(/*with_environment=*/true);
  Shell shell(context, root, context.options().typed_flags);
  return ExitWith(isatty(STDIN_FILENO) != 0 ? shell.RunOnTerminal() : shell.RunScript());
}

}  // namespace

void AddShellCommand(Command& root) {
  Command& shell = root.Add("shell", "Start a shell with history and completion", RunShell);
  shell.examples = {{"kvctl --context prod shell", "send each command to prod"}};
}

}  // namespace quorate::kvctl
