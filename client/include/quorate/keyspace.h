#ifndef QUORATE_KEYSPACE_H_
#define QUORATE_KEYSPACE_H_

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "quorate/batch.h"
#include "quorate/call_future.h"
#include "quorate/options.h"
#include "quorate/result.h"
#include "quorate/scanned_entries.h"
#include "quorate/watch.h"

namespace quorate::client {

class ClientCore;

// Reads, writes, scans and watches one keyspace. It is created by Client, cheap to copy and
// thread-safe. If it outlives its Client, every call fails with kCancelled.
//
// Every call ends within its timeout. Until then the library retries with backoff and jitter, at
// the partition's leader once that is known. Reads are always retried. Writes are retried only
// after a definite refusal or under the same request id, so each is applied at most once.
//
// Most calls have three forms. Get blocks, and is refused inside a handler. GetAsync (see Handler)
// and GetFuture (see CallFuture) return immediately. All copy their keys and values before they
// return. Keys outside 1..kKeyBytesMax and values above kValueBytesMax fail with kInvalidArgument
// before anything is sent.
class Keyspace {
 public:
  Keyspace(std::shared_ptr<ClientCore> core, std::string name);

  [[nodiscard]] const std::string& name() const { return name_; }

  // Returns the value and its version, or kNotDone with kKeyNotFound if the key is absent.
  [[nodiscard]] GetResult Get(std::string_view key, const ReadOptions& options = {}) const;
  void GetAsync(std::string_view key, const ReadOptions& options, Handler<GetResult> handler) const;
  [[nodiscard]] CallFuture<GetResult> GetFuture(std::string_view key,
                                                const ReadOptions& options = {}) const;

  // Writes the value. kConditionFalse is definite: this write did not and will not happen.
  [[nodiscard]] WriteResult Put(std::string_view key, std::string_view value,
                                const WriteOptions& options = {}) const;
  void PutAsync(std::string_view key, std::string_view value, const WriteOptions& options,
                Handler<WriteResult> handler) const;
  [[nodiscard]] CallFuture<WriteResult> PutFuture(std::string_view key, std::string_view value,
                                                  const WriteOptions& options = {}) const;

  // Removes the key. Removing an absent key succeeds, with existed = false.
  [[nodiscard]] WriteResult Delete(std::string_view key, const WriteOptions& options = {}) const;
  void DeleteAsync(std::string_view key, const WriteOptions& options,
                   Handler<WriteResult> handler) const;
  [[nodiscard]] CallFuture<WriteResult> DeleteFuture(std::string_view key,
                                                     const WriteOptions& options = {}) const;

  // Adds `delta` to the key's number, which is stored as decimal text that Get and Put can use. An
  // absent key counts as 0. Other text fails with kNotANumber, and a sum outside int64_t with
  // kNumberOverflow; neither changes anything. Retries add only once.
  [[nodiscard]] IncrementResult Increment(std::string_view key, int64_t delta = 1,
                                          const IncrementOptions& options = {}) const;
  void IncrementAsync(std::string_view key, int64_t delta, const IncrementOptions& options,
                      Handler<IncrementResult> handler) const;
  [[nodiscard]] CallFuture<IncrementResult> IncrementFuture(
      std::string_view key, int64_t delta = 1, const IncrementOptions& options = {}) const;

  // Makes the key expire options.ttl from now, sooner or later than before, and keeps its value and
  // version. kNeverExpires removes the expiry. An unset ttl means the keyspace's (kInvalidArgument
  // if it has none). An absent key is kNotDone with kKeyNotFound, or with kConditionFalse if there
  // is a condition; if_absent is refused. Needs a raft keyspace.
  [[nodiscard]] WriteResult Touch(std::string_view key, const WriteOptions& options) const;
  void TouchAsync(std::string_view key, const WriteOptions& options,
                  Handler<WriteResult> handler) const;
  [[nodiscard]] CallFuture<WriteResult> TouchFuture(std::string_view key,
                                                    const WriteOptions& options) const;

  // Runs many operations, with one request per leader node and one log entry per partition written.
  // Unless BatchOptions::atomic is set, each operation has its own outcome and retries. Operations
  // on one key apply in order, so a get sees the writes before it. `operations` is copied.
  //
  // A non-atomic batch that exceeds one request is sent in parts, which share the timeout. If an
  // operation fails, those on its key in later parts are skipped as kNotDone, unless the cause was
  // the key's contents (absent, a false condition, not a number).
  [[nodiscard]] BatchResult Batch(const BatchOperations& operations,
                                  const BatchOptions& options = {}) const;
  void BatchAsync(const BatchOperations& operations, const BatchOptions& options,
                  Handler<BatchResult> handler) const;
  [[nodiscard]] CallFuture<BatchResult> BatchFuture(const BatchOperations& operations,
                                                    const BatchOptions& options = {}) const;

  // These three are a Batch with one operation for each key, in order. Empty input succeeds.
  [[nodiscard]] BatchResult GetMany(const std::vector<std::string>& keys,
                                    const BatchOptions& options = {}) const;
  [[nodiscard]] DeleteManyResult DeleteMany(const std::vector<std::string>& keys,
                                            const BatchOptions& options = {}) const;
  // `pairs` is a map, or another range of keys with values. `ttl` is as WriteOptions::ttl.
  template <class Pairs = std::vector<std::pair<std::string, std::string>>>
  [[nodiscard]] BatchResult PutMany(const Pairs& pairs,
                                    std::optional<std::chrono::milliseconds> ttl = std::nullopt,
                                    const BatchOptions& options = {}) const {
    BatchOperations operations;
    for (const auto& [key, value] : pairs) {
      operations.Add({.kind = BatchOperation::Kind::kPut,
                      .key = std::string(key),
                      .value = std::string(value),
                      .ttl = ttl});
    }
    return operations.all().empty() ? BatchResult() : Batch(operations, options);
  }

  // Deletes the keys with this prefix, which must not be empty, a page at a time. `timeout` is for
  // each request. It is not atomic, and keys written meanwhile may stay. A failure is kUnknown once
  // a key may have been deleted; calling again is safe. It ignores the keyspace's read mode, and in
  // a quorum keyspace it reads enough owners to overlap write_quorum. A sloppy one needs all nodes,
  // and waits for their hints.
  [[nodiscard]] DeletePrefixResult DeletePrefix(
      std::string_view prefix, std::chrono::nanoseconds timeout = kDefaultTimeout) const;

  // Reads one page, in key order. Each partition is read linearizably, but several partitions do
  // not form one snapshot. An empty page may still have a next_page_token.
  [[nodiscard]] ScanPage Scan(const ScanRange& range, const ScanOptions& options = {}) const;
  void ScanAsync(const ScanRange& range, const ScanOptions& options,
                 Handler<ScanPage> handler) const;
  [[nodiscard]] CallFuture<ScanPage> ScanFuture(const ScanRange& range,
                                                const ScanOptions& options = {}) const;
  // Fetches pages as the caller iterates. `options`, including timeout and limit, apply per page.
  [[nodiscard]] ScannedEntries ScanAll(const ScanRange& range = {},
                                       const ScanOptions& options = {}) const;
  // For paged endpoints: reads on, within one timeout, until it has options.limit entries (0 means
  // 100) or the range ends. An empty cursor starts, and a bad one is kInvalidArgument.
  [[nodiscard]] CursorPage Page(const ScanRange& range, std::string_view cursor = {},
                                const ScanOptions& options = {}) const;

  // Streams the current state of these keys, then each committed change once, in its partition's
  // order. Any gap is reported. A watch has no timeout and does not count as in flight. It needs a
  // raft keyspace.
  [[nodiscard]] client::Watch Watch(const WatchRange& range,
                                    const WatchOptions& options = {}) const;
  [[nodiscard]] Subscription WatchAsync(const WatchRange& range, const WatchOptions& options,
                                        absl::AnyInvocable<void(WatchUpdate)> callback) const;

 private:
  friend class Election;
  friend class Lock;

  std::shared_ptr<ClientCore> core_;
  std::string name_;
};

using KeyspaceHandle = Keyspace;  // the name in the manual of 0.4.0

}  // namespace quorate::client

#endif  // QUORATE_KEYSPACE_H_
