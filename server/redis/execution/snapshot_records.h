#ifndef SERVER_REDIS_EXECUTION_SNAPSHOT_RECORDS_H_
#define SERVER_REDIS_EXECUTION_SNAPSHOT_RECORDS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/redis/execution/execution.h"
#include "server/redis/records.h"

namespace quorate::redis {

// Returns Environment::held_bytes_max for a node with this memory limit; 0: none.
[[nodiscard]] size_t HeldBytesMaxFor(size_t memory_bytes_max);

// Runs commands that only read, on a view of a replica. One thread uses it, for one request.
class SnapshotRecords : public Records {
 public:
  // Why the first command of a request could not run here.
  enum class Obstacle : uint8_t {
    kNone,
    kSlowRead,  // it needs the disk or more data than its options allow
    kDueKey,    // it has met a key whose deletion must be logged
    kSlowRun,   // it has run beyond Options::quick_until
    kLarge,     // it needs more memory than its options allow
  };
  struct Options {
    bool may_block = false;
    bool linearizable = true;   // otherwise a key that is due simply counts as absent
    bool may_read_much = true;  // if it may block
    bool may_hold_much = true;
    MonotonicTime quick_until = MonotonicTime::max();
  };

  // The arguments must outlive it.
  SnapshotRecords(const ExecutionParts& parts, const ReplicaView& view, const Execution& execution,
                  Options options)
      : parts_(parts), execution_(execution), view_(view), options_(options) {}

  // Runs the first commands, until one cannot run here or the response is full. An error means that
  // none has run. If there is an obstacle, that error is not meant for the client.
  [[nodiscard]] absl::StatusOr<internal::v1::ExecuteResponse> Run(Random* random,
                                                                  ScriptRunner* scripts);
  [[nodiscard]] Obstacle obstacle() const { return obstacle_; }
  // After kSlowRead, returns the key that was not in memory.
  [[nodiscard]] const std::string& missed_key() const { return missed_key_; }

  const Record* Find(std::string_view key, Lookup lookup) final;
  RecordPage Scan(std::string_view begin, std::string_view end, size_t limit) override;
  void CheckCaller() override;
  // No command that runs here calls these.
  void Put(std::string_view /*key*/, Record /*record*/) override {}
  void Remove(std::string_view /*key*/) override {}
  void Watch(std::string_view /*key*/) override {}
  [[nodiscard]] bool IsUnchanged(const internal::v1::WatchedKey& /*watched*/) const override {
    return false;
  }

 protected:
  [[nodiscard]] virtual const Record* FindAlive(std::string_view key);
  // Returns the group time for the next command.
  [[nodiscard]] virtual uint64_t BeginCommand() { return view_.now_us; }
  // Takes a command that has succeeded. Returns whether there is room for another.
  [[nodiscard]] virtual bool EndCommand(internal::v1::ExecuteResponse* response);
  // Sees each value that is read from the store.
  virtual void NoteValue(std::string_view /*key*/, std::string_view /*value*/) {}

  // These include the records that are due.
  [[nodiscard]] const Record* FindStored(std::string_view key);
  [[nodiscard]] RecordPage ScanStored(std::string_view begin, std::string_view end, size_t limit);

  [[nodiscard]] bool IsDue(uint64_t due_us) const { return due_us != 0 && due_us <= now_us_; }
  // Returns how much the current command has read from the store.
  [[nodiscard]] size_t read_bytes() const { return read_bytes_; }

  const ExecutionParts& parts_;
  const Execution& execution_;

 private:
  [[nodiscard]] Environment NewEnvironment(Random* random, ScriptRunner* scripts);
  void Evict(const internal::v1::RedisCommand& keys, ReplyWriter& reply);
  [[nodiscard]] bool MayEvict(std::string_view key);
  [[nodiscard]] bool HasLostHeader(std::string_view id);
  void Meet(Obstacle obstacle);
  // Returns whether the command may go on reading.
  [[nodiscard]] bool IsWanted();

  const ReplicaView& view_;
  const Options options_;
  uint64_t now_us_ = 0;
  size_t read_bytes_ = 0;
  int checks_ = 0;  // calls of CheckCaller
  bool is_large_ = false;
  Record found_;
  Obstacle obstacle_ = Obstacle::kNone;
  std::string missed_key_;
  // In a cache: the command's reads, and whether each hit. They count once it has succeeded.
  std::vector<std::pair<std::string, bool>> cache_reads_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_SNAPSHOT_RECORDS_H_
