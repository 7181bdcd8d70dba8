#include "tools/kvbench/watchers_grpc.h"

#include <algorithm>
#include <vector>

#include "common/mutex.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "quorate/client.h"
#include "quorate/watch.h"
#include "tools/kvbench/cpu_time.h"
#include "tools/kvbench/target_grpc.h"

namespace quorate::kvbench {
namespace {

constexpr size_t kWritesRemembered = size_t{1} << 20;
constexpr std::chrono::seconds kWatchersBeginWithin{120};

}  // namespace

// Shared with the callbacks.
struct Watchers::Tally {
  void Take(const client::WatchUpdate& update) {
    using Kind = client::WatchEvent::Kind;
    const EventTimes::TimePoint now = std::chrono::steady_clock::now();
    MutexLock lock(&mutex);
    if (!update.ok()) {
      if (measured.ended++ == 0) {
        measured.first_error = std::string(update.status.message());
      }
      changed.NotifyAll();
    }
    for (const client::WatchEvent& event : update.events) {
      if (event.kind == Kind::kPut) {
        times.Count(event.version.bytes, now, &measured);
      } else if (event.kind == Kind::kReset) {
        ++measured.resets;
      } else if (event.kind == Kind::kReady) {
        ++ready;
        changed.NotifyAll();
      }
    }
  }

  absl::Status AwaitReady(size_t count) {
    const auto until = std::chrono::steady_clock::now() + kWatchersBeginWithin;
    MutexLock lock(&mutex);
    while (ready < count && measured.ended == 0 && std::chrono::steady_clock::now() < until) {
      changed.WaitFor(&mutex, std::chrono::seconds(1));
    }
    if (ready >= count) {
      return absl::OkStatus();
    }
    return absl::UnavailableError(
        fmt::format("{} of {} watchers have begun: {}", ready, count,
                    measured.ended == 0 ? "the others not in time" : measured.first_error));
  }

  Mutex mutex;
  CondVar changed;
  size_t ready ABSL_GUARDED_BY(mutex) = 0;
  EventTimes times ABSL_GUARDED_BY(mutex){kWritesRemembered};
  WatchMeasurements measured ABSL_GUARDED_BY(mutex);
};

struct Watchers::Parts {
  std::unique_ptr<client::Client> connection;
  std::vector<client::Subscription> subscriptions;
  int64_t server_memory_growth_bytes = 0;
};

Watchers::Watchers() : tally_(std::make_shared<Tally>()), parts_(std::make_unique<Parts>()) {}
Watchers::~Watchers() = default;

absl::StatusOr<std::unique_ptr<Watchers>> Watchers::Open(const Options& options) {
  ASSIGN_OR_RETURN(auto connection, client::Client::Connect({.endpoints = options.endpoints},
                                                            {.ca_file = options.cacert,
                                                             .cert_file = options.cert,
                                                             .key_file = options.key}));
  std::unique_ptr<Watchers> watchers(new Watchers);
  Parts& parts = *watchers->parts_;
  parts.connection = std::move(connection);
  ASSIGN_OR_RETURN(const auto keyspace, parts.connection->OpenKeyspace(options.keyspace));
  const int64_t memory_before = ResidentBytesOf(options.server_pids);
  client::WatchOptions from_now;
  from_now.from_now = true;
  for (size_t i = 0; i < options.watchers; ++i) {
    client::WatchRange range;
    if (options.watch_own_key) {
      range.key = KeyName(i % options.keys);
    }
    parts.subscriptions.push_back(keyspace.WatchAsync(
        range, from_now,
        [tally = watchers->tally_](const client::WatchUpdate& update) { tally->Take(update); }));
  }
  RETURN_IF_ERROR(watchers->tally_->AwaitReady(options.watchers));
  parts.server_memory_growth_bytes = ResidentBytesOf(options.server_pids) - memory_before;
  return watchers;
}

void Watchers::Acknowledged(std::string_view version, EventTimes::TimePoint at) {
  EventTimes::Version bytes{};
  std::copy_n(version.begin(), std::min(version.size(), bytes.size()), bytes.begin());
  MutexLock lock(&tally_->mutex);
  tally_->times.Acknowledged(bytes, at);
}

void Watchers::BeginCounting() {
  MutexLock lock(&tally_->mutex);
  tally_->measured.delays = LatencyHistogram();
  tally_->measured.events_early = 0;
}

WatchMeasurements Watchers::measured() const {
  MutexLock lock(&tally_->mutex);
  WatchMeasurements counted = tally_->measured;
  counted.server_memory_growth_bytes = parts_->server_memory_growth_bytes;
  return counted;
}

}  // namespace quorate::kvbench
