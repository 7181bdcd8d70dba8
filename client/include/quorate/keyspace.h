// A door to one keyspace: reads, writes, scans and watches.
#ifndef QUORATE_KEYSPACE_H_
#define QUORATE_KEYSPACE_H_

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "quorate/batch.h"
#include "quorate/call_future.h"
#include "quorate/options.h"
#include "quorate/result.h"
#include "quorate/scanned_entries.h"
#include "quorate/watch.h"

namespace quorate::client {

class ClientCore;

// Cheap to copy; made by Client; see also KeyspaceHandle. Any number of threads may use one at
// once. One that outlives its Client answers every call with kCancelled.
//
// Every call ends within its timeout. Inside it, what is safe to repeat is repeated with backoff
// and jitter, at the partition's leader as soon as one is known: reads always; writes only after a
// definite refusal, or under the same request id, so that a write is applied at most once.
//
// Each call comes in three forms: Get blocks the calling thread, and is refused in a handler;
// GetAsync returns at once, see Handler for the rules; so does GetFuture, see CallFuture. Keys
// outside 1..kKeyBytesMax and values above kValueBytesMax are refused (kInvalidArgument) without a
// request.
class Keyspace {
 public:
  Keyspace(std::shared_ptr<ClientCore> core, std::string name);

  [[nodiscard]] const std::string& name() const { return name_; }

  // The value and its version; kNotDone with kKeyNotFound when the key is absent.
  [[nodiscard]] GetResult Get(const std::string& key, const ReadOptions& options = {}) const;
  void GetAsync(const std::string& key, const ReadOptions& options,
                Handler<GetResult> handler) const;
  [[nodiscard]] CallFuture<GetResult> GetFuture(std::string_view key,
                                                const ReadOptions& options = {}) const;

  // Writes the value. kConditionFalse is definite: this write did not and will not happen.
  // `value` is copied before the call returns.
  [[nodiscard]] WriteResult Put(const std::string& key, const std::string& value,
                                const WriteOptions& options = {}) const;
  void PutAsync(const std::string& key, const std::string& value, const WriteOptions& options,
                Handler<WriteResult> handler) const;
  [[nodiscard]] CallFuture<WriteResult> PutFuture(std::string_view key, std::string_view value,
                                                  const WriteOptions& options = {}) const;

  // Removes the key. Removing an absent key is done, with existed = false.
  [[nodiscard]] WriteResult Delete(const std::string& key, const WriteOptions& options = {}) const;
  void DeleteAsync(const std::string& key, const WriteOptions& options,
                   Handler<WriteResult> handler) const;
  [[nodiscard]] CallFuture<WriteResult> DeleteFuture(std::string_view key,
                                                     const WriteOptions& options = {}) const;

  // Adds `delta` to the number that the key holds; an absent key counts as 0. The value is the
  // number's decimal text, as Get reads it and Put may write it; another value is kNotANumber, a
  // sum out of the range of int64_t is kNumberOverflow, and neither changes anything. Retries add
  // once.
  [[nodiscard]] IncrementResult Increment(const std::string& key, int64_t delta = 1,
                                          const IncrementOptions& options = {}) const;
  void IncrementAsync(const std::string& key, int64_t delta, const IncrementOptions& options,
                      Handler<IncrementResult> handler) const;
  [[nodiscard]] CallFuture<IncrementResult> IncrementFuture(
      std::string_view key, int64_t delta = 1, const IncrementOptions& options = {}) const;

  // Sets when the key expires: options.ttl from now, be that sooner or later than before;
  // kNeverExpires: never; unset: the keyspace's ttl, kInvalidArgument where it has none. Value and
  // version stay as they are. An absent key is kNotDone: kKeyNotFound, or with a condition
  // kConditionFalse; if_absent is refused. Raft keyspaces; kNotAvailableYet until all nodes have
  // feature level 12.
  [[nodiscard]] WriteResult Touch(std::string_view key, const WriteOptions& options) const;
  void TouchAsync(std::string_view key, const WriteOptions& options,
                  Handler<WriteResult> handler) const;
  [[nodiscard]] CallFuture<WriteResult> TouchFuture(std::string_view key,
                                                    const WriteOptions& options) const;

  // Many operations in one call: one request to each node that leads one of their partitions, and
  // one log entry for the writes of a partition. Not atomic: each has its own outcome, and is
  // retried by itself; those on one key take effect in their order, so that a get sees the writes
  // before it. Atomic: one operation, see BatchOptions::atomic. `operations` is copied.
  //
  // What is not atomic and too much for one request goes in parts, all within the one timeout.
  // Where an operation fails, other than by what its key holds (absent, a false condition, no
  // number), those on its key in later parts are not tried, and are kNotDone.
  [[nodiscard]] BatchResult Batch(const BatchOperations& operations,
                                  const BatchOptions& options = {}) const;
  void BatchAsync(const BatchOperations& operations, const BatchOptions& options,
                  Handler<BatchResult> handler) const;
  [[nodiscard]] CallFuture<BatchResult> BatchFuture(const BatchOperations& operations,
                                                    const BatchOptions& options = {}) const;

  // One page, in key order. Each partition is read linearizably; several partitions together are
  // not one snapshot. A page may be empty and still name a next one.
  [[nodiscard]] ScanPage Scan(const ScanRange& range, const ScanOptions& options = {}) const;
  void ScanAsync(const ScanRange& range, const ScanOptions& options,
                 Handler<ScanPage> handler) const;
  [[nodiscard]] CallFuture<ScanPage> ScanFuture(const ScanRange& range,
                                                const ScanOptions& options = {}) const;
  // All pages, one after the other, as their entries are asked for. `options` hold for each page,
  // timeout and limit too.
  [[nodiscard]] ScannedEntries ScanAll(const ScanRange& range = {},
                                       const ScanOptions& options = {}) const;

  // The present state of these keys, then their changes: only what is committed, each once, in the
  // order of its partition, and never with a gap that is not told. It has no timeout, and does not
  // count as in flight. Raft keyspaces; kNotAvailableYet until all nodes have feature level 13.
  [[nodiscard]] client::Watch Watch(const WatchRange& range,
                                    const WatchOptions& options = {}) const;
  [[nodiscard]] Subscription WatchAsync(const WatchRange& range, const WatchOptions& options,
                                        absl::AnyInvocable<void(WatchUpdate)> callback) const;

 private:
  friend class Election;
  friend class KeyspaceHandle;
  friend class Lock;

  std::shared_ptr<ClientCore> core_;
  std::string name_;
};

// A Keyspace whose calls all take std::string_view; made by Client::keyspace, or of any Keyspace.
//
// A class of its own because programs rely on the exact signatures of Keyspace: other parameter
// types would break pointers to its members, and leave wrappers that store arguments with views
// that dangle; with overloads `&Keyspace::Get` could not be handed to std::async or std::bind.
class KeyspaceHandle : public Keyspace {
 public:
  explicit(false) KeyspaceHandle(Keyspace keyspace) : Keyspace(std::move(keyspace)) {}

  // As those of Keyspace. Keys and values are copied before the call returns.
  [[nodiscard]] GetResult Get(std::string_view key, const ReadOptions& options = {}) const;
  void GetAsync(std::string_view key, const ReadOptions& options, Handler<GetResult> handler) const;
  [[nodiscard]] WriteResult Put(std::string_view key, std::string_view value,
                                const WriteOptions& options = {}) const;
  void PutAsync(std::string_view key, std::string_view value, const WriteOptions& options,
                Handler<WriteResult> handler) const;
  [[nodiscard]] WriteResult Delete(std::string_view key, const WriteOptions& options = {}) const;
  void DeleteAsync(std::string_view key, const WriteOptions& options,
                   Handler<WriteResult> handler) const;
  [[nodiscard]] IncrementResult Increment(std::string_view key, int64_t delta = 1,
                                          const IncrementOptions& options = {}) const;
  void IncrementAsync(std::string_view key, int64_t delta, const IncrementOptions& options,
                      Handler<IncrementResult> handler) const;
};

}  // namespace quorate::client

#endif  // QUORATE_KEYSPACE_H_
