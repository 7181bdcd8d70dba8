// What each fault of a schedule does to a cluster.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "proto/feature_level.h"
#include "raft/raft_node.h"
#include "tests/sim/cluster/partition_shape.h"
#include "tests/sim/cluster/sim_cluster.h"

namespace quorate::sim {
namespace {

LinkRule Slowed(LinkRule rule, const Fault& fault) {
  rule.loss = fault.number;
  rule.duplicate = fault.number;
  rule.reorder = fault.number;
  rule.delay_max += std::chrono::microseconds(static_cast<int64_t>(fault.delay_ms * 1000));
  return rule;
}

Duration DelayOf(const Fault& fault) {
  return std::chrono::milliseconds(static_cast<int64_t>(fault.delay_ms));
}

// Whether nodes might then not tell each other what they know.
bool Disturbs(const Fault& fault) {
  constexpr std::array kHarmless = {
      FaultKind::kRestart, FaultKind::kResume,   FaultKind::kHeal, FaultKind::kUncut,
      FaultKind::kWall,    FaultKind::kWallRate, FaultKind::kRate, FaultKind::kClientLink};
  const bool mends_disk = (fault.kind == FaultKind::kSlowSync && fault.delay_ms == 0) ||
                          (fault.kind == FaultKind::kSqueeze && fault.number == 0);
  return !mends_disk && std::ranges::count(kHarmless, fault.kind) == 0;
}

bool Freeze(SimRuntime& machine, Duration duration, FaultCounts* counts) {
  if (machine.paused()) {
    return false;
  }
  ++counts->clock_changes;
  machine.Freeze(duration);
  return true;
}

absl::Status Upgrade(SimCluster* cluster) {
  cluster->replication().feature_level = kFeatureLevelKnown;
  absl::Status status;
  for (uint32_t node = 1; node <= cluster->size(); ++node) {
    if (cluster->IsRunning(node)) {
      cluster->Crash(node, CrashKind::kProcess);
      status.Update(cluster->Start(node));
    }
  }
  return status;
}

}  // namespace

bool SimCluster::HoldsBack(const Fault& fault) const {
  return damage_.undisturbed && Disturbs(fault);
}

absl::Status SimCluster::Inject(const Fault& fault) {
  const uint32_t node = TargetOf(fault);
  const bool is_there = node >= 1 && node <= size();
  bool met = false;
  if (HoldsBack(fault)) {
    return absl::OkStatus();
  }
  switch (fault.kind) {
    case FaultKind::kRestart:
      return is_there ? Start(node) : absl::OkStatus();
    case FaultKind::kRestartCrash:
      return is_there && !IsRunning(node) ? StartAndCrash(node, static_cast<uint64_t>(fault.number))
                                          : absl::OkStatus();
    case FaultKind::kLoseDisk:
      return is_there ? Replace(node) : absl::OkStatus();
    case FaultKind::kUpgrade:
      ++counts_.injected["upgrade"];
      return Upgrade(this);
    case FaultKind::kResume:
      return is_there ? Resume(node) : absl::OkStatus();
    case FaultKind::kHeal:
    case FaultKind::kUncut:
      HealLinks(fault, is_there ? node : 0);
      return absl::OkStatus();
    case FaultKind::kCrashJoint:
      joint_events_left_ = static_cast<uint64_t>(fault.number);
      met = joint_events_left_ > 0;
      break;
    case FaultKind::kLink:
    case FaultKind::kLinkOf:
    case FaultKind::kClientLink:
    case FaultKind::kFlip:
    case FaultKind::kReplay:
    case FaultKind::kBandwidth:
      met = InjectLinks(fault);
      break;
    case FaultKind::kSplit:
    case FaultKind::kRing:
    case FaultKind::kChain:
      met = InjectPartition(fault, 0);
      break;
    case FaultKind::kIsolate:
    case FaultKind::kStrand:
    case FaultKind::kBridge:
    case FaultKind::kCut:
      met = is_there && InjectPartition(fault, node);
      break;
    case FaultKind::kCorruptEach:
      met = HarmEach(fault);
      break;
    default:
      met = is_there && InjectOn(fault, node);
      break;
  }
  if (met) {
    ++counts_.injected[std::string(NameOf(fault.kind))];
  }
  return absl::OkStatus();
}

void SimCluster::HealLinks(const Fault& fault, uint32_t node) {
  if (fault.kind == FaultKind::kHeal) {
    network_->HealAll();
    slow_links_.erase("strand");
  } else if (node != 0) {
    network_->Heal(AddressOf(node), AddressOf(fault.other));
  }
}

bool SimCluster::InjectOn(const Fault& fault, uint32_t node) {
  switch (fault.kind) {
    case FaultKind::kWall:
    case FaultKind::kWallRate:
    case FaultKind::kRate:
      return InjectClock(fault, node);
    case FaultKind::kFailSync:
    case FaultKind::kSlowSync:
    case FaultKind::kSlowDisk:
    case FaultKind::kSqueeze:
    case FaultKind::kFill:
    case FaultKind::kIoError:
    case FaultKind::kReadError:
    case FaultKind::kRenameError:
      return InjectDisk(fault, node);
    case FaultKind::kCorrupt:
    case FaultKind::kLieSync:
      return InjectDamage(fault, node);
    default:
      return IsRunning(node) && InjectCrash(fault, node);
  }
}

uint32_t SimCluster::TargetOf(const Fault& fault) {
  return fault.leader_of ? LeaderOf(*fault.leader_of) : fault.node;
}

uint32_t SimCluster::LeaderOf(uint32_t partition) {
  uint64_t keyspace = ~uint64_t{0};
  raft::Term term;
  uint32_t leader = 0;
  for (uint32_t node = 1; node <= size(); ++node) {
    ReplicaHost* const host = IsRunning(node) ? At(node).node->replica_host() : nullptr;
    if (host == nullptr) {
      continue;
    }
    host->Inspect(
        [&](const ReplicaSpec& spec, const raft::RaftNode& replica, const auto&, const auto&) {
          if (spec.keyspace_id == 0 || spec.partition != partition) {
            return;
          }
          if (replica.role() != raft::Role::kLeader || spec.keyspace_id > keyspace) {
            return;
          }
          // One of an earlier term may not know yet that it is deposed.
          if (spec.keyspace_id == keyspace && replica.term() < term) {
            return;
          }
          keyspace = spec.keyspace_id;
          term = replica.term();
          leader = node;
        });
  }
  return leader;
}

bool SimCluster::InjectCrash(const Fault& fault, uint32_t node) {
  const auto operations = static_cast<uint64_t>(fault.number);
  switch (fault.kind) {
    case FaultKind::kCrash:
      ++counts_.crashes;
      Crash(node, Affordable(node, fault.crash));
      return true;
    case FaultKind::kCrashAtDisk:
      machine(node).ArmCrashAtDiskOperation(operations);
      return true;
    case FaultKind::kCrashAtSend:
      crashes_at_send_.insert(node);
      machine(node).ArmCrashAtSend(operations);
      return true;
    case FaultKind::kStop:
      Stop(node, fault.crash);
      return true;
    case FaultKind::kPause:
      return Pause(node);
    case FaultKind::kFreeze:
      return Freeze(machine(node), DelayOf(fault), &counts_);
    case FaultKind::kStallRead:
      machine(node).ArmStallAtReading(operations, DelayOf(fault));
      return true;
    case FaultKind::kStallSync:
      machine(node).ArmStallAtSync(operations, DelayOf(fault));
      return true;
    default:
      return false;
  }
}

absl::Status SimCluster::StartAndCrash(uint32_t node, uint64_t operations) {
  ++counts_.injected["restart-crash"];
  if (machine(node).crashed()) {
    machine(node).Restart();
  }
  machine(node).ArmCrashAtDiskOperation(operations);
  return Start(node);
}

// --- Partitions and links ---

bool SimCluster::InjectPartition(const Fault& fault, uint32_t node) {
  const auto links = LinksCutBy(fault, node, size());
  for (const auto& [from, to] : links) {
    network_->Cut(AddressOf(from), AddressOf(to));
  }
  if (fault.kind == FaultKind::kStrand) {
    DivideClients(node);
    slow_links_.insert("strand");
  }
  counts_.partitions += links.empty() ? 0 : 1;
  return !links.empty();
}

void SimCluster::DivideClients(uint32_t node) {
  bool with_it = false;
  for (const std::string& client : network_->Clients()) {
    for (uint32_t other = 1; other <= size(); ++other) {
      if ((other == node) != with_it) {
        network_->CutBothWays(client, AddressOf(other));
      }
    }
    with_it = !with_it;
  }
}

bool SimCluster::InjectLinks(const Fault& fault) {
  const bool harms = fault.number > 0 || fault.delay_ms > 0;
  const std::string name = fmt::format("{} {} {}", NameOf(fault.kind), fault.node, fault.other);
  slow_links_.erase(name);
  if (harms && (fault.kind != FaultKind::kLink || fault.number > 0 ||
                fault.delay_ms > Trouble::kDistantMsMax)) {
    slow_links_.insert(name);
  }
  switch (fault.kind) {
    case FaultKind::kLink: {
      LinkRule rule;
      rule.flip = links_.flip;
      rule.replay = links_.replay;
      rule.bytes_per_second = links_.bytes_per_second;
      links_ = Slowed(rule, fault);
      break;
    }
    case FaultKind::kLinkOf:
      if (fault.node == 0 || fault.node > size() || fault.other == 0 || fault.other > size()) {
        return false;
      }
      network_->SetRule(AddressOf(fault.node), AddressOf(fault.other), Slowed(links_, fault));
      return harms;
    case FaultKind::kClientLink:
      network_->SetClientRule(Slowed(LinkRule(), fault));
      return harms;
    case FaultKind::kFlip:
      links_.flip = fault.number;
      counts_.flips += harms ? 1 : 0;
      break;
    case FaultKind::kReplay:
      links_.replay = fault.number;
      break;
    default:
      links_.bytes_per_second =
          harms ? static_cast<uint64_t>(fault.number) : LinkRule().bytes_per_second;
      break;
  }
  counts_.link_changes += harms ? 1 : 0;
  SetLinks();
  return harms;
}

void SimCluster::SetLinks() {
  for (uint32_t from = 1; from <= size(); ++from) {
    for (uint32_t to = 1; to <= size(); ++to) {
      if (from != to) {
        network_->SetRule(AddressOf(from), AddressOf(to), links_);
      }
    }
  }
}

// --- Pauses ---

std::set<GroupId> SimCluster::LeasesOn(uint32_t node) {
  std::set<GroupId> leases;
  ReplicaHost* const host = At(node).node->replica_host();
  if (host == nullptr) {
    return leases;
  }
  for (const auto& [group, leader] : host->Leaders()) {
    if (host->TryLeaseGet(group, "any key")) {
      leases.insert(group);
    }
  }
  return leases;
}

bool SimCluster::Pause(uint32_t node) {
  if (machine(node).paused()) {
    return false;
  }
  ++counts_.pauses;
  paused_[node] = {.since = machine(node).clock().Reading(), .leases = LeasesOn(node)};
  machine(node).Pause();
  return true;
}

absl::Status SimCluster::Resume(uint32_t node) {
  if (!IsRunning(node) || !machine(node).paused()) {
    return absl::OkStatus();
  }
  machine(node).Resume();
  if (machine(node).paused()) {
    return absl::OkStatus();  // it stalls, and goes on by itself
  }
  // Before it has heard of anything that happened meanwhile.
  const std::set<GroupId> held = LeasesOn(node);
  const auto before = paused_.extract(node);
  if (before.empty()) {
    return absl::OkStatus();
  }
  counts_.leases_refused +=
      before.mapped().leases.size() - std::min(held.size(), before.mapped().leases.size());
  const Duration pause = machine(node).clock().Reading() - before.mapped().since;
  if (!held.empty() && pause > replication_.election_timeout_min) {
    return absl::InternalError("a lease outlived a pause of an election time-out");
  }
  return absl::OkStatus();
}

// --- Disks and clocks ---

bool SimCluster::InjectDisk(const Fault& fault, uint32_t node) {
  SimDisk& disk = machine(node).disk();
  if (fault.kind == FaultKind::kSlowSync) {
    disk.SetExtraLogSync(DelayOf(fault));
    return fault.delay_ms > 0;
  }
  if (fault.kind == FaultKind::kSqueeze) {
    const bool begins = fault.number > 0 && IsRunning(node);
    const double unflushed =
        begins ? machine(node).runtime().metrics->Sum("quorate_rocksdb_memtable_bytes") : 0;
    disk.LeaveFree(begins ? std::optional(static_cast<uint64_t>(unflushed + (1024 * fault.number)))
                          : std::nullopt);
    return begins;
  }
  if (fault.kind == FaultKind::kSlowDisk) {
    disk.SetSlowness(fault.number);
    return fault.number > 1;
  }
  if (fault.kind == FaultKind::kReadError || fault.kind == FaultKind::kRenameError) {
    broken_disks_.insert(node);
    if (fault.kind == FaultKind::kRenameError) {
      disk.SetRenameErrors(true);
      return true;
    }
    disk.SetReadErrors(fault.number);
    unreadable_disks_.insert(node);
    return fault.number > 0;
  }
  if (!IsRunning(node)) {
    return false;
  }
  if (fault.kind == FaultKind::kFailSync) {
    ++counts_.failed_syncs;
    failing_syncs_.insert(node);
    disk.FailSyncs(static_cast<uint64_t>(fault.number));
    return true;
  }
  const bool full = fault.kind == FaultKind::kFill;
  counts_.full_disks += full ? 1 : 0;
  (full ? full_disks_ : broken_disks_).insert(node);
  disk.SetWriteError(full ? DiskError::kNoSpace : DiskError::kIo);
  return true;
}

bool SimCluster::InjectClock(const Fault& fault, uint32_t node) {
  ++counts_.clock_changes;
  SimClock& clock = machine(node).clock();
  if (fault.kind == FaultKind::kRate) {
    if (fault.number <= 0) {
      return false;
    }
    clock.SetBootRate(fault.number);
  } else if (fault.kind == FaultKind::kWallRate) {
    if (fault.number <= 0) {
      return false;
    }
    clock.SetWallRate(fault.number);
  } else {
    clock.JumpWall(std::chrono::microseconds(static_cast<int64_t>(fault.number * 1e6)));
    counts_.clocks_back_at_restart += fault.number < 0 && !IsRunning(node) ? 1 : 0;
  }
  return true;
}

Trouble SimCluster::trouble() {
  Trouble now{.slow = !slow_links_.empty() || !unreadable_disks_.empty() || damage_.node != 0,
              .distant = links_.delay_max > LinkRule().delay_max,
              .changes = lives_ + counts_.Total() + StallsIn(this)};
  const auto passes = [this](uint32_t from, uint32_t to) {
    return network_->CanPass(AddressOf(from), AddressOf(to));
  };
  for (uint32_t node = 1; node <= size(); ++node) {
    bool isolated = true;
    for (uint32_t other = 1; other <= size(); ++other) {
      isolated = isolated && (other == node || (!passes(node, other) && !passes(other, node)));
    }
    now.slow = now.slow || machine(node).disk().slowed();
    if (!IsRunning(node) || machine(node).paused() || stopping_.contains(node) || isolated) {
      now.down.insert(node);
    } else if (failing_syncs_.contains(node) || full_disks_.contains(node) ||
               broken_disks_.contains(node) || machine(node).disk().squeezed()) {
      now.failed.insert(node);
    }
    for (uint32_t other = 1; other < node && !now.down.contains(node); ++other) {
      if (!now.down.contains(other) && (!passes(node, other) || !passes(other, node))) {
        now.cut.emplace(other, node);
      }
    }
  }
  const auto view = NewestView();
  now.slow = now.slow || (view != nullptr && view->feature_level() < replication_.feature_level);
  now.slow = now.slow || (!now.cut.empty() && membership_.relay_after == Duration::zero());
  return now;
}

// --- The end of it all ---

absl::Status SimCluster::HealAll(const std::set<uint32_t>& dead) {
  network_->HealAll();
  network_->ClearClientRule();
  links_ = {};
  slow_links_.clear();
  SetLinks();
  joint_events_left_ = 0;
  for (uint32_t node = 1; node <= size(); ++node) {
    SimRuntime& machine = this->machine(node);
    machine.clock().SetBootRate(1.0);
    machine.clock().SetWallRate(1.0);
    // A node whose store failed refuses writes until it is started anew, as an operator would.
    if (failing_syncs_.contains(node)) {
      Crash(node, CrashKind::kPowerLoss);
    }
    if (full_disks_.contains(node) || broken_disks_.contains(node) || dead.contains(node)) {
      Crash(node, CrashKind::kProcess);
    }
    MendDisk(node);
    machine.Disarm();
    machine.disk().SetExtraLogSync(Duration(0));
    machine.disk().SetSlowness(1);
    machine.disk().LeaveFree(std::nullopt);
    machine.disk().SetReadDelay(Duration(0));
    if (dead.contains(node)) {
      continue;
    }
    if (absl::Status resumed = Resume(node); !resumed.ok()) {
      return resumed;
    }
    if (absl::Status started = Start(node); !started.ok()) {
      return started;
    }
  }
  return absl::OkStatus();
}

}  // namespace quorate::sim
