#ifndef TOOLS_KVCTL_REDIS_KEY_READER_H_
#define TOOLS_KVCTL_REDIS_KEY_READER_H_

#include <chrono>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "tools/kvctl/redis/copy_step.h"
#include "tools/kvctl/redis/key_scan.h"
#include "tools/kvctl/redis/stream_reader.h"

namespace quorate::kvctl {

// Reads one key as CopySteps: a small one at once, a large one in pieces. It only makes requests
// and takes their replies, so that many readers can share a pipeline. One thread uses it.
class KeyReader {
 public:
  // `type` is the reply to TYPE.
  KeyReader(std::string key, const RedisReply& type, bool is_small, bool has_stream_counters);

  [[nodiscard]] bool wants_more() const { return !is_complete_ && status_.ok(); }
  RedisRequest Ask();
  void Take(const RedisReply& reply);

  [[nodiscard]] const std::string& key() const { return key_; }
  [[nodiscard]] const std::string& type() const { return type_; }
  [[nodiscard]] bool exists() const { return type_ != "none"; }
  // Why the key cannot be read. After ABORTED, a new reader may succeed.
  [[nodiscard]] const absl::Status& status() const { return status_; }
  // What has been read so far. The caller removes what it has used.
  std::vector<CopyStep>& steps() { return steps_; }
  // What is left of the ttl now, but at least 1.
  [[nodiscard]] std::optional<int64_t> ttl_ms() const;

 private:
  void TakeList(std::span<const RedisReply> replies);
  void TakeMembers(const RedisReply& page);

  std::string key_;
  std::string type_;
  size_t count_;  // of elements to ask for
  StreamReader stream_;
  size_t commands_asked_ = 0;
  std::string cursor_ = "0";
  size_t list_index_ = 0;
  std::pair<int64_t, std::string> list_length_and_last_read_;
  int64_t ttl_ms_ = -1;
  std::chrono::steady_clock::time_point read_at_;
  bool is_complete_ = false;
  absl::Status status_;
  std::vector<CopyStep> steps_;
};

// Visits a reader for each key, in order, and in groups of limited memory. Those of small keys
// have usually finished.
absl::Status ReadRedisKeys(const CopyScope& scope, RedisServer* server, uint32_t database,
                           RedisKeys keys,
                           const std::function<absl::Status(std::span<KeyReader>)>& visit);
// Reads one more piece for each reader that wants it. `database` is the server's own number.
absl::Status AdvanceKeyReaders(RedisServer* server, uint32_t database,
                               std::span<KeyReader> readers);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_KEY_READER_H_
