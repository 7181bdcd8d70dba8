#include "server/watch/watches.h"

#include <utility>
#include <vector>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/replication/replica_host.h"

namespace quorate {
namespace {

absl::Status WatchesStopped() {
  return MakeError(kv::v1::REASON_SHUTTING_DOWN, kv::v1::OUTCOME_NOT_DONE, "the node is stopping");
}

}  // namespace

Watches::Watches(const Runtime& runtime, const Parts& parts, const WatchLimits& limits)
    : limits_(limits),
      clock_(runtime.clock),
      loop_(runtime.watches != nullptr ? runtime.watches : runtime.workers[0]),
      open_gauge_(runtime.metrics->GetGauge(
          {.name = "quorate_watches", .help = "Watches that clients have open on this node."})),
      lagging_gauge_(runtime.metrics->GetGauge(
          {.name = "quorate_watches_lagging",
           .help = "Watches that are behind, are not read, or have a stalled partition."})),
      server_({.clock = clock_,
               .loop = loop_,
               .feed = parts.feed,
               .data = parts.data,
               .host = parts.host,
               .reader = parts.reader,
               .space = parts.space},
              limits),
      exchange_(loop_, parts.messenger, &server_, parts.nonce),
      budget_(limits.event_bytes_max),
      context_{.clock = clock_,
               .loop = loop_,
               .view = parts.view,
               .liveness = parts.liveness,
               .client = &exchange_,
               .budget = &budget_,
               .page_bytes = limits.page_bytes,
               .events = &runtime.metrics->GetCounter(
                   {.name = "quorate_watch_events_total", .help = "Events given to watchers."}),
               .resets = &runtime.metrics->GetCounter(
                   {.name = "quorate_watch_resets_total",
                    .help = "Times that a watch was reset, or ended, for missing changes."}),
               .weight = &weight_,
               .leader_of =
                   [host = parts.host, remote = parts.leader_of](GroupId group) {
                     const NodeId leader = host->LeaderOf(group);
                     return leader.IsZero() && remote ? remote(group) : leader;
                   },
               .has_new_detour =
                   [routes = parts.messenger->routes()](NodeId node) {
                     return routes != nullptr && !routes->RelayTo(node).IsZero() &&
                            routes->LastingRelayTo(node).IsZero();
                   }},
      memory_metric_(runtime.metrics->AddCollector(
          {.name = "quorate_watch_memory_bytes",
           .help = "Memory held by the change cache and by events not yet sent to watchers.",
           .labels = {"part"}},
          "gauge", [this, feed = parts.feed] {
            return std::vector<Sample>{
                {.label_values = {"changes"}, .value = static_cast<double>(feed->bytes())},
                {.label_values = {"events"}, .value = static_cast<double>(event_bytes_)}};
          })) {}

absl::StatusOr<uint64_t> Watches::Open(WatchPlan plan) {
  auto watcher = std::make_shared<Watcher>(&context_, std::move(plan));
  const size_t open = open_.fetch_add(1) + 1;
  const size_t weight = weight_.fetch_add(watcher->weight()) + watcher->weight();
  if (open > limits_.watches_max || weight > limits_.polls_max) {
    open_.fetch_sub(1);
    weight_.fetch_sub(watcher->weight());
    return MakeError(kv::v1::REASON_QUEUE_FULL, kv::v1::OUTCOME_NOT_DONE,
                     fmt::format("this node serves at most {} watches, covering {} partitions in "
                                 "total; ask another node, or watch one key or routing key",
                                 limits_.watches_max, limits_.polls_max));
  }
  const uint64_t watch = ++last_;
  loop_.Post([this, watch, watcher = std::move(watcher)] {
    watchers_.emplace(watch, watcher);
    open_gauge_.Set(static_cast<int64_t>(watchers_.size()));
    ticker_.StartAt(&loop_, clock_->Now() + kWatchTick, [this] { return Tick(); });
  });
  return watch;
}

void Watches::Next(uint64_t watch, Callback<kv::v1::WatchResponse> reply) {
  const auto shared = std::make_shared<Callback<kv::v1::WatchResponse>>(std::move(reply));
  loop_.Post([this, watch, shared] { watchers_.at(watch)->Next(std::move(*shared)); },
             [shared] { (*shared)(WatchesStopped()); });
}

void Watches::Close(uint64_t watch) {
  loop_.Post([this, watch] {
    const std::shared_ptr<Watcher> watcher = std::move(watchers_.extract(watch).mapped());
    open_.fetch_sub(1);
    weight_.fetch_sub(watcher->weight());
    open_gauge_.Set(static_cast<int64_t>(watchers_.size()));
    watcher->End(
        MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE, "the watch was closed"));
  });
}

void Watches::Stop() {
  loop_.Close([this] {
    for (const auto& [watch, watcher] : std::exchange(watchers_, {})) {
      watcher->End(WatchesStopped());
    }
  });
}

PeriodicTask::NextRun Watches::Tick() {
  const MonotonicTime now = clock_->Now();
  int64_t lagging = 0;
  for (const auto& [watch, watcher] : watchers_) {
    watcher->Tick(now);
    lagging += watcher->IsLagging(now) ? 1 : 0;
  }
  lagging_gauge_.Set(lagging);
  event_bytes_ = budget_.bytes();
  return watchers_.empty() ? std::nullopt : std::optional(now + kWatchTick);
}

}  // namespace quorate
