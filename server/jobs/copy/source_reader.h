#ifndef SERVER_JOBS_COPY_SOURCE_READER_H_
#define SERVER_JOBS_COPY_SOURCE_READER_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/jobs/backup/record_reads.h"
#include "server/quorum/quorum_partition.h"

namespace quorate {

// Reads one partition for a copy: pages of its keys, with the changes of earlier keys between them.
// Whoever stores all records in order, each replacing the last, has the partition's state.
//
// Owners of a quorum partition get a key's writes in different orders. So their changes only name
// keys, and each record is then merged from what all owners have at that time.
//
// A reader may start again from any earlier cursor, since it returns all deletions after that.
//
// A CopyJob owns it. It runs on the control loop.
class SourceReader {
 public:
  // These must outlive it.
  struct Parts {
    const Clock* clock;
    PartitionClient* partition_client;
    RecordReads* reads;
  };
  using Answers = std::map<GroupId, internal::v1::AppliedResult>;
  struct Query {
    uint32_t page_bytes = 0;
    const Answers* fences = nullptr;  // of all groups or owners; null: they are not fenced
    MonotonicTime deadline;
  };

  SourceReader(const Parts& parts, internal::v1::CopyCursor cursor)
      : parts_(parts), cursor_(std::move(cursor)) {}

  // Returns the next records, with `more` set unless the reader has caught up. `place` points into
  // `view`. CHANGES_GONE means a gap. After any error the reader must be replaced.
  Coroutine<kv::v1::RecordPage> Next(SharedView view, GroupPlace place, Query query);
  // Covers only records that were returned.
  [[nodiscard]] const internal::v1::CopyCursor& cursor() const { return cursor_; }
  // Returns the time in which the expiry of the last raft page counts. It is never ahead.
  [[nodiscard]] uint64_t GroupTimeUs() const;

 private:
  using Pages = std::vector<kv::v1::RecordPage>;

  Coroutine<kv::v1::RecordPage> NextOfRaft(GroupPlace place, Query query);
  Coroutine<kv::v1::RecordPage> NextOfOwners(QuorumPartition partition, Query query);
  // Collects the keys that have changed. Returns whether an owner has more changes.
  Coroutine<bool> ReadChangedKeys(const QuorumPartition* partition, Query query);
  // Sends `request` to all owners, each with its own stamp if it is for changes.
  Coroutine<Pages> AskOwners(const QuorumPartition* partition,
                             internal::v1::ReplicaRecordsRequest request, Query query);
  Coroutine<> AskOwner(QuorumPartition::Owner owner, internal::v1::ReplicaRecordsRequest request,
                       Query query, kv::v1::RecordPage* page);
  [[nodiscard]] internal::v1::ReplicaRecordsRequest RequestAtCursor(uint32_t era,
                                                                    const Query& query) const;

  Parts parts_;
  internal::v1::CopyCursor cursor_;
  // Keys that changed up to the stamps in `pending_`, and have not been returned yet.
  std::set<std::string> changed_;
  google::protobuf::Map<uint64_t, uint64_t> pending_;
  // The group time of the last page, and when it was first seen.
  uint64_t time_us_ = 0;
  MonotonicTime time_seen_at_;
};

}  // namespace quorate

#endif  // SERVER_JOBS_COPY_SOURCE_READER_H_
