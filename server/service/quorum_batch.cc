#include "server/service/quorum_batch.h"

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/step_pump.h"
#include "proto/condition.h"
#include "proto/error_detail.h"
#include "proto/result_status.h"
#include "server/service/batch_plan.h"
#include "server/service/batch_result.h"
#include "server/service/quorum_values.h"
#include "server/service/receipt.h"

namespace quorate {
namespace {

using kv::v1::BatchOperation;
using kv::v1::BatchResult;

bool IsConditional(const BatchOperation& operation) {
  return operation.has_increment() || operation.has_touch() ||
         IsConditionSet(ConditionOf(operation));
}

BatchResult ResultOf(absl::StatusOr<QuorumRead> read, NodeId self, uint64_t keyspace_id,
                     const std::string& key) {
  if (!read.ok()) {
    return RefusedResult(read.status());
  }
  const std::string context = ContextOf(*read, keyspace_id, key);
  BatchResult result = ReadResult({.found = read->found,
                                   .version = read->version.ToBytes(),
                                   .value = std::move(read->value),
                                   .served_by = kv::v1::SERVED_BY_QUORUM_READ});
  *result.mutable_receipt() = ReceiptOf(self, *read);
  if (read->found) {
    result.set_context(context);
    result.set_ttl_ms(read->ttl_ms);
    result.mutable_siblings()->Assign(read->siblings.begin(), read->siblings.end());
  }
  return result;
}

BatchResult ResultOf(const absl::StatusOr<QuorumWrite>& written, NodeId self) {
  if (!written.ok()) {
    return RefusedResult(written.status());
  }
  BatchResult result;
  result.set_version(written->version.ToBytes());
  result.set_existed(written->existed);
  result.set_served_by(kv::v1::SERVED_BY_QUORUM_WRITE);
  *result.mutable_receipt() = ReceiptOf(self, *written);
  return result;
}

// Returns the error for the later operations on a key after `operation` failed with `refused`.
absl::Status NotTriedAfter(const BatchOperation& operation, const absl::Status& refused) {
  if (IsWrite(operation) && OutcomeOf(refused) == kv::v1::OUTCOME_UNKNOWN) {
    // A client that cannot retry that write also fails the operations after it, by their position.
    return MakeError(kv::v1::REASON_TOO_FEW_OWNERS, kv::v1::OUTCOME_NOT_DONE,
                     "not tried, since an earlier write of the same key has an unknown outcome: " +
                         std::string(refused.message()));
  }
  return NotTried(refused);
}

// Returns the bytes that the result adds to the response.
size_t ValueBytes(const BatchResult& result) {
  size_t bytes = result.value().size();
  for (const std::string& sibling : result.siblings()) {
    bytes += sibling.size();
  }
  return bytes;
}

}  // namespace

void QuorumBatch::Start(Coordinator* coordinator, ValueSizes* sizes, Plan plan,
                        absl::AnyInvocable<void(Results)> done) {
  const std::shared_ptr<QuorumBatch> batch(
      new QuorumBatch(coordinator, sizes, std::move(plan), std::move(done)));
  // As a step, so that answers on this thread wait for the end of Pump and do not nest in it.
  StepPump::Run([batch] { batch->Pump(); });
}

QuorumBatch::QuorumBatch(Coordinator* coordinator, ValueSizes* sizes, Plan plan,
                         absl::AnyInvocable<void(Results)> done)
    : coordinator_(coordinator),
      sizes_(sizes),
      plan_(std::move(plan)),
      values_(kBatchBytesMax, sizes->Expected(plan_.keyspace_id)),
      done_(std::move(done)) {
  std::map<std::string, size_t> of_key;
  for (int i = 0; i < plan_.request.operations_size(); ++i) {
    const auto [found, is_new] = of_key.emplace(KeyOf(plan_.request.operations(i)), chains_.size());
    if (is_new) {
      chains_.emplace_back();
    }
    chains_[found->second].positions.push_back(i);
  }
  const MutexLock lock(&mutex_);
  for (Chain& chain : chains_) {
    waiting_.push_back(&chain);
  }
  results_.resize(static_cast<size_t>(plan_.request.operations_size()));
}

void QuorumBatch::Pump() {
  while (true) {
    Chain* chain = nullptr;
    Results results;
    {
      const MutexLock lock(&mutex_);
      chain = TakeNext();
      // Two threads may see that nothing is left; the second one finds no results.
      if (waiting_.empty() && inflight_ == 0 && !results_.empty()) {
        results.swap(results_);
        sizes_->Note(plan_.keyspace_id, values_.expected());
      }
    }
    if (chain == nullptr) {
      if (!results.empty()) {
        done_(std::move(results));
      }
      return;
    }
    Begin(chain);
  }
}

QuorumBatch::Chain* QuorumBatch::TakeNext() {
  while (!waiting_.empty() && inflight_ < kParallelMax) {
    Chain* const chain = waiting_.front();
    const int position = chain->positions[chain->next];
    const bool reads = plan_.request.operations(position).has_get();
    const ReadAhead::Next next = reads ? values_.NextAction() : ReadAhead::Next::kRead;
    // Something is under way then, and its end pumps again.
    if (next == ReadAhead::Next::kWait) {
      return nullptr;
    }
    waiting_.pop_front();
    ++chain->next;
    if (next == ReadAhead::Next::kFull) {
      results_[static_cast<size_t>(position)] = RefusedResult(AnswerTooLarge());
      SkipRest(chain);
      continue;
    }
    if (reads) {
      values_.Begin();
    }
    ++inflight_;
    return chain;
  }
  return nullptr;
}

void QuorumBatch::Begin(Chain* chain) {
  const int position = chain->positions[chain->next - 1];
  const BatchOperation& operation = plan_.request.operations(position);
  if (operation.has_get()) {
    Get(chain, position);
  } else if (IsConditional(operation)) {
    End(chain, position,
        RefusedResult(MakeError(
            kv::v1::REASON_NEEDS_RAFT, kv::v1::OUTCOME_NOT_DONE,
            "conditions, increments and touches need a keyspace with replication = raft")));
  } else {
    Write(chain, position);
  }
}

void QuorumBatch::Get(Chain* chain, int position) {
  const std::string& key = KeyOf(plan_.request.operations(position));
  const QuorumPartition& partition = plan_.partitions[static_cast<size_t>(position)];
  coordinator_->Read(partition, key, plan_.deadline,
                     [self = shared_from_this(), chain, position, &key,
                      node = partition.self](absl::StatusOr<QuorumRead> read) {
                       self->End(chain, position,
                                 ResultOf(std::move(read), node, self->plan_.keyspace_id, key));
                     });
}

void QuorumBatch::Write(Chain* chain, int position) {
  const BatchOperation& operation = plan_.request.operations(position);
  auto value = operation.has_put() ? QuorumValueOf(plan_.keyspace_id, operation.put())
                                   : QuorumValueOf(plan_.keyspace_id, operation.delete_());
  if (!value.ok()) {
    End(chain, position, RefusedResult(value.status()));
    return;
  }
  const QuorumPartition& partition = plan_.partitions[static_cast<size_t>(position)];
  coordinator_->Write(partition, *std::move(value), plan_.deadline,
                      [self = shared_from_this(), chain, position,
                       node = partition.self](const absl::StatusOr<QuorumWrite>& written) {
                        self->End(chain, position, ResultOf(written, node));
                      });
}

void QuorumBatch::End(Chain* chain, int position, BatchResult result) {
  result.set_not_linearizable(!result.receipt().linearizable());
  bool goes_on = result.code() == 0 || result.error().reason() == kv::v1::REASON_KEY_NOT_FOUND;
  {
    const MutexLock lock(&mutex_);
    if (plan_.request.operations(position).has_get() && !values_.End(ValueBytes(result))) {
      result = RefusedResult(AnswerTooLarge());
      goes_on = false;  // it is asked for again, and must not see what comes after it
    }
    results_[static_cast<size_t>(position)] = std::move(result);
    if (!goes_on) {
      SkipRest(chain);
    } else if (chain->next < chain->positions.size()) {
      waiting_.push_front(chain);
    }
    --inflight_;
  }
  StepPump::Run([self = shared_from_this()] { self->Pump(); });
}

void QuorumBatch::SkipRest(Chain* chain) {
  if (chain->next == chain->positions.size()) {
    return;  // most keys have one operation
  }
  const int last = chain->positions[chain->next - 1];
  const BatchResult not_tried = RefusedResult(
      NotTriedAfter(plan_.request.operations(last), StatusIn(results_[static_cast<size_t>(last)])));
  for (; chain->next < chain->positions.size(); ++chain->next) {
    results_[static_cast<size_t>(chain->positions[chain->next])] = not_tried;
  }
}

}  // namespace quorate
