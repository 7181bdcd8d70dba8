#include "tests/sim/cluster/disaster.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <numeric>
#include <set>
#include <utility>

#include "proto/keyspace_settings.h"
#include "tests/sim/cluster/advice_follower.h"
#include "tests/sim/cluster/sim_regions.h"
#include "tests/sim/cluster/snapshot_delay.h"

namespace quorate::sim {
namespace {

constexpr size_t kMarkers = 12;
// The operator comes to look when the nodes have noticed, and new machines take a while.
constexpr Duration kNoticedWithin = std::chrono::seconds(5);
constexpr Duration kNewMachinesWithin = std::chrono::seconds(20);
constexpr auto kHealthyWithin = std::chrono::seconds(120);

// One run's.
class Disaster {
 public:
  Disaster(const WorkloadContext& context, const Knobs& knobs)
      : context_(context), knobs_(knobs), random_(context.scheduler->RandomFor("disaster")) {}

  std::vector<std::string> Run(std::map<std::string, uint64_t>* counts) {
    FollowAdvice(counts);
    if (failures_.empty() && knobs_.machines_lost > 0 && context_.cluster->size() > 1) {
      context_.terminal->Run([this](kvctl::ClusterLink& link) { Prepare(link); });
    }
    if (failures_.empty() && !marked_.empty()) {
      LoseMachines();
      ++(*counts)[2 * gone_.size() < context_.cluster->size() ? "minorities_lost"
                                                              : "majorities_lost"];
      const std::map<std::string, bool> named = FollowAdvice(counts);
      context_.terminal->Run([&](kvctl::ClusterLink& link) { CheckMarkers(link, named); });
    }
    return std::move(failures_);
  }

 private:
  // What may be under way when the machines are lost. A later feature adds a row.
  struct Situation {
    const char* keyspace;
    absl::Status (Disaster::*bring_about)(kvctl::ClusterLink& link, const std::string& name);
    client::Replication replication = client::Replication::kRaft;
  };

  void Prepare(kvctl::ClusterLink& link) {
    // Those that end by themselves come last.
    constexpr std::array kSituations = {
        Situation{"marked", &Disaster::Leave},
        Situation{"marked-quorum", &Disaster::Leave, client::Replication::kQuorum},
        Situation{"kept", &Disaster::DropAndKeep},
        Situation{"kept-quorum", &Disaster::DropAndKeep, client::Replication::kQuorum},
        Situation{"repartitioned", &Disaster::Repartition},
        Situation{"restored", &Disaster::BeginRestore},
        Situation{"copied", &Disaster::BeginCopy},
        Situation{"erased", &Disaster::DropAndErase}};
    kv::v1::ChangeSettingsRequest settings;
    settings.mutable_settings()->set_keep_dropped_ms(86'400'000);
    absl::Status status = link.Call(settings).status();
    std::vector<const Situation*> drawn;
    for (const Situation& situation : kSituations) {
      if (&situation == kSituations.data() || Chance(random_, 0.6)) {
        drawn.push_back(&situation);
        status.Update(CreateMarked(link, situation));
      }
    }
    link.SleepUntil(link.Now() + std::chrono::seconds(1));  // all replicas have the markers
    for (const Situation* situation : drawn) {
      status.Update((this->*situation->bring_about)(link, situation->keyspace));
    }
    link.SleepUntil(link.Now() + UniformDuration(random_, {}, std::chrono::milliseconds(300)));
    if (!status.ok()) {
      failures_.push_back("a healthy cluster refused a command: " + status.ToString());
    }
  }

  absl::Status CreateMarked(kvctl::ClusterLink& link, const Situation& situation) {
    const bool is_quorum = situation.replication == client::Replication::kQuorum;
    absl::Status status = CreateReplicated(
        link, *context_.cluster, situation.keyspace,
        {.replication = situation.replication,
         .partitions = 2,
         .write_quorum = is_quorum ? client::QuorumSize::kAll : client::QuorumSize::kDefault,
         .atomic = false});
    for (size_t i = 0; i < kMarkers && status.ok(); ++i) {
      // An owner may not have heard of the keyspace yet.
      for (int tries = 0; tries == 0 || (!status.ok() && tries < 3); ++tries) {
        status = link.Wait<client::WriteResult>([&](auto done) {
                       link.client().Put(situation.keyspace, std::to_string(i), "v", {},
                                         std::move(done));
                     })
                     .status;
      }
    }
    marked_.insert(situation.keyspace);
    return status;
  }

  // Such a keyspace is erased only after its partitions have confirmed that nothing is open.
  static absl::Status DecideForAnother(kvctl::ClusterLink& link, const std::string& name) {
    const client::BatchOperation put{.kind = client::BatchOperation::Kind::kPut, .key = "0"};
    return link
        .Wait<client::TransactionResult>([&](auto done) {
          link.client().Transact({{name, put}, {"marked", put}}, {}, std::move(done));
        })
        .status;
  }

  absl::Status Leave(kvctl::ClusterLink& /*link*/, const std::string& /*name*/) {
    return absl::OkStatus();
  }

  absl::Status DropAndKeep(kvctl::ClusterLink& link, const std::string& name) {
    kv::v1::DropKeyspaceRequest request;
    request.set_name(name);
    return link.Call(request).status();
  }

  absl::Status DropAndErase(kvctl::ClusterLink& link, const std::string& name) {
    marked_.erase(name);
    absl::Status decided = DecideForAnother(link, name);
    decided.Update(DropAndKeep(link, name));
    kv::v1::PurgeKeyspaceRequest request;
    request.set_name(name);
    // Nobody waits for it.
    kvctl::CallGroup(&link).Start(request,
                                  [](const auto& /*response*/) { return absl::OkStatus(); });
    return decided;
  }

  absl::Status BeginCopy(kvctl::ClusterLink& link, const std::string& name) {
    kv::v1::RepartitionKeyspaceRequest request;
    request.set_name(name);
    request.set_partitions(4);
    return link.Call(request).status();
  }

  absl::Status Repartition(kvctl::ClusterLink& link, const std::string& name) {
    absl::Status status = DecideForAnother(link, name);
    status.Update(BeginCopy(link, name));
    link.SleepUntil(link.Now() + std::chrono::seconds(3));
    return status;
  }

  absl::Status BeginRestore(kvctl::ClusterLink& link, const std::string& name) {
    kv::v1::BeginRestoreRequest request;
    request.set_name(name + "-again");
    request.set_source("a backup");
    *request.mutable_policy() = context_.cluster->NewestView()->keyspace(name)->policy();
    return link.Call(request).status();
  }

  void LoseMachines() {
    SimCluster& cluster = *context_.cluster;
    cluster.SetFounders(cluster.size());  // so that the --join of new machines names a survivor
    std::vector<uint32_t> left(cluster.size());
    std::iota(left.begin(), left.end(), 1);
    size_t to_lose = std::min<size_t>(knobs_.machines_lost, left.size() - 1);
    if (knobs_.regions != 0 && Chance(random_, 0.6)) {
      left = MachinesIn(UniformBelow(random_, kRegionNames.size()), cluster.size());
      to_lose = left.size();
    }
    while (lost_.size() < to_lose) {
      const auto lost = left.begin() + static_cast<ptrdiff_t>(UniformBelow(random_, left.size()));
      gone_.insert(cluster.node(*lost)->identity().node_id.value());
      cluster.Crash(*lost, CrashKind::kPowerLoss);
      Trace(fmt::format("machine {} is lost for good", *lost));
      lost_.push_back(*lost);
      left.erase(lost);
    }
    context_.scheduler->RunFor(kNoticedWithin);
  }

  // Returns AdviceFollower::named_losses.
  std::map<std::string, bool> FollowAdvice(std::map<std::string, uint64_t>* counts) {
    SimScheduler& scheduler = *context_.scheduler;
    AdviceFollower follower(context_.terminal, context_.cluster,
                            {.gone = gone_,
                             .recover_all = knobs_.recover_all != 0,
                             .trace = [this](const std::string& line) { Trace(line); }});
    const MonotonicTime began = scheduler.Now();
    const MonotonicTime machines_at = began + UniformDuration(random_, {}, kNewMachinesWithin);
    const SnapshotDelay delay(context_.cluster, knobs_.snapshot_rate);
    const auto allowed = [&delay] { return kHealthyWithin + delay.AtMost(kHealthyWithin); };
    absl::Status status = follower.LookAndAct();
    while ((!status.ok() || !lost_.empty()) && scheduler.Now() < began + allowed()) {
      scheduler.RunFor(std::chrono::milliseconds(500));
      for (; !lost_.empty() && scheduler.Now() >= machines_at; lost_.pop_back()) {
        Trace(fmt::format("machine {} is a new one", lost_.back()));
        context_.cluster->Replace(lost_.back()).IgnoreError();
      }
      status = follower.LookAndAct();
    }
    failures_ = follower.violations();
    if (!status.ok()) {
      failures_.push_back(fmt::format("not healthy after {} s of following advice: {}",
                                      allowed().count(), std::string(status.message())));
    }
    for (const kv::v1::Keyspace& keyspace : context_.cluster->NewestView()->state().keyspaces()) {
      if (status.ok() && KindOf(keyspace) == KeyspaceKind::kRestoring) {
        failures_.push_back("nothing tells of the unfinished restore of " + keyspace.name());
      }
    }
    for (const auto& [name, count] : follower.counts()) {
      (*counts)[name] += count;
    }
    return follower.named_losses();
  }

  void CheckMarkers(kvctl::ClusterLink& link, const std::map<std::string, bool>& named) {
    for (const std::string& name : failures_.empty() ? marked_ : std::set<std::string>()) {
      kv::v1::UndropKeyspaceRequest undrop;
      undrop.set_name(name);
      link.Call(undrop).IgnoreError();
      const auto records = ReadWholeKeyspace(link, name);
      // The markers are old, but for a copy.
      const auto loss = named.find(name);
      const bool may_be_lost = loss != named.end() && (loss->second || name == "copied");
      if (!may_be_lost && (!records.ok() || records->size() < kMarkers)) {
        failures_.push_back(fmt::format("{} has lost keys, and no command said so: {}", name,
                                        records.status().ToString()));
      }
    }
  }

  void Trace(const std::string& line) const {
    if (context_.trace) {
      context_.trace(line);
    }
  }

  const WorkloadContext& context_;
  const Knobs& knobs_;
  SeededRandom random_;
  std::set<std::string> marked_;  // the keyspaces whose markers must stay
  std::vector<uint32_t> lost_;    // machines that are not replaced yet
  std::set<uint64_t> gone_;       // the ids of all lost nodes
  std::vector<std::string> failures_;
};

}  // namespace

std::vector<std::string> RunDisaster(const WorkloadContext& context, const Knobs& knobs,
                                     std::map<std::string, uint64_t>* counts) {
  return Disaster(context, knobs).Run(counts);
}

}  // namespace quorate::sim
