#ifndef SERVER_QUORUM_COORDINATOR_H_
#define SERVER_QUORUM_COORDINATOR_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/callback.h"
#include "server/quorum/hybrid_clock.h"
#include "server/quorum/operation_parts.h"
#include "server/quorum/quorum_partition.h"
#include "server/quorum/verdict.h"
#include "server/replication/replica_answers.h"
#include "server/runtime/runtime.h"
#include "server/storage/version.h"

namespace quorate {

struct QuorumRead {
  bool found = false;
  Version version{};  // may be a tombstone's; none if the key never had a value
  std::string value{};
  AnsweringNodes served_by{};  // nodes whose answers were used
  // The partition's guarantees at the time of the read.
  bool linearizable = false;
  bool up_to_date = false;
  // With siblings: the other values, and each owner's last write that they reflect (sibling_set.h).
  std::vector<std::string> siblings{};
  SeenWrites seen{};
  uint64_t ttl_ms = 0;  // as in kv.v1.GetResponse
  uint64_t expiry_us = 0;
};

// Serves the clients of quorum keyspaces on any node, in one or two rounds of requests to the
// partition's owners (owner_round.h).
//
// A read returns the newest record among `read_quorum` owners. In atomic mode it first writes that
// record back, even a tombstone, unless `write_quorum` owners are known to have it. So no later
// read finds an older one (Attiya, Bar-Noy, Dolev, JACM 1995). Otherwise read repair updates stale
// owners in the background.
//
// A write goes to all owners, and ends when `write_quorum` have it durably. In atomic mode it first
// reads the highest version and picks a higher one. Other modes rely on the clock; if too many
// owners have a newer version, the write is sent again above that. See also sibling_write.h.
//
// The writer's wall clock sets a value's expiry, and the reader's decides whether to hide it.
// Owners copy it unchanged until it is purged, so a reader's wrong clock destroys nothing. An
// atomic read must not hide what a later one shows. So it asks the owners' clocks instead, and if
// most confirm the expiry, it writes back a tombstone (ExpiredVersionOf) before it answers.
//
// Besides a deadline, the error is TOO_FEW_OWNERS: immediate and "not done" if known beforehand,
// "unknown" for a write that was sent. Thread-safe. Running calls may outlive the coordinator.
class Coordinator {
 public:
  // `context` must outlive it and all its calls. `boot` counts the node's starts.
  Coordinator(const QuorumContext* context, uint64_t boot)
      : context_(context), stamps_(std::make_shared<HybridClock>(context->clock, boot)) {}

  void Read(const QuorumPartition& partition, std::string key, MonotonicTime deadline,
            Callback<QuorumRead> done);
  // Reads a page in key order. Each value is the newest that `read_quorum` owners had at some
  // moment during the call (page_read.h). In atomic mode it is written back as by Read. It fails
  // unless each of the partition's `hint_holders` shows that it has no hint in the range.
  void ReadPage(QuorumPartition partition, PageQuery query, MonotonicTime deadline,
                Callback<PageAnswer> done);
  void Write(QuorumPartition partition, QuorumValue value, MonotonicTime deadline,
             Callback<QuorumWrite> done);

 private:
  void WriteSibling(const QuorumPartition& partition, QuorumValue value, MonotonicTime deadline,
                    Callback<QuorumWrite> done);

  const QuorumContext* const context_;
  const std::shared_ptr<HybridClock> stamps_;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_COORDINATOR_H_
