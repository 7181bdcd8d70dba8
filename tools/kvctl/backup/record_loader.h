#ifndef TOOLS_KVCTL_BACKUP_RECORD_LOADER_H_
#define TOOLS_KVCTL_BACKUP_RECORD_LOADER_H_

#include <string>
#include <vector>

#include "tools/kvctl/admin/cluster_link.h"
#include "tools/kvctl/backup/manifest.h"

namespace quorate::kvctl {

// Turns the group time at which the record expires into the time that it has left at its
// partition's cursor. One that has none left becomes a deletion. `hash` is that of its key.
void CountExpiryFromCursor(const SavedKeyspace& source, uint64_t hash,
                           kv::v1::StoredRecord* record);

// Fills one hidden keyspace with a sequence of records. It numbers them, and each partition stores
// the last number that it has. So a loader that is given the same sequence again sends only the
// rest, and no late or repeated request can undo a later record.
class RecordLoader {
 public:
  enum class Ttls : uint8_t {
    kCounted,  // from the time that CountTtlsFrom gives
    kFrozen,   // until the records are loaded
    kRefused,  // a record with a ttl fails with NOT_AVAILABLE_YET
  };

  struct Target {
    std::string name;
    uint64_t keyspace_id = 0;
    uint32_t partitions = 0;
    Ttls ttls = Ttls::kCounted;
  };

  // `link` must outlive it. If `paced`, it obeys the byte rate.
  RecordLoader(ClusterLink* link, Target target, bool paced);

  // Asks how far each partition is. Call it first.
  absl::Status Begin();
  // Sets the time at which the records had their ttls left. Call it before Skip and Add.
  void CountTtlsFrom(absl::Time time) { ttls_from_ = time; }
  // Skips the next records and returns true, if no partition needs any of them.
  [[nodiscard]] bool Skip(uint64_t records);
  // `source` gives the group time against which the record's expiry counts.
  absl::Status Add(const SavedKeyspace& source, kv::v1::StoredRecord record);
  // Waits until all records so far are stored.
  absl::Status Flush() { return SendAll(number_); }
  // Sends the rest, and marks the partitions as complete.
  absl::Status Finish();

 private:
  // The limits on records that are gathered, and on those that are being sent.
  static constexpr size_t kGatheredBytesMax = size_t{24} << 20;
  static constexpr size_t kSendingBytesMax = size_t{12} << 20;
  static constexpr size_t kLoadsAtOnce = 32;
  // After this much all partitions are brought up to date, so that a resume can skip whole files.
  static constexpr uint64_t kFlushEveryBytes = uint64_t{256} << 20;

  struct Partition {
    kv::v1::LoadRecordsRequest next{};
    size_t bytes = 0;     // of `next`
    uint64_t loaded = 0;  // the last number that it is known to have
    bool sending = false;
  };

  absl::Status Send(size_t index, uint64_t through);
  absl::Status SendAll(uint64_t through);

  ClusterLink* const link_;
  const Target target_;
  const bool paced_;
  std::vector<Partition> partitions_;
  absl::Time ttls_from_ = absl::InfinitePast();
  // Until then the loads name no time, so that records without ttls depend on no clock.
  bool may_have_ttls_ = false;
  uint64_t number_ = 0;  // of the last record
  size_t gathered_bytes_ = 0;
  size_t sending_bytes_ = 0;
  uint64_t added_bytes_ = 0;
  uint64_t unflushed_bytes_ = 0;
  CallGroup loads_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_RECORD_LOADER_H_
