// The flags of `keyspace create` and `keyspace alter`, and the policy settings that they name.
#ifndef TOOLS_KVCTL_ADMIN_POLICY_FLAGS_H_
#define TOOLS_KVCTL_ADMIN_POLICY_FLAGS_H_

#include <optional>
#include <string>

#include "tools/kvctl/cli/command.h"

namespace quorate::kvctl {

struct KeyspaceFlags {
  std::string name;
  std::string replication;
  uint32_t replicas = 0;
  uint32_t partitions = 0;
  std::string routing;
  std::string durability;
  std::string lease;
  uint32_t value_bytes_max = 0;
  std::string read;  // a read mode, or with quorum a size
  std::string staleness_bound;
  std::string write_quorum;
  std::optional<bool> atomic{};
  std::string on_partition;
  std::string conflict;
  std::optional<std::string> ttl{};
  std::optional<std::string> changes{};
  bool dry_run = false;
  bool yes = false;
  bool wait = false;  // alter
};

// Adds the flags for the settings that can be altered.
void AddPolicyFlags(Command& command, KeyspaceFlags& flags);

// Returns only the settings that were given. An error names the flag's valid values.
[[nodiscard]] absl::StatusOr<client::PolicyKnobs> KnobsOf(const KeyspaceFlags& flags);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_POLICY_FLAGS_H_
