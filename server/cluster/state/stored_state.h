// The cluster state on a disk, where a change costs what it changes: a base and the deltas since.
#ifndef SERVER_CLUSTER_STATE_STORED_STATE_H_
#define SERVER_CLUSTER_STATE_STORED_STATE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "internal/v1/cluster_state.pb.h"
#include "server/storage/state_row.h"

namespace quorate {

// Knows what one store holds, a node's cache or a meta replica's data, and makes the texts
// (state_row.h) to write there; each must be written, in order. A value, used by one thread.
//
// The deltas never weigh more than their base: the change that would make them is written as a new
// base. So a start reads at most twice the base, and over time a change costs about twice its
// weight.
class StoredState {
 public:
  // Below this feature level of the cluster a state is written whole: a node may still be put back
  // to a version that knows nothing else, and snapshots go to such ones.
  static constexpr uint32_t kDeltasFrom = 10;
  // A delta weighs its bytes and so many more: a start pays for each record, however small.
  static constexpr size_t kRecordWeight = 256;

  // Of a store that holds `text`, whose state is put into `state`; an empty one if it holds none.
  // kDataLoss: the text is none, and why.
  [[nodiscard]] static absl::StatusOr<StoredState> Read(std::string_view text,
                                                        internal::v1::ClusterState* state);

  // What makes the store hold `state`. `deltas`, encoded, lead there from the very state that it
  // holds now; none: nobody can tell what changed.
  [[nodiscard]] std::string Write(const internal::v1::ClusterState& state,
                                  const std::vector<std::string>& deltas);

 private:
  StateRow row_;
  // For the weight of further deltas. 0 where the store holds no row.
  size_t room_ = 0;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_STORED_STATE_H_
