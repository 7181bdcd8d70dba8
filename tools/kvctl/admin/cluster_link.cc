#include "tools/kvctl/admin/cluster_link.h"

#include <algorithm>
#include <thread>

#include "common/clock.h"
#include "tools/kvctl/cli/context.h"

namespace quorate::kvctl {

void ResultInbox::Add(Result result) {
  const MutexLock lock(&mutex_);
  results_.push_back(std::move(result));
  added_.NotifyOne();
}

bool ResultInbox::empty() const {
  const MutexLock lock(&mutex_);
  return results_.empty();
}

ResultInbox::Result ResultInbox::Take() {
  const MutexLock lock(&mutex_);
  while (results_.empty()) {
    added_.Wait(&mutex_);
  }
  Result first = std::move(results_.front());
  results_.pop_front();
  return first;
}

ClusterLink::ClusterLink(client::ClientCore* client, const Clock* clock, Options options)
    : client_(client), clock_(clock), options_(std::move(options)) {
  if (options_.bytes_per_second != 0) {
    rate_.emplace(options_.bytes_per_second);
  }
}

void ClusterLink::Pace(uint64_t bytes) {
  if (rate_) {
    SleepUntil(rate_->free_at());
    rate_->Spend(bytes, Now());
  }
}

uint32_t ClusterLink::bytes_per_call() const {
  constexpr uint64_t kMost = 1 << 20;
  return static_cast<uint32_t>(
      rate_ ? std::clamp<uint64_t>(options_.bytes_per_second / 8, 1024, kMost) : kMost);
}

void ClusterLink::SleepUntil(MonotonicTime when) { std::this_thread::sleep_for(when - Now()); }

absl::Status CallGroup::FinishOne() {
  link_->Await(*inbox_);
  --running_;
  return inbox_->Take()();
}

absl::Status CallGroup::FinishUntil(size_t left) {
  absl::Status status;
  while (status.ok() && running_ > left) {
    status = FinishOne();
  }
  return status;
}

ClusterLink LinkOf(Context& context) {
  static const KernelClock clock;
  const Duration timeout = context.options().timeout;
  return {&client::ClientCore::Of(*context.Connect()),
          &clock,
          {.first_timeout = timeout, .timeout = timeout}};
}

size_t BytesOf(const kv::v1::StoredRecord& record) {
  size_t bytes = record.key().size() + record.value().size();
  for (const std::string& sibling : record.siblings()) {
    bytes += sibling.size();
  }
  return bytes;
}

}  // namespace quorate::kvctl
