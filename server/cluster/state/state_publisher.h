// Takes newer cluster states, makes them durable, and only then hands them on.
#ifndef SERVER_CLUSTER_STATE_STATE_PUBLISHER_H_
#define SERVER_CLUSTER_STATE_STATE_PUBLISHER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/recent_changes.h"
#include "server/cluster/state/shared_state.h"
#include "server/cluster/state/stored_state.h"
#include "server/runtime/runtime.h"
#include "server/storage/node_records.h"

namespace quorate {

// Durable first: a node makes its replicas equal to the state, and removes those that the state
// does not name. If it created a replica by a state that a crash then took back, the next start
// would remove that replica with the data it had acknowledged.
//
// Disk writes run on the log writer's loop, one at a time; of several states that arrive meanwhile
// the newest is taken, and what led there is written (stored_state.h). Owned by the node. Control
// loop, but for what says otherwise.
class StatePublisher {
 public:
  // `stored`: as it was read from `records`. Without it the first state is written whole.
  StatePublisher(const Runtime& runtime, NodeRecords* records, StoredState stored = {})
      : control_(runtime.workers[0]),
        disk_(runtime.log_writer),
        records_(records),
        stored_(stored) {}

  // Once, before the first Offer; the caller's thread. `stored` is the state that is stored
  // already; null: none. `adopter` is told of each later one that is durable. One that could not be
  // stored is not adopted (the store is poisoned then).
  void Start(std::shared_ptr<const SharedState> stored, ViewListener* adopter);
  // Whose views are made, before the first Offer.
  void SetSelf(NodeId node_id) { self_ = node_id; }
  // Nobody is told of anything any more.
  void Stop() { stopped_ = true; }

  // Any thread. Ignored unless newer than all before; refused unless this node may follow it
  // (lineage.h).
  void Offer(internal::v1::ClusterState state);
  // Any thread. As above. `deltas`, with their sums, led there from the state whose sum is
  // `from_sum`; none: nobody can tell what changed.
  void Offer(std::shared_ptr<const SharedState> state,
             std::vector<internal::v1::ClusterDelta> deltas, uint64_t from_sum = 0);
  // Any thread. Changes in a row, the last ones with their sums; those that are known already are
  // passed over. Where the rest does not go on from the newest state here, none of them is taken.
  void OfferChanges(std::vector<internal::v1::ClusterDelta> deltas);

  // The last changes that were offered did not go on from what is here: only a whole state will do.
  [[nodiscard]] bool needs_all() const { return needs_all_; }
  // Why a state of the same stretch as the marked one was refused; OK: none of the last ones was.
  [[nodiscard]] absl::Status RefusalOf(const internal::v1::StateMark& mark) const;
  // Of the newest state here, which may not be durable yet; 0: there is none.
  [[nodiscard]] uint64_t newest_epoch() const { return newest_ == nullptr ? 0 : newest_->epoch(); }
  // See RecentChanges::Between.
  [[nodiscard]] std::vector<std::string> ChangesBetween(uint64_t known, uint64_t until) const {
    return recent_.Between(known, until);
  }

 private:
  static constexpr size_t kRefusalsMax = 16;

  void Refuse(const internal::v1::StateMark& mark, const absl::Status& why);
  [[nodiscard]] bool IsNews(uint64_t epoch) const;
  void Take(std::shared_ptr<const SharedState> state,
            const std::vector<internal::v1::ClusterDelta>& deltas);
  void TakeChanges(std::vector<internal::v1::ClusterDelta> deltas);
  void Write();

  Executor* const control_;
  Executor* const disk_;
  NodeRecords* const records_;
  StoredState stored_;  // the log writer's loop
  // Of the state that was last given to the disk.
  uint64_t written_epoch_ = 0;
  ViewListener* adopter_ = nullptr;
  bool stopped_ = false;
  NodeId self_;
  std::shared_ptr<const SharedState> newest_;
  RecentChanges recent_;  // up to newest_
  bool needs_all_ = false;
  std::map<std::pair<uint64_t, uint64_t>, absl::Status> refusals_;
  bool writing_ = false;
  bool newest_waits_ = false;  // to be written
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_STATE_PUBLISHER_H_
