// Serves the clients of quorum keyspaces, on whichever node they ask.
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
  Version version{};  // of a deletion too; none: there never was a value
  std::string value{};
  AnsweringNodes served_by{};  // nodes whose answers it rests on
  // As the partition had them when it was read.
  bool linearizable = false;
  bool up_to_date = false;
  // Partitions that keep siblings: other values, and of each owner the last write that the values
  // show (sibling_set.h).
  std::vector<std::string> siblings{};
  SeenWrites seen{};
  uint64_t ttl_ms = 0;  // kv.v1.GetResponse's
};

// Each operation is a round or two of questions to the partition's owners (owner_round.h):
//
//   read    the newest of what `read_quorum` owners have. Atomic: if fewer than `write_quorum`
//   owners
//           are known to have it, it is written to as many first, deletions too, so that no later
//           read finds an older one (Attiya, Bar-Noy, Dolev, JACM 1995). Others are mended behind
//           its back.
//   write   to all owners, until `write_quorum` have it durably. Atomic: first the highest version
//   is
//           asked for, and the new one is above it. Others rely on their clocks, and where too many
//           owners have something newer, the write gets a second version above that. Siblings:
//           sibling_write.h.
//
// A value expires by the wall clock of whoever wrote it, and is hidden by that of whoever reads it.
// Until it is purged it goes from owner to owner as it is, so a reader's wrong clock destroys
// nothing.
//
// Errors, besides the deadline: TOO_FEW_OWNERS, not done and at once when it is known beforehand;
// after something was sent, unknown for writes. Any thread. Calls under way may outlive it, and
// keep what they need but the context.
class Coordinator {
 public:
  // `context` outlives it and all calls. `boot`: how often the node has been started.
  Coordinator(const QuorumContext* context, uint64_t boot)
      : context_(context), stamps_(std::make_shared<HybridClock>(context->clock, boot)) {}

  void Read(const QuorumPartition& partition, std::string key, MonotonicTime deadline,
            Callback<QuorumRead> done);
  // In key order; each value is the newest of what `read_quorum` owners had at some moment of the
  // call (page_read.h).
  void ReadPage(const QuorumPartition& partition, PageQuery query, MonotonicTime deadline,
                Callback<PageAnswer> done);
  void Write(const QuorumPartition& partition, QuorumValue value, MonotonicTime deadline,
             Callback<QuorumWrite> done);

 private:
  void WriteSibling(const QuorumPartition& partition, QuorumValue value, MonotonicTime deadline,
                    Callback<QuorumWrite> done);

  const QuorumContext* const context_;
  const std::shared_ptr<HybridClock> stamps_;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_COORDINATOR_H_
