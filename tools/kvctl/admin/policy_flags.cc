#include "tools/kvctl/admin/policy_flags.h"

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {
namespace {

// Of two values the one that was typed: `word` for the first.
template <class T>
std::optional<T> OneOfTwo(std::string_view typed, std::string_view word, T first, T second) {
  if (typed.empty()) {
    return std::nullopt;
  }
  return typed == word ? first : second;
}

std::optional<uint32_t> UnlessZero(uint32_t number) {
  return number == 0 ? std::nullopt : std::optional(number);
}

absl::StatusOr<std::chrono::milliseconds> ChangesOfFlag(std::string_view typed) {
  if (typed == "off") {
    return std::chrono::milliseconds(0);
  }
  const auto time = ParseTtl(typed);
  if (!time.ok() || *time < std::chrono::seconds(1)) {
    return absl::InvalidArgumentError(
        "--changes: off, or a time with a unit, such as 30m, 24h or 7d; 1s to 100 years");
  }
  return *time;
}

}  // namespace

absl::StatusOr<client::PolicyKnobs> KnobsOf(const KeyspaceFlags& flags) {
  using client::Conflict;
  using client::Durability;
  using client::LeaseUse;
  using client::OnPartition;
  using client::Replication;
  using client::Routing;
  client::PolicyKnobs knobs{
      .replication =
          OneOfTwo(flags.replication, "quorum", Replication::kQuorum, Replication::kRaft),
      .replicas = UnlessZero(flags.replicas),
      .partitions = UnlessZero(flags.partitions),
      .routing = OneOfTwo(flags.routing, "whole", Routing::kWhole, Routing::kTag),
      .read = ReadModeOf(flags.read),
      .durability =
          OneOfTwo(flags.durability, "buffered", Durability::kBuffered, Durability::kFsync),
      .value_bytes_max = UnlessZero(flags.value_bytes_max),
      .lease = OneOfTwo(flags.lease, "off", LeaseUse::kOff, LeaseUse::kOn),
      .read_quorum = QuorumSizeOf(flags.read),
      .write_quorum = QuorumSizeOf(flags.write_quorum),
      .atomic = flags.atomic,
      .on_partition =
          OneOfTwo(flags.on_partition, "sloppy", OnPartition::kSloppy, OnPartition::kStrict),
      .conflict = OneOfTwo(flags.conflict, "siblings", Conflict::kSiblings, Conflict::kLww)};
  if (!flags.staleness_bound.empty()) {
    const auto bound = StalenessBoundOf(flags.staleness_bound);
    if (!bound.ok()) {
      return bound.status();
    }
    knobs.staleness_bound_ms = static_cast<uint32_t>(bound->count());
  }
  const auto ttl = TtlOfFlag(flags.ttl);
  if (!ttl.ok()) {
    return ttl.status();
  }
  knobs.ttl = *ttl;
  if (flags.changes) {
    const auto changes = ChangesOfFlag(*flags.changes);
    if (!changes.ok()) {
      return changes.status();
    }
    knobs.changes = *changes;
  }
  return knobs;
}

void AddPolicyFlags(Command& command, KeyspaceFlags& flags) {
  std::vector<std::string> reads = ReadModeNames();
  reads.insert(reads.end(), QuorumNames().begin(), QuorumNames().end());
  command
      .Flag("--read", &flags.read, "read consistency; with quorum: how many replicas must answer")
      .OneOf(reads);
  command.Flag("--staleness-bound TIME", &flags.staleness_bound,
               "with --read bounded: maximum age, such as 500ms");
  command.Flag("--write", &flags.write_quorum, "with quorum: how many replicas must acknowledge")
      .OneOf(QuorumNames());
  command.Flag("--atomic,!--no-atomic", &flags.atomic, "with quorum: make each key linearizable");
  command
      .Flag("--on-partition", &flags.on_partition,
            "with quorum, if too few replicas answer: refuse writes, or keep hints on other nodes")
      .OneOf({"strict", "sloppy"});
  command.Flag("--durability", &flags.durability, "buffered: acknowledge without fsync")
      .OneOf({"fsync", "buffered"});
  command.Flag("--lease", &flags.lease, "off: reads never trust clocks").OneOf({"on", "off"});
  command.Flag("--value-bytes-max SIZE", &flags.value_bytes_max, "largest value, up to 16MiB")
      .WithSizeUnits();
  command.Flag("--ttl TIME|never", &flags.ttl, "default time to live of later writes")
      .NoEnvironment();
  command.Flag(
      "--changes TIME|off", &flags.changes,
      "keep changes this long for watches to resume; each write is stored twice meanwhile");
  command.Flag("--quota", Unavailable{.takes_value = true}, "");
  command.Flag("--zones", Unavailable{.takes_value = true}, "");
  command.Flag("--require-fence", Unavailable{}, "");
}

}  // namespace quorate::kvctl
