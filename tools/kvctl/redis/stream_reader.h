#ifndef TOOLS_KVCTL_REDIS_STREAM_READER_H_
#define TOOLS_KVCTL_REDIS_STREAM_READER_H_

#include <span>
#include <string>
#include <utility>
#include <vector>

#include "tools/kvctl/redis/copy_step.h"

namespace quorate::kvctl {

// The part of a KeyReader that reads a stream: first its counters and groups, and then its entries
// and pending entries together, in the order of their ids. It leaves out entries added meanwhile.
class StreamReader {
 public:
  // `has_counters`: both ends know the counters that came with Redis 7.0.
  explicit StreamReader(bool has_counters) : has_counters_(has_counters) {}

  // Appends the commands that read about `count` more elements.
  void Ask(const std::string& key, size_t count, std::vector<RedisCommand>* commands);
  // Turns their replies into steps, and returns whether the stream is complete.
  bool Take(std::span<const RedisReply> replies, std::vector<CopyStep>* steps);

 private:
  using Id = std::pair<uint64_t, uint64_t>;

  static Id IdOf(const RedisReply& reply);
  void TakeHeader(const RedisReply& stream, const RedisReply& groups, std::vector<CopyStep>* steps);
  bool TakeEntries(std::span<const RedisReply> lists, std::vector<CopyStep>* steps);

  bool has_counters_;
  std::vector<std::string> groups_;
  std::vector<CopyStep> final_steps_;  // empty until the header is read
  Id last_id_;
  std::string start_ = "-";
  size_t count_ = 0;  // asked of each list
  bool has_entries_ = false;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_STREAM_READER_H_
