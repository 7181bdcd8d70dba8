// Parses policy settings, and formats keyspaces as text and JSON.
#ifndef TOOLS_KVCTL_ADMIN_POLICY_TEXT_H_
#define TOOLS_KVCTL_ADMIN_POLICY_TEXT_H_

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "quorate/cluster.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/table.h"

namespace quorate::kvctl {

std::string_view NameOf(client::Replication replication);
std::string_view NameOf(client::Durability durability);
std::string_view NameOf(client::QuorumSize size);
// "one", "quorum", "all", "local", "each" or a number up to 7.
std::optional<client::QuorumSize> QuorumSizeOf(std::string_view text);
std::string_view NameOf(client::ReadMode read);
// "linearizable", "bounded", "session" or "any".
std::optional<client::ReadMode> ReadModeOf(std::string_view text);
// Parses --staleness-bound. An error names the valid range.
absl::StatusOr<std::chrono::milliseconds> StalenessBoundOf(std::string_view text);
std::string_view NameOf(client::LeaseUse lease);
std::string_view NameOf(client::ReplicaRole role);

// Returns the name, id, policy settings and partition counts.
Json KeyspaceJson(const client::KeyspaceInfo& keyspace);
// Returns what `keyspace describe` adds to that: the PACELC class, costs and guarantees.
Json GuaranteesJson(const client::KeyspaceInfo& keyspace);
// Adds a ttl column if any keyspace has a ttl.
Table KeyspaceTable(const std::vector<client::KeyspaceInfo>& keyspaces);

// The values of --read, and of flags that take a quorum size.
const std::vector<std::string>& ReadModeNames();
const std::vector<std::string>& QuorumNames();

// As in "balance on, replace after 5m00s".
std::string SettingsText(const client::ClusterSettings& settings);
Json SettingsJson(const client::ClusterSettings& settings);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_POLICY_TEXT_H_
