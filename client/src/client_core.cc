#include "client/src/client_core.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "client/src/batch/batch_call.h"
#include "client/src/batch/split_batch.h"
#include "client/src/calls/call.h"
#include "client/src/calls/direct_call.h"
#include "client/src/calls/operation.h"
#include "client/src/calls/scan_call.h"
#include "client/src/calls/write_validation.h"
#include "client/src/convert.h"
#include "common/random.h"
#include "common/routing_key.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

constexpr Duration kTimeoutMax = std::chrono::hours(24);
// A failed forwarded get costs a second, so calls with less time than this do not try it.
constexpr Duration kUnroutedTimeoutMin = std::chrono::seconds(3);

std::array<uint8_t, 16> ClientIdFrom(uint64_t seed) {
  SeededRandom random(MixSeed(seed, 0x636c69656e74));
  std::array<uint8_t, 16> id{};
  for (size_t i = 0; i < id.size(); i += 8) {
    uint64_t word = random.Next();
    for (size_t j = 0; j < 8; ++j) {
      id[i + j] = static_cast<uint8_t>(word);
      word >>= 8;
    }
  }
  return id;
}

std::shared_ptr<CoreParts> MakeParts(const ClientCoreOptions& options) {
  auto parts = std::make_shared<CoreParts>(options.seed);
  parts->transport = options.transport;
  parts->clock = options.clock;
  parts->executor = options.executor;
  parts->inflight_max = options.inflight_max;
  parts->inflight_bytes_max = options.inflight_bytes_max;
  parts->short_lived = options.short_lived && options.region.empty();  // a forwarder may be far
  parts->on_retry = options.on_retry;
  parts->router = std::make_shared<Router>(options.endpoints, options.region);
  parts->transport->TieAdminCalls([router = parts->router] { return router->cluster(); });
  parts->ids = std::make_shared<RequestIds>(options.client_id.value_or(ClientIdFrom(options.seed)));
  parts->refresher = std::make_shared<Refresher>(parts->transport, parts->clock, parts->executor,
                                                 parts->router, parts->ids, parts->Turn() >> 1);
  parts->stale_read_detector = std::make_shared<StaleReadDetector>(
      parts->transport, parts->clock, parts->router, options.on_breach);
  parts->wait_list = std::make_shared<WaitList>(parts->executor);
  parts->attempt_timeouts = std::make_shared<AttemptTimeouts>(parts->transport, parts->clock,
                                                              parts->executor, parts->router);
  return parts;
}

absl::Status CheckKey(std::string_view key) {
  if (key.empty() || key.size() > kKeyBytesMax) {
    return InvalidField("key",
                        fmt::format("must have 1 to {} bytes, has {}", kKeyBytesMax, key.size()));
  }
  return absl::OkStatus();
}

absl::Status CheckWrite(BatchOperation::Kind kind, std::string_view key, size_t value_bytes,
                        const WriteOptions& options) {
  RETURN_IF_ERROR(CheckKey(key));
  return CheckOperationFields({.kind = kind, .value_bytes = value_bytes, .ttl = options.ttl},
                              options.condition);
}

absl::Status SetReadMode(const ReadOptions& options, kv::v1::RequestHeader* header,
                         OperationSpec* spec) {
  spec->read = options.read;
  if (options.session) {
    spec->session = options.session->tokens();
    if (options.read == ReadMode::kDefault) {
      spec->read = ReadMode::kSession;
    }
  }
  if (options.staleness_bound.count() != 0) {
    if (options.read != ReadMode::kBounded) {
      return InvalidField("staleness_bound", "is for ReadMode::kBounded");
    }
    if (options.staleness_bound < std::chrono::milliseconds(1) ||
        options.staleness_bound > std::chrono::hours(1)) {
      return InvalidField("staleness_bound", "must be 1 ms to 1 h");
    }
    header->set_staleness_bound_ms(static_cast<uint32_t>(options.staleness_bound.count()));
  }
  header->set_read_mode(static_cast<kv::v1::ReadMode>(*spec->read));
  header->set_quorum(static_cast<kv::v1::QuorumSize>(options.quorum));
  return absl::OkStatus();
}

// A node takes either a prefix or bounds, so both are sent as their intersection.
void SetBounds(const ScanRange& range, kv::v1::ScanRequest* request) {
  if (range.prefix.empty() || (range.begin.empty() && range.end.empty())) {
    request->set_prefix(range.prefix);
    request->set_begin(range.begin);
    request->set_end(range.end);
    return;
  }
  std::string end = PrefixEnd(range.prefix);
  if (!range.end.empty() && (end.empty() || range.end < end)) {
    end = range.end;
  }
  request->set_begin(std::max(range.prefix, range.begin));
  request->set_end(end.empty() ? end : std::max(end, request->begin()));
}

OperationSpec WriteSpec(const std::string& keyspace, std::string_view key, MonotonicTime deadline,
                        const WriteOptions& options) {
  OperationSpec spec;
  spec.scope = Scope::kPartition;
  spec.keyspace = keyspace;
  spec.routing = key;
  spec.deadline = deadline;
  spec.bytes = key.size() + ConditionBytes(options.condition);
  spec.write = true;
  spec.named = true;
  spec.request_id = options.request_id;
  spec.repeats = options.request_id.has_value();
  if (options.session) {
    spec.session = options.session->tokens();
  }
  return spec;
}

template <class R = WriteResult, class Response>
R WriteResultOf(const OperationResult& ended, const Response& response) {
  auto result = ResultOf<R>(ended);
  result.request_id = ended.request_id;
  result.current_version = ended.current_version;
  result.current_value = ended.current_value;
  if (ended.outcome == Outcome::kDone) {
    result.version = VersionOf(response.header().version()).value_or(Version{});
    result.receipt = ReceiptOf(response.header().receipt());
  }
  return result;
}

// What puts, deletes and touches have in common.
template <class Request>
Request WriteRequestOf(const OperationSpec& spec, const WriteOptions& options) {
  Request request;
  request.mutable_header()->set_keyspace(spec.keyspace);
  request.mutable_header()->set_quorum(static_cast<kv::v1::QuorumSize>(options.quorum));
  request.set_key(spec.routing);
  SetCondition(options.condition, &request);
  return request;
}

void StartPut(std::shared_ptr<CoreParts> parts, OperationSpec spec, std::string_view value,
              const WriteOptions& options, Handler<WriteResult> handler) {
  auto request = WriteRequestOf<kv::v1::PutRequest>(spec, options);
  request.set_value(std::string(value));
  request.set_context(options.context);
  SetTtl(options.ttl, &request);
  spec.bytes += value.size();
  StartCall(std::move(parts), std::move(spec), std::move(request),
            [handler = std::move(handler)](const OperationResult& ended,
                                           const kv::v1::PutResponse& response) mutable {
              handler(WriteResultOf(ended, response));
            });
}

void StartDelete(std::shared_ptr<CoreParts> parts, OperationSpec spec, const WriteOptions& options,
                 Handler<WriteResult> handler) {
  auto request = WriteRequestOf<kv::v1::DeleteRequest>(spec, options);
  spec.urgent = request.has_condition();
  request.set_context(options.context);
  StartCall(std::move(parts), std::move(spec), std::move(request),
            [handler = std::move(handler)](const OperationResult& ended,
                                           const kv::v1::DeleteResponse& response) mutable {
              auto result = WriteResultOf(ended, response);
              result.existed = response.existed();
              handler(std::move(result));
            });
}

void StartTouch(std::shared_ptr<CoreParts> parts, OperationSpec spec, const WriteOptions& options,
                Handler<WriteResult> handler) {
  auto request = WriteRequestOf<kv::v1::TouchRequest>(spec, options);
  spec.urgent = request.has_condition();
  SetTtl(options.ttl, &request);
  StartCall(std::move(parts), std::move(spec), std::move(request),
            [handler = std::move(handler)](const OperationResult& ended,
                                           const kv::v1::TouchResponse& response) mutable {
              handler(WriteResultOf(ended, response));
            });
}

BatchResult BatchOfOne(const WriteResult& written) {
  BatchResult result = RefusedBatch(1, written);
  BatchOperationResult& only = result.operations.front();
  only.version = written.version;
  only.existed = written.existed;
  only.receipt = written.receipt;
  only.request_id = written.request_id;
  only.current_version = written.current_version;
  only.current_value = written.current_value;
  return result;
}

// What fits into one request, or a single write that does not, by its value or its condition's.
void StartBatchPart(std::shared_ptr<CoreParts> parts, const std::string& keyspace,
                    BatchOperations operations, MonotonicTime deadline, QuorumSize quorum,
                    Handler<BatchResult> handler) {
  if (FitsOneRequest(operations)) {
    std::make_shared<BatchCall>(std::move(parts), keyspace, std::move(operations), deadline, quorum,
                                std::move(handler))
        ->Start();
    return;
  }
  const BatchOperation& write = operations.all().front();
  const WriteOptions options{
      .condition = write.condition, .quorum = quorum, .context = write.context, .ttl = write.ttl};
  OperationSpec spec = WriteSpec(keyspace, write.key, deadline, options);
  Handler<WriteResult> done = [handler = std::move(handler)](const WriteResult& written) mutable {
    handler(BatchOfOne(written));
  };
  if (write.kind == BatchOperation::Kind::kPut) {
    StartPut(std::move(parts), std::move(spec), write.value, options, std::move(done));
  } else if (write.kind == BatchOperation::Kind::kTouch) {
    StartTouch(std::move(parts), std::move(spec), options, std::move(done));
  } else {  // CheckBatch lets no other kind be so large
    StartDelete(std::move(parts), std::move(spec), options, std::move(done));
  }
}

void StartLargeBatch(const std::shared_ptr<CoreParts>& parts, const std::string& keyspace,
                     BatchOperations operations, MonotonicTime deadline, QuorumSize quorum,
                     Handler<BatchResult> handler) {
  SplitBatch::Spec spec;
  spec.inflight_max = parts->inflight_max;
  spec.inflight_bytes_max = parts->inflight_bytes_max;
  spec.group_of = [parts, keyspace](std::string_view key) {
    Route route;
    (void)parts->router->FindKey(keyspace, key, &route);  // the parts report an unknown keyspace
    return route.group;
  };
  spec.send = [parts, keyspace, deadline, quorum](BatchOperations part, Handler<BatchResult> done) {
    if (parts->clock->Now() < deadline) {
      StartBatchPart(parts, keyspace, std::move(part), deadline, quorum, std::move(done));
      return;
    }
    done(RefusedBatch(
        part.all().size(),
        Refused<Result>(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                                  "the deadline passed before this part of the batch was sent"))));
  };
  std::make_shared<SplitBatch>(std::move(spec), std::move(operations), std::move(handler))->Start();
}

}  // namespace

ClientCore::ClientCore(const ClientCoreOptions& options)
    : parts_(MakeParts(options)),
      transport_loop_(options.transport_loop),
      default_timeout_(options.default_timeout) {}

bool ClientCore::IsOwnThread() const {
  return parts_->executor->IsCurrent() ||
         (transport_loop_ != nullptr && transport_loop_->IsCurrent());
}

bool ClientCore::IsClosingThread() const {
  return closing_thread_.load() == std::this_thread::get_id();
}

MonotonicTime ClientCore::Now() const { return parts_->clock->Now(); }

uint64_t ClientCore::breaches() const { return parts_->stale_read_detector->breaches(); }

void ClientCore::Close() {
  closing_thread_.store(std::this_thread::get_id());
  // Set this first, so that operations woken below end instead of sending.
  parts_->closed.store(true, std::memory_order_release);
  parts_->refresher->Close();
  parts_->wait_list->Close();
}

MonotonicTime ClientCore::DeadlineAfter(std::chrono::nanoseconds timeout) const {
  const Duration meant = timeout == kDefaultTimeout ? default_timeout_ : timeout;
  return parts_->clock->Now() + std::clamp<Duration>(meant, Duration::zero(), kTimeoutMax);
}

void ClientCore::Get(const std::string& keyspace, std::string_view key, const ReadOptions& options,
                     Handler<GetResult> handler) {
  if (auto status = CheckKey(key); !status.ok()) {
    handler(Refused<GetResult>(status));
    return;
  }
  kv::v1::GetRequest request;
  request.set_key(std::string(key));
  OperationSpec spec;
  spec.scope = Scope::kPartition;
  spec.keyspace = keyspace;
  spec.routing = key;
  spec.deadline = DeadlineAfter(options.timeout);
  if (auto status = SetReadMode(options, request.mutable_header(), &spec); !status.ok()) {
    handler(Refused<GetResult>(status));
    return;
  }
  // A read that allows stale data should go to the nearest replica.
  spec.unrouted = parts_->short_lived && IsKeyspaceName(keyspace) &&
                  (spec.read == ReadMode::kDefault || spec.read == ReadMode::kLinearizable) &&
                  spec.deadline - parts_->clock->Now() >= kUnroutedTimeoutMin;
  request.mutable_header()->set_keyspace(keyspace);
  StartCall(parts_, std::move(spec), std::move(request),
            [handler = std::move(handler)](const OperationResult& ended,
                                           kv::v1::GetResponse response) mutable {
              auto result = ResultOf<GetResult>(ended);
              if (result.ok()) {
                result.value = std::move(*response.mutable_value());
                result.siblings.assign(
                    std::make_move_iterator(response.mutable_siblings()->begin()),
                    std::make_move_iterator(response.mutable_siblings()->end()));
                result.context = std::move(*response.mutable_context());
                result.version = VersionOf(response.header().version()).value_or(Version{});
                result.receipt = ReceiptOf(response.header().receipt());
                result.ttl = TtlOf(response.ttl_ms());
              }
              handler(std::move(result));
            });
}

void ClientCore::Put(const std::string& keyspace, std::string_view key, std::string_view value,
                     const WriteOptions& options, Handler<WriteResult> handler) {
  if (auto status = CheckWrite(BatchOperation::Kind::kPut, key, value.size(), options);
      !status.ok()) {
    handler(Refused<WriteResult>(status));
    return;
  }
  StartPut(parts_, WriteSpec(keyspace, key, DeadlineAfter(options.timeout), options), value,
           options, std::move(handler));
}

void ClientCore::Delete(const std::string& keyspace, std::string_view key,
                        const WriteOptions& options, Handler<WriteResult> handler) {
  if (auto status = CheckWrite(BatchOperation::Kind::kDelete, key, 0, options); !status.ok()) {
    handler(Refused<WriteResult>(status));
    return;
  }
  StartDelete(parts_, WriteSpec(keyspace, key, DeadlineAfter(options.timeout), options), options,
              std::move(handler));
}

void ClientCore::Touch(const std::string& keyspace, std::string_view key,
                       const WriteOptions& options, Handler<WriteResult> handler) {
  if (auto status = CheckWrite(BatchOperation::Kind::kTouch, key, 0, options); !status.ok()) {
    handler(Refused<WriteResult>(status));
    return;
  }
  StartTouch(parts_, WriteSpec(keyspace, key, DeadlineAfter(options.timeout), options), options,
             std::move(handler));
}

void ClientCore::Increment(const std::string& keyspace, std::string_view key, int64_t delta,
                           const IncrementOptions& options, Handler<IncrementResult> handler) {
  const WriteOptions write{.timeout = options.timeout,
                           .request_id = options.request_id,
                           .session = options.session,
                           .ttl = options.ttl};
  if (auto status = CheckWrite(BatchOperation::Kind::kIncrement, key, 0, write); !status.ok()) {
    handler(Refused<IncrementResult>(status));
    return;
  }
  kv::v1::IncrementRequest request;
  request.mutable_header()->set_keyspace(keyspace);
  request.set_key(std::string(key));
  request.set_delta(delta);
  SetTtl(options.ttl, &request);
  StartCall(parts_, WriteSpec(keyspace, key, DeadlineAfter(options.timeout), write),
            std::move(request),
            [handler = std::move(handler)](const OperationResult& ended,
                                           const kv::v1::IncrementResponse& response) mutable {
              auto result = WriteResultOf<IncrementResult>(ended, response);
              result.value = response.value();
              handler(std::move(result));
            });
}

void ClientCore::Scan(const std::string& keyspace, const ScanRange& range,
                      const ScanOptions& options, Handler<ScanPage> handler) {
  kv::v1::ScanRequest request;
  request.mutable_header()->set_keyspace(keyspace);
  SetBounds(range, &request);
  request.set_routing_key(range.routing_key);
  request.set_limit(options.limit);
  request.set_page_bytes(options.page_bytes);
  request.set_keys_only(options.keys_only);
  request.set_reverse(options.reverse);
  request.set_page_token(options.page_token);
  request.set_single_page(true);
  OperationSpec spec;
  spec.scope = range.routing_key.empty() ? Scope::kKeyspace : Scope::kPartition;
  spec.keyspace = keyspace;
  spec.routing = range.routing_key;
  spec.deadline = DeadlineAfter(options.timeout);
  const ReadOptions read{
      .read = options.read, .staleness_bound = options.staleness_bound, .quorum = options.quorum};
  if (auto status = SetReadMode(read, request.mutable_header(), &spec); !status.ok()) {
    handler(Refused<ScanPage>(status));
    return;
  }
  StartScan(parts_, std::move(spec), std::move(request), std::move(handler));
}

namespace {

// Looks a keyspace up by being routed to it, and sends nothing.
class FindOperation final : public Operation {
 public:
  FindOperation(std::shared_ptr<CoreParts> parts, OperationSpec spec, Handler<Result> handler)
      : Operation(std::move(parts), std::move(spec)), handler_(std::move(handler)) {}

 private:
  void Send(const Target& /*target*/, const AttemptHeader& attempt,
            MonotonicTime /*deadline*/) override {
    if (ClaimAnswer(attempt.mark, absl::OkStatus(), /*late_counts=*/false)) {
      OnAttemptEnd({}, absl::OkStatus());  // a silent node must not pass for having answered
    }
  }
  void Finish(OperationResult ended) override { handler_(ResultOf<Result>(ended)); }

  Handler<Result> handler_;
};

}  // namespace

void StartLookup(std::shared_ptr<CoreParts> parts, OperationSpec spec, Handler<Result> handler) {
  std::make_shared<FindOperation>(std::move(parts), std::move(spec), std::move(handler))->Start();
}

void ClientCore::FindKeyspace(const std::string& keyspace, const ReadOptions& options,
                              Handler<Result> handler) {
  OperationSpec spec;
  spec.scope = Scope::kKeyspace;
  spec.keyspace = keyspace;
  spec.deadline = DeadlineAfter(options.timeout);
  StartLookup(parts_, std::move(spec), std::move(handler));
}

void ClientCore::Batch(const std::string& keyspace, const BatchOperations& operations,
                       const BatchOptions& options, Handler<BatchResult> handler) {
  const size_t count = operations.all().size();
  if (auto status = CheckBatch(operations, options); !status.ok()) {
    handler(RefusedBatch(count, Refused<Result>(status)));
    return;
  }
  const MonotonicTime deadline = DeadlineAfter(options.timeout);
  if (options.atomic) {
    StartAtomicBatch(parts_, keyspace, operations, options, deadline, std::move(handler));
    return;
  }
  // Splitting needs the keyspace's partitions.
  FindKeyspace(
      keyspace, {.timeout = options.timeout},
      [parts = parts_, keyspace, operations = operations, deadline, quorum = options.quorum,
       handler = std::move(handler)](const Result& found) mutable {
        if (!found.ok()) {
          handler(RefusedBatch(operations.all().size(), found));
          return;
        }
        if (FitsOneRequest(operations)) {
          StartBatchPart(parts, keyspace, std::move(operations), deadline, quorum,
                         std::move(handler));
        } else {
          StartLargeBatch(parts, keyspace, std::move(operations), deadline, quorum,
                          std::move(handler));
        }
      });
}

}  // namespace quorate::client
