#include "tests/sim/cluster/run_trace.h"

#include <fmt/format.h>

#include <algorithm>

#include "raft/raft_core.h"
#include "raft/raft_node.h"

namespace quorate::sim {
namespace {

constexpr Duration kStep = std::chrono::milliseconds(500);
// Changes of leadership that are over sooner may be missed.
constexpr Duration kLook = std::chrono::milliseconds(1);
constexpr size_t kRowMax = 120;

}  // namespace

void RunTrace::Begin() {
  began_ = scheduler_->Now();
  next_look_ = began_;
}

void RunTrace::Note(const std::string& what) const {
  if (!print_) {
    return;
  }
  const std::chrono::duration<double> since = scheduler_->Now() - began_;
  print_(fmt::format("{:9.4f}s  {}", since.count(), what));
}

void RunTrace::AfterEvent() {
  if (!print_ || began_ == MonotonicTime() || scheduler_->Now() < next_look_) {
    return;
  }
  next_look_ = scheduler_->Now() + kLook;
  const auto steps = static_cast<size_t>((scheduler_->Now() - began_) / kStep) + 1;
  for (uint32_t node = 1; node <= cluster_->size(); ++node) {
    if (cluster_->IsRunning(node)) {
      LookForLeaders(node);
    }
    std::string& row = rows_[node];
    if (row.size() < steps) {
      row.resize(steps, SignOf(node));
    }
  }
}

void RunTrace::LookForLeaders(uint32_t node) {
  const ReplicaHost* const host = cluster_->node(node)->replica_host();
  if (host == nullptr) {
    return;
  }
  host->Inspect([this, node](const ReplicaSpec& spec, const raft::RaftNode& replica,
                             const auto&... /*rest*/) {
    if (replica.role() != raft::Role::kLeader) {
      return;
    }
    const uint64_t term = replica.core().role_state().term().value();
    auto& known = leadership_[spec.group.value()];
    if (term <= known.second) {
      return;
    }
    known = {node, term};
    Note(fmt::format("node {} leads group {} in term {}", node, spec.group.value(), term));
  });
}

char RunTrace::SignOf(uint32_t node) const {
  if (!cluster_->IsRunning(node)) {
    return 'x';
  }
  if (cluster_->machine(node).paused()) {
    return 'p';
  }
  const std::string address = SimCluster::AddressOf(node);
  for (const std::string& other : cluster_->Addresses()) {
    if (!network_->CanPass(address, other) || !network_->CanPass(other, address)) {
      return '/';
    }
  }
  const bool leads = std::any_of(leadership_.begin(), leadership_.end(),
                                 [node](const auto& each) { return each.second.first == node; });
  return leads ? 'L' : '.';
}

void RunTrace::PrintTimeline() const {
  if (!print_) {
    return;
  }
  print_(
      "each half second: L leads a group, . runs, / is cut off from another node, p stands still,"
      " x is down");
  size_t length = 0;
  for (const auto& [node, row] : rows_) {
    length = std::max(length, row.size());
  }
  for (size_t begin = 0; begin < length; begin += kRowMax) {
    for (const auto& [node, row] : rows_) {
      if (begin >= row.size()) {
        continue;
      }
      print_(fmt::format("{:5.0f}s node {} {}", static_cast<double>(begin) / 2, node,
                         row.substr(begin, kRowMax)));
    }
  }
}

}  // namespace quorate::sim
