#include "tools/kvctl/import/put_batcher.h"

namespace quorate::kvctl {

void PutBatcher::Put(const Record& record, client::Handler<client::WriteResult> handler,
                     const client::Condition& condition) {
  if (operations_.bytes() + record.key.size() + record.value.size() > kBytesMax) {
    Flush();
  }
  operations_.Add({.kind = client::BatchOperation::Kind::kPut,
                   .key = record.key,
                   .value = record.value,
                   .condition = condition,
                   .ttl = record.ttl});
  handlers_.push_back(std::move(handler));
  if (handlers_.size() >= operations_max_) {
    Flush();
  }
}

void PutBatcher::Flush() {
  if (handlers_.empty()) {
    return;
  }
  send_(std::exchange(operations_, {}),
        [handlers = std::exchange(handlers_, {})](client::BatchResult batch) mutable {
          for (size_t i = 0; i < handlers.size(); ++i) {
            client::WriteResult result;
            result.request_id = batch.operations[i].request_id;
            static_cast<client::Result&>(result) = std::move(batch.operations[i]);
            handlers[i](std::move(result));
          }
        });
}

}  // namespace quorate::kvctl
