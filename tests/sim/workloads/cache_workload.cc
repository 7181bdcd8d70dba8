#include "tests/sim/workloads/cache_workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <set>

#include "common/routing_key.h"
#include "common/status_macros.h"
#include "server/replication/cache_keeper.h"
#include "tests/sim/cluster/meta_call.h"
#include "tests/sim/cluster/plan_words.h"

namespace quorate::sim {
namespace {

constexpr char kCacheName[] = "cache";
constexpr uint64_t kCacheBudgetMin = 2048;
constexpr size_t kPinnedKeysMax = 16;
constexpr std::array<std::string_view, 5> kCacheRequests = {"get", "write", "batch", "atomic",
                                                            "transact"};
constexpr std::array<std::string_view, 3> kCacheChanges = {"pin", "budget", "repartition"};

client::BatchOperation DrawCacheWrite(SeededRandom& random, uint64_t tag) {
  using enum client::BatchOperation::Kind;
  constexpr std::array kKinds = {kPut, kPut, kPut, kPut, kDelete, kTouch, kIncrement};
  client::BatchOperation write{.kind = kKinds[UniformBelow(random, kKinds.size())],
                               .key = fmt::format("{{{}}}{}", tag % 16, UniformBelow(random, 12))};
  if (write.kind == kPut) {
    write.value = std::string(UniformBelow(random, 300), '1');
  }
  if (write.kind != kDelete && Chance(random, 0.3)) {
    write.ttl = std::chrono::milliseconds(1 + UniformBelow(random, 2000));
  }
  return write;
}

class CacheWorkload final : public Workload {
 public:
  explicit CacheWorkload(const WorkloadContext& context)
      : Workload(context), client_(MakeClient(kCacheName)) {}

  absl::Status Begin(const Operation& operation) override {
    const std::string& verb = operation.words.front();
    ASSIGN_OR_RETURN(const auto number, ParseNumber(operation.words.back()));
    if (std::ranges::count(kCacheRequests, verb) > 0) {
      Request(verb, number, operation.timeout);
    } else if (std::ranges::count(kCacheChanges, verb) > 0) {
      Change(verb, number, operation.timeout);
    } else {
      return absl::InvalidArgumentError("no such operation: " + ToText(operation));
    }
    return absl::OkStatus();
  }
  [[nodiscard]] bool Idle() const override { return under_way_ == 0; }
  void Count(std::map<std::string, uint64_t>* counts) const override {
    (*counts)["cache_evictions"] += context_.cluster->Sum("quorate_cache_evictions_total");
    (*counts)["cache_waits"] += context_.cluster->Sum("quorate_cache_waits_total");
  }

 private:
  void Request(const std::string& verb, uint64_t number, Duration timeout) {
    SeededRandom random(number);
    client::BatchOperations writes;
    std::vector<client::TransactionStep> steps;
    for (uint64_t i = 0; i < (verb == "write" ? 1U : 3U); ++i) {
      steps.push_back({kCacheName, DrawCacheWrite(random, verb == "atomic" ? number : number + i)});
      writes.Add(steps.back().operation);
    }
    ++under_way_;
    const auto end = [this, reads = verb == "get"](const client::Result& result) {
      --under_way_;
      reads ? CountRead(result.ok() || result.reason == client::Reason::kKeyNotFound)
            : CountWrite(result.outcome);
    };
    if (verb == "get") {
      client_->core().Get(kCacheName, steps.front().operation.key, {.timeout = timeout}, end);
    } else if (verb == "transact") {
      client_->core().Transact(steps, {.timeout = timeout}, end);
    } else {
      client_->core().Batch(kCacheName, writes, {.timeout = timeout, .atomic = verb == "atomic"},
                            end);
    }
  }

  void Change(const std::string& verb, uint64_t number, Duration timeout) {
    const auto end = [this](const client::Result& /*result*/) { --under_way_; };
    if (verb == "pin") {
      const std::string key = fmt::format("pin{}", number % kPinnedKeysMax);
      ++under_way_;
      client_->core().Put(kCacheName, key, "", {.timeout = timeout, .ttl = client::kNeverExpires},
                          [this, key](const client::WriteResult& result) {
                            --under_way_;
                            if (result.ok()) {
                              pinned_.insert(key);
                            }
                          });
    } else if (verb == "budget") {
      ++under_way_;
      client_->core().AlterKnobs(kCacheName, {.budget_bytes = kCacheBudgetMin << (number % 4)},
                                 {.timeout = timeout}, end);
    } else if (context_.repartitions) {
      kv::v1::RepartitionKeyspaceRequest request;
      request.set_name(kCacheName);
      request.set_partitions(1U << (number % 3));
      ++under_way_;
      CallMetaLeader(client_.get(), request, timeout, end);
    }
  }

  void ReadEverything() override {
    ++under_way_;
    context_.terminal->Queue([this](kvctl::ClusterLink& link) {
      // Keys may still expire or be evicted between the scan and the look at the replicas.
      absl::Status status = CheckCache(link, context_.cluster, kCacheName);
      for (int tries = 0; tries < 10 && !status.ok(); ++tries) {
        link.SleepUntil(link.Now() + std::chrono::seconds(1));
        status = CheckCache(link, context_.cluster, kCacheName);
      }
      if (!status.ok()) {
        Violate(status.ToString());
      }
      const auto records = ReadWholeKeyspace(link, kCacheName);
      CountRead(records.ok());
      for (const std::string& key : pinned_) {
        if (records.ok() && !records->contains(key)) {
          Violate(key + " was evicted, though it has no ttl");
        }
      }
      --under_way_;
    });
  }

  std::set<std::string> pinned_;
  uint64_t under_way_ = 0;
  // Last, so that its calls end while the rest is there.
  std::unique_ptr<SimClient> client_;
};

}  // namespace

std::vector<Operation> DrawCache(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Operation> operations = DrawMoments(mix, kCacheName, 1, &random);
  for (Operation& operation : operations) {
    const std::string_view verb =
        Chance(random, 0.02)   ? kCacheChanges[UniformBelow(random, kCacheChanges.size())]
        : Chance(random, 0.25) ? kCacheRequests.front()
                               : kCacheRequests[UniformBelow(random, kCacheRequests.size())];
    operation.words = {std::string(verb), std::to_string(UniformBelow(random, 100'000))};
  }
  return operations;
}

absl::Status PrepareCache(const WorkloadContext& context, kvctl::ClusterLink& link) {
  return CreateReplicated(
      link, *context.cluster, kCacheName,
      {.partitions = 2,
       .ttl = std::chrono::hours(1),
       .evict = context.partitions > 2 ? client::Eviction::kLfu : client::Eviction::kLru,
       .budget_bytes = 4 * kCacheBudgetMin,
       .evict_only_ttl = true});
}

std::unique_ptr<Workload> MakeCacheWorkload(const WorkloadContext& context) {
  return std::make_unique<CacheWorkload>(context);
}

absl::Status CheckCache(kvctl::ClusterLink& link, SimCluster* cluster, const std::string& name) {
  ASSIGN_OR_RETURN(const auto records, ReadWholeKeyspace(link, name));
  const kv::v1::KeyspacePolicy policy = cluster->NewestView()->keyspace(name)->policy();
  std::map<uint32_t, CacheSize> sizes;
  for (const auto& [key, value] : records) {
    CacheSize& size = sizes[PartitionOfHash(RoutingHash(RoutingKey(key, RoutingRule::kTag)),
                                            policy.partitions())];
    size = {.keys = size.keys + 1, .bytes = size.bytes + key.size() + value.size()};
  }
  absl::Status status;
  const auto compare = [&](const ReplicaSpec& spec, const auto& /*node*/, const auto& /*log*/,
                           const internal::v1::ReplicaMeta& meta) {
    const CacheSize stored = sizes[spec.partition];
    if (spec.keyspace == name &&
        (meta.cached_keys() != stored.keys || meta.cached_bytes() != stored.bytes ||
         stored.bytes > policy.budget_bytes() / policy.partitions())) {
      status = absl::InternalError(fmt::format(
          "{}/{} stores {} keys in {} bytes; replica {} counts {} in {}, and has a share of {}",
          name, spec.partition, stored.keys, stored.bytes, spec.self.value(), meta.cached_keys(),
          meta.cached_bytes(), spec.cache.share_bytes));
    }
  };
  for (uint32_t node = 1; node <= cluster->size(); ++node) {
    if (cluster->IsRunning(node)) {
      cluster->node(node)->replica_host()->Inspect(compare);
    }
  }
  return status;
}

}  // namespace quorate::sim
