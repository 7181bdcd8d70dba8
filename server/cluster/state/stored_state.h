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

// Encodes the cluster state on disk as a base plus deltas, so that a small change is a small write.
// It tracks the contents of one store (a node's cache or a meta replica's data) and produces the
// records (state_row.h) for it. The caller must write all of them, in order. Not thread-safe.
//
// When the deltas would outweigh their base, a new base is written instead. Startup therefore reads
// at most twice the base, and the amortised cost of a change is about twice its weight.
class StoredState {
 public:
  // A delta's weight is its size plus this overhead, since every record costs time at startup.
  static constexpr size_t kRecordWeight = 256;

  // Decodes a store's contents into `state`, which is empty if the store is. Returns kDataLoss if
  // `text` is malformed.
  [[nodiscard]] static absl::StatusOr<StoredState> Read(std::string_view text,
                                                        internal::v1::ClusterState* state);

  // Returns what to write so that the store holds `state`. The encoded `deltas` must lead there
  // from exactly the stored state, or be empty if the changes are unknown.
  [[nodiscard]] std::string Write(const internal::v1::ClusterState& state,
                                  const std::vector<std::string>& deltas);

 private:
  StateRow row_;
  // The weight left for further deltas, or 0 if the store has no base to append to.
  size_t delta_budget_ = 0;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_STORED_STATE_H_
