#include "server/node_metrics.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "fmt/format.h"
#include "kv/v1/admin.pb.h"
#include "proto/keyspace_settings.h"
#include "rocksdb/env.h"
#include "server/cluster/state/partition_counts.h"
#include "server/cluster/state/state_lookup.h"
#include "server/runtime/volume.h"
#include "server/storage/rocks_metrics.h"

namespace quorate {
namespace {

// Collectors of one scrape run within a few milliseconds of each other.
constexpr Duration kSummaryAge = std::chrono::milliseconds(100);

double SecondsOf(Duration duration) { return std::chrono::duration<double>(duration).count(); }

// Name and partition of a group, for label values.
std::vector<std::string> LabelsOf(const ClusterView* view, GroupId group) {
  if (view != nullptr) {
    const ClusterView::Group found = view->group(group.value());
    if (found.keyspace != nullptr) {
      return {found.keyspace->name(), std::to_string(found.placement->partition())};
    }
  }
  return {"", std::to_string(group.value())};
}

// Returns the groups with the largest values, largest first.
template <class Figure>
std::vector<const ReplicaStats*> Worst(const std::vector<ReplicaStats>& replicas,
                                       const Figure& figure) {
  std::vector<const ReplicaStats*> worst;
  for (const ReplicaStats& replica : replicas) {
    if (figure(replica) >= NodeMetrics::kReportedLagMin) {
      worst.push_back(&replica);
    }
  }
  std::sort(worst.begin(), worst.end(), [&figure](const auto* left, const auto* right) {
    return std::pair(figure(*right), left->group) < std::pair(figure(*left), right->group);
  });
  worst.resize(std::min(worst.size(), NodeMetrics::kGroupSeriesMax));
  return worst;
}

}  // namespace

NodeMetrics::NodeMetrics(const Runtime& runtime, Parts parts)
    : runtime_(runtime), parts_(std::move(parts)) {
  AddReplicas();
  AddLags();
  AddStores();
  AddLoops();
  AddCluster();
  AddPeers();
  AddBackups();
}

NodeMetrics::Summary NodeMetrics::Summarize() const {
  const HostStats host = parts_.host->Stats();
  Summary all;
  all.pending_write_bytes = host.pending_write_bytes;
  all.replicas = host.replicas.size();
  const MonotonicTime now = runtime_.clock->Now();
  for (const ReplicaStats& replica : host.replicas) {
    size_t& role = replica.quarantined                              ? all.quarantined
                   : replica.role == kv::v1::REPLICA_ROLE_LEADER    ? all.leaders
                   : replica.role == kv::v1::REPLICA_ROLE_FOLLOWER  ? all.followers
                   : replica.role == kv::v1::REPLICA_ROLE_CANDIDATE ? all.candidates
                                                                    : all.starting;
    ++role;
    all.returning += replica.returning ? 1 : 0;
    all.quiet += replica.quiet ? 1 : 0;
    all.leaderless += replica.leader_node.IsZero() ? 1 : 0;
    if (replica.role == kv::v1::REPLICA_ROLE_LEADER && replica.due_at < now) {
      all.expiry_lag_max = std::max(all.expiry_lag_max, now - replica.due_at);
    }
    all.term_max = std::max(all.term_max, replica.term);
    all.apply_lag_max = std::max(all.apply_lag_max, replica.apply_lag);
    all.apply_lag_sum += replica.apply_lag;
    all.commit_lag_max = std::max(all.commit_lag_max, replica.commit_lag);
    all.commit_lag_sum += replica.commit_lag;
    all.follower_lag_max = std::max(all.follower_lag_max, replica.follower_lag);
    all.log_bytes_max = std::max(all.log_bytes_max, replica.log_bytes);
    all.log_bytes_sum += replica.log_bytes;
    all.request_rows += replica.request_rows;
    all.open_writes += replica.open_writes;
    all.open_reads += replica.open_reads;
  }
  AddGroupSeries(host.replicas, &all);
  return all;
}

void NodeMetrics::AddGroupSeries(const std::vector<ReplicaStats>& replicas,
                                 Summary* summary) const {
  const auto view = parts_.view->Get();
  for (const ReplicaStats& replica : replicas) {
    if (summary->groups_in_trouble.size() == kGroupSeriesMax) {
      break;
    }
    const char* trouble = replica.quarantined            ? "quarantined"
                          : replica.returning            ? "returning"
                          : replica.leader_node.IsZero() ? "no_leader"
                                                         : nullptr;
    if (trouble == nullptr) {
      continue;
    }
    std::vector<std::string> labels = LabelsOf(view.get(), replica.group);
    labels.emplace_back(trouble);
    summary->groups_in_trouble.push_back({std::move(labels), 1});
  }
  const auto add_worst = [&](const auto& figure, Samples* samples) {
    for (const ReplicaStats* replica : Worst(replicas, figure)) {
      samples->push_back(
          {LabelsOf(view.get(), replica->group), static_cast<double>(figure(*replica))});
    }
  };
  add_worst([](const ReplicaStats& replica) { return replica.apply_lag; }, &summary->apply_lags);
  add_worst([](const ReplicaStats& replica) { return replica.follower_lag; },
            &summary->follower_lags);
}

std::shared_ptr<const NodeMetrics::Summary> NodeMetrics::Latest() {
  const MonotonicTime now = runtime_.clock->Now();
  const MutexLock lock(&mutex_);
  if (latest_ == nullptr || now - summarized_at_ > kSummaryAge) {
    latest_ = std::make_shared<const Summary>(Summarize());
    summarized_at_ = now;
  }
  return latest_;
}

void NodeMetrics::Add(MetricName name, const std::string& kind, std::function<Samples()> collect) {
  handles_.push_back(runtime_.metrics->AddCollector(std::move(name), kind, std::move(collect)));
}

void NodeMetrics::AddGauge(const char* name, const char* help, std::function<double()> value) {
  Add({.name = name, .help = help}, "gauge",
      [value = std::move(value)] { return Samples{{{}, value()}}; });
}

void NodeMetrics::AddSum(const char* name, const char* help,
                         std::function<double(const Summary&)> value) {
  AddGauge(name, help, [this, value = std::move(value)] { return value(*Latest()); });
}

void NodeMetrics::AddReplicas() {
  AddSum("quorate_replicas", "Replicas that belong here, the meta group's included.",
         [](const Summary& all) { return static_cast<double>(all.replicas); });
  AddSum("quorate_leaders", "Replicas here that lead their group.",
         [](const Summary& all) { return static_cast<double>(all.leaders); });
  AddSum("quorate_quiet_replicas",
         "Replicas here whose group is idle and sends no Raft heartbeats.",
         [](const Summary& all) { return static_cast<double>(all.quiet); });
  AddSum("quorate_groups_without_leader", "Replicas here that know no leader of their group.",
         [](const Summary& all) { return static_cast<double>(all.leaderless); });
  AddSum("quorate_quarantined_replicas", "Replicas here that are damaged and serve nothing.",
         [](const Summary& all) { return static_cast<double>(all.quarantined); });
  AddSum("quorate_returning_replicas",
         "Replicas of buffered keyspaces here that may have lost acknowledged writes. They count "
         "as down until they have caught up with a leader.",
         [](const Summary& all) { return static_cast<double>(all.returning); });
  Add({.name = "quorate_raft_replicas", .help = "Replicas here by Raft role.", .labels = {"role"}},
      "gauge", [this] {
        const auto all = Latest();
        return Samples{{{"leader"}, static_cast<double>(all->leaders)},
                       {{"follower"}, static_cast<double>(all->followers)},
                       {{"candidate"}, static_cast<double>(all->candidates)},
                       {{"quarantined"}, static_cast<double>(all->quarantined)},
                       {{"starting"}, static_cast<double>(all->starting)}};
      });
  AddSum("quorate_raft_term_max", "Largest term of the groups here.",
         [](const Summary& all) { return static_cast<double>(all.term_max); });
  AddSum("quorate_request_memory_rows", "Rows of the table that deduplicates retried writes.",
         [](const Summary& all) { return static_cast<double>(all.request_rows); });
  AddSum("quorate_pending_writes", "Writes that a leader here has accepted and not yet answered.",
         [](const Summary& all) { return static_cast<double>(all.open_writes); });
  AddSum("quorate_pending_write_bytes", "Bytes of all writes that wait on this node.",
         [](const Summary& all) { return static_cast<double>(all.pending_write_bytes); });
  AddSum("quorate_pending_reads", "Reads that wait for a majority or behind writes.",
         [](const Summary& all) { return static_cast<double>(all.open_reads); });
}

void NodeMetrics::AddLags() {
  const auto add = [this](const char* figure, const char* help, uint64_t Summary::* max,
                          uint64_t Summary::* sum) {
    AddSum(fmt::format("quorate_raft_{}_max", figure).c_str(),
           fmt::format("{} The largest of all groups here.", help).c_str(),
           [max](const Summary& all) { return static_cast<double>(all.*max); });
    if (sum == nullptr) {
      return;
    }
    AddSum(fmt::format("quorate_raft_{}", figure).c_str(),
           fmt::format("{} The sum over all groups here.", help).c_str(),
           [sum](const Summary& all) { return static_cast<double>(all.*sum); });
  };
  add("apply_lag_entries", "Committed entries that are not yet applied here.",
      &Summary::apply_lag_max, &Summary::apply_lag_sum);
  add("commit_lag_entries", "Log entries here that are not known to be committed.",
      &Summary::commit_lag_max, &Summary::commit_lag_sum);
  add("follower_lag_entries", "Entries that the slowest follower of a group led here lacks.",
      &Summary::follower_lag_max, nullptr);
  add("log_bytes", "Size of a group's log.", &Summary::log_bytes_max, &Summary::log_bytes_sum);
  AddSum("quorate_expiry_lag_seconds",
         "How long the oldest expired record of a partition led here has waited for removal.",
         [](const Summary& all) { return SecondsOf(all.expiry_lag_max); });
  const std::vector<std::string> labels = {"keyspace", "partition"};
  Add({.name = "quorate_raft_group_apply_lag_entries",
       .help = "Apply lag of the worst groups here, of 1000 entries or more.",
       .labels = labels},
      "gauge", [this] { return Latest()->apply_lags; });
  Add({.name = "quorate_raft_group_follower_lag_entries",
       .help = "Follower lag of the worst groups led here, of 1000 entries or more.",
       .labels = labels},
      "gauge", [this] { return Latest()->follower_lags; });
  Add({.name = "quorate_raft_group_trouble",
       .help = "1 for each group here that is quarantined, recovering or leaderless; at most ten "
               "are listed.",
       .labels = {"keyspace", "partition", "trouble"}},
      "gauge", [this] { return Latest()->groups_in_trouble; });
}

void NodeMetrics::AddStores() {
  for (const RocksMetric& figure : RocksMetrics()) {
    Add({.name = figure.metric, .help = figure.help, .labels = {"store"}}, "gauge",
        [this, &figure] {
          return Samples{
              {{"data"}, static_cast<double>(parts_.data->RocksProperty(figure.property))},
              {{"log"}, static_cast<double>(parts_.log->RocksProperty(figure.property))}};
        });
  }
  AddGauge("quorate_store_poisoned",
           "1 once a write to disk failed: the node takes no writes until it is restarted.",
           [this] { return parts_.host->StoreHealth().ok() ? 0 : 1; });
  AddGauge("quorate_log_writer_oldest_pending_seconds",
           "Age of the oldest log write that is not yet durable.", [this] {
             const auto oldest = parts_.writer->OldestPending();
             return oldest ? SecondsOf(runtime_.clock->Now() - *oldest) : 0;
           });
  AddGauge("quorate_raft_log_limit_bytes", "Log size at which a group rejects writes.",
           [this] { return static_cast<double>(parts_.log_bytes_max); });
  AddGauge("quorate_disk_total_bytes", "Size of the volume of the data directory; 0: unknown.",
           [this] {
             return static_cast<double>(SpaceOfVolume(runtime_.env, parts_.data_dir).total_bytes);
           });
  AddGauge("quorate_disk_free_bytes", "Free space on the disk of the data directory.", [this] {
    rocksdb::Env* env = runtime_.env != nullptr ? runtime_.env : rocksdb::Env::Default();
    uint64_t bytes = 0;
    return env->GetFreeSpace(parts_.data_dir, &bytes).ok() ? static_cast<double>(bytes) : 0;
  });
}

void NodeMetrics::AddLoops() {
  Add({.name = "quorate_loop_queue_length",
       .help = "Tasks that wait on an event loop.",
       .labels = {"loop"}},
      "gauge", [this] {
        Samples samples;
        const auto add = [&samples](std::string name, const Executor* loop) {
          samples.push_back({{std::move(name)}, static_cast<double>(loop->QueueLength())});
        };
        for (size_t i = 0; i < runtime_.workers.size(); ++i) {
          add(fmt::format("worker_{}", i), runtime_.workers[i]);
        }
        add("log_writer", runtime_.log_writer);
        for (size_t i = 0; i < runtime_.apply.size(); ++i) {
          add(ApplyLoopName(i), runtime_.apply[i]);
        }
        add("background", runtime_.background);
        return samples;
      });
}

void NodeMetrics::AddCluster() {
  Add({.name = "quorate_build_info", .help = "Always 1.", .labels = {"version"}}, "gauge",
      [this] { return Samples{{{parts_.version}, 1}}; });
  AddGauge("quorate_ready", "1 when the node serves requests.",
           [this] { return parts_.readiness->Get().ready() ? 1 : 0; });
  AddGauge("quorate_node_id", "The node's id; 0 before it belongs to a cluster.",
           [this] { return static_cast<double>(parts_.messenger->node_id().value()); });
  Add({.name = "quorate_boots_total",
       .help = "Times that a node has started on this data directory."},
      "counter",
      [this] { return Samples{{{}, static_cast<double>(parts_.messenger->self().boot)}}; });
  Add({.name = "quorate_power_losses_total",
       .help = "Starts that followed a machine crash or a failed fsync, after which unsynced "
               "writes may be lost."},
      "counter", [this] { return Samples{{{}, static_cast<double>(parts_.power_losses)}}; });
  Add({.name = "quorate_peer_envelopes_refused_total",
       .help = "Envelopes dropped on receipt because they were malformed, or came from another "
               "cluster or an earlier boot."},
      "counter",
      [this] { return Samples{{{}, static_cast<double>(parts_.messenger->dropped())}}; });
  Add({.name = "quorate_peer_envelopes_damaged_total",
       .help = "Envelopes dropped on receipt because of a wrong checksum."},
      "counter",
      [this] { return Samples{{{}, static_cast<double>(parts_.messenger->damaged())}}; });
  const auto of_view = [this](const char* name, const char* help, auto value) {
    AddGauge(name, help, [this, value] {
      const auto view = parts_.view->Get();
      return view == nullptr ? 0 : static_cast<double>(value(*view));
    });
  };
  of_view("quorate_cluster_epoch", "Version of the cluster state that this node has.",
          [](const ClusterView& view) { return view.epoch(); });
  of_view("quorate_keyspaces", "Keyspaces of the cluster.", [](const ClusterView& view) {
    return std::ranges::count(view.state().keyspaces(), false, IsHidden);
  });
  Add({.name = "quorate_partitions",
       .help = "Partitions by how many of their replicas are on live nodes: all, some or none.",
       .labels = {"replicas"}},
      "gauge", [this] {
        const auto view = parts_.view->Get();
        if (view == nullptr) {
          return Samples();
        }
        const PartitionsByHealth counts = CountPartitions(
            view->state(), [this](NodeId node) { return parts_.liveness->SeemsAlive(node); });
        return Samples{{{"all"}, static_cast<double>(counts.whole)},
                       {{"some"}, static_cast<double>(counts.short_of_some)},
                       {{"none"}, static_cast<double>(counts.without_any)}};
      });
}

namespace {

bool IsSuperseded(const internal::v1::ClusterState& state, const kv::v1::Node& node) {
  const auto succeeds = [&node](const internal::v1::NodeRecord& other) {
    return other.node().node_id() > node.node_id() && other.node().address() == node.address();
  };
  return std::ranges::any_of(state.nodes(), succeeds) &&
         !ReplicaCounts(state).contains(NodeId(node.node_id())) &&
         !HoldsReadReplica(state, NodeId(node.node_id()));
}

}  // namespace

void NodeMetrics::AddBackups() {
  Add({.name = "quorate_backup_age_seconds",
       .help = "Time since the last complete backup of a keyspace that has had one.",
       .labels = {"keyspace"}},
      "gauge", [this] {
        Samples samples;
        const auto view = parts_.view->Get();
        if (view == nullptr) {
          return samples;
        }
        for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
          const int64_t age_us =
              runtime_.clock->WallNow() - static_cast<int64_t>(keyspace.backed_up_us());
          if (keyspace.backed_up_us() != 0 && !IsHidden(keyspace)) {
            samples.push_back(
                {{keyspace.name()}, std::max(0.0, static_cast<double>(age_us) / 1e6)});
          }
        }
        return samples;
      });
}

void NodeMetrics::AddPeers() {
  // A node that was drained or removed is switched off sooner or later, and nobody misses it.
  // Nor does anybody miss an empty one whose address a newer node has taken.
  const auto count = [this](bool alive_only) {
    const auto view = parts_.view->Get();
    double peers = 0;
    for (int i = 0; view != nullptr && i < view->state().nodes_size(); ++i) {
      const kv::v1::Node& node = view->state().nodes(i).node();
      const NodeId id(node.node_id());
      const bool counts = id != view->self() && !node.drained() && !node.removed() &&
                          !IsSuperseded(view->state(), node);
      peers += counts && (!alive_only || parts_.liveness->IsAlive(id)) ? 1 : 0;
    }
    return peers;
  };
  AddGauge("quorate_peers",
           "Other nodes of the cluster, without drained, removed and superseded ones.",
           [count] { return count(false); });
  AddGauge("quorate_peers_alive", "Peers that sent a heartbeat recently.",
           [count] { return count(true); });
  Add({.name = "quorate_peer_sent_bytes_total",
       .help = "Bytes of the envelopes sent to other nodes, by the receiver's region.",
       .labels = {"region"}},
      "counter", [this] {
        const auto view = parts_.view->Get();
        std::map<std::string, double> by_region = {{"", 0}};
        for (const auto& [node, bytes] : parts_.messenger->sent_bytes()) {
          by_region[std::string(view == nullptr ? ""
                                                : RegionOfNode(view->state(), node.value()))] +=
              static_cast<double>(bytes);
        }
        Samples samples;
        for (const auto& [region, bytes] : by_region) {
          samples.push_back({{region}, bytes});
        }
        return samples;
      });
  AddGauge("quorate_clock_offset_seconds",
           "How far this node's clock is ahead of the median of the live nodes.",
           [this] { return SecondsOf(parts_.liveness->OwnClockOffset().value_or(Duration())); });
}

}  // namespace quorate
