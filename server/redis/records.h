#ifndef SERVER_REDIS_RECORDS_H_
#define SERVER_REDIS_RECORDS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "internal/v1/redis.pb.h"

namespace quorate::redis {

struct Record {
  std::string value{};
  uint64_t due_us = 0;  // the group time at which it expires; 0: never
};

struct RecordPage {
  struct Entry {
    std::string key;
    Record record;  // its value is cut after the first byte
  };
  std::vector<Entry> entries;
  std::string next;  // the key at which to go on; empty at the end of the range
};

// What a lookup means to a cache keyspace.
enum class Lookup : uint8_t {
  kRead,  // a use of the key, which counts as a hit or a miss
  kPeek,  // neither: the command is about to write the key, or asks only for its ttl or type
};

// What a blocking command waits for.
struct Awaited {
  std::vector<std::string> keys{};  // as they are stored
  char type = 0;
  // The clients of one group compete for elements, so they are woken one at a time. Unset: this
  // client takes nothing away.
  std::optional<std::string> group{};
  uint64_t timeout_ms = 0;  // 0: none
};

// The stored records of a partition, as one command, MULTI or script sees them: at one moment, with
// its own writes, and without those that are due.
//
// A failure is sticky. After it, all records are absent, and the caller drops the command's reply
// and writes. So commands check `status` only to end their loops. One thread uses the object.
class Records {
 public:
  virtual ~Records() = default;

  // Returns null if the record is absent. The pointer is valid until any record is used again.
  [[nodiscard]] virtual const Record* Find(std::string_view key, Lookup lookup) = 0;
  // These read nothing. They fail once the command has written too much.
  virtual void Put(std::string_view key, Record record) = 0;
  virtual void Remove(std::string_view key) = 0;
  // Returns up to `limit` records from `begin` to before `end`. A page may be short, even empty,
  // before the end. It fails once the command has read too much, or its caller has gone.
  [[nodiscard]] virtual RecordPage Scan(std::string_view begin, std::string_view end,
                                        size_t limit) = 0;

  // Adds the key to ExecuteResponse.watched.
  virtual void Watch(std::string_view key) = 0;
  [[nodiscard]] virtual bool IsUnchanged(const internal::v1::WatchedKey& watched) const = 0;

  // Logs a message along with the writes, and counts it as one. See PublishedMessage.
  virtual void Publish(std::string_view /*channel*/, std::string_view /*payload*/) {}
  // Makes the client wait. The command writes nothing, and leaves a cursor instead of a reply.
  virtual void Block(const Awaited& /*awaited*/) {}

  // Fails if the caller has gone. A command that computes for long calls it now and then.
  virtual void CheckCaller() {}

  // Undoes the whole command, MULTI or script, and makes `error` ("ERR …") its reply.
  void ExceedLimit(const std::string& error) { Fail(absl::OutOfRangeError(error)); }
  [[nodiscard]] const absl::Status& status() const { return status_; }

 protected:
  void Fail(const absl::Status& why) { status_.Update(why); }
  void ClearFailure() { status_ = absl::OkStatus(); }

 private:
  absl::Status status_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_RECORDS_H_
