#include "tests/sim/cluster/sim_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/redis/scripts/lua_runner.h"
#include "tests/sim/cluster/sim_log_writer.h"
#include "tests/sim/cluster/sim_watch_line.h"
#include "tests/sim/sim_env.h"

namespace quorate::sim {

constexpr const char* kSummed[] = {"quorate_snapshots_sent_total",
                                   "quorate_admission_refused_total",
                                   "quorate_snapshot_sent_bytes_total",
                                   "quorate_snapshots_installed_total",
                                   "quorate_snapshots_resumed_total",
                                   "quorate_peer_envelopes_damaged_total",
                                   "quorate_repair_keys_total",
                                   "quorate_data_checks_total",
                                   "quorate_request_memory_trims_total",
                                   "quorate_erasures_total",
                                   "quorate_hints_brought_total",
                                   "quorate_purged_marks_total",
                                   "quorate_requests_passed_total",
                                   "quorate_requests_passed_unanswered_total",
                                   "quorate_expired_records_total",
                                   "quorate_watch_resets_total",
                                   "quorate_watch_events_total",
                                   "quorate_changes_stored_bytes_total",
                                   "quorate_prefetches_total",
                                   "quorate_reads_from_disk_total",
                                   "quorate_transaction_conflicts_total",
                                   "quorate_transactions_recovered_total"};

SimCluster::SimCluster(SimScheduler* scheduler, SimNetwork* network, uint32_t nodes,
                       const SimThreads& threads)
    : scheduler_(scheduler), network_(network), founders_(nodes) {
  for (uint32_t node = 1; node <= nodes; ++node) {
    SimRuntimeOptions options;
    options.node = node;
    options.address = AddressOf(node);
    options.threads = threads;
    SeededRandom random = scheduler->RandomFor("boot offset", node);
    options.boot_offset =
        UniformDuration(random, std::chrono::seconds(0), std::chrono::seconds(1000));
    machines_.push_back(
        {.runtime = std::make_unique<SimRuntime>(scheduler, network, options), .node = nullptr});
  }
}

SimCluster::~SimCluster() {
  for (uint32_t node = 1; node <= size(); ++node) {
    if (IsRunning(node)) {
      Crash(node, CrashKind::kProcess);
    }
  }
}

std::string SimCluster::AddressOf(uint32_t node) { return fmt::format("node{}:7402", node); }

std::vector<std::string> SimCluster::Addresses() const {
  std::vector<std::string> addresses;
  for (uint32_t node = 1; node <= size(); ++node) {
    addresses.push_back(AddressOf(node));
  }
  return addresses;
}

absl::Status SimCluster::Start(uint32_t node) {
  Machine& machine = At(node);
  if (machine.node != nullptr) {
    return absl::OkStatus();
  }
  if (machine.runtime->crashed()) {
    machine.runtime->Restart();
  }
  if (std::exchange(machine.started_before, true)) {
    ++counts_.restarts;
  }
  NodeOptions options;
  options.data_dir = machine.runtime->data_directory();
  options.client_address = options.peer_address = options.http_address = AddressOf(node);
  options.join = Addresses();
  options.join.resize(founders_);
  options.zone = machine.zone;
  options.version = "simulated";
  options.requires_tls = requires_tls_;
  options.scripts = redis::NewLuaRunner;
  options.repair = repair_;
  options.purge = purge_;
  options.data_checks = {.interval = std::chrono::seconds(15),
                         .poll_interval = std::chrono::seconds(1)};
  options.replication = replication_;
  options.membership = membership_;
  options.watches = watch_limits_;
  // Tiny, so that reads take the disk. But the filter of a large file must fit, or each read loads
  // it.
  options.cache_bytes = size_t{write_buffer_bytes_ < (size_t{16} << 20) ? 1U : 64U} << 20;
  options.cache_bytes = cache_bytes_ != 0 ? cache_bytes_ : options.cache_bytes;
  options.write_buffer_bytes = write_buffer_bytes_;
  rocksdb::Env* const env = machine.runtime->runtime().env;
  options.adjust_storage = [env](rocksdb::Options& rocks) { ApplySimOptions(&rocks, env); };
  options.adjust_log_writer = [this, loop = machine.runtime->runtime().log_writer](auto real) {
    return std::make_unique<SimLogWriter>(scheduler_, loop, &byte_cost_, std::move(real));
  };
  ++lives_;
  machine.entry = std::make_shared<RequestEntry>(RequestEntryOptions(), &machine.runtime->clock());
  options.reclaimer = reclaims_ ? machine.runtime->runtime().background : nullptr;
  options.entry = machine.entry.get();
  machine.node = std::make_unique<Node>(machine.runtime->runtime(), std::move(options));
  const absl::Status started = machine.node->Start();
  // Power may be lost, or the disk report an error, while it starts: then it is down, which is no
  // refusal. But who is told to throw the folder away must have lost something.
  const bool crashed_meanwhile = machine.runtime->crash_pending() ||
                                 failing_syncs_.contains(node) ||
                                 (broken_disks_.contains(node) && !absl::IsDataLoss(started));
  if (!started.ok()) {
    Crash(node, machine.runtime->crash_pending() ? CrashKind::kPowerLoss : CrashKind::kProcess);
    if (!crashed_meanwhile) {
      return AfterRefusal(node, started);
    }
    return absl::OkStatus();
  }
  machine.watches =
      std::make_shared<ServedWatches>(machine.node->watch_service(), machine.entry.get());
  return absl::OkStatus();
}

void SimCluster::Crash(uint32_t node, CrashKind kind) {
  Machine& machine = At(node);
  if (machine.node == nullptr) {
    return;
  }
  for (const char* metric : kSummed) {
    of_past_lives_[metric] +=
        static_cast<uint64_t>(machine.runtime->runtime().metrics->Sum(metric));
  }
  const bool told = machine.runtime->runtime().metrics->Sum("quorate_store_poisoned") > 0;
  if (full_disks_.erase(node) > 0 && told) {
    ++counts_.full_disks_told;
  }
  MendDisk(node);
  crashes_at_send_.erase(node);
  stopping_.erase(node);
  machine.runtime->Crash(kind);
  if (const auto watches = std::exchange(machine.watches, nullptr)) {
    watches->BreakAll(/*told=*/kind == CrashKind::kProcess);
  }
  machine.redis_port.reset();
  machine.node.reset();
  ++lives_;
}

bool SimCluster::IsWell(uint32_t node) {
  return IsRunning(node) && !machine(node).paused() && !machine(node).disk().slowed() &&
         !stopping_.contains(node) && !failing_syncs_.contains(node) &&
         !full_disks_.contains(node) && !broken_disks_.contains(node) && damage_.node != node;
}

void SimCluster::MendDisk(uint32_t node) {
  SimDisk& disk = machine(node).disk();
  broken_disks_.erase(node);
  unreadable_disks_.erase(node);
  disk.SetWriteError(DiskError::kOk);
  disk.SetReadErrors(0);
  disk.SetRenameErrors(false);
  failing_syncs_.erase(node);
  disk.FailSyncs(0);
}

void SimCluster::Stop(uint32_t node, CrashKind kind) {
  if (!IsRunning(node)) {
    return;
  }
  stopping_.insert(node);
  At(node).node->HandOverLeadership([this, node, kind, life = machine(node).disk().life()] {
    // In an event of its own: whoever stops a node is none of its loops.
    scheduler_->After(Duration(0), "stop", node, [this, node, kind, life] {
      const bool same_life = IsRunning(node) && machine(node).disk().life() == life;
      if (same_life && !machine(node).paused()) {
        EndStop(node, kind);
      }
    });
  });
}

void SimCluster::EndStop(uint32_t node, CrashKind kind) {
  ++counts_.clean_stops;
  At(node).redis_port.reset();
  machine(node).RunLoopsAtOnce();
  At(node).node->Stop();
  Crash(node, Affordable(node, kind));
}

uint64_t SimCluster::Sum(const std::string& metric) const {
  const auto past = of_past_lives_.find(metric);
  uint64_t sum = past == of_past_lives_.end() ? 0 : past->second;
  for (const Machine& machine : machines_) {
    if (machine.node == nullptr) {
      continue;
    }
    sum += static_cast<uint64_t>(machine.runtime->runtime().metrics->Sum(metric));
  }
  return sum;
}

uint64_t HolesIn(SimCluster* cluster) {
  uint64_t sum = 0;
  for (uint32_t node = 1; node <= cluster->size(); ++node) {
    sum += cluster->machine(node).disk().counts().holes;
  }
  return sum;
}

uint64_t StallsIn(SimCluster* cluster) {
  uint64_t sum = 0;
  for (uint32_t node = 1; node <= cluster->size(); ++node) {
    sum += cluster->machine(node).stalls();
  }
  return sum;
}

void SimCluster::CollectArmedCrashes() {
  for (uint32_t node = 1; node <= size(); ++node) {
    if (!At(node).runtime->crash_pending()) {
      continue;
    }
    if (crashes_at_send_.erase(node) == 0) {
      ++counts_.crashes_at_disk;
    }
    Crash(node, CrashKind::kPowerLoss);
  }
}

void SimCluster::SawJointLeader(uint32_t node) {
  if (joint_events_left_ == 0 || --joint_events_left_ > 0) {
    return;
  }
  ++counts_.crashes;
  Crash(node, CrashKind::kPowerLoss);
}

void SimCluster::LieAboutLogSyncs() {
  for (Machine& machine : machines_) {
    machine.runtime->disk().SetLyingSyncs(true, ".log");
  }
}

std::string SimCluster::Detour(const std::string& address) const {
  if (!unrouted_) {
    return "";
  }
  uint32_t meant = size();
  while (meant > 0 && AddressOf(meant) != address) {
    --meant;
  }
  for (uint32_t step = 0; step < size(); ++step) {
    const uint32_t next = (meant + step) % size() + 1;
    if (IsRunning(next) && At(next).node->cluster_view() != nullptr) {
      return AddressOf(next);
    }
  }
  return address;
}

SimServer SimCluster::Resolve(const std::string& address) {
  for (uint32_t node = 1; node <= size(); ++node) {
    if (address != machine(node).address() || !IsRunning(node)) {
      continue;
    }
    Node& process = *At(node).node;
    KeyValueService* service = process.key_value_service();
    if (front_ && service != nullptr) {
      service = front_(service);
    }
    return {service,        process.admin_service(), &machine(node).clock(),
            At(node).entry, At(node).watches.get(),  caller_};
  }
  return {};
}

}  // namespace quorate::sim
