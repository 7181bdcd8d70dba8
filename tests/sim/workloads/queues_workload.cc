#include "tests/sim/workloads/queues_workload.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <set>

#include "common/status_macros.h"
#include "tests/sim/checkers/redis_request.h"
#include "tests/sim/cluster/meta_call.h"
#include "tests/sim/cluster/plan_words.h"
#include "tests/sim/cluster/sim_redis_connection.h"
#include "tests/sim/workloads/stored_collections.h"

namespace quorate::sim {
namespace {

constexpr char kQueuesName[] = "queues";
constexpr size_t kQueueCount = 4;  // their slots are in four different partitions
constexpr size_t kOpenQueueCallsMax = 16;
constexpr Duration kQueuesPatience = std::chrono::seconds(8);

using Jobs = std::vector<std::string>;

// The appends to one list, by how they ended.
struct AppendedJobs {
  [[nodiscard]] bool Explain(const Jobs& list) const {
    std::set<std::string> seen;
    for (const std::string& job : list) {
      if (!ends.contains(job) || ends.at(job) == HistoryEnd::kFail || !seen.insert(job).second) {
        return false;
      }
    }
    return std::ranges::all_of(ends, [&seen](const auto& end) {
      return end.second != HistoryEnd::kOk || seen.contains(end.first);
    });
  }
  std::map<std::string, HistoryEnd> ends;
};

// The jobs that consumers have got.
struct TakenJobs {
  // Only a request of unknown outcome may have taken a job that nobody got.
  [[nodiscard]] bool Explain(const Jobs& gone) const {
    const std::multiset<std::string> sorted(gone.begin(), gone.end());
    return std::ranges::includes(sorted, got) && gone.size() <= got.size() + unknown;
  }
  std::multiset<std::string> got;
  size_t unknown = 0;
};

class QueuesWorkload final : public Workload {
 public:
  explicit QueuesWorkload(const WorkloadContext& context)
      : Workload(context), client_(MakeClient(kQueuesName)) {}

  absl::Status Begin(const Operation& operation) override {
    const std::string& verb = operation.words.front();
    ASSIGN_OR_RETURN(const uint64_t number, ParseNumber(operation.words.back()));
    const uint32_t node = 1 + (operation.client - 1) % context_.cluster->size();
    if (open_.size() == kOpenQueueCallsMax || !context_.cluster->IsRunning(node)) {
      ++tally_.passed_over;
    } else if (verb == "push") {
      Push(node, number % kQueueCount);
    } else if (verb == "spread") {
      Spread(node);
    } else if (verb == "pop" || verb == "read") {
      Consume(node, number, verb == "pop");
    } else if (verb == "count") {
      CountJobs(node, number % kQueueCount);
    } else if (verb == "scratch") {
      Scratch(node, number);
    } else if (verb == "subscribe") {
      Subscribe(node);
    } else if (verb != "repartition") {
      return absl::InvalidArgumentError("no such operation: " + ToText(operation));
    } else if (context_.repartitions) {
      kv::v1::RepartitionKeyspaceRequest request;
      request.set_name(kQueuesName);
      request.set_partitions(1U << (number % 3));
      ++under_way_;
      CallMetaLeader(client_.get(), request, operation.timeout,
                     [this](const client::Result& /*result*/) { --under_way_; });
    }
    return absl::OkStatus();
  }
  [[nodiscard]] bool Idle() const override { return open_.empty() && under_way_ == 0; }
  void Count(std::map<std::string, uint64_t>* counts) const override {
    counts->insert(counts_.begin(), counts_.end());
  }

 private:
  using Connection = std::shared_ptr<SimRedisConnection>;
  using Done = std::function<void(const Jobs& replies)>;
  struct OpenCall {
    Connection connection;
    Done done;
    Jobs replies{};
  };
  struct Queue {
    AppendedJobs pushed;
    AppendedJobs spread;
    TakenJobs popped;
    TakenJobs read;
  };
  struct Subscriber {
    uint32_t node = 0;
    Connection connection{};
    std::string first_job = "never";  // this one and all later ones were pushed after it was ready
    std::map<std::string, Jobs> messages{};
    bool has_ponged = false;
  };

  [[nodiscard]] std::string NewJob() { return fmt::format("{:06}{:.<100}", ++jobs_, ""); }
  [[nodiscard]] Connection Connect(uint32_t node, const Jobs& commands) const {
    auto connection =
        std::make_shared<SimRedisConnection>(context_.scheduler, context_.network, context_.cluster,
                                             fmt::format("queues{}", node), node);
    connection->Send(
        fmt::format("AUTH {} none\r\n{}\r\n", kQueuesName, fmt::join(commands, "\r\n")));
    return connection;
  }

  // `done` gets a reply for each command, which is empty if none came.
  void Send(uint32_t node, const Jobs& commands, Done done) {
    const uint64_t number = ++calls_;
    const auto end = [this, number, count = commands.size()] {
      if (auto call = open_.extract(number); !call.empty()) {
        call.mapped().connection->Close();
        Jobs& replies = call.mapped().replies;
        replies.resize(1 + count);
        Trace(fmt::format("queues: call {}: {:.100}", number, replies.back()));
        call.mapped().done({replies.begin() + 1, replies.end()});
      }
    };
    Trace(
        fmt::format("queues: call {} at {}: {:.60}", number, node, commands[commands.size() / 2]));
    OpenCall& call = open_[number] = {Connect(node, commands), std::move(done)};
    call.connection->on_change = [&call, end, count = commands.size()] {
      while (const auto reply = RedisRequest().TakeReply(&call.connection->input)) {
        call.replies.push_back(*reply);
      }
      if (call.replies.size() > count || call.connection->closed()) {
        end();
      }
    };
    context_.scheduler->After(kQueuesPatience, "redis timeout", kNoNode, end);
  }

  HistoryEnd EndOf(const std::string& reply) {
    // Only the first push creates the group.
    const HistoryEnd end =
        reply.starts_with("-NOGROUP") ? HistoryEnd::kFail : OutcomeOfRedisReply(reply);
    if (end == HistoryEnd::kOk && reply.starts_with('-')) {
      Violate("an unexpected reply: " + reply);
    }
    CountWrite(end == HistoryEnd::kOk     ? client::Outcome::kDone
               : end == HistoryEnd::kFail ? client::Outcome::kNotDone
                                          : client::Outcome::kUnknown);
    return end;
  }

  void Push(uint32_t node, size_t queue) {
    const std::string job = NewJob();
    const std::string commands = fmt::format(
        "MULTI;XGROUP CREATE {{{0}}}stream g 0 MKSTREAM;RPUSH {{{0}}}journal {1};"
        "RPUSH {{{0}}}todo {1};XADD {{{0}}}stream * job {1};PUBLISH {0} {1};EXEC",
        queue, job);
    Send(node, SplitText(commands, ";"), [this, queue, job](const Jobs& replies) {
      queues_[queue].pushed.ends[job] = EndOf(replies.back());
    });
  }

  void Spread(uint32_t node) {
    const std::string job = std::to_string(++jobs_);
    Jobs commands;
    for (size_t queue = 0; queue < kQueueCount; ++queue) {
      commands.push_back(fmt::format("RPUSH {{{}}}spread {}", queue, job));
    }
    Send(node, commands, [this, job](const Jobs& replies) {
      for (size_t queue = 0; queue < kQueueCount; ++queue) {
        queues_[queue].spread.ends[job] = EndOf(replies[queue]);
      }
    });
  }

  void Consume(uint32_t node, uint64_t number, bool pops) {
    const size_t queue = number % kQueueCount;
    const uint64_t ms = 1 + number % 2500;
    TakenJobs* const taken = pops ? &queues_[queue].popped : &queues_[queue].read;
    Send(node,
         {pops ? fmt::format("BLMOVE {{{0}}}todo {{{0}}}done LEFT RIGHT {1}e-3", queue, ms)
               : fmt::format("XREADGROUP GROUP g c{} COUNT 1 BLOCK {} STREAMS {{{}}}stream >", node,
                             ms, queue)},
         [this, taken, later = NewJob()](const Jobs& replies) {
           const HistoryEnd end = EndOf(replies[0]);
           taken->unknown += end == HistoryEnd::kInfo ? 1 : 0;
           if (end == HistoryEnd::kOk && replies[0] != "*-1") {
             const std::string job = SplitText(replies[0], "|").back();
             taken->got.insert(job);
             counts_["queues_woken"] += job > later ? 1 : 0;
           }
         });
  }

  void CountJobs(uint32_t node, size_t queue) {
    const auto least = std::ranges::count_if(
        queues_[queue].pushed.ends, [](const auto& end) { return end.second == HistoryEnd::kOk; });
    Send(node, {fmt::format("LLEN {{{}}}journal", queue)}, [this, least](const Jobs& replies) {
      CountRead(replies[0].starts_with(':'));
      if (replies[0].starts_with(':') && std::stol(replies[0].substr(1)) < least) {
        Violate(fmt::format("LLEN answered {} after {} pushes", replies[0], least));
      }
    });
  }

  void Scratch(uint32_t node, uint64_t number) {
    const std::string commands = fmt::format(
        "MULTI;RPUSH {{{0}}}new {1} {1} {1} {1} {1} {1} {1} {1};RENAME {{{0}}}new {{{0}}}old;"
        "PEXPIRE {{{0}}}old {2};EXEC",
        number % 64, std::string(4000, 's'), 1 + number % 15'000);
    Send(node, SplitText(commands, ";"), [this](const Jobs& replies) { EndOf(replies.back()); });
  }

  void Subscribe(uint32_t node) {
    if (std::ranges::any_of(subscribers_, [node](const Subscriber& each) {
          return each.node == node && !each.connection->closed();
        })) {
      return;
    }
    Subscriber& subscriber =
        subscribers_.emplace_back(Subscriber{node, Connect(node, {"PSUBSCRIBE ?"})});
    subscriber.connection->on_change = [this, &subscriber] {
      while (const auto reply = RedisRequest().TakeReply(&subscriber.connection->input)) {
        if (reply->starts_with("*4|pmessage")) {
          const Jobs lines = SplitText(*reply, "|");
          subscriber.messages[lines[3]].push_back(lines[4]);
          ++counts_["queues_messages"];
        } else if (reply->starts_with("*3|psubscribe")) {
          subscriber.first_job = NewJob();
        } else if (reply->starts_with('-')) {
          subscriber.connection->Close();
        }
        subscriber.has_ponged |= reply->starts_with("*2|pong");
      }
    };
  }

  void ReadEverything() override {
    ++under_way_;
    context_.terminal->Queue([this](kvctl::ClusterLink& link) {
      if (const auto stored = AwaitSweep(context_, kQueuesName); !stored.ok()) {
        Violate(stored.status().ToString());
      }
      for (const Subscriber& subscriber : subscribers_) {
        if (!subscriber.connection->closed()) {
          subscriber.connection->Send("PING\r\n");
        }
      }
      link.SleepUntil(link.Now() + std::chrono::seconds(2));
      counts_["queues_repartitioned"] =
          context_.cluster->NewestView()->keyspace(kQueuesName)->generation();
      for (Subscriber& subscriber : subscribers_) {
        subscriber.has_ponged &= !subscriber.connection->closed();
        subscriber.connection->Close();
      }
      for (size_t queue = 0; queue < kQueueCount; ++queue) {
        const std::string commands = fmt::format(
            "LRANGE {{{0}}}journal 0 -1;LRANGE {{{0}}}spread 0 -1;LRANGE {{{0}}}done 0 -1;"
            "LRANGE {{{0}}}todo 0 -1;XPENDING {{{0}}}stream g",
            queue);
        Send(1, SplitText(commands, ";"), std::bind_front(&QueuesWorkload::Check, this, queue));
      }
      --under_way_;
    });
  }

  void Check(size_t number, const Jobs& replies) {
    const auto require = [&](bool holds, std::string_view what) {
      if (!holds) {
        Violate(fmt::format("queue {}: {}", number, what));
      }
    };
    const auto list = [&](size_t reply) {
      CountRead(replies[reply].starts_with('*'));
      const Jobs lines = SplitText(replies[reply], "|");
      return Jobs(lines.begin() + 1, lines.end());
    };
    const Queue& queue = queues_[number];
    const Jobs journal = list(0);
    require(queue.pushed.Explain(journal), "a push was lost, doubled, or applied though refused");
    require(queue.spread.Explain(list(1)), "a pipeline over several slots was applied wrongly");
    Jobs jobs = list(2);
    require(queue.popped.Explain(jobs), "BLMOVE has lost a job, or given one out twice");
    std::ranges::copy(list(3), std::back_inserter(jobs));
    require(jobs == journal, "the two lists differ from the journal");
    const Jobs summary = journal.empty() ? Jobs() : list(4);
    jobs.resize(summary.empty() ? 0 : ParseNumber(summary[0].substr(1)).value_or(0));
    require(queue.read.Explain(jobs), "XREADGROUP has lost a job, or given one out twice");
    for (Subscriber& subscriber : subscribers_) {
      const Jobs& got = subscriber.messages[std::to_string(number)];
      const auto owed = std::ranges::find_if(
          journal, [&](const std::string& job) { return job > subscriber.first_job; });
      const auto first = got.empty() ? owed : std::ranges::find(journal, got.front());
      const auto [wrong, last] = std::mismatch(got.begin(), got.end(), first, journal.end());
      require(
          first <= owed && wrong == got.end() && (last == journal.end() || !subscriber.has_ponged),
          fmt::format("a subscriber at node {} got {} messages from place {}, was owed {} to {}",
                      subscriber.node, got.size(), first - journal.begin(), owed - journal.begin(),
                      journal.size()));
    }
  }

  std::array<Queue, kQueueCount> queues_;
  std::deque<Subscriber> subscribers_;
  std::map<uint64_t, OpenCall> open_;
  uint64_t calls_ = 0;
  uint64_t jobs_ = 0;
  uint64_t under_way_ = 0;
  std::map<std::string, uint64_t> counts_;
  // Last, so that its calls end while the rest is there.
  std::unique_ptr<SimClient> client_;
};

}  // namespace

std::vector<Operation> DrawQueues(const WorkloadMix& mix, SeededRandom random) {
  constexpr std::array kVerbs = {"push",   "push",    "pop",       "pop",   "pop",   "read", "read",
                                 "spread", "scratch", "subscribe", "count", "count", "count"};
  std::vector<Operation> operations = DrawMoments(mix, kQueuesName, mix.nodes, &random);
  for (Operation& operation : operations) {
    operation.words = {
        Chance(random, 0.02) ? "repartition" : kVerbs[UniformBelow(random, kVerbs.size())],
        std::to_string(UniformBelow(random, 1'000'000))};
  }
  return operations;
}

absl::Status PrepareQueues(const WorkloadContext& context, kvctl::ClusterLink& link) {
  const absl::Status created = CreateReplicated(link, *context.cluster, kQueuesName,
                                                {.partitions = 2,
                                                 .routing = client::Routing::kRedisCluster,
                                                 .evict = client::Eviction::kLru,
                                                 .budget_bytes = 256 << 10,
                                                 .evict_only_ttl = true});
  link.SleepUntil(link.Now() + std::chrono::seconds(1));  // until all nodes know it
  return created;
}

std::unique_ptr<Workload> MakeQueuesWorkload(const WorkloadContext& context) {
  return std::make_unique<QueuesWorkload>(context);
}

}  // namespace quorate::sim
