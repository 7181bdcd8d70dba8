#ifndef SERVER_REDIS_EXECUTION_OVERLAY_RECORDS_H_
#define SERVER_REDIS_EXECUTION_OVERLAY_RECORDS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "server/redis/execution/overlay.h"
#include "server/redis/execution/snapshot_records.h"

namespace quorate::redis {

// Runs any commands, on a view of a replica and the executor's newer writes. The writes of each
// command join the overlay once it has succeeded. The executor uses it for one request.
class OverlayRecords final : public SnapshotRecords {
 public:
  // The limits of one command, MULTI or script.
  static constexpr size_t kWrittenBytesMax = size_t{18} << 20;
  static constexpr size_t kReadBytesMax = size_t{512} << 20;
  // An entry of this size takes no more commands.
  static constexpr size_t kEntryBytes = size_t{1} << 20;

  OverlayRecords(const ExecutionParts& parts, const ReplicaView& view, const Execution& execution,
                 Options options, Overlay* overlay)
      : SnapshotRecords(parts, view, execution, options),
        overlay_(overlay),
        may_store_(execution.request->access() == internal::v1::REDIS_ACCESS_STORE) {}

  RecordPage Scan(std::string_view begin, std::string_view end, size_t limit) override;
  void Put(std::string_view key, Record record) override { Write(key, std::move(record)); }
  void Remove(std::string_view key) override { Write(key, std::nullopt); }
  void Publish(std::string_view channel, std::string_view payload) override;
  void Block(const Awaited& awaited) override { awaited_ = awaited; }
  void Watch(std::string_view key) override;
  [[nodiscard]] bool IsUnchanged(const internal::v1::WatchedKey& watched) const override;

  // Returns the ids of the collections with pages whose headers were read, and then replaced.
  [[nodiscard]] std::vector<std::string> TakeDropped() { return std::move(dropped_); }

 private:
  const Record* FindAlive(std::string_view key) override;
  uint64_t BeginCommand() override;
  bool EndCommand(internal::v1::ExecuteResponse* response) override;
  void NoteValue(std::string_view key, std::string_view value) override;

  [[nodiscard]] const PendingWrite* FindPending(std::string_view key) const;
  // Returns whether a record is due, and makes sure that it then stays away.
  [[nodiscard]] bool Expires(std::string_view key, uint64_t due_us);
  void Write(std::string_view key, std::optional<Record> record);
  void NoteReplaced(std::string_view key, std::string_view value);
  void CountWritten(size_t bytes);
  void WakeClients(const std::optional<Awaited>& awaited) const;
  void CountRead(size_t pending_bytes);

  Overlay* const overlay_;
  const bool may_store_;
  // The collection ids in the headers that were read, by the hash of their key. They are only
  // hints.
  absl::flat_hash_map<uint64_t, std::string> ids_;
  std::vector<std::string> dropped_;
  // The rest concerns the current command.
  PendingWrites writes_;
  std::vector<internal::v1::PublishedMessage> messages_;
  std::optional<Awaited> awaited_;
  size_t written_bytes_ = 0;
  size_t pending_read_bytes_ = 0;
  std::vector<std::pair<std::string, uint64_t>> watched_;  // with their due times
  // The last key found that has a row in the expiry index, and that row's time.
  std::string indexed_key_;
  uint64_t indexed_due_us_ = 0;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_OVERLAY_RECORDS_H_
