#include "tests/sim/workloads/rivals_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "server/cluster/state/state_lookup.h"
#include "tests/sim/cluster/by_time.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

using AgreedState = internal::v1::ClusterState;
using WishKind = ClusterWish::Kind;
using std::chrono::milliseconds;

constexpr char kRivalsName[] = "rivals";
constexpr uint32_t kRivals = 2;
constexpr uint64_t kRivalKeyspaces = 2;
constexpr uint32_t kLimitLeast = 1 << 20;

struct RivalVerb {
  std::string_view word;
  WishKind kind;
  size_t numbers;
  uint64_t weight;  // of 100
};
constexpr std::array kRivalVerbs = {
    RivalVerb{"drain", WishKind::kDrain, 1, 15},   RivalVerb{"undrain", WishKind::kUndrain, 1, 20},
    RivalVerb{"move", WishKind::kMove, 4, 23},     RivalVerb{"cancel", WishKind::kCancel, 2, 10},
    RivalVerb{"create", WishKind::kCreate, 3, 12}, RivalVerb{"drop", WishKind::kDrop, 1, 10},
    RivalVerb{"alter", WishKind::kAlter, 2, 10}};

const RivalVerb& DrawVerb(SeededRandom* random) {
  uint64_t pick = UniformBelow(*random, 100);
  for (const RivalVerb& verb : kRivalVerbs) {
    if (pick < verb.weight) {
      return verb;
    }
    pick -= verb.weight;
  }
  return kRivalVerbs.back();
}

// `about`: the keyspace or node, and the partition. `serial` tells alterations apart.
std::vector<std::string> DrawWords(const RivalVerb& verb, std::array<uint64_t, 2> about,
                                   uint64_t serial, SeededRandom* random) {
  std::vector<uint64_t> numbers = {about[0], about[1], UniformBelow(*random, 6),
                                   UniformBelow(*random, 6)};
  if (verb.kind == WishKind::kCreate) {
    numbers = {about[0], Chance(*random, 0.15) ? 5U : 3U, UniformBelow(*random, 2)};
  } else if (verb.kind == WishKind::kAlter) {
    numbers[1] = serial;
  }
  std::vector<std::string> words = {std::string(verb.word)};
  for (size_t i = 0; i < verb.numbers; ++i) {
    words.push_back(std::to_string(numbers[i]));
  }
  return words;
}

std::string RivalKeyspace(uint64_t number) {
  return fmt::format("{}{}", kRivalsName, number % kRivalKeyspaces);
}

// Ids of those that are drained, or of those that are not; without the lost ones.
std::vector<uint64_t> NodesThatAre(bool drained, const AgreedState& state) {
  std::vector<uint64_t> ids;
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    if (record.node().drained() == drained && !HasSuccessor(state, record.node())) {
      ids.push_back(record.node().node_id());
    }
  }
  return ids;
}

std::optional<ClusterWish> NodeWish(WishKind kind, uint64_t number, const AgreedState& state) {
  std::vector<uint64_t> ids = NodesThatAre(kind == WishKind::kUndrain, state);
  if (ids.empty()) {
    ids = NodesThatAre(kind != WishKind::kUndrain, state);
  }
  return ClusterWish{.kind = kind, .node = ids[number % ids.size()]};
}

std::optional<ClusterWish> PartitionWish(WishKind kind, const std::vector<uint64_t>& numbers,
                                         const AgreedState& state) {
  // Often one of their own, which the other one may be dropping.
  const kv::v1::Keyspace* keyspace =
      numbers[0] < kRivalKeyspaces ? FindKeyspace(state, RivalKeyspace(numbers[0])) : nullptr;
  const auto nth = [](const auto& all, uint64_t number) {
    return &all[static_cast<int>(number % static_cast<uint64_t>(all.size()))];
  };
  keyspace = keyspace != nullptr ? keyspace : nth(state.keyspaces(), numbers[0]);
  const kv::v1::PartitionPlacement& placement = *nth(keyspace->partitions(), numbers[1]);
  ClusterWish wish{.kind = kind, .keyspace = keyspace->name(), .partition = placement.partition()};
  if (kind == WishKind::kCancel) {
    std::vector<ClusterWish> open;
    for (const kv::v1::Keyspace& each : state.keyspaces()) {
      for (const kv::v1::PartitionPlacement& moving : each.partitions()) {
        if (!moving.coming().empty()) {
          open.push_back({.kind = kind, .keyspace = each.name(), .partition = moving.partition()});
        }
      }
    }
    return open.empty() || !placement.coming().empty() ? wish : open[numbers[1] % open.size()];
  }
  std::vector<uint64_t> others = NodesThatAre(/*drained=*/false, state);
  std::erase_if(
      others, [&](uint64_t id) { return ReplicaOn(NodeId(id), placement.replicas()) != nullptr; });
  if (others.empty()) {
    return std::nullopt;
  }
  wish.node = nth(placement.replicas(), numbers[2])->node_id();
  wish.to_node = others[numbers[3] % others.size()];
  return wish;
}

// Nothing: there is nothing that the numbers could mean.
std::optional<ClusterWish> WishOf(WishKind kind, const std::vector<uint64_t>& numbers,
                                  const AgreedState& state, const std::string& of_the_run) {
  ClusterWish wish{.kind = kind, .keyspace = RivalKeyspace(numbers[0])};
  switch (kind) {
    case WishKind::kDrain:
    case WishKind::kUndrain:
      return NodeWish(kind, numbers[0], state);
    case WishKind::kMove:
    case WishKind::kCancel:
      return PartitionWish(kind, numbers, state);
    case WishKind::kCreate:
      wish.replicas = static_cast<uint32_t>(numbers[1]);
      wish.quorum = numbers[2] != 0;
      break;
    case WishKind::kAlter:
      wish.keyspace = FindKeyspace(state, wish.keyspace) != nullptr ? wish.keyspace : of_the_run;
      wish.value_bytes_max = kLimitLeast + static_cast<uint32_t>(numbers[1]);
      break;
    case WishKind::kDrop:
      break;
  }
  return wish;
}

}  // namespace

std::vector<Operation> DrawRivals(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations;
  for (Operation& first : DrawMoments(mix, kRivalsName, kRivals, &random)) {
    Operation second = first;
    second.client = kRivals + 1 - first.client;
    // Or while the first one's change is on its way, or its move.
    second.at += milliseconds(Chance(random, 0.6) ? 0 : UniformBelow(random, 100));
    std::array<uint64_t, 2> about = {UniformBelow(random, 6), UniformBelow(random, 8)};
    const RivalVerb& verb = DrawVerb(&random);
    first.words = DrawWords(verb, about, operations.size() + 1, &random);
    if (Chance(random, verb.kind == WishKind::kDrain ? 0.8 : 0.3)) {
      about = {UniformBelow(random, 6), UniformBelow(random, 8)};
    }
    const RivalVerb& other = Chance(random, 0.4) ? verb : DrawVerb(&random);
    second.words = DrawWords(other, about, operations.size() + 2, &random);
    operations.push_back(std::move(first));
    operations.push_back(std::move(second));
  }
  // Each at the moment of two changes in the first half of the run.
  const size_t early = operations.size() / 2;
  for (uint32_t late = 1; late <= std::min(mix.late_nodes, mix.nodes) && early > 0; ++late) {
    Operation join = operations[UniformBelow(random, early)];
    join.words = {"join", std::to_string(mix.nodes - late)};
    operations.push_back(std::move(join));
  }
  SortByTime(&operations);
  return operations;
}

RivalsWorkload::RivalsWorkload(const WorkloadContext& context) : Workload(context) {
  for (uint32_t rival = 1; rival <= kRivals; ++rival) {
    std::vector<std::string> endpoints;
    for (uint32_t node = std::min(rival, context.cluster->size()); node <= context.cluster->size();
         node += kRivals) {
      endpoints.push_back(SimCluster::AddressOf(node));
    }
    const std::string name = fmt::format("rival{}", rival);
    rivals_.push_back(std::make_unique<SimClient>(context.scheduler, context.network,
                                                  context.cluster, name, std::move(endpoints),
                                                  context.scheduler->RandomFor(name).Next()));
  }
  AfterEvent();
  Watch();
}

void RivalsWorkload::AfterEvent() {
  for (uint32_t machine = 1; machine <= context_.cluster->size(); ++machine) {
    Node* const node = context_.cluster->node(machine);
    std::shared_ptr<const ClusterView> view = node == nullptr ? nullptr : node->cluster_view();
    if (view == nullptr || view == views_[machine]) {
      continue;
    }
    joined_ += views_[machine] == nullptr && machine > context_.cluster->founders() ? 1 : 0;
    const auto [shown, is_new] = states_.try_emplace(view->epoch(), view->state());
    if (!is_new && differences_.empty() &&
        shown->second.SerializeAsString() != view->state().SerializeAsString()) {
      differences_.push_back(fmt::format(
          "node {} shows another cluster state than others did, epoch {}", machine, view->epoch()));
    }
    views_[machine] = std::move(view);
  }
}

absl::Status RivalsWorkload::Begin(const Operation& operation) {
  const auto refused = absl::InvalidArgumentError("no such operation: " + ToText(operation));
  std::vector<uint64_t> numbers;
  for (size_t i = 1; i < operation.words.size(); ++i) {
    const auto number = ParseNumber(operation.words[i]);
    if (!number.ok()) {
      return refused;
    }
    numbers.push_back(*number);
  }
  if (operation.words.front() == "join" && numbers.size() == 1) {
    return context_.cluster->Start(1 +
                                   static_cast<uint32_t>(numbers[0] % context_.cluster->size()));
  }
  const auto* const verb =
      std::find_if(kRivalVerbs.begin(), kRivalVerbs.end(),
                   [&](const RivalVerb& each) { return each.word == operation.words.front(); });
  if (verb == kRivalVerbs.end() || numbers.size() != verb->numbers || operation.client > kRivals) {
    return refused;
  }
  if (const auto wish = WishOf(verb->kind, numbers, Newest(), context_.keyspace)) {
    Ask(*wish, rivals_[operation.client - 1].get(), operation.timeout);
  } else {
    ++tally_.passed_over;
  }
  return absl::OkStatus();
}

void RivalsWorkload::Ask(const ClusterWish& wish, SimClient* rival, Duration timeout) {
  client::AdminOptions options;
  options.timeout = timeout;
  const size_t call = calls_.size();
  calls_.push_back({.wish = wish, .begun_at = Newest().epoch()});
  spans_.push_back({.begin = Now()});
  ++under_way_;
  const auto end = [this, call, rival](const auto& result) {
    End(call, rival, result, result.changed);
  };
  client::ClientCore& core = rival->core();
  client::Policy policy;
  switch (wish.kind) {
    case WishKind::kDrain:
    case WishKind::kUndrain:
      return core.DrainNode(wish.node, wish.kind == WishKind::kUndrain, options, end);
    case WishKind::kMove:
    case WishKind::kCancel:
      return core.MovePartition({.keyspace = wish.keyspace,
                                 .partition = wish.partition,
                                 .from_node = wish.node,
                                 .to_node = wish.to_node},
                                wish.kind == WishKind::kCancel, options, end);
    case WishKind::kAlter:
      return core.AlterKnobs(wish.keyspace, {.value_bytes_max = wish.value_bytes_max}, options,
                             end);
    case WishKind::kDrop:
      return core.DropKeyspace(wish.keyspace, options, [this, call, rival](const auto& result) {
        End(call, rival, result, /*changed=*/true);
      });
    case WishKind::kCreate:
      policy.replication = wish.quorum ? client::Replication::kQuorum : client::Replication::kRaft;
      policy.replicas = wish.replicas;
      policy.atomic = false;
      policy.partitions = 2;
      return core.CreateKeyspace(
          wish.keyspace, policy, options,
          [this, call, rival](const auto& result) { End(call, rival, result, result.created); });
  }
}

void RivalsWorkload::End(size_t call, SimClient* rival, const client::Result& result,
                         bool changed) {
  WishCall& ended = calls_[call];
  ended.ended_at = Newest().epoch();
  ended.outcome = result.outcome;
  ended.repeated = result.attempts > 1;
  spans_[call].end = Now();
  spans_[call].changed = result.ok() && changed;
  CountWrite(result.outcome);
  if (traced()) {
    Trace(fmt::format("{}, epochs {} to {}, {} attempts: {}{}", ToText(ended.wish), ended.begun_at,
                      ended.ended_at, result.attempts, result.status.ToString(),
                      result.ok() && !changed ? ", nothing changed" : ""));
  }
  // As people do; so the rival also learns of nodes that have joined.
  client::AdminOptions options;
  options.timeout = std::chrono::seconds(2);
  rival->core().GetClusterState(options, [this](const client::ClusterStateResult& state) {
    --under_way_;
    CountRead(state.ok());
  });
}

void RivalsWorkload::Watch() {
  context_.scheduler->After(milliseconds(250), kRivalsName, kNoNode, [this] {
    if (under_way_ == 0) {
      MakeRoomForRepair();
    }
    settling_ = settling_ && !WhatIsOpen().empty();
    Watch();
  });
}

// To the cluster a lost node is room until it is drained, and that is refused if the rivals have
// left no other. Who repairs it would then ask them for a node.
void RivalsWorkload::MakeRoomForRepair() {
  const std::vector<uint64_t> drained = NodesThatAre(/*drained=*/true, Newest());
  const size_t takers = NodesThatAre(/*drained=*/false, Newest()).size();
  const auto& keyspaces = Newest().keyspaces();
  if (!drained.empty() &&
      std::any_of(
          keyspaces.begin(), keyspaces.end(),
          [takers](const auto& keyspace) { return keyspace.policy().replicas() > takers; }) &&
      std::any_of(Newest().nodes().begin(), Newest().nodes().end(),
                  [this](const auto& record) { return HasSuccessor(Newest(), record.node()); })) {
    Ask({.kind = WishKind::kUndrain, .node = drained.front()}, rivals_.front().get(),
        std::chrono::seconds(2));
  }
}

std::string RivalsWorkload::WhatIsOpen() const {
  for (uint32_t machine = 1; machine <= context_.cluster->size(); ++machine) {
    const auto view = views_.find(machine);
    if (view == views_.end() || view->second == nullptr ||
        view->second->epoch() != Newest().epoch()) {
      return fmt::format("node {} lacks the newest cluster state", machine);
    }
  }
  return WhatIsUnfinished(Newest());
}

std::vector<std::string> RivalsWorkload::Judge() const {
  std::vector<std::string> wrong = JudgeRivals(states_, calls_);
  wrong.insert(wrong.end(), differences_.begin(), differences_.end());
  if (settling_) {
    wrong.push_back("the cluster does not come to rest: " + WhatIsOpen());
  }
  return wrong;
}

void RivalsWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  (*counts)["rivals_joined"] += joined_;
  (*counts)["rivals_epochs_shown"] += states_.size();
  (*counts)["rivals_epochs_unshown"] +=
      Newest().epoch() + 1 - states_.begin()->first - states_.size();
  for (size_t call = 0; call < calls_.size(); ++call) {
    const WishCall& own = calls_[call];
    const auto met = [&](const auto& fits) {
      for (size_t other = 0; other < calls_.size(); ++other) {
        if (other != call && spans_[other].changed && spans_[other].begin < spans_[call].end &&
            spans_[call].begin < spans_[other].end && fits(calls_[other].wish)) {
          return true;
        }
      }
      return false;
    };
    const bool made_at_once = spans_[call].changed && met([](const ClusterWish&) { return true; });
    const bool lost = own.outcome == client::Outcome::kNotDone &&
                      met([&](const ClusterWish& wish) { return wish.kind == own.wish.kind; });
    for (const RivalVerb& verb : kRivalVerbs) {
      const bool is_it = verb.kind == own.wish.kind;
      (*counts)[fmt::format("rivals_{}_at_once", verb.word)] += is_it && made_at_once ? 1 : 0;
      (*counts)[fmt::format("rivals_{}_lost", verb.word)] += is_it && lost ? 1 : 0;
    }
    (*counts)["rivals_unknown"] += own.outcome == client::Outcome::kUnknown ? 1 : 0;
  }
}

}  // namespace quorate::sim
