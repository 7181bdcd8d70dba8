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

// A write in a keyspace that keeps siblings. First one owner, this node if possible, places the
// write in the key's history by giving it a dot (sibling_set.h). Then the resulting record goes to
// all owners, until `write_quorum` have it.
//
// A write must get only one dot: with two, a writer that saw one would not replace the other. So if
// an owner may have placed it, only that owner is retried, and silence makes the outcome unknown.
// After a definite refusal the owners are tried in turn until the deadline.
//
// A write keeps itself alive until it is done. Thread-safe.
class SiblingWrite : public std::enable_shared_from_this<SiblingWrite> {
 public:
  // `context` must outlive the write. `name` must be unique to it.
  static void Run(const QuorumContext* context, QuorumPartition partition, QuorumValue value,
                  const IssuedStamp& name, MonotonicTime deadline, Callback<QuorumWrite> done);

 private:
  static constexpr Duration kAnswerTimeout = std::chrono::milliseconds(500);
  static constexpr Duration kPause = std::chrono::milliseconds(50);

  SiblingWrite(const QuorumContext* context, QuorumPartition partition, QuorumValue value,
               const IssuedStamp& name, MonotonicTime deadline, Callback<QuorumWrite> done);

  void Start();
  // Asks the next candidate to place the write.
  void Place();
  void Ask();
  void Later(void (SiblingWrite::*call)());
  void OnPlaced(absl::StatusOr<internal::v1::OwnerAnswer> answer);
  void Spread();
  void OnSpread(const OwnerReplies& replies, bool enough);
  void Fail(const OwnerReplies& replies, bool may_be_stored);

  const QuorumContext* const context_;
  QuorumPartition partition_;
  const QuorumValue value_;
  kv::v1::RequestId name_;
  const MonotonicTime deadline_;
  Callback<QuorumWrite> done_;
  std::vector<QuorumPartition::Owner> places_;  // in the order in which they are asked
  size_t next_place_ = 0;
  size_t full_places_ = 0;        // those that have refused for lack of disk space
  QuorumPartition::Owner place_;  // the one that is asked
  bool maybe_placed_ = false;     // it was silent, or could not tell
  std::string refusal_;           // the last one, for error messages
  QuorumValue record_;
  QuorumWrite answer_;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_SIBLING_WRITE_H_
