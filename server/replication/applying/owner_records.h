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

// Applies coordinators' writes to one owner of a quorum partition. For each key it keeps the newer
// record, or merges the sibling sets, so merges are commutative and idempotent. It rejects writes
// whose placement epoch is below the owner's fence.
//
// One ReplicaState owns it and uses it on the apply loop only. The records live in the store. Once
// their digest has been requested, every write updates it.
class OwnerRecords {
 public:
  // Limits on the siblings that clients can create for one key at each owner. One value always
  // fits.
  static constexpr size_t kSiblingsMax = 32;
  static constexpr size_t kSiblingBytesMax = size_t{2} << 20;

  // The fields of ReplicaMeta that these commands update.
  struct Marks {
    uint64_t fence_epoch = 0;
    uint64_t deletions = 0;
  };

  // Applies a merge, a list of merges, a sibling write, a fence or a forget at the entry's `stamp`.
  // An error leaves `marks` and the batch unchanged, except that a forget may have removed some
  // records already. Removing them again is harmless.
  absl::StatusOr<internal::v1::AppliedResult> Apply(const internal::v1::Command& command,
                                                    uint64_t stamp, const ReplicaData& data,
                                                    Marks* marks);

  [[nodiscard]] RecordDigest& KeepDigest() {
    if (digest_ == nullptr) {
      digest_ = std::make_unique<RecordDigest>();
    }
    return *digest_;
  }
  // Call this when the records have been replaced.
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
