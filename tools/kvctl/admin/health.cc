#include "tools/kvctl/admin/health.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <utility>

#include "absl/functional/function_ref.h"
#include "client/src/admin/policy_knobs.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "proto/feature_level.h"
#include "proto/regions.h"
#include "tools/kvctl/admin/cluster_survivor.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/admin/region_outlook.h"
#include "tools/kvctl/admin/task_rows.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

constexpr size_t kPartitionsNamed = 5;
constexpr size_t kTasksNamed = 3;
// A disk with less than a tenth free is reported, as by the alert QuorateDiskNearlyFull. A large
// one may last long even so, and degrades the cluster only below this.
constexpr uint64_t kDiskFreeBytesMin = uint64_t{1} << 30;
// Two nodes that have run for so long have had each other's heartbeats.
constexpr uint64_t kHeardWithinMs = 5000;
// As the alert QuorateClockOff.
constexpr std::chrono::milliseconds kClockOffsetMax{1000};

// What the nodes that answer hold.
class Holdings {
 public:
  explicit Holdings(const NodeStatuses& answers) : answers_(answers) {
    for (const auto& [node, listed] : answers.replicas) {
      for (const client::ReplicaStatus& replica : listed.replicas) {
        if (!replica.fault.empty() || replica.returning) {
          unsound_.insert(replica.incarnation);
        } else if (replica.role == client::ReplicaRole::kLeader) {
          led_.insert(replica.group_id);
          awaiting_snapshot_.insert(replica.awaiting_snapshot.begin(),
                                    replica.awaiting_snapshot.end());
        }
      }
    }
    for (const client::KeyspaceInfo& keyspace : answers.state.keyspaces) {
      if (keyspace.policy.replication == client::Replication::kRaft) {
        NoteRebuilt(keyspace);
        NoteWithoutRoom(keyspace);
      }
    }
  }

  [[nodiscard]] const client::ClusterState& state() const { return answers_.state; }

  [[nodiscard]] size_t SoundOf(const client::Partition& partition, bool needs_room) const {
    return static_cast<size_t>(
        std::count_if(partition.replicas.begin(), partition.replicas.end(), [&](auto replica) {
          const client::NodeStatus* status = answers_.StatusOf(replica.node_id);
          return status != nullptr && !status->store_failed &&
                 !(needs_room && (status->disk_exhausted ||
                                  without_room_.contains({partition.group_id, replica.node_id}))) &&
                 !unsound_.contains(replica.incarnation);
        }));
  }

  [[nodiscard]] bool AwaitsSnapshot(const client::Partition& partition) const {
    return std::ranges::any_of(partition.replicas, [this](auto replica) {
      return awaiting_snapshot_.contains(replica.incarnation);
    });
  }

  [[nodiscard]] bool HasVoterBehind(const client::Partition& partition) const {
    return std::ranges::any_of(partition.replicas, [this](auto replica) {
      return answers_.behind.contains(replica.incarnation);
    });
  }

  // A node that did not list its replicas may lead.
  [[nodiscard]] bool LacksLeader(const client::Partition& partition) const {
    return !led_.contains(partition.group_id) &&
           std::all_of(partition.replicas.begin(), partition.replicas.end(), [this](auto replica) {
             const auto listed = answers_.replicas.find(replica.node_id);
             return answers_.StatusOf(replica.node_id) == nullptr ||
                    (listed != answers_.replicas.end() && listed->second.ok());
           });
  }

 private:
  // A replica stops when its rebuild begins.
  void NoteRebuilt(const client::KeyspaceInfo& keyspace) {
    for (const client::Partition& partition : keyspace.partitions) {
      for (const client::ReplicaRef& coming : partition.coming) {
        const auto old =
            std::ranges::find(partition.replicas, coming.node_id, &client::ReplicaRef::node_id);
        if (old != partition.replicas.end() && old->incarnation != coming.incarnation) {
          unsound_.insert(old->incarnation);
        }
      }
    }
  }
  void NoteWithoutRoom(const client::KeyspaceInfo& keyspace) {
    for (const client::ClusterTask& task : answers_.tasks) {
      const uint32_t partition = task.partition.value_or(UINT32_MAX);
      if (task.kind == client::ClusterTaskKind::kHeldUp && task.keyspace == keyspace.name &&
          partition < keyspace.partitions.size()) {
        for (const uint64_t node : task.to_nodes) {
          without_room_.emplace(keyspace.partitions[partition].group_id, node);
        }
      }
    }
  }

  const NodeStatuses& answers_;
  std::set<std::pair<uint64_t /*group*/, uint64_t /*node*/>> without_room_;  // for a snapshot
  std::set<uint64_t> unsound_;                                               // incarnations
  std::set<uint64_t> awaiting_snapshot_;                                     // incarnations
  std::set<uint64_t> led_;                                                   // groups
};

// The worst first.
enum class Shortage : uint8_t {
  kAll,
  kMajority,
  kOwners,
  kLeader,
  kRoom,
  kSome,
  kSnapshot,
  kReadReplica,
  kBehind,
  kNothing
};

Shortage ShortageWith(size_t sound, const client::Policy& policy,
                      const client::Partition& partition, const Holdings& holdings) {
  const client::Partition readers{
      .group_id = partition.group_id, .replicas = partition.read_replicas, .coming = {}};
  if (sound == 0 && holdings.SoundOf(readers, /*needs_room=*/false) == 0) {
    return Shortage::kAll;
  }
  if (policy.replication == client::Replication::kRaft) {
    if (2 * sound <= partition.replicas.size()) {
      return Shortage::kMajority;
    }
    if (holdings.LacksLeader(partition)) {
      return Shortage::kLeader;
    }
  } else if (policy.on_partition != client::OnPartition::kSloppy &&
             sound < std::max(client::OwnersIn(policy.read_quorum, policy),
                              client::OwnersIn(policy.write_quorum, policy))) {
    return Shortage::kOwners;
  }
  if (sound < policy.replicas) {
    return Shortage::kSome;
  }
  if (holdings.AwaitsSnapshot(partition)) {
    return Shortage::kSnapshot;
  }
  if (!policy.read_replicas.empty() && holdings.SoundOf(readers, /*needs_room=*/true) <
                                           client::ReplicasOf({.regions = policy.read_replicas})) {
    return Shortage::kReadReplica;
  }
  return holdings.HasVoterBehind(partition) ? Shortage::kBehind : Shortage::kNothing;
}

// Replicas on exhausted disks still vote and have their data, so they call for no recovery.
Shortage ShortageOf(const client::Policy& policy, const client::Partition& partition,
                    const Holdings& holdings) {
  const auto lack = [&](bool needs_room) {
    if (client::HasRegionalQuorums(policy) && holdings.SoundOf(partition, needs_room) != 0 &&
        std::ranges::any_of(SplitByRegion(partition, policy, holdings.state()),
                            [&](const auto& part) {
                              return 2 * holdings.SoundOf(part, needs_room) <= part.replicas.size();
                            })) {
      return Shortage::kOwners;
    }
    return ShortageWith(holdings.SoundOf(partition, needs_room), policy, partition, holdings);
  };
  return std::min(lack(/*needs_room=*/false), std::max(lack(/*needs_room=*/true), Shortage::kRoom));
}

std::string ShortageText(Shortage lack, size_t count) {
  const std::string partitions = Counted(count, "partition");
  switch (lack) {
    case Shortage::kAll:
      return fmt::format("NO REPLICA answers for {}", partitions);
    case Shortage::kMajority:
      return fmt::format("NO MAJORITY, and so no leader, for {}", partitions);
    case Shortage::kOwners:
      return fmt::format("TOO FEW OWNERS for the quorums of {}", partitions);
    case Shortage::kLeader:
      return fmt::format("NO LEADER just now for {}", partitions);
    case Shortage::kRoom:
      return fmt::format("NO DISK SPACE for any write to {}", partitions);
    case Shortage::kSnapshot:
      return fmt::format("a replica waits for a snapshot in {}", partitions);
    case Shortage::kReadReplica:
      return partitions + " short of read replicas";
    case Shortage::kBehind:
      return fmt::format("a replica is still catching up in {}", partitions);
    case Shortage::kSome:
    case Shortage::kNothing:
      break;
  }
  return partitions + " short of replicas";
}

void AddMetaVoterFindings(const NodeStatuses& answers, const Holdings& holdings,
                          std::vector<Finding>* findings) {
  for (const client::ReplicaRef& voter : answers.state.meta.replicas) {
    const client::Partition alone{.group_id = 0, .replicas = {voter}, .coming = {}};
    const client::NodeStatus* const status = answers.StatusOf(voter.node_id);
    // Any other node has a finding that says more.
    if (status != nullptr && status->ready && !status->disk_exhausted &&
        (holdings.HasVoterBehind(alone) || holdings.AwaitsSnapshot(alone))) {
      findings->push_back(
          {Health::kDegraded,
           fmt::format("node {}: its replica of the cluster state is behind", voter.node_id)});
    }
  }
}

void AddPartitionFindings(const NodeStatuses& answers, const Holdings& holdings,
                          std::vector<Finding>* findings) {
  std::map<std::pair<bool /*hidden*/, Shortage>, std::vector<std::string>> lacking;
  for (const auto& keyspace : answers.state.keyspaces) {
    const bool is_hidden = answers.hidden.contains(keyspace.name);
    for (const auto& partition : keyspace.partitions) {
      // Each copy and each restore begins with partitions that have no leader yet.
      if (const Shortage lack = ShortageOf(keyspace.policy, partition, holdings);
          lack != Shortage::kNothing &&
          (!is_hidden || (lack != Shortage::kLeader && lack < Shortage::kReadReplica))) {
        lacking[{is_hidden, lack}].push_back(
            fmt::format("{}/{}", keyspace.name, partition.partition));
      }
    }
  }
  for (const auto& [kind, names] : lacking) {
    const auto [is_hidden, lack] = kind;  // no client misses a hidden one
    findings->push_back(
        {lack >= Shortage::kSome || is_hidden ? Health::kDegraded : Health::kUnavailable,
         fmt::format("{}{}: {}", is_hidden ? "in hidden keyspaces, " : "",
                     ShortageText(lack, names.size()),
                     FirstOf(names, kPartitionsNamed, names.size()))});
  }
}

// Finds links that are cut between nodes that kvctl reaches.
void AddLinkFindings(const NodeStatuses& answers, std::vector<Finding>* findings) {
  std::vector<std::string> relayed;
  std::vector<std::string> unheard;
  for (const client::NodeStatusResult& answer : answers.statuses) {
    const client::NodeStatus& own = answer.node;
    for (const client::PeerView& peer : answer.ok() ? own.peers : std::vector<client::PeerView>()) {
      const client::NodeStatus* const other = answers.StatusOf(peer.node_id);
      if (other == nullptr || peer.other_history) {
        continue;
      }
      if (peer.relay_node != 0) {
        relayed.push_back(
            fmt::format("{} to {} (through {})", own.node_id, peer.node_id, peer.relay_node));
      } else if (!peer.alive && std::min(own.uptime_ms, other->uptime_ms) > kHeardWithinMs &&
                 other->epoch != 0) {
        unheard.push_back(fmt::format("{} to {}", peer.node_id, own.node_id));
      }
    }
  }
  for (const auto& [links, what] :
       {std::pair(&unheard, "NO MESSAGES arrive from node"),
        std::pair(&relayed, "a link is cut, and messages take a detour from node")}) {
    if (!links->empty()) {
      findings->push_back(
          {Health::kDegraded,
           fmt::format("{} {}", what, FirstOf(*links, kPartitionsNamed, links->size()))});
    }
  }
}

// A node that holds nothing may be off if it is drained, or has a successor.
bool IsNeeded(const NodeStatuses& answers, const client::Node& node) {
  return !node.removed && ((!node.drained && !HasSuccessor(answers, node)) ||
                           ReplicasAt(answers.state, node.id) > 0);
}

// Returns whether the other regions that answer all miss the heartbeats of these nodes.
bool IsUnheardOutside(const NodeStatuses& answers, const std::vector<uint64_t>& region) {
  bool is_missed = false;
  for (const client::NodeStatusResult& answer : answers.statuses) {
    if (!answer.ok() || std::ranges::contains(region, answer.node.node_id)) {
      continue;
    }
    for (const client::PeerView& peer : answer.node.peers) {
      if (std::ranges::contains(region, peer.node_id)) {
        if (peer.alive) {
          return false;
        }
        is_missed = is_missed || answer.node.uptime_ms > kHeardWithinMs;
      }
    }
  }
  return is_missed;
}

// Names the regions that no other hears. Returns the silent nodes that this accounts for.
std::set<uint64_t> AddRegionFindings(const NodeStatuses& answers, std::vector<Finding>* findings) {
  std::map<std::string, std::vector<uint64_t>> regions;
  for (const client::Node& node : answers.state.nodes) {
    // A zone of one level need not stand for a region.
    if (IsNeeded(answers, node) && node.zone.contains('/')) {
      regions[std::string(RegionOfZone(node.zone))].push_back(node.id);
    }
  }
  std::set<uint64_t> silent;
  for (const auto& [name, nodes] : regions) {
    if (!IsUnheardOutside(answers, nodes)) {
      continue;
    }
    const bool runs = std::ranges::any_of(
        nodes, [&](uint64_t node) { return answers.StatusOf(node) != nullptr; });
    findings->push_back(
        {Health::kDegraded,
         runs ? fmt::format("region {} is CUT OFF: it runs, but no other region hears it",
                            Printable(name))
              : fmt::format("region {} is CUT OFF OR DOWN: neither kvctl nor the nodes that answer "
                            "hear from node {}",
                            Printable(name), fmt::join(nodes, ", "))});
    if (!runs) {
      silent.insert(nodes.begin(), nodes.end());
    }
  }
  return silent;
}

std::string WaysToMakeRoom(const client::NodeStatus& status) {
  const uint64_t used =
      status.disk_total_bytes - std::min(status.disk_total_bytes, status.disk_free_bytes);
  std::string text = "Drop and purge a keyspace, ";
  if (!status.disk_exhausted) {
    text += "delete keys, ";
    text += status.change_bytes > used / 100
                ? fmt::format("end backup jobs or shorten --changes (they take {}), ",
                              BytesText(status.change_bytes))
                : "";
  }
  if (status.disk_bytes < used / 2) {
    text += fmt::format("delete other files (they take {}), ", BytesText(used - status.disk_bytes));
  }
  return text + "or add nodes or disk space";
}

void AddDiskFinding(const client::NodeStatus& status,
                    absl::FunctionRef<void(Health, const std::string&)> add) {
  std::string space = fmt::format("with {} of {} free", BytesText(status.disk_free_bytes),
                                  BytesText(status.disk_total_bytes));
  if (status.disk_full) {
    add(Health::kDegraded,
        fmt::format(": its DISK IS FULL, {}, and takes no {}. {}", space,
                    status.disk_exhausted ? "writes" : "new values", WaysToMakeRoom(status)));
    return;
  }
  if (status.disk_low) {
    space += ", and takes no restores, clones or repartitioning. " + WaysToMakeRoom(status);
  }
  const bool is_below_a_tenth = status.disk_free_bytes < status.disk_total_bytes / 10;
  if (status.disk_low || is_below_a_tenth) {
    add(is_below_a_tenth && status.disk_free_bytes < kDiskFreeBytesMin ? Health::kDegraded
                                                                       : Health::kHealthy,
        ": its disk is nearly full, " + space);
  }
}

void AddDroppedFinding(const NodeStatuses& answers, std::vector<Finding>* findings) {
  const auto dropped = std::ranges::find(answers.hidden, KeyspaceKind::kDropped,
                                         &client::HiddenKinds::value_type::second);
  if (dropped != answers.hidden.end() &&
      std::ranges::any_of(answers.statuses, [](const auto& each) {
        return each.node.disk_low || each.node.disk_full;
      })) {
    findings->push_back(
        {Health::kHealthy,
         fmt::format("dropped keyspaces still take disk space: `kvctl keyspace list --hidden` "
                     "shows them, and `kvctl keyspace purge {}` erases one for good",
                     dropped->first)});
  }
}

void AddLoadFindings(const client::Node& node, const client::NodeStatus& status,
                     absl::FunctionRef<void(Health, const std::string&)> add) {
  if (!status.slow_reason.empty()) {
    add(Health::kDegraded, " is slow, and gives up its leaders: " + Printable(status.slow_reason));
  }
  if (status.memory_short) {
    add(Health::kDegraded,
        " is short of memory, and refuses writes and perhaps reads; if that lasts, raise its "
        "--memory-limit-bytes");
  }
  if (!status.overloaded_queue.empty()) {
    add(Health::kHealthy,
        fmt::format(" is at its capacity ({} queue); kvctl top shows the busiest keyspaces",
                    Printable(status.overloaded_queue)));
  }
  if (node.leaders_drained) {
    add(Health::kHealthy,
        fmt::format(" is drained of leaders, until: kvctl node drain {} --leaders --undo",
                    node.id));
  }
}

void AddNodeFindings(const NodeStatuses& answers, size_t index, std::vector<Finding>* findings) {
  const client::Node& node = answers.state.nodes[index];
  const client::NodeStatusResult& answer = answers.statuses[index];
  const auto add = [&](Health health, const std::string& text) {
    findings->push_back({health, fmt::format("node {}{}", node.id, text)});
  };
  if (!IsNeeded(answers, node)) {
    if (!node.drained) {
      add(Health::kHealthy,
          fmt::format(" holds nothing, and a newer node has its address: kvctl node remove {}",
                      node.id));
    }
    return;
  }
  if (!answer.ok()) {
    add(Health::kDegraded, ": " + Printable(std::string(answer.status.message())));
    return;
  }
  const client::NodeStatus& status = answer.node;
  if (!status.ready) {
    add(Health::kDegraded, " is not ready: " + Printable(status.not_ready_reason));
  }
  if (status.clock_offset && std::chrono::abs(*status.clock_offset) > kClockOffsetMax) {
    const double seconds = std::chrono::duration<double>(*status.clock_offset).count();
    add(Health::kDegraded, fmt::format(": its clock is {:.1f} s {} the others'", std::abs(seconds),
                                       seconds > 0 ? "ahead of" : "behind"));
  }
  if (status.tls_files_refused) {
    add(Health::kDegraded,
        " WOULD NOT START AGAIN: its TLS files are invalid; tls/files_refused in its log says why");
  }
  if (node.announced_zone) {
    add(Health::kDegraded,
        fmt::format(
            " was started with --zone '{}', and still counts as in {}, since it has replicas of "
            "keyspaces with regions: restore the flag, or drain it before the restart",
            Printable(*node.announced_zone), Printable(node.zone)));
  }
  AddDiskFinding(status, add);
  AddLoadFindings(node, status, add);
  if (status.epoch != answers.state.epoch) {
    add(Health::kHealthy, fmt::format(" is at epoch {} of the cluster state", status.epoch));
  }
  for (const client::DifferingReplica& replica : status.differing) {
    findings->push_back(
        {Health::kDegraded,
         fmt::format(
             "DATA DIFFERS: {}/{} on node {} is not what the other replicas have as of entry {}",
             replica.keyspace, replica.partition, replica.node_id, replica.index)});
  }
}

// For a moment in a new cluster: the meta group grows by itself.
bool IsClusterStateOnOneNode(const NodeStatuses& answers) {
  const auto& nodes = answers.state.nodes;
  return answers.state.meta.replicas.size() == 1 &&
         std::count_if(nodes.begin(), nodes.end(),
                       [](const auto& node) { return !node.drained && !node.removed; }) >= 3;
}

void AddTaskFindings(const NodeStatuses& answers, std::vector<Finding>* findings) {
  std::vector<std::string> stuck;
  for (const client::ClusterTask& task : answers.tasks) {
    if (task.stuck) {
      stuck.push_back(TaskName(task));
    } else if (task.kind == client::ClusterTaskKind::kRestore) {
      findings->push_back({Health::kHealthy, fmt::format("the restore of {} is not finished",
                                                         Printable(task.keyspace))});
    } else if (WaitsToReplace(task, answers.tasks)) {
      findings->push_back({Health::kHealthy, AbsenceText(task) + ": " + Printable(task.waits_for)});
    } else if (task.unit == "replicas" || task.unit == "leaders" ||
               (task.kind == client::ClusterTaskKind::kCopy && !task.unit.empty())) {
      findings->push_back({Health::kHealthy, TaskProgress(task)});
    }
  }
  for (const std::string& advice : answers.advice) {
    findings->push_back({Health::kHealthy, Printable(advice)});
  }
  if (!stuck.empty()) {
    findings->push_back(
        {Health::kDegraded, fmt::format("stuck: {}; kvctl tasks says why",
                                        FirstOf(stuck, kTasksNamed, stuck.size()))});
  }
}

// Adds the nodes that have a lower feature level than others.
void AddUpgradeFindings(const std::vector<client::Node>& nodes, std::vector<Finding>* findings) {
  uint32_t highest = 0;
  for (const client::Node& node : nodes) {
    highest = std::max(highest, node.feature_level);
  }
  for (const client::Node& node : nodes) {
    if (node.removed || node.feature_level == highest) {
      continue;
    }
    if (node.feature_level < kFeatureLevelOldest) {
      findings->push_back(
          {Health::kUnavailable, fmt::format("node {} has not started with {} or later: upgraded "
                                             "nodes serve nothing until it does, or is removed",
                                             node.id, kOldestRelease)});
    } else {
      findings->push_back(
          {Health::kHealthy, fmt::format("node {} runs an earlier version: newer features are "
                                         "unavailable until it is upgraded",
                                         node.id)});
    }
  }
}

}  // namespace

std::string_view NameOf(Health health) {
  return health == Health::kHealthy    ? "healthy"
         : health == Health::kDegraded ? "degraded"
                                       : "unavailable";
}

std::vector<Finding> FindingsOf(const NodeStatuses& answers) {
  std::vector<Finding> findings;
  const std::set<uint64_t> cut_off = AddRegionFindings(answers, &findings);
  const Holdings holdings(answers);
  AddPartitionFindings(answers, holdings, &findings);
  AddMetaVoterFindings(answers, holdings, &findings);
  for (std::string& note : ClusterStateNotes(answers)) {
    findings.push_back({Health::kDegraded, std::move(note)});
  }
  if (IsClusterStateOnOneNode(answers)) {
    findings.push_back({Health::kDegraded, "the cluster state has only one voter so far"});
  }
  uint64_t hints = 0;
  for (size_t i = 0; i < answers.statuses.size(); ++i) {
    const client::Node& node = answers.state.nodes[i];
    if (!cut_off.contains(node.id) || HasSuccessor(answers, node)) {
      AddNodeFindings(answers, i, &findings);
    }
    hints += answers.statuses[i].node.hints;
  }
  AddDroppedFinding(answers, &findings);
  AddLinkFindings(answers, &findings);
  AddTaskFindings(answers, &findings);
  AddUpgradeFindings(answers.state.nodes, &findings);
  if (hints > 0) {
    findings.push_back(
        {Health::kHealthy,
         fmt::format("{} writes are kept for owners that cannot be reached", hints)});
  }
  std::vector<Finding> sorted;
  for (const Health health : {Health::kUnavailable, Health::kDegraded, Health::kHealthy}) {
    std::copy_if(findings.begin(), findings.end(), std::back_inserter(sorted),
                 [health](const Finding& each) { return each.health == health; });
  }
  return sorted;
}

Health HealthOf(const std::vector<Finding>& findings) {
  return findings.empty() ? Health::kHealthy : findings.front().health;
}

std::string HealthLine(const NodeStatuses& answers, Health health) {
  size_t ready = 0;
  size_t needed = 0;
  for (size_t i = 0; i < answers.statuses.size(); ++i) {
    if (IsNeeded(answers, answers.state.nodes[i])) {
      ++needed;
      ready += answers.statuses[i].ok() && answers.statuses[i].node.ready ? 1 : 0;
    }
  }
  return fmt::format("{}: {} of {} nodes ready{}", NameOf(health), ready, needed,
                     health == Health::kUnavailable && ready == needed
                         ? ", but some partitions cannot serve"
                         : "");
}

std::string FindingsText(const std::vector<Finding>& findings) {
  std::string text;
  for (const Finding& finding : findings) {
    text += Wrapped(finding.text);
  }
  return text;
}

Json HealthJson(const std::vector<Finding>& findings) {
  auto all = Json::array();
  for (const Finding& finding : findings) {
    all.push_back({{"health", NameOf(finding.health)}, {"message", finding.text}});
  }
  return {{"health", NameOf(HealthOf(findings))}, {"findings", std::move(all)}};
}

std::vector<Finding> StatusFindings(const NodeStatuses& answers) {
  std::vector<Finding> findings = FindingsOf(answers);
  if (!answers.state.settings.balance && !answers.state.settings.replace_after) {
    findings.push_back({Health::kHealthy,
                        "balancing and automatic repair are off, as in every upgraded cluster: "
                        "kvctl cluster set turns them on"});
  }
  return findings;
}

Json StatusJson(const NodeStatuses& answers, const NodeStatuses* before) {
  Json keyspaces = Json::array();
  for (const auto& keyspace : answers.VisibleKeyspaces()) {
    keyspaces.push_back(KeyspaceJson(keyspace));
  }
  Json json = {{"cluster_id", answers.state.cluster_id},
               {"epoch", answers.state.epoch},
               {"meta_leader", MetaLeader(answers.state)},
               {"meta_nodes", NodesOf(answers.state.meta.replicas)},
               {"nodes", NodesJson(answers, before)},
               {"keyspaces", std::move(keyspaces)}};
  json.update(HealthJson(StatusFindings(answers)));
  json["settings"] = SettingsJson(answers.state.settings);
  json["round_trips"] = RoundTripsJson(RoundTripsOf(answers));
  return json;
}

}  // namespace quorate::kvctl
