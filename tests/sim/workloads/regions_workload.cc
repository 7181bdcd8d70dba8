#include "tests/sim/workloads/regions_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/src/admin/policy_knobs.h"
#include "server/cluster/state/state_lookup.h"
#include "tests/sim/checkers/hot_keys.h"
#include "tests/sim/cluster/meta_call.h"
#include "tests/sim/cluster/plan_words.h"
#include "tests/sim/cluster/sim_regions.h"

namespace quorate::sim {
namespace {

using client::QuorumSize;
using RegionList = std::vector<client::RegionCount>;

constexpr uint32_t kRegionalUsers = 6;
constexpr char kLocalKeyspace[] = "local";
constexpr char kSloppyInRegions[] = "sloppy-in-two";
constexpr uint64_t kLayouts = 5;

// The seven nodes are three in us, two in eu and two in ap.
kv::v1::ResizeKeyspaceRequest Placing(const std::string& keyspace, uint64_t layout) {
  const std::array<std::pair<RegionList, RegionList>, kLayouts> layouts = {
      {{{{"eu", 2}, {"ap", 1}}, {{"us", 1}}},
       {{{"ap", 1}, {"eu", 2}}, {{"us", 2}}},
       {{{"us", 3}}, {{"eu", 1}, {"ap", 1}}},
       {{{"us", 2}, {"eu", 1}}, {{"ap", 1}}},
       {{{"eu", 1}, {"us", 1}, {"ap", 1}}, {}}}};
  const auto& [voters, readers] = layouts.at(layout % kLayouts);
  kv::v1::ResizeKeyspaceRequest request;
  request.set_name(keyspace);
  *request.mutable_regions() = RegionChangeTo({.regions = voters, .read_replicas = readers});
  return request;
}

RegionList LocalRegions(uint64_t layout) {
  const std::array<RegionList, kLayouts> layouts = {{{{"us", 3}, {"eu", 2}},
                                                     {{"us", 2}, {"eu", 2}, {"ap", 2}},
                                                     {{"eu", 2}, {"us", 3}},
                                                     {{"ap", 2}, {"us", 3}, {"eu", 2}},
                                                     {{"us", 2}, {"ap", 2}}}};
  return layouts.at(layout % kLayouts);
}

}  // namespace

kv::v1::RegionChange RegionChangeTo(const client::Policy& policy) {
  kv::v1::KeyspacePolicy wire;
  client::ToWire(policy, &wire);
  kv::v1::RegionChange change;
  *change.mutable_regions()->mutable_regions() = wire.regions();
  *change.mutable_read_replicas()->mutable_regions() = wire.read_replicas();
  return change;
}

std::vector<Operation> DrawRegions(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, "regions", kRegionalUsers, &random);
  HotKeys hot{3, 100};
  uint64_t values = 0;
  for (Operation& operation : operations) {
    const std::string key = hot.Pick(random);
    const char* const quorum = Chance(random, 0.15) ? "each" : "local";
    const uint64_t pick = UniformBelow(random, 1000);
    if (pick < 6) {
      operation.words = {pick < 4 ? "place" : "copy",
                         std::to_string(UniformBelow(random, kLayouts))};
    } else if (pick < 500) {
      operation.words = {"read", key, quorum};
    } else if (pick < 800) {
      operation.words = {"write", key, quorum, fmt::format("v{}", ++values)};
    } else if (pick < 900) {
      operation.words = {"delete", key, quorum};
    } else {
      operation.words = {"sloppy", key};
    }
  }
  return operations;
}

absl::Status PrepareRegions(const WorkloadContext& context, kvctl::ClusterLink& link) {
  const auto create = [&link](const char* name, client::Policy policy) {
    policy.replication = client::Replication::kQuorum;
    policy.atomic = false;
    policy.partitions = 2;
    return link
        .Wait<client::CreateKeyspaceResult>([&](auto done) {
          link.client().CreateKeyspace(name, policy, link.admin_options(), std::move(done));
        })
        .status;
  };
  absl::Status status = link.Call(Placing(context.keyspace, 0)).status();
  status.Update(create(kLocalKeyspace, {.read_quorum = QuorumSize::kLocal,
                                        .write_quorum = QuorumSize::kLocal,
                                        .regions = LocalRegions(0)}));
  status.Update(create(kSloppyInRegions, {.on_partition = client::OnPartition::kSloppy,
                                          .regions = {{"us", 2}, {"eu", 1}}}));
  return status;
}

RegionsWorkload::RegionsWorkload(const WorkloadContext& context) : Workload(context) {
  for (uint32_t user = 0; user < kRegionalUsers; ++user) {
    const std::string name = fmt::format("regions{}", user + 1);
    context.network->SetRegion(name, user % 3);
    users_.push_back(std::make_unique<SimClient>(
        context.scheduler, context.network, context.cluster, name, context.cluster->Addresses(),
        context.scheduler->RandomFor(name).Next(), kRegionNames.at(user % 3)));
  }
}

absl::Status RegionsWorkload::Begin(const Operation& operation) {
  for (std::string& violation : judge_.Look()) {
    Violate(std::move(violation));
  }
  const std::vector<std::string>& words = operation.words;
  const auto is = [&](const char* verb, size_t size) {
    return words.front() == verb && words.size() == size && operation.client <= kRegionalUsers;
  };
  const uint32_t user = operation.client - 1;
  const uint64_t layout = ParseNumber(words.back()).value_or(0);
  const auto quorum = words.size() > 2 && words[2] == "each" ? QuorumSize::kEach : QuorumSize();
  if (is("place", 2)) {
    Change(Placing(context_.keyspace, layout), operation.timeout);
  } else if (is("copy", 2)) {
    kv::v1::RepartitionKeyspaceRequest request;
    request.set_name(kLocalKeyspace);
    *request.mutable_regions() = RegionChangeTo({.regions = LocalRegions(layout)});
    Change(request, operation.timeout);
  } else if (is("read", 3)) {
    Read(user, words[1], quorum, operation.timeout);
  } else if (is("write", 4) || is("delete", 3)) {
    Write(user, words[1], words.size() == 4 ? std::optional(words[3]) : std::nullopt,
          {.timeout = operation.timeout, .quorum = quorum});
  } else if (is("sloppy", 2)) {
    WriteSloppily(user, words[1], operation.timeout);
  } else {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  return absl::OkStatus();
}

template <class Request>
void RegionsWorkload::Change(const Request& request, Duration timeout) {
  ++under_way_;
  CallMetaLeader(users_.front().get(), request, timeout, [this, request](const auto& result) {
    --under_way_;
    counts_["regions_changed"] += result.ok() ? 1 : 0;
    Trace(request.ShortDebugString() + ": " + result.status.ToString());
  });
}

void RegionsWorkload::Read(uint32_t user, const std::string& key, QuorumSize quorum,
                           Duration timeout) {
  ++under_way_;
  const Key& known = keys_[key];
  const bool is_each = quorum == QuorumSize::kEach;
  const Newest least = is_each ? known.anywhere : known.in_region.at(user % 3);
  const auto end = [=, this, &known](const client::GetResult& result) {
    --under_way_;
    const bool is_absent = result.reason == client::Reason::kKeyNotFound;
    CountRead(result.ok() || is_absent);
    const std::string what =
        fmt::format("{} read of {} in {}, by owners {}: {} {}", is_each ? "an each" : "a local",
                    key, kRegionNames.at(user % 3), fmt::join(result.receipt.owners, ","),
                    result.ok() ? result.value : result.status.ToString(), result.version.ToHex());
    Trace(what);
    values_read_.insert(result.value);
    if (result.ok() ? result.version < least
                    : is_absent && known.deleted < least && known.deletes_unknown == 0) {
      Violate(fmt::format("{}, after {} was acknowledged", what, least->ToHex()));
    }
    counts_["regions_reads_behind"] += result.ok() && result.version < known.anywhere ? 1 : 0;
  };
  users_[user]->core().Get(kLocalKeyspace, key, {.timeout = timeout, .quorum = quorum}, end);
}

void RegionsWorkload::Write(uint32_t user, const std::string& key,
                            const std::optional<std::string>& value,
                            const client::WriteOptions& options) {
  ++under_way_;
  Key& known = keys_[key];
  known.deletes_unknown += value ? 0 : 1;
  const auto end = [=, this, &known](const client::WriteResult& result) {
    --under_way_;
    CountWrite(result.outcome);
    Trace(fmt::format("write of {} in {}, by owners {}: {} {} {}", key, kRegionNames.at(user % 3),
                      fmt::join(result.receipt.owners, ","), value.value_or("deleted"),
                      result.status.ToString(), result.version.ToHex()));
    known.deletes_unknown -= value || result.outcome == client::Outcome::kUnknown ? 0 : 1;
    if (value && result.outcome == client::Outcome::kNotDone) {
      values_refused_.push_back(*value);
    }
    const Newest written = result.ok() ? Newest(result.version) : std::nullopt;
    known.anywhere = std::max(known.anywhere, written);
    known.deleted = std::max(known.deleted, value ? std::nullopt : written);
    for (uint32_t region = 0; region < known.in_region.size(); ++region) {
      if (region == user % 3 || options.quorum == QuorumSize::kEach) {
        known.in_region.at(region) = std::max(known.in_region.at(region), written);
      }
    }
  };
  if (value) {
    users_[user]->core().Put(kLocalKeyspace, key, *value, options, end);
  } else {
    users_[user]->core().Delete(kLocalKeyspace, key, options, end);
  }
}

void RegionsWorkload::WriteSloppily(uint32_t user, const std::string& key, Duration timeout) {
  ++under_way_;
  const auto end = [this](const client::WriteResult& result) {
    --under_way_;
    const auto view = context_.cluster->NewestView();
    for (const uint64_t node : result.receipt.stand_ins) {
      ++counts_["regions_stand_ins"];
      if (view != nullptr && RegionOfNode(view->state(), node) == "ap") {
        Violate(fmt::format("node {} has stood in outside the keyspace's regions", node));
      }
    }
  };
  users_[user]->core().Put(kSloppyInRegions, key, "v", {.timeout = timeout}, end);
}

// Waits until the replicas are where the last changes want them.
void RegionsWorkload::Settle() {
  ++under_way_;
  const auto matters = [this](const client::ClusterTask& task) {
    return task.kind != client::ClusterTaskKind::kPurge &&
           (task.keyspace == context_.keyspace || task.keyspace == kLocalKeyspace);
  };
  AwaitTasks(users_.front().get(), matters, [this] { --under_way_; });
}

void RegionsWorkload::ReadEverything() {
  for (const auto& [key, known] : keys_) {
    for (uint32_t user = 0; user < 4; ++user) {
      Read(user, key, user < 3 ? QuorumSize::kLocal : QuorumSize::kEach, std::chrono::seconds(10));
    }
  }
}

std::vector<std::string> RegionsWorkload::Judge() const {
  std::vector<std::string> violations;
  for (const std::string& value : values_refused_) {
    if (values_read_.contains(value)) {
      violations.push_back(value + " was read, although its write was not done");
    }
  }
  return violations;
}

void RegionsWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  counts->insert(counts_.begin(), counts_.end());
  (*counts)["regions_read_replicas"] += judge_.read_replicas_seen();
}

}  // namespace quorate::sim
