#include "server/replication/raft_groups/append_budget.h"

#include <algorithm>
#include <utility>

namespace quorate {
namespace {

// What a group gets when it is its turn.
constexpr size_t kSliceBytes = size_t{1} << 20;
// A group that is up to date may bypass the queue with this many bytes at a time, until the limit
// is exceeded by half.
constexpr size_t kQueueBypassBytes = size_t{64} << 10;

}  // namespace

const AppendBudget::Share* AppendBudget::Find(GroupId group, NodeId node) const {
  const auto shares = shares_.find(group);
  if (shares == shares_.end()) {
    return nullptr;
  }
  const auto share = std::find_if(shares->second.begin(), shares->second.end(),
                                  [node](const Share& one) { return one.node == node; });
  return share == shares->second.end() ? nullptr : &*share;
}

size_t AppendBudget::Allowance(GroupId group, NodeId node) const {
  const auto found = peers_.find(node);
  if (found == peers_.end()) {
    return bytes_max_;
  }
  const Peer& peer = found->second;
  const size_t available = bytes_max_ - std::min(bytes_max_, peer.bytes);
  if (const Share* const share = Find(group, node)) {
    if (share->called) {
      return std::min(available, kSliceBytes);
    }
    // It is in line: Next calls it when those before it have had their turn.
    if (share->ticket != 0) {
      return 0;
    }
  }
  if (available > 0 && peer.queue.empty()) {
    return available;
  }
  return peer.bytes < bytes_max_ + bytes_max_ / 2 ? kQueueBypassBytes : 0;
}

void AppendBudget::Report(GroupId group, const std::vector<Inflight>& inflight) {
  if (inflight.empty() && !shares_.contains(group)) {
    return;
  }
  std::vector<Share>& shares = shares_[group];
  for (Share& share : shares) {
    peers_[share.node].bytes -= share.bytes;
    // Its place in line stays: to be held back again must not put it behind the others.
    share = {.node = share.node, .ticket = share.ticket};
  }
  for (const Inflight& part : inflight) {
    auto share = std::find_if(shares.begin(), shares.end(),
                              [&](const Share& one) { return one.node == part.node; });
    if (share == shares.end()) {
      share = shares.insert(shares.end(), {.node = part.node});
    }
    share->bytes += part.bytes;
    share->held_back |= part.held_back;
  }
  for (Share& share : shares) {
    Peer& peer = peers_[share.node];
    peer.bytes += share.bytes;
    if (share.held_back && share.ticket == 0) {
      share.ticket = ++last_ticket_;
      peer.queue.emplace(share.ticket, group);
    } else if (!share.held_back && share.ticket != 0) {
      peer.queue.erase(std::exchange(share.ticket, 0));
    }
  }
  std::erase_if(shares, [](const Share& share) { return share.bytes == 0 && share.ticket == 0; });
  if (shares.empty()) {
    shares_.erase(group);
  }
}

std::optional<GroupId> AppendBudget::Next() {
  for (auto& [node, peer] : peers_) {
    if (peer.queue.empty() || peer.bytes >= bytes_max_) {
      continue;
    }
    const auto [ticket, group] = *peer.queue.begin();
    peer.queue.erase(peer.queue.begin());
    for (Share& share : shares_.at(group)) {
      if (share.ticket == ticket) {
        share.ticket = 0;
        share.called = true;
      }
    }
    return group;
  }
  return std::nullopt;
}

size_t AppendBudget::BytesTo(NodeId node) const {
  const auto found = peers_.find(node);
  return found == peers_.end() ? 0 : found->second.bytes;
}

}  // namespace quorate
