#ifndef TESTS_SIM_CLUSTER_BACKED_UP_NODES_H_
#define TESTS_SIM_CLUSTER_BACKED_UP_NODES_H_

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster/sim_backup.h"
#include "tests/sim/cluster/transacting_nodes.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {

// A cluster with a store for its backups.
class BackupTest : public TransactingNodes {
 protected:
  kvctl::BackupWriter Writer(std::vector<std::string> names, bool follows = false) {
    return {&link_,
            &store_,
            {.names = std::move(names),
             .follow_for = follows ? std::optional(absl::Hours(24)) : std::nullopt,
             .file_bytes = 2000,
             .seed = ++writers_}};
  }
  absl::Status Save(std::vector<std::string> names) {
    return Writer(std::move(names)).Save().status();
  }
  absl::Status Restore(const std::string& keyspace, const std::string& as,
                       const kvctl::NewShape& shape = {}) {
    return kvctl::Restore(&link_, &store_,
                          {.keyspace = keyspace, .as = as, .accepts_older = true, .shape = shape})
        .status();
  }
  absl::StatusOr<kv::v1::TakeSnapshotResponse> Snapshot(const std::vector<std::string>& names) {
    return link_.Call(SnapshotRequest(names));
  }
  kv::v1::TakeSnapshotRequest SnapshotRequest(const std::vector<std::string>& names) {
    kv::v1::TakeSnapshotRequest request;
    for (const std::string& name : names) {
      request.add_names(name);
      request.add_keyspace_ids(View()->keyspace(name)->keyspace_id());
    }
    return request;
  }
  std::shared_ptr<const ClusterView> View() {
    return cluster_.node(LeaderOf("three"))->cluster_view();
  }
  std::vector<std::string> Hidden() {
    std::vector<std::string> names;
    const auto view = View();
    for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
      if (IsHidden(keyspace)) {
        names.push_back(keyspace.name());
      }
    }
    return names;
  }
  void DropAndKeep(const std::string& name, Duration time = std::chrono::hours(24)) {
    kv::v1::ChangeSettingsRequest settings;
    settings.mutable_settings()->set_keep_dropped_ms(
        static_cast<uint64_t>(time / std::chrono::milliseconds(1)));
    ASSERT_TRUE(link_.Call(settings).ok());
    kv::v1::DropKeyspaceRequest drop;
    drop.set_name(name);
    ASSERT_TRUE(link_.Call(drop).ok());
    scheduler_.RunFor(kSecond);
  }
  absl::Status Undrop(const std::string& name) {
    kv::v1::UndropKeyspaceRequest request;
    request.set_name(name);
    return link_.Call(request).status();
  }
  internal::v1::AppliedResult Log(const std::string& keyspace,
                                  const internal::v1::Command& command) {
    const auto answer = Await<absl::StatusOr<WriteAnswer>>([&](auto done) {
      cluster_.node(LeaderOf(keyspace))
          ->replica_host()
          ->Write(GroupOf(keyspace), command, {.deadline = MonotonicTime::max()}, done);
    });
    EXPECT_TRUE(answer.ok()) << answer.status();
    return answer.value_or(WriteAnswer()).result;
  }
  void SetTtl(const std::string& key, Duration ttl) {
    const client::WriteOptions options{
        .ttl = std::chrono::duration_cast<std::chrono::milliseconds>(ttl)};
    EXPECT_TRUE(Await<client::WriteResult>([&](auto done) {
                  client_.core().Touch("three", key, options, done);
                }).ok());
  }

  SimLink link_{&scheduler_, &client_, {.first_timeout = kTimeout, .timeout = kTimeout}};
  MemoryStore store_;
  uint64_t writers_ = 0;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_BACKED_UP_NODES_H_
