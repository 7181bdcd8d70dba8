#ifndef SERVER_REPLICATION_APPLYING_CLIENTS_AHEAD_H_
#define SERVER_REPLICATION_APPLYING_CLIENTS_AHEAD_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "internal/v1/command.pb.h"
#include "server/replication/applying/evicted_times.h"

namespace quorate {

// The clients that have sent a request id from the future, with the times of their evicted ids. In
// EvictedTimes, which is for all clients, such a time would make everyone's new ids look evicted.
// A client is forgotten, and its times move there, once they are well in the past.
//
// The first kClientsMax clients have an entry each. Others must be served too: after a node's clock
// has jumped, all running clients stay ahead, by the same amount. They share one entry, which lists
// each one's hash and times in less space. Ids in a wrong unit would stay in that list for ever, so
// they share their times too (docs/decisions/0035-request-ids-from-the-future.md).
//
// This is replicated state: it depends only on the sequence of calls, not on any clock.
class ClientsAhead {
 public:
  using Stored = google::protobuf::RepeatedPtrField<internal::v1::ClientAhead>;

  // A leader marks an id that is more than this ahead of the cluster's time.
  static constexpr uint64_t kToleranceUs =
      std::chrono::microseconds(std::chrono::milliseconds(100)).count();
  static constexpr size_t kClientsMax = 512;
  // With this many hashes, further clients are refused. Ids not yet evicted may still add theirs.
  static constexpr int kMembersMax = 8192;

  // Adds what was stored, or carried over by a copy. This may exceed the limits.
  void Merge(const Stored& stored);
  void Store(Stored* stored) const;
  // Returns whether anything has changed since the last call.
  [[nodiscard]] bool TakeChanged() { return std::exchange(changed_, false); }

  // Notes an id from the future. Returns false if there is no room, and it must not be applied.
  [[nodiscard]] bool Add(std::string_view client, uint64_t time_us);
  // Notes an evicted id. Returns false if no entry takes it, or its time has come.
  [[nodiscard]] bool Evict(std::string_view client, uint64_t time_us);
  // Notes an id that a copy carries over, since the merged list may have no room when it is
  // evicted.
  void Reserve(std::string_view client, uint64_t time_us);
  [[nodiscard]] bool MayHaveEvicted(std::string_view client, uint64_t time_us) const;
  // Sets the partition's time, and forgets the clients that are no longer ahead. Each entry that
  // calls Add or Evict must call this first.
  void Retire(uint64_t now_us, EvictedTimes* all);

 private:
  using Clients = std::map<std::string, internal::v1::ClientAhead, std::less<>>;

  internal::v1::ClientAhead& Note(std::string_view name, uint64_t time_us);
  [[nodiscard]] std::string SharedEntryFor(uint64_t time_us) const;
  [[nodiscard]] bool AnyShared(
      absl::FunctionRef<bool(const internal::v1::ClientAhead&)> holds) const;
  // Returns whether the entry can take the client, if it may list `members_max`.
  [[nodiscard]] bool HasRoom(std::string_view name, std::string_view client, int members_max) const;
  Clients::iterator Forget(Clients::iterator client, EvictedTimes* all);

  Clients clients_;
  uint64_t now_us_ = 0;
  uint64_t next_due_us_ = UINT64_MAX;  // no client is retired before this
  bool changed_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_CLIENTS_AHEAD_H_
