// What a shell may offer while a kvctl command is being typed.
//
// The shells' scripts are thin: at each TAB they run `kvctl __complete WORD…` with the words typed
// so far, the last one being the one at the cursor, and offer the lines that it prints: a word, a
// tab, and what the word means. A last line ":files" asks for names of files, ":@files" for names
// of files after an "@".
#ifndef TOOLS_KVCTL_SHELL_COMPLETION_H_
#define TOOLS_KVCTL_SHELL_COMPLETION_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/kvctl/cli/command_info.h"

namespace quorate::kvctl {

struct Candidate {
  std::string word;
  std::string help;  // may be empty
};

struct Completion {
  enum class Names : uint8_t { kNone, kKeyspaces, kNodes, kContexts };
  enum class Files : uint8_t { kNone, kPlain, kAfterAt };

  std::vector<Candidate> candidates;  // already filtered by prefix
  Names names = Names::kNone;         // names to add from the cluster or the config file
  Files files = Files::kNone;
  std::string stem;   // prepended to each name, such as "--node="
  std::string typed;  // the prefix that a name must have
};

// Completes the last word, which may be empty. `words` excludes the program's name. Does no I/O.
Completion CompleteWords(const CommandInfo& root, const std::vector<std::string>& words);

// Adds the names that match the typed prefix.
void AddNames(const std::vector<Candidate>& names, Completion* completion);

// Returns the script for bash, zsh or fish, or "" for any other shell.
std::string_view CompletionScript(std::string_view shell);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_SHELL_COMPLETION_H_
