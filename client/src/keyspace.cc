#include "quorate/keyspace.h"

#include <utility>

#include "client/src/batch/batch_call.h"
#include "client/src/client_core.h"
#include "client/src/wait.h"

namespace quorate::client {

Keyspace::Keyspace(std::shared_ptr<ClientCore> core, std::string name)
    : core_(std::move(core)), name_(std::move(name)) {}

GetResult Keyspace::Get(std::string_view key, const ReadOptions& options) const {
  return Wait<GetResult>(*core_, [&](auto handler) { GetAsync(key, options, std::move(handler)); });
}

void Keyspace::GetAsync(std::string_view key, const ReadOptions& options,
                        Handler<GetResult> handler) const {
  core_->Get(name_, key, options, std::move(handler));
}

WriteResult Keyspace::Put(std::string_view key, std::string_view value,
                          const WriteOptions& options) const {
  return Wait<WriteResult>(
      *core_, [&](auto handler) { PutAsync(key, value, options, std::move(handler)); });
}

void Keyspace::PutAsync(std::string_view key, std::string_view value, const WriteOptions& options,
                        Handler<WriteResult> handler) const {
  core_->Put(name_, key, value, options, std::move(handler));
}

WriteResult Keyspace::Delete(std::string_view key, const WriteOptions& options) const {
  return Wait<WriteResult>(*core_,
                           [&](auto handler) { DeleteAsync(key, options, std::move(handler)); });
}

IncrementResult Keyspace::Increment(std::string_view key, int64_t delta,
                                    const IncrementOptions& options) const {
  return Wait<IncrementResult>(
      *core_, [&](auto handler) { IncrementAsync(key, delta, options, std::move(handler)); });
}

void Keyspace::IncrementAsync(std::string_view key, int64_t delta, const IncrementOptions& options,
                              Handler<IncrementResult> handler) const {
  core_->Increment(name_, key, delta, options, std::move(handler));
}

void Keyspace::DeleteAsync(std::string_view key, const WriteOptions& options,
                           Handler<WriteResult> handler) const {
  core_->Delete(name_, key, options, std::move(handler));
}

WriteResult Keyspace::Touch(std::string_view key, const WriteOptions& options) const {
  return Wait<WriteResult>(*core_,
                           [&](auto handler) { TouchAsync(key, options, std::move(handler)); });
}

void Keyspace::TouchAsync(std::string_view key, const WriteOptions& options,
                          Handler<WriteResult> handler) const {
  core_->Touch(name_, key, options, std::move(handler));
}

BatchResult Keyspace::Batch(const BatchOperations& operations, const BatchOptions& options) const {
  auto result = Wait<BatchResult>(
      *core_, [&](auto handler) { BatchAsync(operations, options, std::move(handler)); });
  if (result.operations.size() != operations.all().size()) {  // it could not be waited for
    return RefusedBatch(operations.all().size(), result);
  }
  return result;
}

void Keyspace::BatchAsync(const BatchOperations& operations, const BatchOptions& options,
                          Handler<BatchResult> handler) const {
  core_->Batch(name_, operations, options, std::move(handler));
}

ScanPage Keyspace::Scan(const ScanRange& range, const ScanOptions& options) const {
  return Wait<ScanPage>(*core_,
                        [&](auto handler) { ScanAsync(range, options, std::move(handler)); });
}

void Keyspace::ScanAsync(const ScanRange& range, const ScanOptions& options,
                         Handler<ScanPage> handler) const {
  core_->Scan(name_, range, options, std::move(handler));
}

ScannedEntries Keyspace::ScanAll(const ScanRange& range, const ScanOptions& options) const {
  return {[keyspace = *this, range, of_page = options](const std::string& page_token) mutable {
            of_page.page_token = page_token;
            return keyspace.Scan(range, of_page);
          },
          options.page_token};
}

CallFuture<GetResult> Keyspace::GetFuture(std::string_view key, const ReadOptions& options) const {
  CallFuture<GetResult> future(core_, Outcome::kNotDone);
  core_->Get(name_, key, options, future.handler());
  return future;
}

CallFuture<WriteResult> Keyspace::PutFuture(std::string_view key, std::string_view value,
                                            const WriteOptions& options) const {
  CallFuture<WriteResult> future(core_, Outcome::kUnknown);
  core_->Put(name_, key, value, options, future.handler());
  return future;
}

CallFuture<WriteResult> Keyspace::DeleteFuture(std::string_view key,
                                               const WriteOptions& options) const {
  CallFuture<WriteResult> future(core_, Outcome::kUnknown);
  core_->Delete(name_, key, options, future.handler());
  return future;
}

CallFuture<IncrementResult> Keyspace::IncrementFuture(std::string_view key, int64_t delta,
                                                      const IncrementOptions& options) const {
  CallFuture<IncrementResult> future(core_, Outcome::kUnknown);
  core_->Increment(name_, key, delta, options, future.handler());
  return future;
}

CallFuture<WriteResult> Keyspace::TouchFuture(std::string_view key,
                                              const WriteOptions& options) const {
  CallFuture<WriteResult> future(core_, Outcome::kUnknown);
  core_->Touch(name_, key, options, future.handler());
  return future;
}

CallFuture<BatchResult> Keyspace::BatchFuture(const BatchOperations& operations,
                                              const BatchOptions& options) const {
  CallFuture<BatchResult> future(core_, Outcome::kUnknown, operations.all().size());
  BatchAsync(operations, options, future.handler());
  return future;
}

CallFuture<ScanPage> Keyspace::ScanFuture(const ScanRange& range,
                                          const ScanOptions& options) const {
  CallFuture<ScanPage> future(core_, Outcome::kNotDone);
  ScanAsync(range, options, future.handler());
  return future;
}

}  // namespace quorate::client
