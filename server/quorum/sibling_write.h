// A write in a quorum keyspace that keeps all concurrent values.
#ifndef SERVER_QUORUM_SIBLING_WRITE_H_
#define SERVER_QUORUM_SIBLING_WRITE_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "common/callback.h"
#include "server/quorum/hybrid_clock.h"
#include "server/quorum/operation_parts.h"
#include "server/quorum/quorum_partition.h"
#include "server/runtime/runtime.h"

namespace quorate {

// One owner gives the write its place in the key's history (sibling_set.h), this node itself if it
// is one; then all owners are given the record that this made, until `write_quorum` have it.
//
// It is placed once: an owner that does not say whether it did is asked again, and nobody else; if
// it stays silent the write ends as unknown. With two places a writer that knew of one would not
// replace the other. Owners that surely refused are followed by others, again and again until the
// deadline.
//
// Keeps itself alive until it is done. Any thread.
class SiblingWrite : public std::enable_shared_from_this<SiblingWrite> {
 public:
  // `context` outlives it.
  // `name`: of this write alone.
  static void Run(const QuorumContext* context, QuorumPartition partition, QuorumValue value,
                  const GivenStamp& name, MonotonicTime deadline, Callback<QuorumWrite> done);

 private:
  static constexpr Duration kAnswerTimeout = std::chrono::milliseconds(500);
  static constexpr Duration kPause = std::chrono::milliseconds(50);

  SiblingWrite(const QuorumContext* context, QuorumPartition partition, QuorumValue value,
               const GivenStamp& name, MonotonicTime deadline, Callback<QuorumWrite> done);

  void Start();
  // At the next owner that may take it.
  void Place();
  void Ask();
  void Later(void (SiblingWrite::*call)());
  void OnPlaced(absl::StatusOr<internal::v1::OwnerAnswer> answer);
  void Spread();
  void OnSpread(const OwnerVoices& voices, bool enough);
  void Fail(const OwnerVoices& voices, bool may_be_stored);

  const QuorumContext* const context_;
  QuorumPartition partition_;
  const QuorumValue value_;
  kv::v1::RequestId name_;
  const MonotonicTime deadline_;
  Callback<QuorumWrite> done_;
  std::vector<QuorumPartition::Owner> places_;  // in the order in which they are asked
  size_t next_place_ = 0;
  QuorumPartition::Owner place_;  // the one that is asked
  bool maybe_placed_ = false;     // it was silent, or could not tell
  std::string refusal_;           // the last one, for people
  QuorumValue record_;
  QuorumWrite answer_;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_SIBLING_WRITE_H_
