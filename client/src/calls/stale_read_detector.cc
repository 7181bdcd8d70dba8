#include "client/src/calls/stale_read_detector.h"

#include <chrono>
#include <utility>

#include "client/src/convert.h"
#include "fmt/format.h"

namespace quorate::client {
namespace {

// Beyond this many groups, the lowest id is evicted, and a violation there may go unnoticed.
constexpr size_t kGroupsMax = size_t{1} << 16;
constexpr Duration kClusterIdTimeout = std::chrono::seconds(2);

bool IsNewer(const ObservedAnswer& a, const ObservedAnswer& b) {
  return a.era != b.era ? a.era > b.era : a.index > b.index;
}

Receipt AsReceipt(const ObservedAnswer& shown) {
  kv::v1::ConsistencyReceipt receipt;
  receipt.set_served_by(shown.served_by);
  receipt.set_node_id(shown.node_id);
  receipt.set_group_id(shown.group);
  receipt.set_era(shown.era);
  receipt.set_applied_index(shown.index);
  return ReceiptOf(receipt);
}

std::string AnswerText(const Receipt& receipt) {
  return fmt::format("{} at node {} (log position {})", ServedByName(receipt.served_by),
                     receipt.node_id, receipt.position ? receipt.position->applied_index : 0);
}

}  // namespace

std::string BreachText(const Breach& breach) {
  return fmt::format(
      "keyspace {}, partition {}: a linearizable answer by {} is behind one by {} "
      "that had ended before",
      breach.keyspace, breach.partition, AnswerText(breach.later), AnswerText(breach.earlier));
}

ObservedAnswer StaleReadDetector::FloorOf(uint64_t group) const {
  MutexLock lock(&mutex_);
  const auto found = observed_.find(group);
  return found == observed_.end() ? ObservedAnswer() : found->second;
}

void StaleReadDetector::Note(const ObservedAnswer& floor, const kv::v1::ConsistencyReceipt& receipt,
                             const Place& place) {
  if (receipt.group_id() == 0) {
    return;
  }
  const ObservedAnswer now{.group = receipt.group_id(),
                           .index = receipt.applied_index(),
                           .node_id = receipt.node_id(),
                           .era = receipt.era(),
                           .served_by = receipt.served_by()};
  bool is_unsure = false;
  {
    MutexLock lock(&mutex_);
    is_unsure = suspected_.has_value();
    const auto [known, is_new] = observed_.try_emplace(now.group, now);
    if (!is_new && IsNewer(now, known->second)) {
      known->second = now;
    }
    if (observed_.size() > kGroupsMax) {
      observed_.erase(observed_.begin());
    }
  }
  if (receipt.linearizable() && floor.group == now.group && floor.era == now.era &&
      now.index < floor.index) {
    Suspect({.keyspace = *place.keyspace,
             .partition = place.partition,
             .earlier = AsReceipt(floor),
             .later = ReceiptOf(receipt)},
            *place.address);
  } else if (is_unsure) {
    RequestClusterId();
  }
}

void StaleReadDetector::Suspect(Breach breach, const std::string& address) {
  {
    MutexLock lock(&mutex_);
    if (suspected_ && clock_->Now() < ask_again_at_) {
      ++suspected_->count;
      return;
    }
    // Replaces a violation that could not be confirmed.
    suspected_ = std::move(breach);
    suspect_ = address;
    ask_again_at_ = MonotonicTime::min();
  }
  RequestClusterId();
}

void StaleReadDetector::RequestClusterId() {
  const MonotonicTime now = clock_->Now();
  std::string address;
  {
    MutexLock lock(&mutex_);
    if (!suspected_ || now < ask_again_at_) {
      return;
    }
    ask_again_at_ = now + kClusterIdTimeout;
    address = suspect_;
  }
  transport_->Call(
      address, kv::v1::GetNodeStatusRequest(), now + kClusterIdTimeout,
      [self = shared_from_this()](const absl::StatusOr<kv::v1::GetNodeStatusResponse>& status) {
        self->OnClusterKnown(status.ok() ? status->cluster_id() : "");
      });
}

void StaleReadDetector::OnClusterKnown(const std::string& cluster_id) {
  if (cluster_id.empty()) {
    return;  // asked again when something else is answered
  }
  const bool is_another = cluster_id != router_->cluster_id();
  std::optional<Breach> breach;
  {
    MutexLock lock(&mutex_);
    breach = std::exchange(suspected_, std::nullopt);
    if (is_another) {
      observed_.clear();
    }
  }
  if (is_another || !breach) {
    return;
  }
  breaches_.fetch_add(breach->count, std::memory_order_relaxed);
  if (on_breach_) {
    on_breach_(*breach);
  }
}

}  // namespace quorate::client
