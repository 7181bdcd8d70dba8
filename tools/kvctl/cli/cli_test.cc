// The table of commands and what is made from it: help, examples, completion.
#include "tools/kvctl/cli/cli.h"

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/admin/policy_flags.h"
#include "tools/kvctl/shell/completion.h"

namespace quorate::kvctl {
namespace {

using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

const CommandInfo& Root() {
  static const auto* const kRoot = new CommandInfo(DescribeCommands());
  return *kRoot;
}

// Calls `visit` with each command that runs something, and its name as typed.
template <class Visit>
void ForEachVerb(const CommandInfo& command, const std::string& name, Visit visit) {
  if (command.commands.empty()) {
    visit(command, name);
  }
  for (const CommandInfo& child : command.commands) {
    ForEachVerb(child, name.empty() ? child.name : name + " " + child.name, visit);
  }
}

// The words of the kvctl command in a line for a shell. Knows single quotes, and what ends a
// command.
std::vector<std::string> WordsOfExample(const std::string& line) {
  std::vector<std::string> words;
  bool quoted = false;
  bool open = false;  // the last word goes on
  for (const char byte : line.substr(line.find("kvctl "))) {
    if (byte == '\'') {
      quoted = !quoted;
      if (!open) {
        words.emplace_back();
      }
    } else if (!quoted && (byte == '|' || byte == '>' || byte == ')')) {
      break;
    } else if (!quoted && byte == ' ') {
      open = false;
      continue;
    } else {
      if (!open) {
        words.emplace_back();
      }
      words.back() += byte;
    }
    open = true;
  }
  words.erase(words.begin());
  return words;
}

TEST(CommandTableTest, EachVerbHasHelpAndAnExampleThatParses) {
  int verbs = 0;
  ForEachVerb(Root(), "", [&](const CommandInfo& command, const std::string& name) {
    ++verbs;
    EXPECT_NE(command.help, "") << name;
    EXPECT_FALSE(command.examples.empty()) << name << ": add an example";
    for (const Example& example : command.examples) {
      EXPECT_NE(example.help, "") << example.line;
      const auto words = WordsOfExample(example.line);
      EXPECT_EQ(ReadWords(Root(), words).command_name(), name) << example.line;
      const absl::Status status = CheckCommandLine(words);
      EXPECT_TRUE(status.ok()) << example.line << ": " << status;
    }
  });
  EXPECT_GT(verbs, 20);
}

TEST(CommandTableTest, EachFlagHasHelp) {
  ForEachVerb(Root(), "", [&](const CommandInfo& command, const std::string& name) {
    for (const FlagInfo& flag : command.flags) {
      EXPECT_NE(flag.help, "") << name << " " << flag.name;
    }
  });
}

TEST(CommandTableTest, WrongCommandLinesAreRefused) {
  for (const std::vector<std::string>& words :
       {std::vector<std::string>{},
        {"nope"},
        {"get"},
        {"get", "a"},
        {"incr", "a", "b", "c"},
        {"del", "a"},
        {"del", "a", "b", "--prefix", "c"},
        {"del", "a", "b", "--dry-run"},
        {"del", "a", "--prefix", "c", "--if-present"},
        {"keyspace", "create", "x", "--value-bytes-max", "4GiB"},
        {"keyspace"},
        {"put", "a", "b", "c", "--nope"},
        {"--hex", "--base64", "version"},
        {"completion", "tcsh"},
        {"keyspace", "create", "x", "--replication", "paxos"}}) {
    EXPECT_FALSE(CheckCommandLine(words).ok()) << testing::PrintToString(words);
  }
}

TEST(CommandTableTest, AWrongWordIsNamedWithTheOneThatWasMeant) {
  const std::pair<std::vector<std::string>, std::string> table[] = {
      {{"stauts"}, "no command 'stauts'; did you mean 'status'?"},
      {{"ls"}, "did you mean 'scan'?"},
      {{"keyspace", "ls"}, "did you mean 'keyspace list'?"},
      {{"drain", "3", "--wait"}, "did you mean 'node drain'?"},
      {{"node", "xyzzy"}, "node takes list, "},
      {{"--endpoint", "a:1", "status"}, "did you mean --endpoints?"},
      {{"scan", "k", "--prefx", "a"}, "scan has no flag --prefx; did you mean --prefix?"},
      {{"keyspace", "create", "k", "--replica", "3"}, "did you mean --replicas?"},
      {{"keyspace", "alter", "k", "--routing", "whole"}, "--routing cannot be altered"},
      {{"ttl", "k", "a"}, "did you mean 'get --ttl'?"},
      {{"get", "k", "--prefix", "a"}, "did you mean scan --prefix?"},
      {{"scan", "k", "user/"}, "did you mean --prefix user/?"},
      {{"del", "k", "a", "--prefix"}, "--prefix needs a value"},
      {{"node", "drain", "a:1"}, "NODE is an id from kvctl node list, not 'a:1'"},
      {{"put", "k"}, "KEY is required; as in: kvctl put "},
      {{"load", "k", "--value-bytes", "much"}, "'much'"}};
  for (const auto& [words, advice] : table) {
    EXPECT_THAT(std::string(CheckCommandLine(words).message()), HasSubstr(advice));
  }
}

TEST(CommandTableTest, KnobsOfLaterVersionsAreRefusedByName) {
  for (const std::vector<std::string>& words :
       {std::vector<std::string>{"keyspace", "alter", "x", "--zones", "a,b"},
        {"keyspace", "create", "x", "--require-fence"}}) {
    EXPECT_THAT(std::string(CheckCommandLine(words).message()),
                AllOf(HasSubstr(words[3]), HasSubstr("not yet available")));
  }
  EXPECT_THAT(std::string(CheckCommandLine({"keyspace", "create", "x", "--quota", "1G"}).message()),
              AllOf(HasSubstr("--quota"), HasSubstr("use kvctl quota set")));
}

client::PolicyKnobs KnobsTypedAs(std::vector<std::string> words) {
  words.insert(words.begin(), {"keyspace", "alter", "x"});
  Command root;
  PolicyFlags flags;
  Command& alter = root.Add("keyspace", "").Add("alter", "");
  std::string name;
  alter.Argument("NAME", &name);
  AddPolicyFlags(alter, flags, /*creates=*/false);
  EXPECT_EQ(CheckCommandLine(words, std::move(root)), absl::OkStatus());
  return *KnobsOf(flags);
}

TEST(KeyspaceAlterTest, SizesHaveUnits) {
  EXPECT_EQ(KnobsTypedAs({"--value-bytes-max", "16MiB"}).value_bytes_max, 16u << 20);
  EXPECT_EQ(KnobsTypedAs({"--value-bytes-max", "0x100"}).value_bytes_max, 256u);
}

// Fails to compile when a knob is new: then it belongs here.
int NamedIn(const client::PolicyKnobs& knobs) {
  const auto& [replication, replicas, partitions, routing, read, durability, value_bytes_max, lease,
               read_quorum, write_quorum, atomic, staleness_bound_ms, on_partition, conflict, ttl,
               changes, split_above_bytes, scripts, evict, budget_bytes, evict_only_ttl] = knobs;
  return static_cast<int>(replication.has_value()) + static_cast<int>(replicas.has_value()) +
         static_cast<int>(partitions.has_value()) + static_cast<int>(routing.has_value()) +
         static_cast<int>(read.has_value()) + static_cast<int>(durability.has_value()) +
         static_cast<int>(value_bytes_max.has_value()) + static_cast<int>(lease.has_value()) +
         static_cast<int>(read_quorum.has_value()) + static_cast<int>(write_quorum.has_value()) +
         static_cast<int>(atomic.has_value()) + static_cast<int>(staleness_bound_ms.has_value()) +
         static_cast<int>(on_partition.has_value()) + static_cast<int>(conflict.has_value()) +
         static_cast<int>(ttl.has_value()) + static_cast<int>(changes.has_value()) +
         static_cast<int>(scripts.has_value()) + static_cast<int>(split_above_bytes.has_value()) +
         static_cast<int>(evict.has_value()) + static_cast<int>(budget_bytes.has_value()) +
         static_cast<int>(evict_only_ttl.has_value());
}

// Oracle: whichever flag stands alone names one knob, so that all others stay as they are.
TEST(KeyspaceAlterTest, EachFlagNamesItsKnobAndNoOther) {
  const CommandInfo* alter = nullptr;
  ForEachVerb(Root(), "", [&](const CommandInfo& command, const std::string& name) {
    if (name == "keyspace alter") {
      alter = &command;
    }
  });
  ASSERT_NE(alter, nullptr);
  const std::map<std::string, std::string> values = {{"--staleness-bound", "700ms"},
                                                     {"--ttl", "2w"},
                                                     {"--changes", "24h"},
                                                     {"--partitions", "8"},
                                                     {"--replicas", "5"},
                                                     {"--split-above", "8GiB"},
                                                     {"--budget", "10GiB"},
                                                     {"--value-bytes-max", "4096"}};
  int knobs = 0;
  for (const FlagInfo& flag : alter->flags) {
    if (flag.name == "--wait" || flag.name == "--dry-run" || flag.name == "--cancel" ||
        flag.name == "--yes" || flag.name.starts_with("--help") || flag.name == "--regions" ||
        flag.name == "--home" || flag.name == "--read-replicas") {
      continue;
    }
    std::vector<std::string> words = {flag.name};
    if (!flag.value.empty()) {
      words.push_back(flag.choices.empty() ? values.at(flag.name) : flag.choices.front());
    }
    EXPECT_EQ(NamedIn(KnobsTypedAs(words)), 1) << flag.name;
    EXPECT_EQ(flag.standard, "") << flag.name << " stays as it is where nobody names it";
    ++knobs;
  }
  EXPECT_GE(knobs, 8);
  EXPECT_EQ(KnobsTypedAs({"--atomic"}).atomic, true);
  EXPECT_EQ(KnobsTypedAs({"--no-atomic"}).atomic, false);
  EXPECT_EQ(KnobsTypedAs({"--ttl", "never"}).ttl, client::kNeverExpires);
  EXPECT_EQ(KnobsTypedAs({"--changes", "off"}).changes, std::chrono::milliseconds(0));
}

TEST(ReadWordsTest, FindsCommandArgumentsAndFlags) {
  const auto line = ReadWords(
      Root(), {"--endpoints", "a:1", "get", "-ojson", "orders", "--timeout=3s", "--", "-k"});
  EXPECT_EQ(line.command_name(), "get");
  EXPECT_THAT(line.arguments, ElementsAre("orders", "-k"));
  EXPECT_THAT(line.argument_places, ElementsAre(4u, 7u));
  EXPECT_EQ(line.flags.at("--endpoints"), "a:1");
  EXPECT_EQ(line.flags.at("--output"), "json");
  EXPECT_EQ(line.flags.at("--timeout"), "3s");
}

TEST(ReadWordsTest, KnowsThatAFlagWaitsForItsValue) {
  ASSERT_NE(ReadWords(Root(), {"get", "--output"}).open_flag, nullptr);
  EXPECT_EQ(ReadWords(Root(), {"get", "--output", "json"}).open_flag, nullptr);
  EXPECT_EQ(ReadWords(Root(), {"get", "--hex"}).open_flag, nullptr);
}

std::vector<std::string> Offered(const std::vector<std::string>& words) {
  std::vector<std::string> offered;
  for (const Candidate& candidate : CompleteWords(Root(), words).candidates) {
    offered.push_back(candidate.word);
  }
  return offered;
}

TEST(CompletionTest, OffersCommands) {
  EXPECT_THAT(Offered({""}), AllOf(Contains("get"), Contains("keyspace")));
  EXPECT_THAT(Offered({"key"}), ElementsAre("keyspace"));
  EXPECT_THAT(Offered({"--hex", "keyspace", "d"}), ElementsAre("describe", "drop"));
  EXPECT_THAT(Offered({"help", "keyspace", "cr"}), ElementsAre("create"));
  EXPECT_THAT(Offered({"completion", ""}), ElementsAre("bash", "zsh", "fish"));
  EXPECT_THAT(Offered({""}), Not(Contains("__complete")));
}

TEST(CommandTableTest, AHiddenCommandParsesButIsNotListed) {
  EXPECT_TRUE(CheckCommandLine({"names", "require", "--dry-run"}).ok());
  EXPECT_THAT(Offered({""}), AllOf(Contains("auth"), Not(Contains("names"))));
  EXPECT_THAT(HelpText({}), AllOf(HasSubstr("\n  auth "), Not(HasSubstr("\n  names "))));
}

TEST(CommandTableTest, OnlyTheTopLevelHelpGroupsItsCommands) {
  EXPECT_THAT(HelpText({}), AllOf(HasSubstr("\nCluster:\n  init "), HasSubstr("\nKeys:\n  put "),
                                  Not(HasSubstr("Subcommands:"))));
  EXPECT_THAT(HelpText({"node"}), Not(HasSubstr("Cluster:")));
}

TEST(CommandTableTest, AnEmptyFileNameIsAccepted) {
  EXPECT_TRUE(CheckCommandLine({"get", "t", "k", "--session-file", ""}).ok());
  EXPECT_TRUE(CheckCommandLine({"token", "create", "anna", "--save", ""}).ok());
}

TEST(CompletionTest, OffersFlagsThatAreNotYetGiven) {
  EXPECT_THAT(Offered({"put", "--if"}),
              ElementsAre("--if-absent", "--if-present", "--if-value", "--if-version"));
  EXPECT_THAT(Offered({"put", "--if-absent", "--if"}),
              ElementsAre("--if-present", "--if-value", "--if-version"));
  EXPECT_THAT(Offered({"put", "--out"}), ElementsAre("--output"));
  EXPECT_THAT(Offered({"put", "--", "--out"}), IsEmpty());
}

TEST(CompletionTest, OffersValuesOfFlags) {
  EXPECT_THAT(Offered({"get", "--output", "js"}), ElementsAre("json", "jsonl"));
  EXPECT_THAT(Offered({"get", "--output=js"}), ElementsAre("--output=json", "--output=jsonl"));
  EXPECT_THAT(Offered({"-o", "c"}), ElementsAre("csv"));
  EXPECT_THAT(Offered({"keyspace", "create", "--lease", ""}), ElementsAre("on", "off"));
  EXPECT_THAT(Offered({"keyspace", "create", "--durability", "b"}), ElementsAre("buffered"));
  EXPECT_THAT(Offered({"touch", "--ttl", ""}), ElementsAre("never"));
  EXPECT_THAT(Offered({"get", "--timeout", ""}), IsEmpty());
}

TEST(CompletionTest, AsksForNamesWhereTheyAreWanted) {
  using Names = Completion::Names;
  const std::pair<std::vector<std::string>, Names> table[] = {
      {{"get", ""}, Names::kKeyspaces},
      {{"get", "--ttl", ""}, Names::kKeyspaces},
      {{"touch", ""}, Names::kKeyspaces},
      {{"--keyspace", ""}, Names::kKeyspaces},
      {{"keyspace", "drop", "o"}, Names::kKeyspaces},
      {{"keyspace", "create", ""}, Names::kNone},
      {{"get", "orders", ""}, Names::kNone},
      {{"partition", "list", "orders", "--node", ""}, Names::kNodes},
      {{"context", "use", ""}, Names::kContexts},
      {{"--context=p"}, Names::kContexts},
      {{"get", "-"}, Names::kNone},
  };
  for (const auto& [words, names] : table) {
    EXPECT_EQ(CompleteWords(Root(), words).names, names) << testing::PrintToString(words);
  }
  Completion completion = CompleteWords(Root(), {"--context=p"});
  AddNames({{"prod", ""}, {"staging", ""}}, &completion);
  ASSERT_EQ(completion.candidates.size(), 1u);
  EXPECT_EQ(completion.candidates[0].word, "--context=prod");
}

TEST(CompletionTest, AsksForFiles) {
  using Files = Completion::Files;
  EXPECT_EQ(CompleteWords(Root(), {"import", "orders", ""}).files, Files::kPlain);
  EXPECT_EQ(CompleteWords(Root(), {"watch", "orders", "--", ""}).files, Files::kPlain);
  EXPECT_EQ(CompleteWords(Root(), {"--config", ""}).files, Files::kPlain);
  EXPECT_EQ(CompleteWords(Root(), {"put", "orders", "k", "@"}).files, Files::kAfterAt);
  EXPECT_EQ(CompleteWords(Root(), {"put", "orders", "k", ""}).files, Files::kNone);
  EXPECT_EQ(CompleteWords(Root(), {"put", "orders", "k", "@@"}).files, Files::kNone);
}

TEST(CommandJsonTest, HoldsAllCommands) {
  const auto json = CommandJson(Root());
  EXPECT_EQ(json["name"], "kvctl");
  EXPECT_EQ(json["commands"].size(), Root().commands.size());
}

}  // namespace
}  // namespace quorate::kvctl
