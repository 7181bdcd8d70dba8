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

  // Notes an id from the future. Returns false if there is no room for its client.
  [[nodiscard]] bool Admit(std::string_view client, uint64_t time_us);
  // Notes an evicted id. Returns false if its client is not among these.
  [[nodiscard]] bool Evict(std::string_view client, uint64_t time_us);
  [[nodiscard]] bool MayHaveEvicted(std::string_view client, uint64_t time_us) const;
  // Forgets the clients that are no longer ahead at the partition's time `now_us`.
  void Retire(uint64_t now_us, EvictedTimes* all);

 private:
  void NoteChange(const internal::v1::ClientAhead& client);

  std::map<std::string, internal::v1::ClientAhead, std::less<>> clients_;
  uint64_t next_due_us_ = UINT64_MAX;  // no client is retired before this
  bool changed_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_CLIENTS_AHEAD_H_
