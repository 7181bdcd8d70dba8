// keyspace create, alter, describe, list, drop.
#include <unistd.h>

#include <chrono>
#include <iostream>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <variant>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "nlohmann/json.hpp"
#include "quorate/explain.h"
#include "tools/kvctl/admin/policy_flags.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::chrono::milliseconds kAlterLookInterval{300};

// Beside the longest name of a property.
constexpr size_t kValueWidth = 60;

// The policy with what it means, one property a row.
void PrintDescription(Context& context, const client::KeyspaceInfo& keyspace, Json json) {
  const client::PolicyExplanation explained = client::Explain(keyspace.policy);
  json["pacelc"] = explained.pacelc;
  json["during_partition"] = explained.during_partition;
  json["read_cost"] = explained.read_cost;
  json["write_cost"] = explained.write_cost;
  json["survives"] = explained.survives;
  if (!explained.expiry.empty()) {
    json["expiry"] = explained.expiry;
  }
  if (!explained.changes.empty()) {
    json["changes"] = explained.changes;
  }
  Table table({"property", "value"});
  for (const auto& [name, value] : json.items()) {
    const std::string text = value.is_string() ? value.get<std::string>() : value.dump();
    std::istringstream lines(context.brief() ? Wrapped(text, kValueWidth) : text + "\n");
    std::string property = name;
    for (std::string line; std::getline(lines, line);) {
      table.Add({std::exchange(property, ""), line});
    }
  }
  context.Print(table, json);
}

// Or the exit code, when there is none of this name or nobody answered; that was told then.
std::variant<int, client::KeyspaceInfo> AskForKeyspace(Context& context, const std::string& command,
                                                       const std::string& name) {
  client::Client* client = context.Connect(command);
  if (client == nullptr) {
    return kExitUsage;
  }
  auto state = client->GetClusterState(context.admin_options());
  if (!state.ok()) {
    return context.Fail(command, state);
  }
  for (client::KeyspaceInfo& keyspace : state.state.keyspaces) {
    if (keyspace.name == name) {
      return std::move(keyspace);
    }
  }
  state.outcome = client::Outcome::kNotDone;
  state.reason = client::Reason::kKeyspaceNotFound;
  state.status = absl::NotFoundError(fmt::format("no keyspace is named {}", name));
  return context.Fail(command, state);
}

std::string WaitingText(const client::KeyspaceInfo& keyspace) {
  return fmt::format(
      "{}{}",
      keyspace.change->catching_up ? "replicas are catching up" : "nodes are confirming the change",
      keyspace.change->waits_for.empty()
          ? ""
          : fmt::format("; waits for node {}", fmt::join(keyspace.change->waits_for, ", ")));
}

void PrintChange(Context& context, const client::KeyspaceInfo& keyspace,
                 const client::ChangeExplanation& explained, bool changed) {
  Table table({"keyspace", "change", "what"});
  for (const std::string& text : explained.gained) {
    table.Add({keyspace.name, "gained", text});
  }
  for (const std::string& text : explained.lost) {
    table.Add({keyspace.name, "lost", text});
  }
  table.Add({keyspace.name, "state", keyspace.change ? WaitingText(keyspace) : "through"});
  Json json = {{"name", keyspace.name},
               {"changed", changed},
               {"gained", explained.gained},
               {"lost", explained.lost},
               {"through", !keyspace.change.has_value()}};
  if (keyspace.change) {
    json["catching_up"] = keyspace.change->catching_up;
    json["waits_for"] = keyspace.change->waits_for;
  }
  context.Print(table, json);
}

// Nodes cannot tell this from the default read mode, so kvctl checks it. KVCTL_READ does not
// count: it is usually set for reads.
bool AsksForLinearizable(const Context& context, const KeyspaceFlags& flags) {
  return flags.read == "linearizable" && context.options().typed_flags.contains("--read");
}

bool IsNonAtomicQuorum(const client::Policy& policy) {
  return policy.replication == client::Replication::kQuorum && !policy.atomic;
}

int RefuseLinearizable(Context& context, std::string_view command) {
  return context.FailAs(
      command, kExitRefused, ReasonName(client::Reason::kInvalidArgument),
      "--read linearizable: a quorum keyspace is linearizable only with --atomic");
}

const client::Policy& TargetPolicy(const client::KeyspaceInfo& keyspace) {
  return keyspace.change ? keyspace.change->to : keyspace.policy;
}

// What was typed, or nothing when there is nobody to ask.
bool Confirmed(const std::string& name) {
  if (isatty(STDIN_FILENO) == 0) {
    return false;
  }
  fmt::print(stderr, "This removes the keyspace and all its data. Type its name to go on: ");
  std::string typed;
  std::getline(std::cin, typed);
  return typed == name;
}

}  // namespace

int RunKeyspaceCreate(Context& context, const KeyspaceFlags& flags) {
  const auto knobs = KnobsOf(flags);
  if (!knobs.ok()) {
    return context.FailUsage("keyspace create", std::string(knobs.status().message()));
  }
  const client::Policy policy = client::Altered({}, *knobs);
  if (AsksForLinearizable(context, flags) && IsNonAtomicQuorum(policy)) {
    return RefuseLinearizable(context, "keyspace create");
  }
  client::Client* client = context.Connect("keyspace create");
  if (client == nullptr) {
    return kExitUsage;
  }
  client::AdminOptions options = context.admin_options();
  options.dry_run = flags.dry_run;
  const auto result = client->CreateKeyspace(flags.name, policy, options);
  if (!result.ok()) {
    return context.Fail("keyspace create", result);
  }
  Json json = KeyspaceJson(result.keyspace);
  json["created"] = result.created;
  if (flags.dry_run) {
    json["dry_run"] = true;
  }
  PrintDescription(context, result.keyspace, std::move(json));
  return kExitDone;
}

int RunKeyspaceDescribe(Context& context, const KeyspaceFlags& flags) {
  const auto found = AskForKeyspace(context, "keyspace describe", flags.name);
  if (const int* exit_code = std::get_if<int>(&found)) {
    return *exit_code;
  }
  const auto& keyspace = std::get<client::KeyspaceInfo>(found);
  PrintDescription(context, keyspace, KeyspaceJson(keyspace));
  return kExitDone;
}

namespace {

// Nobody can tell just now, and the change goes on.
bool IsPassing(client::Reason reason) {
  return reason == client::Reason::kUnreachable || reason == client::Reason::kDeadline ||
         reason == client::Reason::kCannotServe || reason == client::Reason::kOverloaded;
}

}  // namespace

int RunKeyspaceAlter(Context& context, const KeyspaceFlags& flags) {
  constexpr char kCommand[] = "keyspace alter";
  const auto knobs = KnobsOf(flags);
  if (!knobs.ok()) {
    return context.FailUsage(kCommand, std::string(knobs.status().message()));
  }
  client::Client* client = context.Connect(kCommand);
  if (client == nullptr) {
    return kExitUsage;
  }
  client::AdminOptions options = context.admin_options();
  if (AsksForLinearizable(context, flags)) {
    options.dry_run = true;
    const auto planned = client->AlterKnobs(flags.name, *knobs, options);
    if (!planned.ok()) {
      return context.Fail(kCommand, planned);
    }
    if (IsNonAtomicQuorum(TargetPolicy(planned.keyspace))) {
      return RefuseLinearizable(context, kCommand);
    }
  }
  options.dry_run = flags.dry_run;
  auto result = client->AlterKnobs(flags.name, *knobs, options);
  const bool changed = result.changed && !flags.dry_run;
  if (!result.ok()) {
    return context.Fail(kCommand, result);
  }
  const client::Policy from = result.from;
  const client::Policy to = TargetPolicy(result.keyspace);
  options.dry_run = true;
  WaitNotice notice(context, kCommand);
  while (flags.wait && !flags.dry_run && result.keyspace.change) {
    notice.Tell([&] { return flags.name + ": " + WaitingText(result.keyspace); });
    std::this_thread::sleep_for(kAlterLookInterval);
    auto look = client->AlterKeyspace(flags.name, to, 0, options);
    if (!look.ok() && !IsPassing(look.reason)) {
      return context.Fail(kCommand, look);
    }
    if (look.ok() && look.changed) {
      return context.FailAs(kCommand, kExitRefused, "CANCELLED",
                            "it was altered back, or otherwise, meanwhile");
    }
    if (look.ok()) {
      result = std::move(look);
    }
  }
  PrintChange(context, result.keyspace, client::ExplainChange(from, to), changed);
  return kExitDone;
}

int RunKeyspaceList(Context& context) {
  client::Client* client = context.Connect("keyspace list");
  if (client == nullptr) {
    return kExitUsage;
  }
  const auto state = client->GetClusterState(context.admin_options());
  if (!state.ok()) {
    return context.Fail("keyspace list", state);
  }
  Json keyspaces = Json::array();
  for (const auto& keyspace : state.state.keyspaces) {
    keyspaces.push_back(KeyspaceJson(keyspace));
  }
  context.Print(KeyspaceTable(state.state.keyspaces), {{"keyspaces", std::move(keyspaces)}},
                "keyspaces");
  return kExitDone;
}

int RunKeyspaceDrop(Context& context, const KeyspaceFlags& flags) {
  const bool asks = !flags.yes && !flags.dry_run;
  // Nobody is asked about what is not there.
  if (asks && isatty(STDIN_FILENO) != 0) {
    const auto found = AskForKeyspace(context, "keyspace drop", flags.name);
    if (const int* exit_code = std::get_if<int>(&found)) {
      return *exit_code;
    }
  }
  if (asks && !Confirmed(flags.name)) {
    return context.FailUsage("keyspace drop",
                             "not confirmed; nothing was dropped (--yes goes on without asking)");
  }
  client::Client* client = context.Connect("keyspace drop");
  if (client == nullptr) {
    return kExitUsage;
  }
  client::AdminOptions options = context.admin_options();
  options.dry_run = flags.dry_run;
  const auto result = client->DropKeyspace(flags.name, options);
  if (!result.ok()) {
    return context.Fail("keyspace drop", result);
  }
  Table table({"keyspace", "dropped"});
  table.Add({flags.name, flags.dry_run ? "no (dry run)" : "yes"});
  context.Print(table, {{"name", flags.name}, {"dropped", !flags.dry_run}});
  return kExitDone;
}

}  // namespace quorate::kvctl
