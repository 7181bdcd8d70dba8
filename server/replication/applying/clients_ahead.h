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

#include "internal/v1/command.pb.h"
#include "server/replication/applying/evicted_times.h"

namespace quorate {

// The clients that have sent a request id from the future, with the times of their evicted ids. In
// EvictedTimes, which is for all clients, such a time would make everyone's new ids look evicted.
// A client is forgotten, and its times move there, once they are well in the past.
//
// It keeps the kClientsMax clients whose times come soonest. The others are not refused: after one
// node's clock has jumped, all clients are ahead, and they do not get in each other's way.
//
// This is replicated state: it depends only on the sequence of calls, not on any clock.
class ClientsAhead {
 public:
  using Stored = google::protobuf::RepeatedPtrField<internal::v1::ClientAhead>;

  // A leader marks an id that is more than this ahead of the cluster's time.
  static constexpr uint64_t kToleranceUs =
      std::chrono::microseconds(std::chrono::milliseconds(100)).count();
  static constexpr size_t kClientsMax = 512;

  // Adds what was stored, or carried over by a copy. Only this can exceed kClientsMax.
  void Merge(const Stored& stored);
  void Store(Stored* stored) const;
  // Returns whether anything has changed since the last call.
  [[nodiscard]] bool TakeChanged() { return std::exchange(changed_, false); }

  // Notes an id from the future.
  void Add(std::string_view client, uint64_t time_us, EvictedTimes* all);
  // Notes an evicted id. Returns false if its client is not among these, or its time has come.
  [[nodiscard]] bool Evict(std::string_view client, uint64_t time_us);
  [[nodiscard]] bool MayHaveEvicted(std::string_view client, uint64_t time_us) const;
  // Sets the partition's time, and forgets the clients that are no longer ahead. Each entry that
  // calls Evict must call this first.
  void Retire(uint64_t now_us, EvictedTimes* all);

 private:
  using Clients = std::map<std::string, internal::v1::ClientAhead, std::less<>>;

  void NoteChange(const internal::v1::ClientAhead& client);
  Clients::iterator Forget(Clients::iterator client, EvictedTimes* all);

  Clients clients_;
  uint64_t now_us_ = 0;
  uint64_t next_due_us_ = UINT64_MAX;  // no client is retired before this
  bool changed_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_CLIENTS_AHEAD_H_
