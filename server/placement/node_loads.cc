#include "server/placement/node_loads.h"

#include <algorithm>

namespace quorate {
namespace {

int64_t SquareOutside(const HeldReplicas& held, NodeIndex node, int64_t change) {
  const int64_t replicas = static_cast<int64_t>(held.replicas[node]) + change;
  const int64_t above = replicas - static_cast<int64_t>(held.bounds[node].most);
  const int64_t below = static_cast<int64_t>(held.bounds[node].least) - replicas;
  const int64_t outside = std::max<int64_t>({above, below, 0});
  return outside * outside;
}

int64_t StrainOf(const HeldReplicas& held, NodeIndex node, int64_t change) {
  return SquareOutside(held, node, change) - SquareOutside(held, node, 0);
}

}  // namespace

void NodeLoads::BeginKeyspace(HeldReplicas own) {
  own_ = std::move(own);
  more_.resize(own_.replicas.size());
  for (NodeIndex node = 0; node < more_.size(); ++node) {
    Update(node);
  }
}

void NodeLoads::Change(NodeIndex node, int64_t by) {
  own_.replicas[node] += by;
  of_all_.replicas[node] += by;
  Update(node);
}

void NodeLoads::Update(NodeIndex node) {
  more_[node] = {.strain = {StrainOf(own_, node, 1), StrainOf(of_all_, node, 1)},
                 .fullness = static_cast<double>(of_all_.replicas[node] + 1) /
                             std::max(of_all_.bounds[node].fair_share, 1e-9)};
}

NodeLoads::Strain NodeLoads::OfOneLess(NodeIndex node) const {
  return {StrainOf(own_, node, -1), StrainOf(of_all_, node, -1)};
}

NodeLoads::Strain NodeLoads::OfMove(NodeIndex from, NodeIndex to) const {
  const Strain less = OfOneLess(from);
  const Strain more = OfOneMore(to);
  return {less[0] + more[0], less[1] + more[1]};
}

}  // namespace quorate
