// The part of Node that opens the data directory and loads its records at startup.
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "rocksdb/env.h"
#include "server/cluster/startup/identity.h"
#include "server/cluster/startup/stored_state_check.h"
#include "server/cluster/state/cluster_state.h"
#include "server/node.h"
#include "server/node_parts.h"

namespace quorate {

kv::v1::Node AnnouncedBy(const NodeOptions& options) {
  kv::v1::Node node;
  node.set_address(options.client_address);
  node.set_peer_address(options.peer_address);
  node.set_http_address(options.http_address);
  if (!options.resp_address.empty()) {
    node.set_resp_address(options.resp_address);
    node.set_resp_keyspace(options.resp_keyspace);
  }
  node.set_zone(options.zone);
  node.set_weight(options.weight);
  node.set_feature_level(options.replication.feature_level);
  node.set_requires_tls(options.requires_tls);
  return node;
}

absl::Status Node::OpenStores() {
  rocksdb::Env* env = runtime_.env != nullptr ? runtime_.env : rocksdb::Env::Default();
  if (const rocksdb::Status made = env->CreateDirIfMissing(options_.data_dir); !made.ok()) {
    return absl::UnavailableError(
        fmt::format("the data directory {} cannot be made: {}; check --data-dir, "
                    "whose parent must exist and be writable",
                    options_.data_dir, made.ToString()));
  }
  parts_->space = std::make_unique<DiskSpace>(
      runtime_, DiskSpace::Options{.folder = options_.data_dir,
                                   .ballast_bytes_max = options_.ballast_bytes_max});
  StoreOptions store{.path = options_.data_dir + "/log",
                     .env = runtime_.env,
                     .cache_bytes = options_.log_cache_bytes,
                     .write_buffer_bytes = options_.write_buffer_bytes,
                     .compaction_jobs = options_.compaction_jobs,
                     .adjust = options_.adjust_storage,
                     .space = parts_->space.get()};
  ASSIGN_OR_RETURN(parts_->log, LogStore::Open(store));
  store.path = options_.data_dir + "/data";
  store.cache_bytes = options_.cache_bytes;
  ASSIGN_OR_RETURN(parts_->data, DataStore::Open(store));
  parts_->space->Start(parts_->log->rocks(), parts_->data->rocks());
  return absl::OkStatus();
}

absl::Status Node::LoadRecords() {
  Parts& parts = *parts_;
  parts.records = std::make_unique<NodeRecords>(parts.log.get());
  ASSIGN_OR_RETURN(auto cached, parts.records->LoadClusterCache());
  const auto stored = StoredState::Read(cached, &parts.cached);
  if (!stored.ok()) {
    return absl::DataLossError(fmt::format(
        "the cluster state stored in {} cannot be read ({}): wipe the directory and let "
        "the node join again",
        options_.data_dir, std::string(stored.status().message())));
  }
  parts.stored = *stored;
  if (auto fits = CheckMatchesStoredState(parts.cached, AnnouncedBy(options_), options_.data_dir);
      !fits.ok()) {
    return fits;
  }
  RETURN_IF_ERROR(parts.records->LoadRolledBack().status());
  ASSIGN_OR_RETURN(const auto power_losses, CountPowerLosses(parts.log.get(), runtime_.boot_id));
  parts.replication = options_.replication;
  parts.replication.power_losses = power_losses;
  parts.replication.known_before = ReplicaId(parts.cached.next_incarnation());
  ASSIGN_OR_RETURN(parts.identity, BeginBoot(parts.records.get(), runtime_.seed));
  if (parts.cached.epoch() != 0 && parts.cached.cluster_id() != parts.identity.cluster_id) {
    return absl::FailedPreconditionError(fmt::format(
        "{} belongs to cluster {} but holds the state of cluster {}: two directories were mixed; "
        "restore the right one, or wipe it and let the node join again",
        options_.data_dir, HexId(parts.identity.cluster_id), HexId(parts.cached.cluster_id())));
  }
  return absl::OkStatus();
}

}  // namespace quorate
