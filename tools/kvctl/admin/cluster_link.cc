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

Duration ClusterLink::NextTimeout(Patience patience) {
  if (!std::exchange(has_called_, true)) {
    return options_.first_timeout;
  }
  return patience == Patience::kBrief ? std::min(options_.brief_timeout, options_.timeout)
                                      : options_.timeout;
}

void ClusterLink::NoteClusterTime(uint64_t time_us) {
  if (time_us != 0) {
    cluster_time_us_ = time_us;
    cluster_time_at_ = Now();
  }
}

void ClusterLink::NoteFailure(client::Result failure) {
  constexpr size_t kKeptMax = 4;  // the calls that clean up after a failure may fail too
  failures_.push_front(std::move(failure));
  failures_.resize(std::min(failures_.size(), kKeptMax));
}

const client::Result* ClusterLink::ResultOf(const absl::Status& error) const {
  const auto found = std::ranges::find(failures_, error, &client::Result::status);
  return found == failures_.end() ? nullptr : &*found;
}

absl::Time ClusterLink::WallNow() const {
  return cluster_time_us_ == 0 ? absl::FromUnixMicros(clock_->WallNow())
                               : absl::FromUnixMicros(static_cast<int64_t>(cluster_time_us_)) +
                                     absl::FromChrono(Now() - cluster_time_at_);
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
  return {&client::ClientCore::Of(*context.client()),
          &clock,
          {.first_timeout = timeout, .timeout = timeout}};
}

absl::StatusOr<kv::v1::GetClusterStateResponse> ReadBareState(ClusterLink* link) {
  kv::v1::GetClusterStateRequest request;
  request.set_named_only(true);
  return link->Call(std::move(request));
}

absl::Status LearnClusterTime(Context& context, ClusterLink* link) {
  const absl::Status status = ReadBareState(link).status();
  const client::Result* const failure = status.ok() ? nullptr : link->ResultOf(status);
  return failure == nullptr ? status : context.Check(*failure);
}

bool HasNodeBelow(uint32_t feature_level, const kv::v1::GetClusterStateResponse& cluster) {
  return std::ranges::any_of(cluster.nodes(), [feature_level](const kv::v1::Node& node) {
    return !node.removed() && node.feature_level() < feature_level;
  });
}

size_t BytesOf(const kv::v1::StoredRecord& record) {
  size_t bytes = record.key().size() + record.value().size();
  for (const std::string& sibling : record.siblings()) {
    bytes += sibling.size();
  }
  return bytes;
}

}  // namespace quorate::kvctl
