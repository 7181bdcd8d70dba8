#include "tests/sim/workloads/workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/sim/workloads/append_workload.h"
#include "tests/sim/workloads/availability_workload.h"
#include "tests/sim/workloads/bank_workload.h"
#include "tests/sim/workloads/cache_workload.h"
#include "tests/sim/workloads/churn_workload.h"
#include "tests/sim/workloads/collections_workload.h"
#include "tests/sim/workloads/counter_workload.h"
#include "tests/sim/workloads/expiry_workload.h"
#include "tests/sim/workloads/freshness_workload.h"
#include "tests/sim/workloads/handoff_workload.h"
#include "tests/sim/workloads/keyspaces_workload.h"
#include "tests/sim/workloads/load_workload.h"
#include "tests/sim/workloads/lock_workload.h"
#include "tests/sim/workloads/monotonic_workload.h"
#include "tests/sim/workloads/move_workload.h"
#include "tests/sim/workloads/pair_workload.h"
#include "tests/sim/workloads/queues_workload.h"
#include "tests/sim/workloads/quorum_workload.h"
#include "tests/sim/workloads/redis_workload.h"
#include "tests/sim/workloads/regions_workload.h"
#include "tests/sim/workloads/register_workload.h"
#include "tests/sim/workloads/repartition_workload.h"
#include "tests/sim/workloads/ring_workload.h"
#include "tests/sim/workloads/rivals_workload.h"
#include "tests/sim/workloads/set_workload.h"
#include "tests/sim/workloads/siblings_workload.h"
#include "tests/sim/workloads/slow_workload.h"
#include "tests/sim/workloads/watch_workload.h"

namespace quorate::sim {

using std::chrono::milliseconds;

std::vector<std::string> Workload::Violations() const {
  std::vector<std::string> violations = noted_;
  const std::vector<std::string> judged = Judge();
  violations.insert(violations.end(), judged.begin(), judged.end());
  if (last_reads_unserved_ > 0) {
    violations.push_back(fmt::format("{} of the last reads were not served, all nodes being up",
                                     last_reads_unserved_));
  }
  return violations;
}

void Workload::Violate(std::string what) {
  Trace("VIOLATED: " + what);
  if (noted_.size() < kNotedMax) {
    noted_.push_back(std::move(what));
  }
}

void Workload::AwaitTasks(SimClient* client,
                          const std::function<bool(const client::ClusterTask&)>& matters,
                          const std::function<void()>& done) {
  client->core().ListTasks({.timeout = std::chrono::seconds(2)}, [=, this](const auto& listed) {
    bool is_over = listed.ok();
    for (const client::ClusterTask& task : listed.tasks) {
      if (matters(task)) {
        is_over = false;
        Trace("a task of " + task.keyspace + " waits: " + task.waits_for);
      }
    }
    context_.scheduler->After(std::chrono::milliseconds(500), "tasks end", kNoNode,
                              [=, this] { is_over ? done() : AwaitTasks(client, matters, done); });
  });
}

std::unique_ptr<SimClient> Workload::MakeClient(const std::string& name) const {
  return std::make_unique<SimClient>(context_.scheduler, context_.network, context_.cluster, name,
                                     context_.cluster->Addresses(),
                                     context_.scheduler->RandomFor(name).Next());
}

void Workload::SendAtomically(SimClient* sender, const client::BatchOperations& operations,
                              bool across, Duration timeout,
                              client::Handler<client::BatchResult> handler) const {
  if (!across) {
    sender->core().Batch(context_.keyspace, operations, {.timeout = timeout, .atomic = true},
                         std::move(handler));
    return;
  }
  std::vector<client::TransactionStep> steps;
  for (const client::BatchOperation& operation : operations.all()) {
    steps.push_back({.keyspace = context_.keyspace, .operation = operation});
  }
  sender->core().Transact(steps, {.timeout = timeout}, std::move(handler));
}

void Workload::CountRead(bool served) {
  ++(served ? tally_.reads_ok : tally_.fail);
  if (last_reads_ && !served) {
    ++last_reads_unserved_;
  }
}

void Workload::CountWrite(client::Outcome outcome) {
  ++(outcome == client::Outcome::kDone      ? tally_.writes_ok
     : outcome == client::Outcome::kNotDone ? tally_.fail
                                            : tally_.info);
}

size_t Workload::BeginOperation(HistoryEntry entry) {
  entry.process = ++processes_;
  if (entry.begin == std::chrono::nanoseconds::zero()) {
    entry.begin = Now();
  }
  return history_.Invoke(std::move(entry));
}

void Workload::EndWrite(size_t operation, const client::WriteResult& result) {
  CountWrite(result.outcome);
  const std::string error(client::ReasonName(result.reason));
  history_.Place(operation, result.receipt);
  if (result.ok()) {
    history_.Tell(operation, result.version.ToHex());
    history_.Ok(operation, std::nullopt, Now());
  } else if (result.outcome == client::Outcome::kNotDone) {
    history_.Fail(operation, Now(), error);
  } else {
    history_.Info(operation, Now(), error);
  }
  if (traced()) {
    Trace(Describe(history_.entries()[operation]));
  }
}

bool Workload::EndRead(size_t operation, const client::ReadOptions& options,
                       const client::GetResult& result) {
  const bool served = result.ok() || result.reason == client::Reason::kKeyNotFound;
  CountRead(served);
  if (!served) {
    history_.Fail(operation, Now(), std::string(client::ReasonName(result.reason)));
    return false;
  }
  const auto told = result.receipt.age_max_ms;
  if (options.read == client::ReadMode::kBounded &&
      (!told || milliseconds(*told) > options.staleness_bound)) {
    Violate(fmt::format("a read asked for at most {} ms and got {}: {}",
                        options.staleness_bound.count(), told ? std::to_string(*told) : "no bound",
                        Describe(history_.entries()[operation])));
  }
  std::optional<std::chrono::nanoseconds> age;
  if (told) {
    age = std::chrono::ceil<std::chrono::nanoseconds>(milliseconds(*told) * Stretch());
  }
  history_.Place(operation, result.receipt);
  history_.Tell(operation, result.ok() ? result.version.ToHex() : "", age);
  history_.Ok(operation, result.ok() ? std::optional(result.value) : std::nullopt, Now());
  if (traced()) {
    Trace(fmt::format("{}, by node {}", Describe(history_.entries()[operation]),
                      result.receipt.node_id));
  }
  return true;
}

double Workload::Stretch() const {
  // Where no lease has to hold, clocks are let run at half their rate.
  for (uint32_t node = 1; node <= context_.cluster->size(); ++node) {
    if (!context_.cluster->IsRunning(node)) {
      continue;
    }
    const auto view = context_.cluster->node(node)->cluster_view();
    const kv::v1::Keyspace* const found =
        view == nullptr ? nullptr : view->keyspace(context_.keyspace);
    if (found != nullptr) {
      return found->policy().lease() == kv::v1::LEASE_USE_OFF ? 2.5 : 1;
    }
  }
  return 2.5;
}

namespace {

// Two to four of these share the clients' time in each run.
std::vector<WorkloadKind> BasicKinds() {
  return {{"register", {}, DrawRegister, MakeWorkload<RegisterWorkload>},
          {"pair", {}, DrawPair, MakeWorkload<PairWorkload>},
          {"counter", {}, DrawCounter, MakeWorkload<CounterWorkload>},
          {"append", {}, DrawAppend, MakeWorkload<AppendWorkload>},
          {"bank", {}, DrawBank, MakeWorkload<BankWorkload>},
          {"set", {}, DrawSet, MakeWorkload<SetWorkload>},
          {"quorum", {}, DrawQuorum, MakeWorkload<QuorumWorkload>}};
}

std::vector<WorkloadKind> ConsistencyKinds() {
  return {{.name = "freshness",
           .gap = milliseconds(30),
           .draw = DrawFreshness,
           .make = MakeWorkload<FreshnessWorkload>,
           .share = 0.3,
           .faults = {"slow-sync", "slow-disk"},
           .judges_time = true},
          {"handoff", milliseconds(40), DrawHandoff, MakeWorkload<HandoffWorkload>, 0.4},
          {"monotonic", milliseconds(50), DrawMonotonic, MakeWorkload<MonotonicWorkload>, 0.4},
          {"siblings", milliseconds(40), DrawSiblings, MakeWorkload<SiblingsWorkload>, 0.4},
          {"strict", milliseconds(40), DrawStrict, MakeWorkload<StrictWorkload>, 0.4},
          {.name = "redis",
           .gap = milliseconds(25),
           .draw = DrawRedis,
           .make = MakeRedisWorkload,
           .share = 0.4,
           .brings = {"operator"},
           .prepare = PrepareRedis,
           .judges_time = true}};
}

std::vector<WorkloadKind> FeatureKinds() {
  return {{.name = "watch",
           .gap = milliseconds(25),
           .draw = DrawWatch,
           .make = MakeWorkload<WatchWorkload>,
           .share = 0.2,
           .brings = {"operator"},
           .drawn_knobs = {{"changes_ms", {0, 3'600'000}},
                           {"watch_feed_bytes", {0, 1000, 8000}},
                           {"watch_page_bytes", {0, 200, 200, 2000}}},
           .judges_time = true},
          {.name = "expiry",
           .gap = milliseconds(25),
           .draw = DrawExpiry,
           .make = MakeWorkload<ExpiryWorkload>,
           .share = 0.2,
           .brings = {"operator"},
           .judges_time = true},
          {.name = "bank-across",
           .gap = milliseconds(30),
           .draw = DrawBankAcross,
           .make = MakeWorkload<BankWorkload, true>,
           .share = 0.2,
           .brings = {"operator"},
           .transacts = true},
          {.name = "append-across",
           .gap = milliseconds(15),
           .draw = DrawAppendAcross,
           .make = MakeWorkload<AppendWorkload, true>,
           .share = 0.2,
           .brings = {"operator"},
           .transacts = true},
          // Locks rest on the bound on clock rates, as leases do, and on writes that stay.
          {.name = "lock",
           .gap = milliseconds(25),
           .draw = DrawLock,
           .make = MakeWorkload<LockWorkload>,
           .share = 0.2,
           .brings = {"operator"},
           .knobs = {{"buffered", 0}},
           .judges_time = true,
           .holds_locks = true},
          {.name = "availability",
           .gap = milliseconds(100),
           .draw = DrawAvailability,
           .make = MakeWorkload<AvailabilityWorkload>,
           .share = 0.7,
           .drawn_knobs = {{"request_rows_max", {0, 256}}},
           .transacts = true,
           .prepare = PrepareAvailability},
          {.name = "cache",
           .gap = milliseconds(50),
           .draw = DrawCache,
           .make = MakeCacheWorkload,
           .share = 0.25,
           .brings = {"operator"},
           .transacts = true,
           .prepare = PrepareCache,
           .judges_time = true}};
}

// Replicas are compared while `dead_node` is down. So what waits for all owners, or moves replicas
// by itself, has no such node: the lasting faults give it one.
std::vector<WorkloadKind> OperatorKinds() {
  return {{"churn", std::chrono::seconds(1), DrawChurn, MakeWorkload<ChurnWorkload>, 0.3},
          // Four founders have room for one drain, and with the fifth node for two. Its judge knows
          // of no other change of the cluster state.
          {.name = "rivals",
           .gap = milliseconds(900),
           .draw = DrawRivals,
           .make = MakeWorkload<RivalsWorkload>,
           .share = 0.08,
           .brings = {"register", "quorum"},
           .knobs = {{"nodes", 5}, {"late_nodes", 1}},
           .excludes = {"ring", "operator", "repartition", "keyspaces", "collections", "queues",
                        "regions"}},
          // A move by hand pins its partition, and the ring's bounds hold only without pins.
          {.name = "ring",
           .gap = milliseconds(500),
           .draw = DrawRing,
           .make = MakeWorkload<RingWorkload>,
           .share = 0.08,
           .brings = {"register", "quorum"},
           .knobs = {{"nodes", 6}, {"late_nodes", 2}, {"dead_node", 0}},
           .excludes = {"operator", "collections", "queues", "regions"}},
          {"operator", std::chrono::seconds(2), DrawMoves, MakeWorkload<MoveWorkload>},
          {.name = "repartition",
           .gap = std::chrono::seconds(4),
           .draw = DrawRepartition,
           .make = MakeWorkload<RepartitionWorkload>,
           .share = 0.3,
           .brings = {"register", "quorum", "operator"},
           .knobs = {{"dead_node", 0}}},
          {.name = "keyspaces",
           .gap = milliseconds(100),
           .draw = DrawKeyspaces,
           .make = MakeWorkload<KeyspacesWorkload>,
           .share = 0.5,
           .knobs = {{"dead_node", 0}},
           .transacts = true,
           .prepare = PrepareKeyspaces},
          {.name = "collections",
           .gap = milliseconds(150),
           .draw = DrawCollections,
           .make = MakeWorkload<CollectionsWorkload>,
           .share = 0.4,
           .brings = {"operator"},
           .transacts = true,
           .prepare = PrepareRedis},
          {.name = "queues",
           .gap = milliseconds(100),
           .draw = DrawQueues,
           .make = MakeQueuesWorkload,
           .share = 0.4,
           .brings = {"operator", "repartition"},
           .prepare = PrepareQueues}};
}

WorkloadKind RegionsKind() {
  return {.name = "regions",
          .gap = milliseconds(30),
          .draw = DrawRegions,
          .make = MakeWorkload<RegionsWorkload>,
          .share = 0.1,
          .brings = {"register", "monotonic", "operator"},
          .knobs = {{"nodes", 7}, {"regions", 1}, {"dead_node", 0}},
          .drawn_knobs = {{"round_trip_ms", {0, 12, 30}}},
          .prepare = PrepareRegions,
          .judges_time = true};
}

// These are in no mixture: each fills the nodes' queues or disks, and judges what that does.
std::vector<WorkloadKind> LoadKinds() {
  // Three nodes, of which one is away now and then, with stores that write more at a time.
  const std::vector<std::pair<std::string, uint64_t>> knobs = {
      {"nodes", 3},          {"partitions", 64},     {"buffered", 0},
      {"log_keep_bytes", 0}, {"snapshot_rate", 0},   {"election_ms", 0},
      {"dead_node", 0},      {"open_writes_max", 0}, {"write_buffer_bytes", 16 << 20}};
  const std::vector<std::string> faults = {"crash", "pause"};
  return {
      {.name = "slow",
       .gap = milliseconds(20),
       .draw = DrawSlow,
       .make = MakeWorkload<SlowWorkload>,
       .share = 0,
       .faults = {"slow-disk"},
       .knobs = {{"nodes", 4},
                 {"dead_node", 0},
                 {"open_writes_max", 0},
                 {"open_bytes_max", 256 << 10},
                 {"chunk_bytes", 0}}},
      {"many", milliseconds(25), DrawMany, MakeWorkload<ManyWorkload>, 0, faults, {}, knobs},
      {"large", milliseconds(25), DrawLarge, MakeWorkload<LargeWorkload>, 0, faults, {}, knobs}};
}

}  // namespace

const std::vector<WorkloadKind>& WorkloadKinds() {
  static const std::vector<WorkloadKind> kinds = [] {
    std::vector<WorkloadKind> all;
    for (const auto& some : {BasicKinds(), ConsistencyKinds(), FeatureKinds(), OperatorKinds(),
                             std::vector{RegionsKind()}, LoadKinds()}) {
      all.insert(all.end(), some.begin(), some.end());
    }
    return all;
  }();
  return kinds;
}

const WorkloadKind* FindWorkload(std::string_view name) {
  const std::vector<WorkloadKind>& kinds = WorkloadKinds();
  const auto found = std::find_if(kinds.begin(), kinds.end(),
                                  [&](const WorkloadKind& kind) { return kind.name == name; });
  return found == kinds.end() ? nullptr : &*found;
}

std::vector<Operation> DrawMoments(const WorkloadMix& mix, std::string_view workload,
                                   uint32_t clients, SeededRandom* random) {
  std::vector<Operation> operations;
  Duration at{};
  while (true) {
    at += UniformDuration(*random, Duration(0), 2 * mix.gap);
    if (at >= mix.length) {
      return operations;
    }
    operations.push_back(
        {.at = std::chrono::floor<milliseconds>(at),
         .workload = std::string(workload),
         .client = 1 + static_cast<uint32_t>(UniformBelow(*random, clients)),
         .timeout = std::chrono::floor<milliseconds>(UniformDuration(
             *random, std::min<Duration>(milliseconds(300), mix.timeout_max), mix.timeout_max)),
         .words = {}});
  }
}

OperationPlayer::OperationPlayer(SimScheduler* scheduler, std::vector<Operation> operations,
                                 std::function<Workload*(const std::string&)> find,
                                 std::function<void(const absl::Status&)> refused)
    : scheduler_(scheduler),
      began_(scheduler->Now()),
      operations_(std::move(operations)),
      find_(std::move(find)),
      refused_(std::move(refused)) {
  Arm();
}

void OperationPlayer::Arm() {
  if (stopped_ || next_ == operations_.size()) {
    return;
  }
  scheduler_->At(began_ + operations_[next_].at, "client operation", kNoNode, [this] {
    if (stopped_) {
      return;
    }
    const Operation& operation = operations_[next_++];
    Workload* const workload = find_(operation.workload);
    if (!workload->stopped()) {
      if (absl::Status begun = workload->Begin(operation); !begun.ok()) {
        refused_(begun);
      }
    }
    Arm();
  });
}

}  // namespace quorate::sim
