#include "tools/kvctl/admin/policy_flags.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/src/admin/policy_knobs.h"
#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {
namespace {

using Syntax = KeyspaceSetting::Syntax;

absl::StatusOr<std::chrono::milliseconds> TimeOfFlag(const KeyspaceSetting& setting,
                                                     const std::string& text) {
  if (setting.syntax == Syntax::kStaleness) {
    return StalenessBoundOf(text);
  }
  const auto time = ParseTtl(text);
  if (setting.syntax == Syntax::kTtl) {
    return time.ok() ? time : TtlOfFlag(text).status();
  }
  if (text != "off" && (!time.ok() || *time < std::chrono::seconds(1))) {
    return absl::InvalidArgumentError(fmt::format(
        "{}: off, or a time with a unit, such as 30m, 24h or 7d; 1s to 100 years", setting.flag));
  }
  return text == "off" ? std::chrono::milliseconds(0) : *time;
}

// Returns nothing if the flag gives no value for this setting.
absl::StatusOr<std::optional<uint64_t>> ValueOfFlag(const KeyspaceSetting& setting,
                                                    const PolicyFlag& flag) {
  using Value = std::optional<uint64_t>;
  if (!flag.text || (flag.text->empty() && setting.syntax == Syntax::kStaleness)) {
    return flag.number != 0 ? Value(flag.number) : Value(flag.on);
  }
  if (setting.syntax == Syntax::kQuorum) {
    const auto size = QuorumSizeOf(*flag.text);
    return size ? Value(static_cast<uint64_t>(*size)) : Value();
  }
  if (const auto words = setting.Choices(); !words.empty()) {
    const auto found = std::ranges::find(words, *flag.text);
    return found == words.end() ? Value() : Value(found - words.begin() + 1);
  }
  if (setting.syntax == Syntax::kLargeSize) {
    const auto size = ParseSize(*flag.text);
    return size.ok()
               ? absl::StatusOr<Value>(Value(*size))
               : absl::InvalidArgumentError(fmt::format("{}: a size such as 10GiB", setting.flag));
  }
  if (setting.syntax == Syntax::kSizeOrNever) {
    const auto size = *flag.text == "never" ? absl::StatusOr<uint64_t>(0) : ParseSize(*flag.text);
    return size.ok() ? absl::StatusOr<Value>(Value(*size))
                     : absl::InvalidArgumentError(
                           fmt::format("{}: never, or a size such as 8GiB", setting.flag));
  }
  const auto time = TimeOfFlag(setting, *flag.text);
  return time.ok() ? absl::StatusOr<Value>(Value(time->count())) : time.status();
}

Option& AddPolicyFlag(Command& command, const KeyspaceSetting& setting, PolicyFlag& value) {
  const std::string flag(setting.flag);
  const std::string help = fmt::format(
      "{}{}{}", setting.only == kv::v1::REPLICATION_QUORUM ? "with quorum: " : "", setting.help,
      setting.alter == KeyspaceSetting::Alter::kNever ? "; cannot be altered" : "");
  switch (setting.syntax) {
    case Syntax::kSwitch:
      return command.Flag(flag, &value.on, help);
    case Syntax::kCount:
      return command.Flag(flag, &value.number, help);
    case Syntax::kSize:
      return command.Flag(flag + " SIZE", &value.number, help).WithSizeUnits();
    case Syntax::kStaleness:
      return command.Flag(flag + " TIME", &value.text, help);
    case Syntax::kTtl:
      return command.Flag(flag + " TIME|never", &value.text, help).NoEnvironment();
    case Syntax::kLargeSize:
      return command.Flag(flag + " SIZE", &value.text, help);
    case Syntax::kSizeOrNever:
      return command.Flag(flag + " SIZE|never", &value.text, help);
    case Syntax::kRetention:
      return command.Flag(flag + " TIME|off", &value.text, help);
    case Syntax::kQuorum:
      return command.Flag(flag, &value.text, help).OneOf(QuorumNames());
    case Syntax::kChoice:
      break;
  }
  const auto words = setting.Choices();
  // Two settings share --read.
  const auto shared = std::ranges::find(command.options, flag, &Option::name);
  if (shared == command.options.end()) {
    return command.Flag(flag, &value.text, help).OneOf(words);
  }
  shared->choices.insert(shared->choices.begin(), words.begin(), words.end());
  shared->help = help + "; " + shared->help;
  return *shared;
}

}  // namespace

absl::StatusOr<client::PolicyKnobs> KnobsOf(const PolicyFlags& flags) {
  client::PolicyKnobs knobs;
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    const auto given = flags.find(setting.flag);
    ASSIGN_OR_RETURN(const auto value,
                     ValueOfFlag(setting, given == flags.end() ? PolicyFlag() : given->second));
    if (const auto& number = value) {
      client::SetKnob(setting.name, *number, &knobs);
    }
  }
  return knobs;
}

bool AsksForLinearizable(const Context& context, const PolicyFlags& flags) {
  // KVCTL_READ does not count: it is usually set for reads.
  return flags.at("--read").text == "linearizable" &&
         context.options().typed_flags.contains("--read");
}

absl::Status CheckLinearizable(const client::Policy& policy) {
  return policy.replication != client::Replication::kQuorum || policy.atomic == true
             ? absl::OkStatus()
             : CommandError(
                   kExitRefused, ReasonName(client::Reason::kInvalidArgument),
                   "--read linearizable: a quorum keyspace is linearizable only with --atomic");
}

void AddPolicyFlags(Command& command, PolicyFlags& flags, bool creates) {
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    if (creates || setting.alter != KeyspaceSetting::Alter::kNever) {
      Option& option = AddPolicyFlag(command, setting, flags[setting.flag]);
      if (creates && option.choices.empty() && setting.default_value != 0) {
        option.Default(fmt::to_string(setting.default_value));
      }
      // A variable that is meant for `create` must not start a copy.
      if (!creates && !setting.can_be_altered()) {
        option.NoEnvironment();
        if (option.choices.empty()) {
          option.Range(1);
        }
      }
    }
  }
  command.Flag(
      "--quota",
      Unavailable{.takes_value = true, .why = "is not a keyspace setting; use kvctl quota set"},
      "");
  command.Flag("--zones", Unavailable{.takes_value = true}, "");
  command.Flag("--require-fence", Unavailable{}, "");
}

}  // namespace quorate::kvctl
