#include "server/cluster/state/state_publisher.h"

#include <utility>

#include "server/cluster/state/lineage.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

using internal::v1::ClusterDelta;

// A rejection covers the state's whole stretch, or only its epoch if it has no stretch.
std::pair<uint64_t, uint64_t> RefusalKeyOf(const internal::v1::StateMark& mark) {
  return {mark.origin() == 0 ? mark.epoch() : mark.first_epoch(), mark.origin()};
}

}  // namespace

void StatePublisher::Start(std::shared_ptr<const SharedState> stored, ViewListener* adopter) {
  newest_ = std::move(stored);
  written_epoch_ = newest_epoch();
  adopter_ = adopter;
}

void StatePublisher::Offer(internal::v1::ClusterState state) {
  control_->Post([this, state = std::move(state)]() mutable {
    if (IsNewerEpoch(state.epoch())) {
      Take(std::make_shared<const SharedState>(std::move(state)), {});
    }
  });
}

void StatePublisher::Offer(std::shared_ptr<const SharedState> state,
                           std::vector<ClusterDelta> deltas, uint64_t from_sum) {
  control_->Post([this, state = std::move(state), deltas = std::move(deltas), from_sum]() mutable {
    if (IsNewerEpoch(state->epoch())) {
      // Stored on top of a different state of that epoch, the deltas would yield a bogus state.
      if (newest_ == nullptr || newest_->sum() != from_sum) {
        deltas.clear();
      }
      Take(std::move(state), deltas);
    }
  });
}

void StatePublisher::OfferChanges(std::vector<ClusterDelta> deltas) {
  control_->Post([this, deltas = std::move(deltas)]() mutable { TakeChanges(std::move(deltas)); });
}

bool StatePublisher::IsNewerEpoch(uint64_t epoch) const {
  return !stopped_ && epoch > newest_epoch();
}

void StatePublisher::TakeChanges(std::vector<ClusterDelta> deltas) {
  std::erase_if(deltas, [this](const auto& delta) { return !IsNewerEpoch(delta.head().epoch()); });
  if (deltas.empty()) {
    return;
  }
  auto after = newest_ == nullptr ? nullptr : SharedState::After(*newest_, deltas);
  if (after == nullptr) {
    needs_all_ = true;
    LogWarning("state_keeper/changes_do_not_fit", {{"epoch", newest_epoch()},
                                                   {"from", deltas.front().from_epoch()},
                                                   {"to", deltas.back().head().epoch()}});
    return;
  }
  Take(std::move(after), deltas);
}

absl::Status StatePublisher::RefusalOf(const internal::v1::StateMark& mark) const {
  const auto found = refusals_.find(RefusalKeyOf(mark));
  return found == refusals_.end() ? absl::OkStatus() : found->second;
}

void StatePublisher::Refuse(const internal::v1::StateMark& mark, const absl::Status& why) {
  if (RefusalOf(mark).ok()) {
    LogError("state_keeper/refused", {{"epoch", mark.epoch()}, {"why", why.ToString()}});
    if (refusals_.size() == kRefusalsMax) {
      refusals_.erase(refusals_.begin());
    }
  }
  refusals_[RefusalKeyOf(mark)] = why;
}

void StatePublisher::Take(std::shared_ptr<const SharedState> state,
                          const std::vector<ClusterDelta>& deltas) {
  needs_all_ = false;
  const internal::v1::StateMark mark = MarkOf(state->get());
  if (newest_ != nullptr) {
    if (const absl::Status may = MayFollow(newest_->get(), state->get(), self_); !may.ok()) {
      Refuse(mark, may);
      return;
    }
  }
  refusals_.erase(RefusalKeyOf(mark));
  if (deltas.empty()) {
    recent_.Clear();
  }
  for (const ClusterDelta& delta : deltas) {
    recent_.Add(delta.from_epoch(), delta.head().epoch(), delta.SerializeAsString(),
                state->bytes());
  }
  newest_ = std::move(state);
  newest_waits_ = true;
  if (!writing_) {
    Write();
  }
}

void StatePublisher::Write() {
  writing_ = true;
  newest_waits_ = false;
  auto view = std::make_shared<const ClusterView>(newest_, self_);
  auto deltas = recent_.Between(std::exchange(written_epoch_, view->epoch()), view->epoch());
  disk_->Post([this, view = std::move(view), deltas = std::move(deltas)]() mutable {
    // After a failed write the store accepts no more, so the stored deltas never have a gap.
    const absl::Status saved = records_->SaveClusterCache(stored_.Write(view->state(), deltas));
    control_->Post([this, view = std::move(view), saved]() mutable {
      writing_ = false;
      if (!saved.ok()) {
        LogError("state_keeper/not_stored",
                 {{"epoch", view->epoch()}, {"error", saved.ToString()}});
      }
      if (!stopped_) {
        saved.ok() ? adopter_->OnView(std::move(view)) : adopter_->OnUnstoredView(view);
      }
      if (newest_waits_ && !writing_) {
        Write();
      }
    });
  });
}

}  // namespace quorate
