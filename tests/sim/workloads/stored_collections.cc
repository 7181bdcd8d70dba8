#include "tests/sim/workloads/stored_collections.h"

#include <fmt/format.h>

#include <chrono>
#include <memory>
#include <optional>
#include <utility>

#include "common/status_macros.h"
#include "raft/raft_node.h"
#include "server/redis/collections/test_audit.h"

namespace quorate::sim {
namespace {

constexpr Duration kAuditReadsWithin = std::chrono::seconds(10);
constexpr int kSweptWithinSeconds = 70;

// One page has all records, so that they are of one moment.
absl::StatusOr<PageAnswer> ReadLeadersRecords(const WorkloadContext& context, GroupId group) {
  ReplicaHost* leader = nullptr;
  for (uint32_t machine = 1; machine <= context.cluster->size(); ++machine) {
    if (Node* const node = context.cluster->node(machine)) {
      node->replica_host()->Inspect(
          [&](const ReplicaSpec& spec, const raft::RaftNode& replica, const auto&... /*rest*/) {
            if (spec.group == group && replica.role() == raft::Role::kLeader) {
              leader = node->replica_host();
            }
          });
    }
  }
  const auto page = std::make_shared<std::optional<absl::StatusOr<PageAnswer>>>();
  if (leader != nullptr) {
    leader->ReadPage(
        group,
        {.begin = "", .end = "", .limit = INT32_MAX, .bytes_max = INT32_MAX, .applied_from = 0},
        {.deadline = MonotonicTime::max()},
        [page](absl::StatusOr<PageAnswer> answer) { *page = std::move(answer); });
    context.scheduler->RunUntilTrue([&page] { return page->has_value(); }, kAuditReadsWithin);
  }
  return std::move(*page).value_or(absl::UnavailableError("no leader has answered"));
}

absl::Status AuditPartition(const WorkloadContext& context, GroupId group,
                            StoredCollections& found) {
  ASSIGN_OR_RETURN(const PageAnswer page, ReadLeadersRecords(context, group));
  if (page.more) {
    return absl::OutOfRangeError("the records need more than one page");
  }
  redis::Auditor::Stored stored;
  for (const kv::v1::ScanEntry& entry : page.entries) {
    stored[entry.key()] = {.value = entry.value(), .due_us = entry.ttl_ms()};
    found.expiring += entry.key()[0] == redis::kUserKeyKind && entry.ttl_ms() != 0 ? 1 : 0;
    found.bytes += entry.key().size() + entry.value().size();
  }
  const redis::Audit audit = redis::AuditCollections(stored);
  if (!audit.faults.empty()) {
    return absl::DataLossError(audit.faults.front());
  }
  found.live_pages += audit.live_pages;
  found.orphans += audit.orphans;
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<StoredCollections> AuditKeyspace(const WorkloadContext& context,
                                                const std::string& keyspace) {
  StoredCollections found;
  const auto view = context.cluster->NewestView();
  if (view->keyspace(keyspace) == nullptr) {
    return absl::NotFoundError("no keyspace is named " + keyspace);
  }
  for (const kv::v1::PartitionPlacement& partition : view->keyspace(keyspace)->partitions()) {
    RETURN_IF_ERROR(AuditPartition(context, GroupId(partition.group_id()), found));
  }
  return found;
}

absl::StatusOr<StoredCollections> AwaitSweep(const WorkloadContext& context,
                                             const std::string& keyspace) {
  for (int waited = 0;; ++waited) {
    auto found = AuditKeyspace(context, keyspace);
    if (found.ok() && found->orphans + found->expiring > 0) {
      found = absl::InternalError(fmt::format("{} orphans and {} keys with a ttl stay for {} s",
                                              found->orphans, found->expiring, waited));
    }
    if (found.ok() || absl::IsDataLoss(found.status()) || waited == kSweptWithinSeconds) {
      return found;
    }
    context.scheduler->RunFor(std::chrono::seconds(1));
  }
}

}  // namespace quorate::sim
