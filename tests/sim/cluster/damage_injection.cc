// Faults that destroy what one node's disk had promised, and what follows from that
// (fault_schedule.h).
#include <algorithm>
#include <string_view>

#include "server/cluster/state/cluster_view.h"
#include "server/storage/key_format.h"
#include "tests/sim/cluster/record_harm.h"
#include "tests/sim/cluster/sim_cluster.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int kVotersMin = 3;
// Nodes hear of each other several times a second.
constexpr Duration kHeardWithin = seconds(2);
// What a node says that refuses a damaged disk.
constexpr std::string_view kAdvice = "move the node's data directory away";

}  // namespace

std::shared_ptr<const ClusterView> SimCluster::NewestView() const {
  std::shared_ptr<const ClusterView> newest;
  for (const Machine& machine : machines_) {
    if (machine.node == nullptr) {
      continue;
    }
    const auto view = machine.node->cluster_view();
    if (view != nullptr && (newest == nullptr || view->state().epoch() > newest->state().epoch())) {
      newest = view;
    }
  }
  return newest;
}

bool SimCluster::CanSpareOne() const {
  const std::shared_ptr<const ClusterView> newest = NewestView();
  if (newest == nullptr || newest->state().meta_replicas_size() < kVotersMin) {
    return false;
  }
  // Who looks after a damaged node knows it by what the cluster state says of it.
  for (uint32_t late = founders_ + 1; late <= size(); ++late) {
    const auto& nodes = newest->state().nodes();
    if (std::none_of(nodes.begin(), nodes.end(), [late](const auto& record) {
          return record.node().address() == AddressOf(late);
        })) {
      return false;
    }
  }
  const auto& keyspaces = newest->state().keyspaces();
  return std::all_of(keyspaces.begin(), keyspaces.end(), [](const kv::v1::Keyspace& keyspace) {
    const auto& partitions = keyspace.partitions();
    return std::all_of(partitions.begin(), partitions.end(), [](const auto& partition) {
      return partition.replicas_size() >= kVotersMin;
    });
  });
}

bool SimCluster::AllAreWell() const {
  return stopping_.empty() && failing_syncs_.empty() && full_disks_.empty() &&
         broken_disks_.empty() &&
         std::all_of(machines_.begin(), machines_.end(), [](const auto& m) {
           return m.node != nullptr && !m.runtime->paused() && !m.runtime->crash_pending();
         });
}

bool SimCluster::InjectDamage(const Fault& fault, uint32_t node) {
  if (damage_.node != 0 || !CanSpareOne()) {
    return false;
  }
  if (fault.kind == FaultKind::kLieSync || fault.file == kWriteAheadLog) {
    return InjectHiddenLoss(fault, node);
  }
  // Nobody cuts files under a process that has them open.
  if (fault.harm == FileHarm::kCut && IsRunning(node)) {
    return false;
  }
  std::string path = HarmFile(&machine(node).disk(), machine(node).data_directory(), fault.file,
                              fault.harm, fault.number);
  if (path.empty()) {
    return false;
  }
  damage_ = {.node = node, .done = true, .file = std::move(path)};
  return true;
}

CrashKind SimCluster::Affordable(uint32_t node, CrashKind kind) {
  if (kind != CrashKind::kPowerLossHoles) {
    return kind;
  }
  if (damage_.node != 0 || !CanSpareOne()) {
    return CrashKind::kPowerLoss;
  }
  damage_ = {.node = node, .done = true};
  return kind;
}

bool SimCluster::InjectHiddenLoss(const Fault& fault, uint32_t node) {
  // What a kernel holds that lives on would be lost at some later time.
  if (!AllAreWell() || fault.crash == CrashKind::kProcess) {
    return false;
  }
  damage_ = {.node = node, .hidden = true, .undisturbed = true};
  network_->HealAll();
  links_ = {};
  SetLinks();
  joint_events_left_ = 0;
  for (const Machine& machine : machines_) {
    machine.runtime->Disarm();
  }
  scheduler_->After(kHeardWithin, "damage", kNoNode,
                    [this, fault, node] { LoseHidden(fault, node); });
  return true;
}

// The node is started again by its operator.
void SimCluster::LoseHidden(const Fault& fault, uint32_t node) {
  SimDisk& disk = machine(node).disk();
  const auto crash = [this, node](CrashKind kind) {
    if (!IsRunning(node)) {
      return;
    }
    ++counts_.crashes;
    ++counts_.injected[std::string(NameOf(FaultKind::kCrash))];
    Crash(node, kind);
  };
  if (fault.kind == FaultKind::kCorrupt) {
    crash(CrashKind::kProcess);
    HarmFile(&disk, machine(node).data_directory(), fault.file, fault.harm, fault.number);
    damage_.done = true;
    return;
  }
  disk.SetLyingSyncs(true);
  const auto lasts = milliseconds(static_cast<int64_t>(fault.delay_ms));
  const uint64_t lies_before = disk.counts().lied_syncs;
  scheduler_->After(lasts, "damage", kNoNode, [=, this, &disk, kind = fault.crash] {
    const auto end = [=, this, &disk] {
      crash(kind);
      disk.SetLyingSyncs(false);
      damage_.done = true;
    };
    // Nobody can remember a write that nobody was told of: the others hear first of one at least.
    if (disk.counts().lied_syncs == lies_before) {
      return end();
    }
    scheduler_->After(kHeardWithin, "damage", kNoNode, end);
  });
}

bool SimCluster::HarmEach(const Fault& fault) {
  if (damage_.node != 0 || !CanSpareOne()) {
    return false;
  }
  const std::map<uint32_t, HarmedReplica> harmed =
      OneReplicaEach(NewestView()->state(), Addresses());
  if (harmed.size() < size()) {
    return false;
  }
  const bool in_log = fault.file.starts_with("log/");
  DiskDamage damage{.done = true};
  for (uint32_t node = 1; node <= size(); ++node) {
    if (!IsRunning(node)) {
      continue;
    }
    ++counts_.crashes;
    ++counts_.injected[std::string(NameOf(FaultKind::kCrash))];
    Crash(node, CrashKind::kProcess);
  }
  for (const auto& [node, replica] : harmed) {
    const bool done =
        in_log ? HarmRecord(&machine(node), "log", LogEntryKey(replica.group, raft::LogIndex()),
                            LogGroupEnd(replica.group))
               : HarmRecord(&machine(node), "data", RecordKey(replica.id, RecordKind::kData, ""),
                            RecordKindEnd(replica.id, RecordKind::kData));
    if (done) {
      damage.others.push_back(node);
    }
  }
  damage_ = std::move(damage);
  const bool met = !damage_.others.empty();
  EndDamage();
  return met;
}

void SimCluster::EndDamage() {
  std::vector<uint32_t> others = std::move(damage_.others);
  damage_ = {};
  if (others.empty()) {
    return;
  }
  damage_.node = others.back();
  damage_.done = true;
  others.pop_back();
  damage_.others = std::move(others);
}

absl::Status SimCluster::AfterRefusal(uint32_t node, const absl::Status& refused) {
  const std::string words(refused.message());
  const bool advised = absl::IsDataLoss(refused) && words.find(kAdvice) != std::string::npos;
  if (node != damage_.node || damage_.replaced || !advised) {
    return refused;
  }
  ++counts_.starts_refused;
  return Replace(node);
}

absl::Status SimCluster::Replace(uint32_t node) {
  if (IsRunning(node)) {
    Crash(node, CrashKind::kProcess);
  }
  machine(node).disk().Empty(machine(node).data_directory());
  ++counts_.nodes_replaced;
  damage_.replaced = true;
  damage_.file.clear();
  return Start(node);
}

}  // namespace quorate::sim
