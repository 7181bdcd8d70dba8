// What an owner of a quorum partition holds, and how it takes what coordinators bring.
#ifndef SERVER_REPLICATION_APPLYING_OWNER_RECORDS_H_
#define SERVER_REPLICATION_APPLYING_OWNER_RECORDS_H_

#include <cstddef>
#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "internal/v1/command.pb.h"
#include "server/replication/applying/record_digest.h"
#include "server/replication/applying/replica_data.h"

namespace quorate {

// Keeps of each key the newer of what is there and what comes, or unites the two where concurrent
// values are all kept: any order and number of merges gives the same records. What goes by an older
// placement than the owner's fence is refused.
//
// Owned by one ReplicaState; touched on the apply loop only. The records are in the store, and
// their digest, once somebody has asked for it, goes along with all that is applied.
class OwnerRecords {
 public:
  // What a client may make of one key whose concurrent values are all kept, at each of its owners.
  // One value always fits.
  static constexpr size_t kSiblingsMax = 32;
  static constexpr size_t kSiblingBytesMax = size_t{2} << 20;

  // Of ReplicaMeta, which keeps them with the data.
  struct Marks {
    uint64_t fence_epoch = 0;
    uint64_t deletions = 0;
  };

  // A merge, several, a sibling write, a fence or a forget. `stamp`: the entry's. After an error
  // `marks` are as they were, and so is the batch, but for records that a forget removed first:
  // they may go twice.
  absl::StatusOr<internal::v1::AppliedResult> Apply(const internal::v1::Command& command,
                                                    uint64_t stamp, const ReplicaData& data,
                                                    Marks* marks);

  [[nodiscard]] RecordDigest& KeepDigest() {
    if (digest_ == nullptr) {
      digest_ = std::make_unique<RecordDigest>();
    }
    return *digest_;
  }
  // The records are others now.
  void DropDigest() { digest_.reset(); }

 private:
  absl::StatusOr<internal::v1::AppliedResult> Forget(const internal::v1::ForgetCommand& forget,
                                                     const ReplicaData& data);
  template <class Merges>
  absl::StatusOr<internal::v1::AppliedResult> Merge(const Merges& merges, const ReplicaData& data,
                                                    Marks* marks);
  absl::StatusOr<internal::v1::AppliedResult> Write(const internal::v1::SiblingWriteCommand& write,
                                                    uint64_t stamp, const ReplicaData& data,
                                                    Marks* marks);

  std::unique_ptr<RecordDigest> digest_;  // null: nobody asked for it
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_OWNER_RECORDS_H_
