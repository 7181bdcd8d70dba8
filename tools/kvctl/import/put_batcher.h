#ifndef TOOLS_KVCTL_IMPORT_PUT_BATCHER_H_
#define TOOLS_KVCTL_IMPORT_PUT_BATCHER_H_

#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

#include "quorate/batch.h"
#include "quorate/keyspace.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {

// Groups puts into batches, which cost the nodes far less. Each put keeps its own outcome and
// request id. Not thread-safe; handlers run on the client's thread.
class PutBatcher {
 public:
  // A larger batch would delay other clients' requests. A single record may exceed this.
  static constexpr size_t kBytesMax = size_t{1} << 20;

  using BatchAsync =
      std::function<void(const client::BatchOperations&, client::Handler<client::BatchResult>)>;

  PutBatcher(BatchAsync send, size_t operations_max)
      : send_(std::move(send)), operations_max_(operations_max) {}

  // Buffers the put until the batch is full or Flush is called.
  void Put(const Record& record, client::Handler<client::WriteResult> handler,
           const client::Condition& condition = {});
  void Flush();

 private:
  const BatchAsync send_;
  const size_t operations_max_;
  client::BatchOperations operations_;
  std::vector<client::Handler<client::WriteResult>> handlers_;  // parallel to operations_
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_PUT_BATCHER_H_
