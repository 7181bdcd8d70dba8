#ifndef SERVER_REDIS_TEST_RECORDS_H_
#define SERVER_REDIS_TEST_RECORDS_H_

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/random.h"
#include "common/redis_slot.h"
#include "common/routing_key.h"
#include "server/redis/command.h"
#include "server/redis/records.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {

// Records in a map, with the environment to run commands on them. Tests may change every field.
class TestRecords final : public Records {
 public:
  const Record* Find(std::string_view key, Lookup lookup) override {
    lookups.push_back(lookup);
    const auto found = stored.find(key);
    if (!status().ok() || found == stored.end() || IsDue(found->second.due_us)) {
      return nullptr;
    }
    found_ = found->second;
    return &found_;
  }
  void Put(std::string_view key, Record record) override {
    stored[std::string(key)] = std::move(record);
    NoteWrite(key);
  }
  void Remove(std::string_view key) override {
    stored.erase(std::string(key));
    NoteWrite(key);
  }
  RecordPage Scan(std::string_view begin, std::string_view end, size_t limit) override {
    RecordPage page;
    size_t left = std::min(limit, page_records_max);
    for (auto at = stored.lower_bound(begin);
         status().ok() && at != stored.end() && at->first < end; ++at) {
      if (left-- == 0) {
        page.next = at->first;
        break;
      }
      if (!IsDue(at->second.due_us)) {
        page.entries.push_back({at->first, {at->second.value.substr(0, 1), at->second.due_us}});
      }
    }
    return page;
  }
  void CheckCaller() override {
    if (checks_until_caller_goes-- <= 0) {
      Fail(absl::CancelledError("the caller has gone"));
    }
  }
  void Watch(std::string_view key) override {
    internal::v1::WatchedKey& token = watched.emplace_back();
    token.set_key_hash(RoutingHash(key));
    token.set_row(writes_[token.key_hash()]);
    const Record* record = Find(key, Lookup::kPeek);
    token.set_due_us(record == nullptr ? 0 : record->due_us);
  }
  bool IsUnchanged(const internal::v1::WatchedKey& token) const override {
    const auto found = writes_.find(token.key_hash());
    return found != writes_.end() && found->second == token.row() && !IsDue(token.due_us());
  }

  // Returns the encoded reply. As in the executor, a failure undoes the command.
  std::string RunMessage(const internal::v1::RedisCommand& command, std::string* cursor = nullptr) {
    auto before = stored;
    std::string out;
    ReplyWriter reply(&out, resp3);
    next_slot = RunCommand(environment, command, reply, cursor);
    if (!status().ok()) {
      stored = std::move(before);
      out.clear();
      reply.Error(status());
      ClearFailure();
    }
    return out;
  }
  std::string Run(const std::vector<std::string>& arguments, uint32_t database = 0) {
    return RunMessage(Message(arguments, database));
  }
  static internal::v1::RedisCommand Message(const std::vector<std::string>& arguments,
                                            uint32_t database = 0) {
    internal::v1::RedisCommand command;
    command.mutable_arguments()->Add(arguments.begin(), arguments.end());
    command.set_database(database);
    ForEachKey(command, [&](const auto& /*spec*/, uint32_t /*database*/, std::string_view name) {
      command.set_slot(RedisSlotOf(name));
    });
    return command;
  }
  void AdvanceUs(int64_t us) {
    environment.now_us += us;
    environment.wall_us += us;
  }

  SeededRandom random{1};
  Environment environment{.records = this,
                          .random = &random,
                          .now_us = 5'000'000,
                          .wall_us = 1'700'000'000'000'000,
                          .value_bytes_max = size_t{1} << 20};
  bool resp3 = false;
  uint32_t next_slot = 0;  // of the last command
  int64_t checks_until_caller_goes = INT64_MAX;
  size_t page_records_max = SIZE_MAX;
  std::map<std::string, Record, std::less<>> stored;
  std::vector<Lookup> lookups;
  std::vector<internal::v1::WatchedKey> watched;

 private:
  bool IsDue(uint64_t due_us) const { return due_us != 0 && due_us <= environment.now_us; }
  void NoteWrite(std::string_view key) {
    ++writes_[RoutingHash(key)];
    found_ = {};
  }

  Record found_;  // a copy, so that a pointer that is kept too long shows
  std::map<uint64_t, uint64_t> writes_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_TEST_RECORDS_H_
