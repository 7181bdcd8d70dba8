#include "tests/sim/workloads/redis_workload.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "tests/sim/checkers/redis.h"
#include "tests/sim/checkers/redis_request.h"
#include "tests/sim/cluster/sim_redis_connection.h"

namespace quorate::sim {
namespace {

// Longer than a node retries.
constexpr Duration kRedisPatience = std::chrono::seconds(7);

// Then clocks drift by up to a half.
bool RunsWithoutLeases(const WorkloadContext& context) {
  return context.cluster->NewestView()->keyspace(context.keyspace)->policy().lease() ==
         kv::v1::LEASE_USE_OFF;
}

class RedisWorkload final : public Workload {
 public:
  explicit RedisWorkload(const WorkloadContext& context)
      : Workload(context),
        clock_rate_max_(RunsWithoutLeases(context) ? 1.51 : 1.01),
        random_(context.scheduler->RandomFor("redis clients")) {
    for (uint32_t i = 0; i < kUsersOfNode * context.cluster->size(); ++i) {
      users_.push_back({.address = fmt::format("redis{}", i + 1), .node = 1 + i / kUsersOfNode});
    }
  }

  absl::Status Begin(const Operation& operation) override {
    const std::vector<std::string>& words = operation.words;
    std::deque<Pipeline> pipelines;
    size_t writes = 0;
    for (const std::string& pipeline :
         SplitText(fmt::format("{}", fmt::join(words.begin() + 1, words.end(), " ")), " | ")) {
      for (const std::string& text : pipelines.emplace_back(SplitText(pipeline, " ; "))) {
        const std::optional<RedisRequest> request = RedisRequest::Parse(text);
        if (!request) {
          return absl::InvalidArgumentError("no such operation: " + ToText(operation));
        }
        writes += request->MayWrite() ? 1 : 0;
      }
    }
    User* const user = FreeUser(operation.client);
    if (user == nullptr) {
      ++tally_.passed_over;
      return absl::OkStatus();
    }
    if (in_doubt_[words.front()] + writes > kInDoubtMax) {
      pipelines = {Pipeline{kRedisReadAll}};
    }
    Start(user, words.front(), std::move(pipelines), operation.timeout);
    return absl::OkStatus();
  }

  [[nodiscard]] bool Idle() const override { return std::ranges::none_of(users_, &User::busy); }
  void Count(std::map<std::string, uint64_t>* counts) const override {
    counts->insert(counts_.begin(), counts_.end());
  }

 private:
  static constexpr uint32_t kUsersOfNode = 4;
  // Writes of a group that are open or unknown. Beyond that it is only read, for the checker's
  // sake.
  static constexpr size_t kInDoubtMax = 9;
  static constexpr Duration kSettlesWithin = std::chrono::seconds(5);
  // A node gives up a little before its deadline of 5 s.
  static constexpr Duration kServedWithin = std::chrono::seconds(4);

  using Pipeline = std::vector<std::string>;
  struct User {
    std::string address;
    uint32_t node = 0;
    std::shared_ptr<SimRedisConnection> connection{};
    std::string session{};
    bool busy = false;
    std::string group{};
    Duration timeout{};
    std::deque<Pipeline> unsent{};
    std::deque<std::pair<size_t, RedisRequest>> unanswered{};  // with their place in the history
  };

  // Prefers `node`. Null: there is none that can connect.
  User* FreeUser(uint32_t node) {
    for (size_t i = 0; i < users_.size(); ++i) {
      User& user = users_[(size_t{node - 1} * kUsersOfNode + i) % users_.size()];
      if (!user.busy && context_.cluster->IsRunning(user.node) &&
          context_.network->CanPass(user.address, SimCluster::AddressOf(user.node))) {
        return &user;
      }
    }
    return nullptr;
  }

  void Start(User* user, std::string group, std::deque<Pipeline> pipelines, Duration timeout) {
    NoteTrouble();
    if (user->connection == nullptr || user->connection->closed()) {
      user->connection = std::make_shared<SimRedisConnection>(
          context_.scheduler, context_.network, context_.cluster, user->address, user->node);
      user->connection->on_change = [this, user] { TakeReplies(user); };
      user->session = std::to_string(++counts_["redis_connections"]);
    }
    user->busy = true;
    user->group = std::move(group);
    user->timeout = timeout;
    user->unsent = std::move(pipelines);
    SendNext(user);
  }

  void SendNext(User* user) {
    std::string bytes;
    for (const std::string& text : user->unsent.front()) {
      const RedisRequest request = RedisRequest::Parse(text).value();
      user->unanswered.emplace_back(BeginOperation({.key = user->group,
                                                    .op = HistoryOp::kRedis,
                                                    .expected = text,
                                                    .session = user->session,
                                                    .client = fmt::format("node {}", user->node)}),
                                    request);
      in_doubt_[user->group] += request.MayWrite() ? 1 : 0;
      bytes += request.Encode(user->group, clock_rate_max_);
    }
    user->unsent.pop_front();
    // The node reads it in two parts now and then.
    if (Chance(random_, 0.2)) {
      const size_t first = 1 + UniformBelow(random_, bytes.size() - 1);
      user->connection->Send(bytes.substr(0, first));
      bytes.erase(0, first);
    }
    user->connection->Send(std::move(bytes));
    context_.scheduler->After(
        user->timeout, "redis timeout", kNoNode,
        [this, user, last = user->unanswered.back().first] {
          if (!user->unanswered.empty() && user->unanswered.back().first == last) {
            user->connection->Close();
            TakeReplies(user);
          }
        });
  }

  void TakeReplies(User* user) {
    if (user->unanswered.empty()) {
      return;
    }
    for (; !user->unanswered.empty(); user->unanswered.pop_front()) {
      const auto& [operation, request] = user->unanswered.front();
      const std::optional<std::string> reply = request.TakeReply(&user->connection->input);
      if (!reply && !user->connection->closed()) {
        return;
      }
      if (!reply) {
        user->connection->input.clear();  // the start of this reply is not the next one
      }
      End(*user, operation, request, reply.value_or(""));
    }
    user->busy = !user->unsent.empty();
    if (user->busy) {
      // Others may write the watched key meanwhile, or it may expire.
      const std::chrono::milliseconds most(Chance(random_, 0.5) ? 2 : 200);
      context_.scheduler->After(UniformDuration(random_, {}, most), "redis pause", kNoNode,
                                [this, user] { Resume(user); });
    } else if (!unread_.empty()) {
      ReadNextGroup();
    }
  }

  void Resume(User* user) {
    user->busy = !stopped() && !user->connection->closed();
    user->busy ? SendNext(user) : user->connection->Close();
  }

  void End(const User& user, size_t operation, const RedisRequest& request,
           const std::string& reply) {
    EndRedisRequest(&history_, operation, reply, Now());
    const HistoryEntry& entry = history_.entries()[operation];
    const bool is_ok = entry.outcome == HistoryEnd::kOk;
    if (!request.MayWrite()) {
      CountRead(is_ok);
    } else if (entry.outcome == HistoryEnd::kInfo) {
      CountWrite(client::Outcome::kUnknown);
    } else {
      CountWrite(is_ok ? client::Outcome::kDone : client::Outcome::kNotDone);
      --in_doubt_[user.group];
    }
    counts_["redis_scripts"] += is_ok && request.kind == RedisRequest::Kind::kEval ? 1 : 0;
    counts_["redis_aborted"] += reply == kRedisAborted ? 1 : 0;
    counts_["redis_tryagain"] += reply.starts_with("-TRYAGAIN") ? 1 : 0;
    counts_["redis_unknown"] += reply.starts_with("-UNKNOWN") ? 1 : 0;
    counts_["redis_oom"] += reply.starts_with("-OOM") ? 1 : 0;
    if (traced()) {
      Trace(fmt::format("{} {}", Describe(entry), entry.error));
    }
    if (is_ok) {
      failing_since_.erase({user.node, request.MayWrite()});
    } else {
      CheckProgress(user.node, request.MayWrite(), entry);
    }
  }

  // Beside a tolerated fault, each other node must serve reads, and writes too.
  void CheckProgress(uint32_t node, bool writes, const HistoryEntry& failed) {
    NoteTrouble();
    if (failed.begin < trouble_since_ + kSettlesWithin || !trouble_.IsTolerated() ||
        trouble_.distant || trouble_.down.contains(node) || trouble_.failed.contains(node)) {
      return;
    }
    const Duration since = failing_since_.try_emplace({node, writes}, failed.begin).first->second;
    if (Now() - since >= kServedWithin) {
      Violate(fmt::format("not served beside a tolerated fault (down {}, failed {}, cut {}): {} {}",
                          trouble_.down, trouble_.failed, trouble_.cut, Describe(failed),
                          failed.error));
    }
  }

  void NoteTrouble() {
    if (Trouble now = context_.cluster->trouble(); now != trouble_) {
      trouble_ = std::move(now);
      trouble_since_ = Now();
      failing_since_.clear();
    }
  }

  void ReadEverything() override {
    for (const auto& [group, writes] : in_doubt_) {
      unread_.push_back(group);
    }
    ReadNextGroup();
  }

  void ReadNextGroup() {
    User* const user = FreeUser(static_cast<uint32_t>(1 + unread_.size()));
    if (user != nullptr && !unread_.empty()) {
      Start(user, unread_.back(), {Pipeline{kRedisReadAll}}, kRedisPatience);
      unread_.pop_back();
    }
  }

  [[nodiscard]] std::vector<std::string> Judge() const override {
    const CheckResult result = CheckRedis(history_);
    return std::vector<std::string>(result.ok ? 0 : 1, result.explanation);
  }

  const double clock_rate_max_;
  SeededRandom random_;
  std::vector<User> users_;
  std::map<std::string, size_t> in_doubt_;  // by group
  std::vector<std::string> unread_;
  Trouble trouble_;
  Duration trouble_since_{};
  std::map<std::pair<uint32_t, bool>, Duration> failing_since_;  // by node, and whether it writes
  std::map<std::string, uint64_t> counts_;
};

}  // namespace

std::vector<Operation> DrawRedis(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, "redis", mix.nodes, &random);
  Duration previous{};
  uint64_t group = 0;
  for (Operation& operation : operations) {
    if (Chance(random, 0.6)) {
      // Requests come in bursts, so that they meet in the executor.
      operation.at = std::min<Duration>(
          operation.at, previous + std::chrono::milliseconds(UniformBelow(random, 3)));
    } else {
      // A new group comes every two seconds. Old ones may have left the store's cache.
      const auto newest = static_cast<uint64_t>(1 + operation.at / std::chrono::seconds(2));
      group = newest - UniformBelow(random, Chance(random, 0.15) ? newest : 2);
    }
    previous = operation.at;
    operation.timeout = Chance(random, 0.5) ? kRedisPatience : operation.timeout;
    operation.words = SplitText(fmt::format("g{} {}", group, DrawRedisPipelines(random)), " ");
  }
  return operations;
}

absl::Status PrepareRedis(const WorkloadContext& context, kvctl::ClusterLink& link) {
  if (context.cluster->NewestView()->keyspace(kRedisKeyspace) != nullptr) {
    return absl::OkStatus();  // two workloads share it
  }
  client::Policy policy;
  policy.routing = client::Routing::kRedis;
  policy.scripts = client::ScriptUse::kOn;
  policy.durability = context.durability;
  policy.lease = RunsWithoutLeases(context) ? client::LeaseUse::kOff : client::LeaseUse::kOn;
  const absl::Status created = CreateReplicated(link, *context.cluster, kRedisKeyspace, policy);
  link.SleepUntil(link.Now() + std::chrono::seconds(1));  // until all nodes know it
  return created;
}

std::unique_ptr<Workload> MakeRedisWorkload(const WorkloadContext& context) {
  return std::make_unique<RedisWorkload>(context);
}

}  // namespace quorate::sim
