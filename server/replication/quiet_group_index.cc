#include "server/replication/quiet_group_index.h"

#include "common/random.h"

namespace quorate {
namespace {

uint64_t HashOf(const QuietGroup& group) { return MixSeed(group.group.value(), group.term); }

}  // namespace

void QuietGroupIndex::Add(NodeId node, const QuietGroup& group) {
  const MutexLock lock(&mutex_);
  Entry& entry = nodes_[node];
  if (entry.groups.emplace(group.group, group.term).second) {
    entry.sum += HashOf(group);
  }
}

void QuietGroupIndex::Remove(NodeId node, const QuietGroup& group) {
  const MutexLock lock(&mutex_);
  const auto entry = nodes_.find(node);
  if (entry == nodes_.end()) {
    return;
  }
  const auto found = entry->second.groups.find(group.group);
  if (found == entry->second.groups.end() || found->second != group.term) {
    return;
  }
  entry->second.groups.erase(found);
  entry->second.sum -= HashOf(group);
  if (entry->second.groups.empty()) {
    nodes_.erase(entry);
  }
}

QuietDigest QuietGroupIndex::Digest(NodeId node) const {
  const MutexLock lock(&mutex_);
  const auto entry = nodes_.find(node);
  if (entry == nodes_.end()) {
    return {};
  }
  return {.groups = entry->second.groups.size(), .sum = entry->second.sum};
}

bool QuietGroupIndex::Holds(NodeId node, const QuietGroup& group) const {
  const MutexLock lock(&mutex_);
  const auto entry = nodes_.find(node);
  if (entry == nodes_.end()) {
    return false;
  }
  const auto found = entry->second.groups.find(group.group);
  return found != entry->second.groups.end() && found->second == group.term;
}

std::vector<QuietGroup> QuietGroupIndex::List(NodeId node) const {
  const MutexLock lock(&mutex_);
  std::vector<QuietGroup> list;
  const auto entry = nodes_.find(node);
  if (entry == nodes_.end()) {
    return list;
  }
  list.reserve(entry->second.groups.size());
  for (const auto& [group, term] : entry->second.groups) {
    list.push_back({group, term});
  }
  return list;
}

std::vector<NodeId> QuietGroupIndex::Nodes() const {
  const MutexLock lock(&mutex_);
  std::vector<NodeId> nodes;
  nodes.reserve(nodes_.size());
  for (const auto& [node, entry] : nodes_) {
    nodes.push_back(node);
  }
  return nodes;
}

}  // namespace quorate
