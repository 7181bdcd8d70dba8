// The reconciler's fixture, with an operator who moves replicas by hand.
#ifndef SERVER_ADMIN_MOVING_FIXTURE_H_
#define SERVER_ADMIN_MOVING_FIXTURE_H_

#include <cstddef>
#include <cstdint>

#include "server/cluster/planning/reconciler_fixture.h"

namespace quorate {

class MovingTest : public ReconcilerTest {
 protected:
  void Move(size_t partition, uint64_t from, uint64_t to) {
    const PartitionPlacement placement = Partitions()[partition];
    ClusterCommand command;
    command.mutable_begin_move()->set_group_id(placement.group_id());
    command.mutable_begin_move()->set_placement_epoch(placement.epoch());
    command.mutable_begin_move()->add_leaving(
        ReplicaOn(NodeId(from), placement.replicas())->incarnation());
    command.mutable_begin_move()->add_to_nodes(to);
    Apply(command);
  }
  void Cancel(size_t partition) {
    const PartitionPlacement placement = Partitions()[partition];
    ClusterCommand command;
    command.mutable_cancel_move()->set_group_id(placement.group_id());
    command.mutable_cancel_move()->set_placement_epoch(placement.epoch());
    Apply(command);
  }
};

}  // namespace quorate

#endif  // SERVER_ADMIN_MOVING_FIXTURE_H_
