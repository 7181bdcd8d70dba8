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

// Accepts newer cluster states, persists them, and only then publishes them. The order matters
// because a node deletes the replicas that its state does not list. If it created a replica from a
// state that a crash then lost, the next start would delete that replica and its acknowledged data.
//
// Disk writes run on the log writer's loop, one at a time. States that arrive meanwhile are
// coalesced into one write (stored_state.h), and only the newest is published. Owned by the node.
// Runs on the control loop unless a method says otherwise.
class StatePublisher {
 public:
  // `stored` describes what was read from `records`. Without it the first state is written in full.
  StatePublisher(const Runtime& runtime, NodeRecords* records, StoredState stored = {})
      : control_(runtime.workers[0]),
        disk_(runtime.log_writer),
        records_(records),
        stored_(stored) {}

  // Call once before the first Offer; runs on the caller's thread. `stored` is the state on disk,
  // or null. `adopter` receives each later state once it is durable. A state that cannot be written
  // is not published, and the store has then failed for good.
  void Start(std::shared_ptr<const SharedState> stored, ViewListener* adopter);
  // Sets the local node's id for new views. Call before the first Offer.
  void SetSelf(NodeId node_id) { self_ = node_id; }
  // Stops notifying the listener.
  void Stop() { stopped_ = true; }

  // Ignores a state that is not the newest, and rejects one that fails MayFollow. Thread-safe.
  void Offer(internal::v1::ClusterState state);
  // As above. `deltas`, with their checksums, lead to `state` from the state whose checksum is
  // `from_sum`. They are empty if the changes are unknown. Thread-safe.
  void Offer(std::shared_ptr<const SharedState> state,
             std::vector<internal::v1::ClusterDelta> deltas, uint64_t from_sum = 0);
  // Offers consecutive deltas, the last with its checksum. Known deltas are skipped. If the rest do
  // not apply to the newest state, all are dropped. Thread-safe.
  void OfferChanges(std::vector<internal::v1::ClusterDelta> deltas);

  // Returns true if the last offered deltas did not apply, so that a full state is needed.
  [[nodiscard]] bool needs_all() const { return needs_all_; }
  // Returns why a state of the same stretch (lineage.h) was recently rejected, or OK.
  [[nodiscard]] absl::Status RefusalOf(const internal::v1::StateMark& mark) const;
  // Returns the newest accepted epoch, which may not be durable yet, or 0.
  [[nodiscard]] uint64_t newest_epoch() const { return newest_ == nullptr ? 0 : newest_->epoch(); }
  // See RecentChanges::Between.
  [[nodiscard]] std::vector<std::string> ChangesBetween(uint64_t known, uint64_t until) const {
    return recent_.Between(known, until);
  }

 private:
  static constexpr size_t kRefusalsMax = 16;

  void Refuse(const internal::v1::StateMark& mark, const absl::Status& why);
  [[nodiscard]] bool IsNewerEpoch(uint64_t epoch) const;
  void Take(std::shared_ptr<const SharedState> state,
            const std::vector<internal::v1::ClusterDelta>& deltas);
  void TakeChanges(std::vector<internal::v1::ClusterDelta> deltas);
  void Write();

  Executor* const control_;
  Executor* const disk_;
  NodeRecords* const records_;
  StoredState stored_;  // used only on the log writer's loop
  // The epoch of the last write that was started.
  uint64_t written_epoch_ = 0;
  ViewListener* adopter_ = nullptr;
  bool stopped_ = false;
  NodeId self_;
  std::shared_ptr<const SharedState> newest_;
  RecentChanges recent_;  // up to newest_
  bool needs_all_ = false;
  std::map<std::pair<uint64_t, uint64_t>, absl::Status> refusals_;
  bool writing_ = false;
  bool newest_waits_ = false;  // newest_ has yet to be written
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_STATE_PUBLISHER_H_
