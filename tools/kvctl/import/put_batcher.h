// Gathers puts into batches, which cost the nodes a fraction of as many single requests.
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

// Each put keeps an outcome and a request id of its own. One thread; handlers run on the client's.
class PutBatcher {
 public:
  // More, unless of one record, would keep others' requests waiting behind it.
  static constexpr size_t kBytesMax = size_t{1} << 20;

  using BatchAsync =
      std::function<void(const client::BatchOperations&, client::Handler<client::BatchResult>)>;

  PutBatcher(BatchAsync send, size_t operations_max)
      : send_(std::move(send)), operations_max_(operations_max) {}

  // It leaves with a full batch, or by Flush.
  void Put(const Record& record, client::Handler<client::WriteResult> handler,
           const client::Condition& condition = {});
  void Flush();

 private:
  const BatchAsync send_;
  const size_t operations_max_;
  client::BatchOperations operations_;
  std::vector<client::Handler<client::WriteResult>> handlers_;  // as those
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_PUT_BATCHER_H_
