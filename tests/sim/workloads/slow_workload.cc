#include "tests/sim/workloads/slow_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "common/routing_key.h"
#include "raft/log_storage.h"
#include "tests/sim/checkers/recency.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

using std::chrono::microseconds;
using std::chrono::seconds;

constexpr char kSlowName[] = "slow";
constexpr std::array<std::string_view, 4> kPlaces = {"raft", "strict", "sloppy", "atomic"};
constexpr uint32_t kSlowPartitions = 4;
constexpr uint32_t kSlowReplicas = 3;
// The first one loads, the second scans, the others ask for little.
constexpr uint32_t kSlowUsers = 6;
constexpr size_t kQuietUsersFrom = 2;
constexpr uint64_t kQuietKeys = 12;
constexpr double kLoadShare = 0.2;
// Keys of a load: so few that scans see a partition of usual size.
constexpr uint64_t kLoadedKeys = 400;
constexpr uint64_t kOpenWrites = 100;
constexpr uint64_t kLoadMax = 100'000;
// What nodes may have more to do than before without anybody having left it there: what they do by
// themselves comes and goes.
constexpr uint64_t kTasksMore = 20;
constexpr uint64_t kTimersMore = 40;
constexpr uint64_t kBytesMore = uint64_t{64} << 10;
constexpr size_t kWrongMax = 10;

// The loaded partition is that of this tag; quiet keys are in others.
constexpr std::string_view kLoadedTag = "loaded";

std::string QuietKey(const std::string& place, uint64_t number) {
  const uint32_t loaded = PartitionOfHash(RoutingHash(kLoadedTag), kSlowPartitions);
  std::string key;
  for (uint64_t turn = 0;
       key.empty() || PartitionOfKey(key, RoutingRule::kTag, kSlowPartitions) == loaded; ++turn) {
    key = fmt::format("{}/{}.{}", place, number, turn);
  }
  return key;
}

}  // namespace

std::vector<Operation> DrawSlow(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, kSlowName, kSlowUsers, &random);
  // Leaders have been spread by then; and disks are still slow at the last look.
  const Duration begin = mix.length / 4;
  const Duration end = mix.length * 11 / 20;
  std::erase_if(operations, [&](const Operation& each) {
    const bool one_load_too_many = each.client == 1 && !Chance(random, kLoadShare);
    return each.at < begin || each.at > end || one_load_too_many;
  });
  for (Operation& operation : operations) {
    const std::string place(kPlaces[UniformBelow(random, kPlaces.size())]);
    const uint64_t pick = UniformBelow(random, 100);
    if (operation.client == 1) {
      const uint64_t bytes = uint64_t{16} << (2 * UniformBelow(random, 6));
      operation.words = {"load", place, std::to_string(kOpenWrites + UniformBelow(random, 100)),
                         std::to_string(bytes)};
    } else if (operation.client == 2) {
      operation.words = {"scan", place, std::to_string(1 + UniformBelow(random, 20))};
    } else {
      operation.words = {pick < 50 ? "read" : "write", place,
                         std::to_string(UniformBelow(random, kQuietKeys))};
    }
    // Long: what is kept until a deadline, instead of until an answer, is still there at the end.
    if (operation.client != 2) {
      operation.timeout = seconds(60);
    }
  }
  const auto look = [&](Duration at) {
    return Operation{.at = std::chrono::floor<std::chrono::milliseconds>(at),
                     .workload = kSlowName,
                     .client = 1,
                     .timeout = seconds(1),
                     .words = {"look"}};
  };
  operations.insert(operations.begin(), look(begin));
  operations.push_back(look(mix.length * 4 / 5));
  return operations;
}

SlowWorkload::SlowWorkload(const WorkloadContext& context) : Workload(context) {
  for (uint32_t index = 0; index < kSlowUsers; ++index) {
    users_.push_back({MakeClient(fmt::format("{}{}", kSlowName, index + 1))});
  }
  for (const std::string_view name : kPlaces) {
    client::Policy policy;
    policy.partitions = kSlowPartitions;
    policy.replicas = context_.cluster->size() >= kSlowReplicas ? kSlowReplicas : 1;
    if (name != "raft") {
      policy.replication = client::Replication::kQuorum;
    }
    if (name == "sloppy") {
      policy.on_partition = client::OnPartition::kSloppy;
    }
    policy.atomic = name == "atomic";
    places_.push_back({.name = std::string(name), .policy = policy});
  }
  for (Place& place : places_) {
    Create(&place);
  }
}

void SlowWorkload::Create(Place* place) {
  client::AdminOptions options;
  options.timeout = seconds(10);
  ++under_way_;
  users_.front().client->core().CreateKeyspace(
      "slow-" + place->name, place->policy, options,
      [this, place](const client::CreateKeyspaceResult& result) {
        --under_way_;
        place->created = result.ok();
        if (!result.ok()) {
          Blame("no keyspace: " + result.status.ToString());
        }
      });
}

SlowWorkload::Place* SlowWorkload::Find(const std::string& name) {
  const auto found = std::find_if(places_.begin(), places_.end(),
                                  [&name](const Place& place) { return place.name == name; });
  return found == places_.end() ? nullptr : &*found;
}

absl::Status SlowWorkload::Begin(const Operation& operation) {
  const std::vector<std::string>& words = operation.words;
  const std::string& verb = words.front();
  if (verb == "look" && words.size() == 1) {
    Look();
    return absl::OkStatus();
  }
  Place* const place = words.size() > 2 ? Find(words[1]) : nullptr;
  const auto amount = ParseNumber(words.size() > 2 ? words[2] : "");
  const auto bytes = ParseNumber(verb == "load" && words.size() == 4 ? words[3] : "0");
  const bool known = verb == "load" || verb == "scan" || verb == "write" || verb == "read";
  if (!known || place == nullptr || words.size() != (verb == "load" ? 4 : 3) || !amount.ok() ||
      *amount > kLoadMax || !bytes.ok() || *bytes > (uint64_t{1} << 20) ||
      operation.client > users_.size()) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  User* const user = &users_[operation.client - 1];
  if (user->busy || !place->created) {
    ++tally_.passed_over;
  } else if (verb == "load") {
    BeginLoad(user, place, *amount, *bytes, operation.timeout);
  } else if (verb == "scan") {
    BeginScans(user, *place, *amount, operation.timeout);
  } else if (verb == "write") {
    Write(user, place, *amount, operation.timeout);
  } else {
    Read(user, place, *amount, operation.timeout);
  }
  return absl::OkStatus();
}

// --- Load ---

void SlowWorkload::BeginLoad(User* user, Place* place, uint64_t writes, uint64_t bytes,
                             Duration timeout) {
  const auto load = std::make_shared<Load>(Load{.place = place,
                                                .user = user,
                                                .left = writes,
                                                .value = std::string(bytes, 'x'),
                                                .timeout = timeout});
  user->busy = writes > 0;
  for (uint64_t i = std::min(writes, kOpenWrites); i > 0; --i) {
    SendNext(load);
  }
}

void SlowWorkload::SendNext(const std::shared_ptr<Load>& load) {
  if (load->left == 0 || stopped()) {
    return;
  }
  --load->left;
  ++load->open;
  ++under_way_;
  ++load->place->writes;
  const std::string key = fmt::format("{{{}}}{}", kLoadedTag, load->place->next++ % kLoadedKeys);
  client::WriteOptions options;
  options.timeout = load->timeout;
  load->user->client->core().Put("slow-" + load->place->name, key, load->value, options,
                                 [this, load](const client::WriteResult& result) {
                                   --under_way_;
                                   CountWrite(result.outcome);
                                   loaded_ += result.ok() ? 1 : 0;
                                   sent_again_ +=
                                       static_cast<uint64_t>(std::max(result.attempts, 1) - 1);
                                   if (!result.receipt.stand_ins.empty()) {
                                     Blame("others stood in for owners that were slow");
                                   }
                                   if (--load->open == 0 && load->left == 0) {
                                     load->user->busy = false;
                                   }
                                   // Not from within the answer: the next one may be refused at
                                   // once.
                                   context_.scheduler->After(microseconds(1), "load", kNoNode,
                                                             [this, load] { SendNext(load); });
                                 });
}

void SlowWorkload::BeginScans(User* user, const Place& place, uint64_t scans, Duration timeout) {
  for (; scans > 0; --scans) {
    ++under_way_;
    user->client->core().Scan("slow-" + place.name, {}, {.timeout = timeout},
                              [this](const client::ScanPage& page) {
                                --under_way_;
                                CountRead(page.ok());
                                scans_given_up_ += page.ok() ? 0 : 1;
                              });
  }
}

// --- Who asks for little ---

void SlowWorkload::Write(User* user, Place* place, uint64_t key, Duration timeout) {
  ++under_way_;
  user->busy = true;
  ++place->writes;
  const std::string name = QuietKey(place->name, key);
  keys_[name] = place;
  const std::string value = fmt::format("v{}", ++values_);
  const size_t operation = BeginOperation({.key = name, .op = HistoryOp::kWrite, .value = value});
  client::WriteOptions options;
  options.timeout = timeout;
  user->client->core().Put("slow-" + place->name, name, value, options,
                           [this, user, operation](const client::WriteResult& result) {
                             --under_way_;
                             user->busy = false;
                             EndWrite(operation, result);
                             JudgeQuiet(Describe(history_.entries()[operation]), result);
                             if (!result.receipt.stand_ins.empty()) {
                               Blame("others stood in for owners that were slow");
                             }
                           });
}

void SlowWorkload::Read(User* user, Place* place, uint64_t key, Duration timeout) {
  ++under_way_;
  user->busy = true;
  ++place->reads;
  const std::string name = QuietKey(place->name, key);
  const size_t operation = BeginOperation({.key = name, .op = HistoryOp::kRead});
  client::ReadOptions options;
  options.timeout = timeout;
  user->client->core().Get("slow-" + place->name, name, options,
                           [this, user, operation, options](const client::GetResult& result) {
                             --under_way_;
                             user->busy = false;
                             EndRead(operation, options, result);
                             JudgeQuiet(Describe(history_.entries()[operation]), result);
                           });
}

void SlowWorkload::JudgeQuiet(const std::string& what, const client::Result& result) {
  quiet_sent_again_ += static_cast<uint64_t>(std::max(result.attempts, 1) - 1);
  if (result.ok() || result.reason == client::Reason::kKeyNotFound || !OnlySlow()) {
    return;
  }
  Blame(fmt::format("a partition of which little was asked did not serve: {}: {}", what,
                    result.status.ToString()));
}

// --- Nodes ---

bool SlowWorkload::OnlySlow() const {
  const auto& injected = context_.cluster->counts().injected;
  return std::all_of(injected.begin(), injected.end(),
                     [](const auto& fault) { return fault.first.starts_with("slow-"); });
}

void SlowWorkload::Blame(std::string what) {
  const bool known = std::find(wrong_.begin(), wrong_.end(), what) != wrong_.end();
  if (!known && wrong_.size() < kWrongMax && OnlySlow()) {
    wrong_.push_back(std::move(what));
  }
}

SlowWorkload::Figures SlowWorkload::Figure() const {
  Figures all;
  for (uint32_t node = 1; node <= context_.cluster->size(); ++node) {
    if (!context_.cluster->IsRunning(node)) {
      continue;
    }
    const MetricsRegistry& metrics = *context_.cluster->machine(node).runtime().metrics;
    const auto sum = [&metrics](const char* name) {
      return static_cast<uint64_t>(metrics.Sum(name));
    };
    all.tasks += sum("quorate_loop_queue_length");
    all.timers += context_.cluster->machine(node).timers();
    all.timers += context_.cluster->node(node)->call_timers();
    all.writes += sum("quorate_pending_writes");
    all.write_bytes += sum("quorate_pending_write_bytes");
    all.reads += sum("quorate_pending_reads");
    all.campaigns += sum("quorate_raft_campaigns_total");
    all.hints_taken += sum("quorate_hints_taken_total");
    context_.cluster->node(node)->replica_host()->Inspect(
        [&all](const ReplicaSpec& spec, const raft::RaftNode& /*replica*/,
               const raft::LogStorage& log, const internal::v1::ReplicaMeta& /*applied*/) {
          if (spec.owner) {
            all.entries[spec.keyspace] += log.LastIndex().value();
          }
        });
  }
  return all;
}

void SlowWorkload::Look() {
  const Figures now = Figure();
  if (!before_) {
    before_ = now;
    for (Place& place : places_) {
      place.writes = place.reads = 0;
    }
    return;
  }
  if (!OnlySlow()) {
    return;
  }
  ++looks_;
  for (size_t i = kQuietUsersFrom; i < users_.size(); ++i) {
    if (const uint64_t full = users_[i].client->transport().refused_as_full(); full > 0) {
      Blame(fmt::format("{} calls of partitions of which little was asked found no room", full));
    }
  }
  if (under_way_ > 0) {
    Blame(fmt::format("{} calls are still open after the load", under_way_));
  }
  Compare(*before_, now);
}

void SlowWorkload::Compare(const Figures& before, const Figures& now) {
  const auto back = [this](const char* what, uint64_t was, uint64_t is, uint64_t more) {
    if (is > was + more) {
      Blame(fmt::format("the load is over, but there are {} {}, and {} before it", is, what, was));
    }
  };
  back("tasks that wait", before.tasks, now.tasks, kTasksMore);
  back("timers", before.timers, now.timers, kTimersMore);
  back("writes that wait", before.writes, now.writes, 0);
  back("bytes of writes", before.write_bytes, now.write_bytes, kBytesMore);
  back("reads that wait", before.reads, now.reads, 0);
  if (now.campaigns > before.campaigns) {
    Blame(fmt::format("{} replicas campaigned", now.campaigns - before.campaigns));
  }
  if (now.hints_taken > before.hints_taken) {
    Blame(fmt::format("{} hints were taken", now.hints_taken - before.hints_taken));
  }
  for (const Place& place : places_) {
    const auto entries = now.entries.find("slow-" + place.name);
    if (entries == now.entries.end()) {
      continue;
    }
    const auto was = before.entries.find(entries->first);
    const uint64_t written = entries->second - (was == before.entries.end() ? 0 : was->second);
    // A read of an atomic one may have to give owners what others have.
    const uint64_t causes = place.writes + (place.policy.atomic == true ? place.reads : 0);
    if (written > causes * place.policy.replicas) {
      Blame(fmt::format("{} writes of {} made {} log entries at {} owners each", place.writes,
                        entries->first, written, place.policy.replicas));
    }
  }
}

void SlowWorkload::ReadEverything() {
  for (const auto& [key, place] : keys_) {
    ++under_way_;
    const size_t operation = BeginOperation({.key = key, .op = HistoryOp::kRead});
    client::ReadOptions options;
    options.timeout = seconds(5);
    users_.back().client->core().Get("slow-" + place->name, key, options,
                                     [this, operation, options](const client::GetResult& result) {
                                       --under_way_;
                                       EndRead(operation, options, result);
                                     });
  }
}

std::vector<std::string> SlowWorkload::Judge() const {
  std::vector<std::string> violations = wrong_;
  const CheckResult found = CheckRecency(history_);
  if (!found.ok) {
    violations.push_back(found.explanation);
  }
  return violations;
}

void SlowWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  (*counts)["loaded_writes"] += loaded_;
  (*counts)["loaded_writes_sent_again"] += sent_again_;
  (*counts)["quiet_calls_sent_again"] += quiet_sent_again_;
  (*counts)["scans_given_up"] += scans_given_up_;
  (*counts)["looks_after_load"] += looks_;
}

}  // namespace quorate::sim
