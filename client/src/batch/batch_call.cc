#include "client/src/batch/batch_call.h"

#include <algorithm>

#include "client/src/batch/partition_batch.h"
#include "client/src/calls/call.h"
#include "client/src/calls/write_validation.h"
#include "client/src/convert.h"
#include "client/src/transport/node_error.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

// A check counts as a write: it is evaluated in the log, and its response is deduplicated.
bool Writes(const BatchOperations& operations) {
  return std::any_of(operations.all().begin(), operations.all().end(), [](const auto& operation) {
    return operation.kind != BatchOperation::Kind::kGet;
  });
}

// Whether the operation itself failed, as opposed to being aborted with its atomic batch.
bool IsCulprit(BatchOperation::Kind kind, const BatchOperationResult& result) {
  const kv::v1::Reason reason = ReasonOf(result.status);
  return reason == kv::v1::REASON_CONDITION_FALSE || reason == kv::v1::REASON_NOT_A_NUMBER ||
         reason == kv::v1::REASON_NUMBER_OVERFLOW ||
         (reason == kv::v1::REASON_KEY_NOT_FOUND && kind != BatchOperation::Kind::kGet);
}

BatchResult AtomicResultOf(const OperationResult& ended,
                           const std::vector<BatchOperation::Kind>& kinds,
                           kv::v1::BatchResponse response) {
  const size_t count = kinds.size();
  Result whole;
  whole.status = ended.status;
  whole.outcome = ended.outcome;
  whole.reason = ended.reason;
  whole.attempts = ended.attempts;
  BatchResult result = RefusedBatch(count, whole);
  result.request_id = ended.request_id;
  if (!whole.ok()) {
    return result;
  }
  if (static_cast<size_t>(response.results_size()) != count) {
    whole.status = absl::InternalError("the node returned the wrong number of results");
    whole.outcome = Outcome::kUnknown;
    whole.reason = Reason::kInternal;
    return RefusedBatch(count, whole);
  }
  for (size_t i = 0; i < count; ++i) {
    kv::v1::BatchResult& from = *response.mutable_results(static_cast<int>(i));
    BatchOperationResult& to = result.operations[i];
    to.status = StatusOfAnswer(from);
    if (!to.status.ok()) {
      to.outcome = Outcome::kNotDone;
      to.reason = PublicReason(to.status);
    }
    Fill(std::move(from), &to);
  }
  Summarise(kinds, &result);
  // Report the error of the operation that aborted the batch.
  for (size_t i = 0; i < count; ++i) {
    const BatchOperationResult& each = result.operations[i];
    if (IsCulprit(kinds[i], each)) {
      result.status = each.status;
      result.reason = each.reason;
      break;
    }
  }
  return result;
}

}  // namespace

std::vector<BatchOperation::Kind> KindsOf(const BatchOperations& operations) {
  std::vector<BatchOperation::Kind> kinds;
  kinds.reserve(operations.all().size());
  for (const BatchOperation& operation : operations.all()) {
    kinds.push_back(operation.kind);
  }
  return kinds;
}

void Summarise(const std::vector<BatchOperation::Kind>& kinds, BatchResult* result) {
  const BatchOperationResult* worst = nullptr;
  for (size_t i = 0; i < kinds.size(); ++i) {
    const BatchOperationResult& each = result->operations[i];
    result->attempts = std::max(result->attempts, each.attempts);
    const bool matters = !each.ok() && !(each.absent() && kinds[i] == BatchOperation::Kind::kGet);
    if (matters && (worst == nullptr ||
                    (each.outcome == Outcome::kUnknown && worst->outcome != Outcome::kUnknown))) {
      worst = &each;
    }
  }
  if (worst != nullptr) {
    result->status = worst->status;
    result->outcome = worst->outcome;
    result->reason = worst->reason;
  }
}

bool FitsOneRequest(const BatchOperations& operations) {
  return operations.all().size() <= kBatchOperationsMax && operations.bytes() <= kBatchBytesMax;
}

absl::Status CheckBatch(const BatchOperations& operations, const BatchOptions& options) {
  const size_t count = operations.all().size();
  if (count == 0) {
    return InvalidField("operations", "must not be empty");
  }
  if (options.atomic && count > kBatchOperationsMax) {
    return InvalidField("operations",
                        fmt::format("must be 1 to {}, not {}", kBatchOperationsMax, count));
  }
  if (options.atomic && operations.bytes() > kBatchBytesMax) {
    return InvalidField("operations",
                        fmt::format("have {} bytes of keys and values, at most {} fit",
                                    operations.bytes(), kBatchBytesMax));
  }
  if (options.request_id && !options.atomic) {
    return InvalidField("request_id", "is only for atomic batches");
  }
  for (size_t i = 0; i < count; ++i) {
    const BatchOperation& operation = operations.all()[i];
    const auto field = [i](const char* name) { return fmt::format("operations[{}].{}", i, name); };
    if (operation.key.empty() || operation.key.size() > kKeyBytesMax) {
      return InvalidField(field("key"), fmt::format("must have 1 to {} bytes, has {}", kKeyBytesMax,
                                                    operation.key.size()));
    }
    const size_t value_bytes_max = operation.kind == BatchOperation::Kind::kPut
                                       ? kValueBytesMax
                                       : kBatchBytesMax - operation.key.size();
    if (operation.value.size() > value_bytes_max) {
      return InvalidField(field("value"),
                          fmt::format("has {} bytes; no keyspace takes more than {}",
                                      operation.value.size(), value_bytes_max));
    }
    if (operation.kind == BatchOperation::Kind::kCheck && !options.atomic) {
      return InvalidField(field("kind"), "a check is allowed only in an atomic batch");
    }
    const OperationFields fields{.kind = operation.kind,
                                 .value_bytes = operation.value.size(),
                                 .ttl = operation.ttl,
                                 .position = i};
    RETURN_IF_ERROR(CheckOperationFields(fields, operation.condition));
  }
  return absl::OkStatus();
}

BatchResult RefusedBatch(size_t operations, const Result& why) {
  BatchResult result;
  static_cast<Result&>(result) = why;
  result.operations.resize(operations);
  for (BatchOperationResult& each : result.operations) {
    static_cast<Result&>(each) = why;
  }
  return result;
}

void StartAtomicBatch(std::shared_ptr<CoreParts> parts, const std::string& keyspace,
                      const BatchOperations& operations, const BatchOptions& options,
                      MonotonicTime deadline, Handler<BatchResult> handler) {
  kv::v1::BatchRequest request;
  request.mutable_header()->set_keyspace(keyspace);
  request.set_atomic(true);
  for (const BatchOperation& operation : operations.all()) {
    ToWire(operation, request.add_operations());
  }
  OperationSpec spec;
  spec.bytes = operations.bytes();
  spec.scope = Scope::kPartition;
  spec.keyspace = keyspace;
  spec.routing = operations.all().front().key;
  spec.deadline = deadline;
  spec.write = spec.named = Writes(operations);
  if (spec.write) {
    spec.request_id = options.request_id;
    spec.repeats = options.request_id.has_value();
  }
  StartCall(std::move(parts), std::move(spec), std::move(request),
            [kinds = KindsOf(operations), handler = std::move(handler)](
                const OperationResult& ended, kv::v1::BatchResponse response) mutable {
              handler(AtomicResultOf(ended, kinds, std::move(response)));
            });
}

BatchCall::BatchCall(std::shared_ptr<CoreParts> parts, std::string keyspace,
                     BatchOperations operations, MonotonicTime deadline, QuorumSize quorum,
                     Handler<BatchResult> handler)
    : parts_(std::move(parts)),
      keyspace_(std::move(keyspace)),
      operations_(std::move(operations)),
      deadline_(deadline),
      quorum_(quorum),
      handler_(std::move(handler)) {
  result_.operations.resize(operations_.all().size());
}

void BatchCall::Start() {
  std::map<uint64_t, std::vector<size_t>> positions;
  for (size_t i = 0; i < operations_.all().size(); ++i) {
    Route route;
    // The share reports an unknown keyspace.
    (void)parts_->router->FindKey(keyspace_, operation(i).key, &route);
    positions[route.group].push_back(i);
  }
  OperationSpec spec;
  spec.scope = Scope::kPartition;
  spec.keyspace = keyspace_;
  spec.deadline = deadline_;
  spec.bytes_together = operations_.bytes();
  if (Writes(operations_)) {
    spec.names = operations_.all().size();
    // One for all shares, so that what they have for the same node can go as one request.
    spec.request_id = parts_->ids->Next(parts_->clock->Now(), spec.names);
  }
  std::vector<std::shared_ptr<PartitionBatch>> shares;
  for (const auto& [group, of_group] : positions) {
    OperationSpec of_share = spec;
    of_share.routing = operation(of_group.front()).key;
    for (size_t position : of_group) {
      of_share.bytes += operation(position).bytes();
    }
    of_share.write = of_share.named = std::any_of(
        of_group.begin(), of_group.end(),
        [this](size_t position) { return operation(position).kind != BatchOperation::Kind::kGet; });
    shares.push_back(std::make_shared<PartitionBatch>(parts_, std::move(of_share),
                                                      shared_from_this(), of_group));
  }
  {
    MutexLock lock(&mutex_);
    // Before any starts: the first may end before the second has begun.
    shares_left_ = shares.size();
  }
  OpenScope();
  for (const auto& share : shares) {
    share->Start();
  }
  CloseScope();
}

void BatchCall::OpenScope() {
  MutexLock lock(&mutex_);
  ++scopes_;
}

void BatchCall::Enqueue(Part part) {
  // Where no other scope is open, the end of this one sends the part at once.
  OpenScope();
  {
    MutexLock lock(&mutex_);
    gathered_.push_back(std::move(part));
  }
  CloseScope();
}

void BatchCall::CloseScope() {
  std::vector<Part> gathered;
  {
    MutexLock lock(&mutex_);
    if (--scopes_ > 0) {
      return;
    }
    gathered.swap(gathered_);
  }
  std::map<std::pair<std::string, uint64_t>, std::vector<Part>> requests;
  for (Part& part : gathered) {
    const uint64_t name = part.attempt.request_id ? part.attempt.request_id->sequence : 0;
    requests[{part.target.address, name}].push_back(std::move(part));
  }
  for (auto& [to, parts] : requests) {
    Send(std::move(parts));
  }
}

void BatchCall::Send(std::vector<Part> parts) {
  kv::v1::BatchRequest request;
  auto* const header = request.mutable_header();
  header->set_keyspace(keyspace_);
  header->set_quorum(static_cast<kv::v1::QuorumSize>(quorum_));
  AttemptHeader common = parts.front().attempt;
  MonotonicTime deadline = parts.front().deadline;
  for (Part& part : parts) {
    part.operations = part.share->left();
    // Newer than all that the router knew; a partition that has moved since is newer still.
    common.placement_epoch = std::max(common.placement_epoch, part.attempt.placement_epoch);
    // Some may have been cut off before, and have less time than others.
    common.timeout_ms = std::max(common.timeout_ms, part.attempt.timeout_ms);
    deadline = std::max(deadline, part.deadline);
    part.share->AddTo(part.attempt, &request);
  }
  header->set_placement_epoch(common.placement_epoch);
  header->set_policy_epoch(common.policy_epoch);
  header->set_cluster(common.cluster);
  header->set_timeout_ms(common.timeout_ms);
  if (common.request_id) {
    ToWire(*common.request_id, header->mutable_request_id());
  }
  const std::string address = parts.front().target.address;
  parts_->transport->Call(address, request, deadline,
                          [self = shared_from_this(),
                           parts = std::move(parts)](absl::StatusOr<kv::v1::BatchResponse> answer) {
                            self->OnAnswer(parts, std::move(answer));
                          });
}

void BatchCall::OnAnswer(const std::vector<Part>& parts,
                         absl::StatusOr<kv::v1::BatchResponse> answer) {
  size_t expected = 0;
  for (const Part& part : parts) {
    expected += part.operations;
  }
  if (answer.ok() && static_cast<size_t>(answer->results_size()) != expected) {
    answer = absl::InternalError("the node returned the wrong number of results");
  }
  OpenScope();
  if (answer.ok()) {
    parts_->ids->NoteClusterTime(answer->header().cluster_time_us(), parts_->clock->Now());
  }
  int next = 0;
  for (const Part& part : parts) {
    if (!part.share->Claim(part.attempt, answer.status())) {
      next += static_cast<int>(part.operations);  // it was cut off meanwhile
    } else if (answer.ok()) {
      part.share->OnResults(part.target, answer->mutable_results(), &next);
    } else {
      part.share->OnFailed(part.target, answer.status());
    }
  }
  CloseScope();
}

void BatchCall::OnShareEnd() {
  {
    MutexLock lock(&mutex_);
    if (--shares_left_ > 0) {
      return;
    }
  }
  Summarise(KindsOf(operations_), &result_);
  handler_(std::move(result_));
}

}  // namespace quorate::client
