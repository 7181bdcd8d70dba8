#include "server/cache/caches.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/v1/admin.pb.h"
#include "server/cache/cache_partition.h"

namespace quorate {
namespace {

// A table is halved under its partition's lock, which must not take long.
constexpr size_t kTableBytesMax = size_t{64} << 20;
// This much is granted beside a far larger cache too.
constexpr size_t kTableBytesGranted = size_t{64} << 10;

// From a second to a week, in milliseconds.
const HistogramScale& IdleScale() {
  static const auto* const scale = new HistogramScale{
      .bounds = {1'000, 10'000, 60'000, 600'000, 3'600'000, 21'600'000, 86'400'000, 604'800'000},
      .divisor = 1e3};
  return *scale;
}

MetricName ByKeyspace(std::string name, std::string help) {
  return {.name = std::move(name), .help = std::move(help), .labels = {"keyspace"}};
}

}  // namespace

Caches::Caches(const Runtime& runtime, const DataStore* data, size_t table_bytes)
    : table_bytes_(static_cast<double>(table_bytes)),
      context_{
          .clock = runtime.clock,
          .control = runtime.workers[0],
          .data = data,
          .hits = runtime.metrics->CounterFamily(
              ByKeyspace("quorate_cache_hits_total", "Reads of a cache that found their key.")),
          .misses = runtime.metrics->CounterFamily(ByKeyspace(
              "quorate_cache_misses_total", "Reads of a cache that did not find their key.")),
          .evictions = runtime.metrics->CounterFamily(ByKeyspace(
              "quorate_cache_evictions_total", "Keys that this node has evicted as a leader.")),
          .waits = runtime.metrics->CounterFamily(ByKeyspace(
              "quorate_cache_waits_total", "Writes that had to wait for room in a cache.")),
          .idle_times = runtime.metrics->HistogramFamily(
              ByKeyspace("quorate_cache_evicted_idle_seconds",
                         "Time since an evicted key was used, or with LFU since it was written."),
              IdleScale())} {
  collectors_.push_back(runtime.metrics->AddCollector(
      ByKeyspace("quorate_cache_bytes", "Keys and values in a cache's partitions led here."),
      "gauge", [this] { return BytesByKeyspace(/*shares=*/false); }));
  collectors_.push_back(runtime.metrics->AddCollector(
      ByKeyspace("quorate_cache_budget_bytes", "The budget of a cache's partitions led here."),
      "gauge", [this] { return BytesByKeyspace(/*shares=*/true); }));
}

void Caches::SetReplicas(const std::vector<ReplicaSpec>& specs) {
  double all_shares = 0;
  for (const ReplicaSpec& spec : specs) {
    all_shares += static_cast<double>(spec.cache.share_bytes);
  }
  Partitions partitions;
  for (const ReplicaSpec& spec : specs) {
    if (!spec.IsCache()) {
      continue;
    }
    auto& partition = partitions[spec.group] = Find(spec.group);
    if (partition == nullptr || partition->replica() != spec.self) {
      partition = std::make_shared<CachePartition>(&context_, spec);
    }
    const double part = static_cast<double>(spec.cache.share_bytes) / all_shares;
    partition->Configure(spec, std::clamp(static_cast<size_t>(part * table_bytes_),
                                          kTableBytesGranted, kTableBytesMax));
  }
  {
    const MutexLock lock(&mutex_);
    partitions_.swap(partitions);
  }
  for (const auto& [group, former] : partitions) {
    if (Find(group) != former) {
      former->Close();
    }
  }
}

std::shared_ptr<CachePartition> Caches::Find(GroupId group) const {
  const MutexLock lock(&mutex_);
  const auto found = partitions_.find(group);
  return found == partitions_.end() ? nullptr : found->second;
}

void Caches::AwaitRoom(GroupId group, size_t bytes, MonotonicTime deadline, Callback<Room> done) {
  if (const auto partition = Find(group)) {
    partition->AwaitRoom(bytes, deadline, std::move(done));
  } else {
    done(Room());
  }
}

void Caches::OnRead(GroupId group, std::string_view key, bool found) {
  if (const auto partition = Find(group)) {
    partition->OnRead(key, found, /*is_logged=*/false);
  }
}

void Caches::OnLoggedRead(GroupId group, std::string_view key, bool found) {
  if (const auto partition = Find(group)) {
    partition->OnRead(key, found, /*is_logged=*/true);
  }
}

void Caches::OnStored(GroupId group, const CachedRecord& record) {
  if (const auto partition = Find(group)) {
    partition->OnStored(record);
  }
}

void Caches::OnRemoved(GroupId group, std::string_view key) {
  if (const auto partition = Find(group)) {
    partition->OnRemoved(key);
  }
}

void Caches::OnApplied(GroupId group, CacheSize size) {
  if (const auto partition = Find(group)) {
    partition->OnApplied(size);
  }
}

void Caches::OnReplaced(GroupId group) {
  if (const auto partition = Find(group)) {
    partition->OnReplaced();
  }
}

void Caches::AddCounts(kv::v1::ReplicaStatus* replica) const {
  if (const auto partition = Find(GroupId(replica->group_id()))) {
    const CachePartition::Figures figures = partition->figures();
    replica->mutable_size()->set_hits(figures.hits);
    replica->mutable_size()->set_misses(figures.misses);
    replica->mutable_size()->set_evictions(figures.evictions);
  }
}

std::vector<Sample> Caches::BytesByKeyspace(bool shares) const {
  Partitions partitions;
  {
    const MutexLock lock(&mutex_);
    partitions = partitions_;
  }
  std::map<std::string, uint64_t> sums;
  for (const auto& [group, partition] : partitions) {
    const CachePartition::Figures figures = partition->figures();
    const uint64_t bytes = shares ? figures.share_bytes : figures.size.bytes;
    sums[figures.keyspace] += figures.leads ? bytes : 0;
  }
  std::vector<Sample> samples;
  for (const auto& [keyspace, bytes] : sums) {
    samples.push_back({.label_values = {keyspace}, .value = static_cast<double>(bytes)});
  }
  return samples;
}

}  // namespace quorate
