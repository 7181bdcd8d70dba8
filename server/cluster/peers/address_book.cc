#include "server/cluster/peers/address_book.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/upgrade_rule.h"

namespace quorate {

void AddressBook::StartNewBoot(Entry& entry, uint64_t boot) {
  entry.boot = boot;
  entry.nonce = 0;
  entry.is_too_old = false;
  entry.earlier_batch = std::max(entry.earlier_batch, std::exchange(entry.batch, 0));
}

void AddressBook::SetState(const internal::v1::ClusterState& state) {
  const MutexLock lock(&mutex_);
  for (const internal::v1::NodeRecord& record : state.nodes()) {
    Entry& entry = entries_[NodeId(record.node().node_id())];
    if (!entry.disk_id.empty() && entry.disk_id != record.disk_id()) {
      entry = Entry();
    }
    if (record.boot() > entry.boot) {  // the node has restarted since we last heard from it
      entry.announced_address.clear();
      StartNewBoot(entry, record.boot());
    }
    entry.disk_id = record.disk_id();
    entry.state_address = record.node().peer_address();
  }
}

absl::Status AddressBook::Admit(const Sender& sender) {
  const MutexLock lock(&mutex_);
  if (entries_.size() >= kEntriesMax && !entries_.contains(sender.node_id)) {
    return absl::ResourceExhaustedError(
        fmt::format("too many node ids were heard of; {} is not kept", sender.node_id.value()));
  }
  Entry& entry = entries_[sender.node_id];
  if (!entry.disk_id.empty() && entry.disk_id != sender.disk_id) {
    return absl::PermissionDeniedError(
        fmt::format("the sender says it is node {}, whose disk is {}, but has disk {}",
                    sender.node_id.value(), HexId(entry.disk_id), HexId(sender.disk_id)));
  }
  if (sender.boot < entry.boot) {
    return absl::AbortedError(
        fmt::format("node {} has reached boot {}, but this message is from boot {}: it is late, or "
                    "its data directory was rolled back (then wipe it and let it join again)",
                    sender.node_id.value(), entry.boot, sender.boot));
  }
  if (sender.boot == entry.boot && entry.nonce != 0 && sender.nonce != entry.nonce) {
    return absl::AbortedError(
        fmt::format("two copies of node {}'s data directory made start {}, or it lost what it "
                    "wrote since: wipe the older copy, or restart the node if there is only one",
                    sender.node_id.value(), sender.boot));
  }
  entry.disk_id = sender.disk_id;  // until the state says otherwise
  if (sender.boot > entry.boot) {
    StartNewBoot(entry, sender.boot);
  }
  entry.nonce = sender.nonce;
  entry.batch = std::max(entry.batch, sender.durable_batch);
  if (!sender.address.empty()) {
    entry.announced_address = sender.address;
  }
  entry.is_too_old |= sender.is_too_old;
  return entry.is_too_old ? absl::FailedPreconditionError(OlderPeerRefusal()) : absl::OkStatus();
}

uint64_t AddressBook::EarlierBatch(NodeId node_id, uint64_t boot, uint64_t nonce) const {
  const MutexLock lock(&mutex_);
  const auto found = entries_.find(node_id);
  if (found == entries_.end()) {
    return 0;
  }
  const Entry& entry = found->second;
  const bool newest = boot == entry.boot && (entry.nonce == 0 || nonce == entry.nonce);
  return newest ? entry.earlier_batch : std::max(entry.earlier_batch, entry.batch);
}

uint64_t AddressBook::BootNonceOf(NodeId node_id) const {
  const MutexLock lock(&mutex_);
  const auto found = entries_.find(node_id);
  return found == entries_.end() ? 0 : found->second.nonce;
}

bool AddressBook::IsTooOld(NodeId node_id) const {
  const MutexLock lock(&mutex_);
  const auto found = entries_.find(node_id);
  return found != entries_.end() && found->second.is_too_old;
}

std::string AddressBook::Resolve(NodeId node_id) const {
  if (const auto found = overrides_.find(node_id); found != overrides_.end()) {
    return found->second;
  }
  const MutexLock lock(&mutex_);
  const auto found = entries_.find(node_id);
  if (found == entries_.end()) {
    return "";
  }
  const Entry& entry = found->second;
  return entry.announced_address.empty() ? entry.state_address : entry.announced_address;
}

}  // namespace quorate
