#include "tests/sim/cluster/run.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "tests/sim/checkers/positions.h"
#include "tests/sim/cluster/advice_follower.h"
#include "tests/sim/cluster/agreement.h"
#include "tests/sim/cluster/disaster.h"
#include "tests/sim/cluster/node_repair.h"
#include "tests/sim/cluster/plan_words.h"
#include "tests/sim/cluster/raft_observer.h"
#include "tests/sim/cluster/run_floors.h"
#include "tests/sim/cluster/run_settings.h"
#include "tests/sim/cluster/snapshot_delay.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kKeyspace[] = "registers";

// The phases of a run, in order.
class Runner {
 public:
  Runner(const RunPlan& plan, const RunOptions& options)
      : plan_(plan),
        options_(options),
        scheduler_(plan.knobs.seed),
        network_(&scheduler_),
        cluster_(&scheduler_, &network_, static_cast<uint32_t>(plan.knobs.nodes),
                 {.workers = plan.knobs.workers,
                  .apply_loops = plan.knobs.apply_loops,
                  .readers = plan.knobs.readers}),
        observer_(&cluster_),
        admin_(&scheduler_, &network_, &cluster_, "admin", cluster_.Addresses(),
               scheduler_.RandomFor("admin").Next()),
        trace_(&scheduler_, &network_, &cluster_, options.trace),
        repair_(&scheduler_, &network_, &cluster_,
                [this](const std::string& what) { Fail(what); }) {
    scheduler_.SetAfterEvent([this] {
      cluster_.CollectArmedCrashes();
      observer_.AfterEvent();
      if (observer_.joint_leader() != 0) {
        cluster_.SawJointLeader(observer_.joint_leader());
      }
      trace_.AfterEvent();
      for (const auto& [name, workload] : workloads_) {
        if (workload != nullptr) {
          workload->AfterEvent();
        }
      }
    });
  }

  RunReport Go() {
    if (SetUp()) {
      FaultyPart();
      InjectHeldBackFaults();
      Heal();
      if (Fine() && !dead_.empty()) {
        AwaitAgreement();
        Revive();
      }
      if (Fine()) {
        Settle();
      }
      if (Fine()) {
        AwaitAgreement();
      }
      if (Fine()) {
        LastReads();
      }
      Judge();
    }
    scheduler_.SetAfterEvent(nullptr);  // a recovery breaks Raft's invariants
    if (Fine() && plan_.knobs.advice != 0) {
      for (std::string& failure : RunDisaster(Context(), plan_.knobs, &report_.counts)) {
        Fail(std::move(failure));
      }
    }
    Finish();
    return std::move(report_);
  }

 private:
  void Fail(std::string what) {
    trace_.Note("FAILED: " + what);
    report_.failures.push_back(std::move(what));
  }
  [[nodiscard]] bool Fine() const {
    return report_.failures.empty() && observer_.violations().empty();
  }
  // False when the time passed, or something else went wrong meanwhile.
  bool RunUntil(const std::function<bool()>& done, Duration limit) {
    const MonotonicTime end = scheduler_.Now() + limit;
    const auto stops = [&] { return terminal_.has_queued() || done() || !Fine(); };
    while (scheduler_.RunUntilTrue(stops, std::max(end - scheduler_.Now(), Duration(0))) &&
           terminal_.has_queued() && Fine()) {
      terminal_.RunQueued();
    }
    return done() && Fine();
  }
  [[nodiscard]] bool AllIdle() const {
    for (const auto& [name, workload] : workloads_) {
      if (!workload->Idle()) {
        return false;
      }
    }
    return true;
  }

  bool SetUp() {
    const Knobs& knobs = plan_.knobs;
    cluster_.SetFront(options_.front);
    SetNodeOptions(knobs, &cluster_);
    SpreadOverRegions(knobs, &cluster_, &network_);
    client::Policy policy;
    if (knobs.changes_ms > 0) {
      policy.changes = milliseconds(knobs.changes_ms);
    }
    policy.replicas = cluster_.founders() >= 3 ? 3 : 1;
    policy.partitions = static_cast<uint32_t>(knobs.partitions);
    if (knobs.buffered != 0) {
      policy.durability = client::Durability::kBuffered;
    }
    policy.lease = knobs.lease != 0 ? client::LeaseUse::kOn : client::LeaseUse::kOff;
    absl::Status founded = FoundCluster(&scheduler_, &cluster_, &admin_, kKeyspace, policy);
    for (const WorkloadKind& kind : WorkloadKinds()) {
      if (founded.ok() && kind.prepare != nullptr && TakesPart(kind.name)) {
        terminal_.Run([&](kvctl::ClusterLink& link) { founded = kind.prepare(Context(), link); });
      }
    }
    if (!founded.ok()) {
      Fail("founding the cluster: " + founded.ToString());
    }
    return founded.ok();
  }

  // For readers of the history, on the clients' clock.
  void NoteFault(std::string what, std::string value) {
    faults_.AddFault({.what = std::move(what),
                      .value = std::move(value),
                      .time = scheduler_.Now() - faulty_since_});
  }

  void Inject(const Fault& fault) {
    if (cluster_.HoldsBack(fault)) {
      trace_.Note("held back: " + ToText(fault));
      held_back_.push_back(fault);
      return;
    }
    trace_.Note("fault: " + ToText(fault));
    const std::vector<std::string> words = WordsOf(ToText(fault));  // "at", when, what, and to whom
    NoteFault(words[2], fmt::format("{}", fmt::join(words.begin() + 3, words.end(), " ")));
    if (absl::Status done = cluster_.Inject(fault); !done.ok()) {
      Fail(fmt::format("{}: {}", ToText(fault), done.ToString()));
    }
  }

  [[nodiscard]] bool TakesPart(std::string_view workload) const {
    return std::ranges::find(plan_.operations, workload, &Operation::workload) !=
           plan_.operations.end();
  }

  [[nodiscard]] WorkloadContext Context() {
    WorkloadContext context{.scheduler = &scheduler_,
                            .network = &network_,
                            .cluster = &cluster_,
                            .terminal = &terminal_,
                            .keyspace = kKeyspace,
                            .durability = plan_.knobs.buffered != 0 ? client::Durability::kBuffered
                                                                    : client::Durability::kFsync,
                            .one_dies = plan_.knobs.dead_node != 0,
                            .partitions = static_cast<uint32_t>(plan_.knobs.partitions),
                            .repartitions = TakesPart("repartition"),
                            .changes = milliseconds(plan_.knobs.changes_ms)};
    if (trace_.wanted()) {
      context.trace = [this](const std::string& line) { trace_.Note(line); };
    }
    return context;
  }

  void FaultyPart() {
    trace_.Begin();
    repair_.Begin();
    if (plan_.knobs.lease == 0 &&
        (std::ranges::contains(plan_.faults, FaultKind::kRate, &Fault::kind) ||
         std::ranges::contains(plan_.faults, FaultKind::kFreeze, &Fault::kind))) {
      observer_.ExpectUnboundedDrift();
    }
    const WorkloadContext context = Context();
    if (context.repartitions) {
      observer_.ExpectRepartitionings();
    }
    for (const Operation& operation : plan_.operations) {
      std::unique_ptr<Workload>& workload = workloads_[operation.workload];
      const WorkloadKind* const kind = FindWorkload(operation.workload);
      if (kind == nullptr) {
        return Fail("no such workload: " + operation.workload);
      }
      if (kind->transacts) {
        observer_.ExpectTransactions();
      }
      if (workload == nullptr) {
        workload = kind->make(context);
      }
    }
    const MonotonicTime begin = faulty_since_ = scheduler_.Now();
    const MonotonicTime end = begin + seconds(plan_.knobs.seconds);
    for (const Fault& fault : plan_.faults) {
      if (begin + fault.at > end) {
        break;
      }
      scheduler_.At(begin + fault.at, "fault", kNoNode, [this, fault] { Inject(fault); });
    }
    for (auto time = begin; plan_.knobs.request_rows_max > 0 && time < end; time += seconds(7)) {
      scheduler_.At(time, "memory", kNoNode, [this] { FreeMemory(); });
    }
    player_ = std::make_unique<OperationPlayer>(
        &scheduler_, plan_.operations,
        [this](const std::string& name) { return workloads_.at(name).get(); },
        [this](const absl::Status& refused) { Fail(std::string(refused.message())); });
    RunUntil([&] { return scheduler_.Now() >= end; }, end - begin);
    player_->Stop();  // a plan may have operations for later
  }

  // Nodes with little memory drop their caches.
  void FreeMemory() {
    for (uint32_t node = 1; node <= cluster_.size(); ++node) {
      if (cluster_.IsRunning(node)) {
        cluster_.node(node)->FreeMemory();
      }
    }
  }

  // A rebuild under load can take most of a run. If that left too few faults, they come after it.
  void InjectHeldBackFaults() {
    for (const Fault& fault : std::exchange(held_back_, {})) {
      if (cluster_.counts().Total() >= kFaultsMin ||
          !RunUntil([&] { return !cluster_.HoldsBack(fault); }, seconds(90))) {
        return;
      }
      Inject(fault);
      ++report_.counts["late_faults"];
      RunUntil([] { return false; }, seconds(1));
    }
  }

  void Heal() {
    for (const auto& [name, workload] : workloads_) {
      workload->Stop();
    }
    if (cluster_.damage().node != 0) {
      Repair();
    }
    if (absl::Status healed = cluster_.HealAll(dead_); !healed.ok()) {
      Fail("a node did not start again: " + healed.ToString());
    }
    trace_.Note(dead_.empty() ? "all is healed" : "all is healed but one node");
    NoteFault("healed", dead_.empty() ? "all" : "all but one node");
    healed_at_ = scheduler_.Now();
    if (!RunUntil([&] { return AllIdle(); }, seconds(10)) && Fine()) {
      Fail("a client's call did not end 10 s after the faults");
    }
  }

  // A group can lose one node at a time: a damaged one is made whole before another stays down.
  void Repair() {
    if (absl::Status healed = cluster_.HealAll(); !healed.ok()) {
      Fail("a node did not start again: " + healed.ToString());
    }
    trace_.Note("all is healed but a disk");
    constexpr seconds kAllowed(90);
    const auto is_repaired = [this] { return cluster_.damage().node == 0; };
    const SnapshotDelay delay(&cluster_, plan_.knobs.snapshot_rate);
    if (RunUntil(is_repaired, kAllowed) || !Fine()) {
      return;
    }
    const seconds throttled = delay.AtMost(seconds(120));
    trace_.Note(fmt::format("the rate limit has cost snapshots {} s", throttled.count()));
    if (!RunUntil(is_repaired, throttled) && Fine()) {
      Fail(fmt::format(
          "what a disk had lost was not made good {} s after the faults: it waits for {}",
          (kAllowed + throttled).count(), repair_.waits_for()));
    }
  }

  void Revive() {
    if (!Fine()) {
      return;
    }
    ++agreed_without_a_node_;
    if (absl::Status healed = cluster_.HealAll(); !healed.ok()) {
      Fail("the last node did not start again: " + healed.ToString());
    }
    trace_.Note("all is healed");
    NoteFault("healed", "all");
    healed_at_ = scheduler_.Now();
  }

  void Settle() {
    const MonotonicTime idle_at = scheduler_.Now();
    for (const auto& [name, workload] : workloads_) {
      workload->Settle();
    }
    // All nodes are up again, so every move and drain under way comes to its end.
    AdviceFollower follower(&terminal_, &cluster_,
                            {.trace = [this](const std::string& line) { trace_.Note(line); }});
    const auto is_idle = [this] { return AllIdle(); };
    const SnapshotDelay delay(&cluster_, plan_.knobs.snapshot_rate);
    const auto throttled = [&delay] { return delay.AtMost(seconds(120)); };
    while (!RunUntil(is_idle, seconds(10)) && Fine() &&
           scheduler_.Now() < idle_at + seconds(60) + throttled()) {
      trace_.Note(fmt::format("the rate limit has cost snapshots {} s", throttled().count()));
      follower.LookAndAct().IgnoreError();  // a copy may wait for the clocks to be set
    }
    if (!AllIdle() && Fine()) {
      Fail("moves were still under way 60 s after the faults");
    }
    // What had to be moved first has its own time to agree.
    if (scheduler_.Now() - idle_at > milliseconds(100)) {
      healed_at_ = scheduler_.Now();
    }
  }

  // Within 10 virtual seconds each group has one leader and all replicas are equal. Owners of
  // quorum partitions have 17: questions to a node that has just died hold repair up for 5, the
  // next look comes within 3, and what is written after the first look of a DigestTracker is left
  // to a second one, of 4.5 each. A plan that paces snapshots adds the time that their bytes need.
  void AwaitAgreement() {
    const SnapshotDelay delay(&cluster_, plan_.knobs.snapshot_rate);
    seconds allowed(10);
    std::string missing = "never asked";
    while (scheduler_.Now() < healed_at_ + allowed && Fine()) {
      Agreement agreement = FindAgreement(&cluster_, &admin_,
                                          [this](const std::function<bool()>& done, Duration time) {
                                            return RunUntil(done, time);
                                          });
      for (std::string& violation : agreement.violations) {
        Fail(std::move(violation));
      }
      missing = std::move(agreement.missing);
      if (missing.empty()) {
        return;
      }
      allowed = seconds(agreement.waits_for_repair ? 17 : 10) + delay.AtMost(seconds(30));
      scheduler_.RunFor(milliseconds(250));
    }
    if (Fine()) {
      Fail(fmt::format("no agreement {} s after the faults: {}", allowed.count(), missing));
    }
  }

  void LastReads() {
    for (const auto& [name, workload] : workloads_) {
      workload->ReadAll();
    }
    if (!RunUntil([&] { return AllIdle(); }, seconds(40)) && Fine()) {
      Fail("the last reads did not end");
    }
  }

  void Judge() {
    for (const std::string& violation : observer_.violations()) {
      Fail(violation);
    }
    for (uint32_t node = 1; node <= cluster_.size(); ++node) {
      if (cluster_.machine(node).disk().counts().writes_without_space > 0) {
        Fail(fmt::format("machine {} has filled its disk by its own writes", node));
      }
    }
    if (cluster_.Sum("quorate_differing_replicas") > 0) {
      Fail("replicas differ as of one log entry");
    }
    // Invariants that nobody looked at were not held to anything.
    if (observer_.states_checked() == 0 ||
        (cluster_.size() > 1 && observer_.messages_checked() == 0)) {
      Fail(fmt::format("nobody watched Raft: {} states and {} messages were looked at",
                       observer_.states_checked(), observer_.messages_checked()));
    }
    for (const auto& [name, workload] : workloads_) {
      if (workload == nullptr) {
        continue;
      }
      for (const std::string& violation : workload->Violations()) {
        Fail(name + ": " + violation);
      }
    }
    // All of them together, since they use the same logs.
    const CheckResult positions = CheckPositions(WholeHistory());
    answers_with_position_ = positions.operations;
    if (!positions.ok) {
      Fail("positions: " + positions.explanation);
    }
    if (options_.floors && Fine()) {
      for (const std::string& shortfall :
           ShortfallsOf(plan_, workloads_, cluster_.counts().Total())) {
        Fail(shortfall);
      }
    }
  }

  void CountWork() {
    std::map<std::string, uint64_t>& counts = report_.counts;
    counts["request_ids_trimmed"] = cluster_.Sum("quorate_request_memory_trims_total");
    counts["files_erased"] = cluster_.Sum("quorate_erasures_total");
    for (const auto& [name, workload] : workloads_) {
      if (workload == nullptr) {
        continue;
      }
      const Tally& tally = workload->tally();
      counts[name + "_reads_ok"] = tally.reads_ok;
      counts[name + "_writes_ok"] = tally.writes_ok;
      counts["reads_ok"] += tally.reads_ok;
      counts["writes_ok"] += tally.writes_ok;
      counts["fail"] += tally.fail;
      counts["info"] += tally.info;
      counts["passed_over"] += tally.passed_over;
      workload->Count(&counts);
    }
  }

  void CountFaults() {
    const FaultCounts& faults = cluster_.counts();
    const std::map<std::string, uint64_t> counts = {
        {"crashes", faults.crashes},
        {"crashes_at_disk_step", faults.crashes_at_disk},
        {"clean_stops", faults.clean_stops},
        {"restarts", faults.restarts},
        {"partitions", faults.partitions},
        {"pauses", faults.pauses},
        {"link_changes", faults.link_changes},
        {"clock_changes", faults.clock_changes},
        {"failed_syncs", faults.failed_syncs},
        {"lease_refused", faults.leases_refused},
        {"full_disks", faults.full_disks},
        {"full_disks_told", faults.full_disks_told},
        {"faults", faults.Total()},
        {"starts_refused", faults.starts_refused},
        {"starts_repeated", repair_.started_again()},
        {"nodes_replaced", faults.nodes_replaced},
        {"disks_repaired", repair_.repaired()},
        {"write_holes", HolesIn(&cluster_)},
        {"damage_quarantined", repair_.quarantined()},
        {"log_truncated", observer_.truncations()},
        {"overload_refusals", cluster_.Sum("quorate_admission_refused_total")},
        {"snapshot_sent", cluster_.Sum("quorate_snapshots_sent_total")},
        {"snapshot_installed", cluster_.Sum("quorate_snapshots_installed_total")},
        {"snapshot_resumed", cluster_.Sum("quorate_snapshots_resumed_total")},
        {"elections", observer_.elections()},
        {"groups_went_quiet", observer_.rests()},
        {"groups_woke", observer_.wakes()},
        {"quiet_leaders_deposed", observer_.quiet_leaders_deposed()},
        {"agreed_without_a_node", agreed_without_a_node_},
        {"answers_with_position", answers_with_position_},
        {"stalls", StallsIn(&cluster_)},
        {"clock_back_at_restart", faults.clocks_back_at_restart},
        {"messages_replayed", network_.counts().replayed},
        {"messages_held_at_sender", network_.counts().held_at_sender},
        {"joint_interrupted", observer_.joints_interrupted()},
        {"committed_entries", observer_.committed_entries()},
        {"messages_checked", observer_.messages_checked()},
        {"states_checked", observer_.states_checked()},
        {"messages_lost", network_.counts().lost},
        {"messages_flipped", network_.counts().flipped},
        {"prefetches", cluster_.Sum("quorate_prefetches_total")},
        {"reads_from_disk", cluster_.Sum("quorate_reads_from_disk_total")},
        {"transaction_conflicts", cluster_.Sum("quorate_transaction_conflicts_total")},
        {"transactions_recovered", cluster_.Sum("quorate_transactions_recovered_total")},
        {"keys_repaired", cluster_.Sum("quorate_repair_keys_total")},
        {"replicas_compared", cluster_.Sum("quorate_data_checks_total")},
        {"requests_passed", cluster_.Sum("quorate_requests_passed_total")},
        {"passed_unanswered", cluster_.Sum("quorate_requests_passed_unanswered_total")},
        {"hints_brought", cluster_.Sum("quorate_hints_brought_total")},
        {"marks_purged", cluster_.Sum("quorate_purged_marks_total")},
        {"damage_noticed", cluster_.Sum("quorate_peer_envelopes_damaged_total")},
        {"events", scheduler_.events()}};
    report_.counts.insert(counts.begin(), counts.end());
    for (const auto& [kind, count] : faults.injected) {
      report_.counts["fault_" + kind] = count;
    }
  }

  void Finish() {
    CountWork();
    CountFaults();
    for (const ExpectedEvent& event : plan_.expected) {
      const uint64_t seen = report_.counts[event.name];
      if (seen >= event.times) {
        continue;
      }
      Fail(fmt::format("the situation was not reached: {} {} instead of {}", seen, event.name,
                       event.times));
    }
    trace_.PrintTimeline();
    if (options_.history != nullptr) {
      WholeHistory().WriteJsonLines(kKeyspace, *options_.history);
    }
    report_.hash = scheduler_.hash();
    report_.virtual_seconds = std::chrono::duration<double>(scheduler_.Now() - began_).count();
  }

  [[nodiscard]] History WholeHistory() const {
    History all = faults_;
    for (const auto& [name, workload] : workloads_) {
      if (workload != nullptr) {
        all.Add(workload->history());
      }
    }
    return all;
  }

  const RunPlan& plan_;
  const RunOptions& options_;
  SimScheduler scheduler_;
  SimNetwork network_;
  SimCluster cluster_;
  RaftObserver observer_;
  SimClient admin_;
  RunTrace trace_;
  NodeRepair repair_;
  SimTerminal terminal_{&scheduler_, &network_, &cluster_};
  std::map<std::string, std::unique_ptr<Workload>> workloads_;
  std::unique_ptr<OperationPlayer> player_;  // its events may come when it has stopped
  const MonotonicTime began_ = scheduler_.Now();
  MonotonicTime faulty_since_;
  MonotonicTime healed_at_;
  History faults_;
  std::vector<Fault> held_back_;
  // A minority of each group, and of the meta group.
  const std::set<uint32_t> dead_ =
      plan_.knobs.nodes >= 3 && plan_.knobs.dead_node != 0
          ? std::set<uint32_t>{static_cast<uint32_t>(plan_.knobs.dead_node)}
          : std::set<uint32_t>();
  uint64_t agreed_without_a_node_ = 0;
  uint64_t answers_with_position_ = 0;
  RunReport report_;
};

}  // namespace

RunReport Run(const RunPlan& plan, const RunOptions& options) { return Runner(plan, options).Go(); }

}  // namespace quorate::sim
