#include "server/cluster/local_member.h"

#include <utility>

namespace quorate {

LocalMember::LocalMember(const Runtime& runtime, const Parts& parts, kv::v1::Node announced,
                         NodeIdentity identity)
    : control_(runtime.workers[0]),
      disk_(runtime.log_writer),
      parts_(parts),
      announced_(std::move(announced)),
      identity_(std::move(identity)) {
  PublishIdentity(identity_);
}

void LocalMember::PublishIdentity(const NodeIdentity& identity) {
  parts_.messenger->SetSelf({.cluster_id = identity.cluster_id,
                             .node_id = identity.node_id,
                             .address = address(),
                             .disk_id = identity.disk_id,
                             .boot = identity.boot,
                             .nonce = identity.nonce,
                             .feature_level = feature_level()});
  parts_.publisher->SetSelf(identity.node_id);
}

internal::v1::NodeRecord LocalMember::Announcement() const {
  internal::v1::NodeRecord record;
  *record.mutable_node() = announced_;
  record.mutable_node()->set_node_id(identity_.node_id.value());
  record.set_disk_id(identity_.disk_id);
  record.set_boot(identity_.boot);
  return record;
}

void LocalMember::Join(const std::string& cluster_id, NodeId node_id, Announce announce,
                       absl::AnyInvocable<void(const absl::Status&)> then) {
  NodeIdentity joined = identity_;
  joined.cluster_id = cluster_id;
  joined.node_id = node_id;
  saving_ = true;
  if (announce == Announce::kAtOnce) {
    PublishIdentity(joined);
  }
  disk_->Post([this, joined = std::move(joined), then = std::move(then)]() mutable {
    const absl::Status saved = parts_.records->SaveIdentity(joined);
    control_->Post([this, saved, joined = std::move(joined), then = std::move(then)]() mutable {
      if (stopped_) {
        return;
      }
      saving_ = false;
      if (saved.ok()) {
        identity_ = std::move(joined);
      }
      PublishIdentity(identity_);
      then(saved);
    });
  });
}

}  // namespace quorate
