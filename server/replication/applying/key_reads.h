#ifndef SERVER_REPLICATION_APPLYING_KEY_READS_H_
#define SERVER_REPLICATION_APPLYING_KEY_READS_H_

#include <memory>

#include "server/replication/applying/apply_work.h"
#include "server/replication/host_context.h"
#include "server/storage/data_store.h"

namespace quorate {

// Serves the gets and multi-gets of one turn of an apply loop, after the turn's writes are in the
// store. It reads from memory. A request that misses goes on in the ReaderPool, with a snapshot of
// this moment, so that it sees neither later writes nor the removal of its replica.
class KeyReads {
 public:
  explicit KeyReads(HostContext* context) : context_(context) {}

  // Ends the request, adds it to `work.blocked`, or else takes it out of `read` and later reports
  // it with FinishLate.
  void Serve(ApplyWork& work, std::shared_ptr<ReadRequest>* read);
  // Returns a snapshot of this moment.
  [[nodiscard]] const std::shared_ptr<const DataSnapshot>& Snapshot();

 private:
  HostContext* const context_;
  std::shared_ptr<const DataSnapshot> snapshot_;  // taken on demand, and shared by all
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_KEY_READS_H_
