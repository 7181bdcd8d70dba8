#include "client/src/batch/split_batch.h"

#include <algorithm>
#include <string>
#include <unordered_map>
#include <utility>

#include "client/src/batch/batch_call.h"
#include "client/src/transport/node_error.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

constexpr size_t kLanesAtOnceMax = 16;

// Whether the operation was evaluated against its key, whatever the key held.
bool HadItsTurn(const Result& result) {
  return result.ok() ||
         (result.outcome == Outcome::kNotDone &&
          (result.reason == Reason::kKeyNotFound || result.reason == Reason::kConditionFalse ||
           result.reason == Reason::kNotANumber || result.reason == Reason::kNumberOverflow));
}

Result NotTriedBehind(const Result& failed, size_t position) {
  const std::string message = fmt::format("not tried, since operations[{}] on this key failed: {}",
                                          position, std::string(failed.status.message()));
  // Copy only the reason: the outcome and receipt belong to the failed operation.
  kv::v1::ErrorDetail detail;
  detail.set_reason(ReasonOf(failed.status));
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  Result result;
  result.status = detail.reason() == kv::v1::REASON_UNSPECIFIED
                      ? absl::Status(failed.status.code(), message)
                      : ErrorOfUnknownReason(failed.status.raw_code(), detail, message);
  result.outcome = Outcome::kNotDone;
  result.reason = failed.reason;
  return result;
}

}  // namespace

SplitBatch::SplitBatch(Spec spec, BatchOperations operations, Handler<BatchResult> handler)
    : spec_(std::move(spec)), operations_(std::move(operations)), handler_(std::move(handler)) {
  result_.operations.resize(operations_.all().size());
}

void SplitBatch::Start() {
  Deal();
  const size_t workers = LanesAtOnce();
  workers_ = workers;
  for (size_t i = 0; i < workers; ++i) {
    Work(TakeLane());
  }
}

size_t SplitBatch::BytesAt(size_t position) const { return operations_.all()[position].bytes(); }

void SplitBatch::Deal() {
  // Asked once for each key: the router may learn of another keyspace of this name meanwhile.
  std::unordered_map<std::string_view, uint64_t> groups;
  std::map<uint64_t, Lane> partitions;
  for (size_t i = 0; i < operations_.all().size(); ++i) {
    const auto [group, is_new] = groups.try_emplace(operations_.all()[i].key);
    if (is_new) {
      group->second = spec_.group_of(group->first);
    }
    Lane& partition = partitions[group->second];
    partition.positions.push_back(i);
    partition.bytes += BytesAt(i);
  }
  for (auto& [group, partition] : partitions) {
    if (lanes_.empty() || lanes_.back().bytes + partition.bytes > kBatchBytesMax ||
        lanes_.back().positions.size() + partition.positions.size() > kBatchOperationsMax) {
      lanes_.push_back(std::move(partition));
      continue;
    }
    Lane& shared = lanes_.back();
    shared.positions.insert(shared.positions.end(), partition.positions.begin(),
                            partition.positions.end());
    shared.bytes += partition.bytes;
  }
}

size_t SplitBatch::LanesAtOnce() const {
  size_t part_bytes_max = kBatchBytesMax;
  for (size_t i = 0; i < operations_.all().size(); ++i) {
    part_bytes_max = std::max(part_bytes_max, BytesAt(i));
  }
  // Half of the bytes stay for the client's other calls. A part counts once for each partition.
  const size_t room = std::min(spec_.inflight_bytes_max / 2 / part_bytes_max,
                               spec_.inflight_max / kBatchOperationsMax);
  return std::clamp<size_t>(std::min(room, lanes_.size()), 1, kLanesAtOnceMax);
}

SplitBatch::Lane* SplitBatch::TakeLane() {
  const size_t number = lanes_taken_++;
  return number < lanes_.size() ? &lanes_[number] : nullptr;
}

void SplitBatch::Work(Lane* lane) {
  while (lane != nullptr) {
    BatchOperations part = NextPart(lane);
    if (part.all().empty()) {
      lane = TakeLane();
      continue;
    }
    // Whichever of this loop and the response gets here second continues, so inline responses do
    // not nest. With StepPump, the user's handler could not wait for another client.
    const auto one_was_here = std::make_shared<std::atomic<bool>>(false);
    spec_.send(std::move(part),
               [self = shared_from_this(), lane, one_was_here](BatchResult result) {
                 self->TakeResults(lane, std::move(result));
                 if (one_was_here->exchange(true)) {
                   self->Work(lane);
                 }
               });
    if (!one_was_here->exchange(true)) {
      return;
    }
  }
  if (--workers_ == 0) {
    Summarise(KindsOf(operations_), &result_);
    handler_(std::move(result_));
  }
}

BatchOperations SplitBatch::NextPart(Lane* lane) {
  BatchOperations part;
  lane->sent.clear();
  for (; lane->next < lane->positions.size(); ++lane->next) {
    const size_t position = lane->positions[lane->next];
    const BatchOperation& operation = operations_.all()[position];
    if (const auto failed = lane->failed.find(operation.key); failed != lane->failed.end()) {
      static_cast<Result&>(result_.operations[position]) =
          NotTriedBehind(result_.operations[failed->second], failed->second);
      continue;
    }
    if (!lane->sent.empty() && (lane->sent.size() == kBatchOperationsMax ||
                                part.bytes() + BytesAt(position) > kBatchBytesMax)) {
      break;
    }
    part.Add(operation);
    lane->sent.push_back(position);
  }
  return part;
}

void SplitBatch::TakeResults(Lane* lane, BatchResult part) {
  for (size_t i = 0; i < lane->sent.size(); ++i) {
    const size_t position = lane->sent[i];
    if (!HadItsTurn(part.operations[i])) {
      lane->failed.try_emplace(operations_.all()[position].key, position);
    }
    result_.operations[position] = std::move(part.operations[i]);
  }
}

}  // namespace quorate::client
