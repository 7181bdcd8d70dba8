#ifndef SERVER_REDIS_STREAMS_CONSUMER_GROUP_H_
#define SERVER_REDIS_STREAMS_CONSUMER_GROUP_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "server/redis/streams/stream.h"

namespace quorate::redis {

// An entry that was delivered, and is not yet acknowledged.
struct PendingEntry {
  StreamId id{};
  std::string consumer{};
  int64_t delivered_ms = 0;
  uint64_t deliveries = 1;
};

// A consumer group of a Stream, which must outlive it and stay in place. Each group has a number
// above 0, and these keys and values in the stream's index:
//
//   0, name                    -> number, last id, entries read + 1
//   number, 'c', consumer      -> when it was last seen
//   number, 'o', consumer, id  -> nothing: the consumer owns this pending entry
//   number, 'p', id            -> consumer, time and count of deliveries
//
// So each count is a difference of two ranks. A visitor returns whether to go on.
class ConsumerGroup {
 public:
  // Of a group or consumer. Each pending entry holds its consumer's name twice.
  static constexpr size_t kNameBytesMax = 1024;
  // A larger group keeps no further consumers without pending entries. Reads and claims would
  // otherwise add data without bound, although a full keyspace allows them.
  static constexpr uint64_t kIdleConsumersMax = 10'000;
  // One consumer, or else all of them.
  using Owner = std::optional<std::string_view>;

  // Looks the group up. If it is absent, only Store may be called.
  ConsumerGroup(Stream* stream, std::string_view name);
  static absl::Status CheckName(std::string_view name);
  [[nodiscard]] static uint64_t Count(Stream& stream);
  static void VisitAll(Stream& stream, absl::FunctionRef<bool(ConsumerGroup&)> visit);

  [[nodiscard]] bool exists() const { return number_ != 0; }
  [[nodiscard]] std::string_view name() const { return std::string_view(key_).substr(1); }
  [[nodiscard]] Stream& stream() const { return *stream_; }
  // Puts the public fields into the index, which creates the group if it is absent.
  void Store();
  void Destroy();
  // Moves `last_id` to the next entry, which has this id.
  void Advance(StreamId id);
  // Returns the number of entries yet to be delivered, in the cases where Redis can tell.
  [[nodiscard]] std::optional<uint64_t> Lag();

  // Notes that the consumer was seen now. Returns whether it is new.
  bool TouchConsumer(std::string_view consumer);
  // Removes its pending entries too. Returns whether it existed.
  bool RemoveConsumer(std::string_view consumer);
  [[nodiscard]] uint64_t CountConsumers();
  void VisitConsumers(absl::FunctionRef<bool(std::string_view name, int64_t seen_ms)> visit);

  [[nodiscard]] std::optional<PendingEntry> FindPending(StreamId id);
  // Takes the entry from its previous owner, if it had one.
  void PutPending(const PendingEntry& entry);
  bool RemovePending(StreamId id);
  [[nodiscard]] uint64_t CountPending(Owner owner = {});
  // Returns the lowest and highest id. Some entry must be pending.
  [[nodiscard]] StreamInterval PendingInterval();
  // The visitor may change the group.
  void VisitPending(Owner owner, StreamInterval interval,
                    absl::FunctionRef<bool(const PendingEntry&)> visit);

  StreamId last_id;                      // that was delivered
  std::optional<uint64_t> entries_read;  // of all that were ever added, if that is known

 private:
  [[nodiscard]] Tree& index() const { return stream_->index(); }
  [[nodiscard]] std::string Prefix(std::string_view kind) const;
  [[nodiscard]] std::string ConsumerKey(std::string_view consumer) const;
  [[nodiscard]] std::string PendingPrefix(Owner owner = {}) const;
  void Disown(std::string_view consumer, StreamId id);

  Stream* stream_;
  std::string key_;
  uint64_t number_ = 0;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_STREAMS_CONSUMER_GROUP_H_
