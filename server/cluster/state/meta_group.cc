#include "server/cluster/state/meta_group.h"

#include <utility>
#include <vector>

#include "proto/error_detail.h"
#include "server/cluster/state/cluster_delta.h"
#include "server/cluster/state/cluster_state.h"
#include "server/runtime/log.h"

namespace quorate {

absl::Status MetaGroup::ApplyCluster(const internal::v1::ClusterCommand& command,
                                     std::string* new_state) {
  if (damaged_) {
    return MakeError(kv::v1::REASON_CORRUPT, kv::v1::OUTCOME_NOT_DONE,
                     "the stored cluster state is damaged or of a newer version");
  }
  const uint64_t before = state_.epoch();
  absl::Status status = ApplyClusterCommand(&state_, command);
  applied_epoch_ = state_.epoch();
  if (state_.epoch() != before) {
    // Not stored here yet, but committed: no crash takes it back.
    *new_state = stored_.Write(state_, OfferChange(command));
  }
  return status;
}

std::vector<std::string> MetaGroup::OfferChange(const internal::v1::ClusterCommand& command) {
  std::vector<internal::v1::ClusterDelta> deltas;
  std::shared_ptr<const SharedState> after;
  if (auto delta = DeltaOf(command, state_); delta && shared_ != nullptr) {
    after = SharedState::After(*shared_, {*delta});
    delta->set_sum(after == nullptr ? 0 : after->sum());
    deltas.push_back(*std::move(delta));
  }
  if (after == nullptr) {
    deltas.clear();
    after = std::make_shared<const SharedState>(state_);
  }
  const auto before = std::exchange(shared_, std::move(after));
  std::vector<std::string> encoded;
  if (!deltas.empty()) {
    encoded.push_back(deltas.front().SerializeAsString());
  }
  publisher_->Offer(shared_, std::move(deltas), before == nullptr ? 0 : before->sum());
  return encoded;
}

void MetaGroup::RestoreCluster(const std::string& state) {
  internal::v1::ClusterState restored;
  const auto stored = StoredState::Read(state, &restored);
  damaged_ = !stored.ok() || restored.format() > kClusterStateFormat;
  if (damaged_) {
    LogError("meta_group/damaged", {{"bytes", state.size()},
                                    {"format", restored.format()},
                                    {"read", stored.status().ToString()}});
    return;
  }
  stored_ = *stored;
  state_ = std::move(restored);
  applied_epoch_ = state_.epoch();
  shared_ = nullptr;
  if (state_.epoch() != 0) {
    shared_ = std::make_shared<const SharedState>(state_);
    publisher_->Offer(shared_, {});
  }
}

}  // namespace quorate
