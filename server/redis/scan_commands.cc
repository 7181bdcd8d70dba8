#include <algorithm>
#include <cmath>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "common/status_macros.h"
#include "server/redis/glob.h"
#include "server/redis/handlers.h"
#include "server/redis/scan_options.h"
#include "server/redis/stored_key.h"
#include "server/redis/user_key.h"

namespace quorate::redis {
namespace {

constexpr size_t kPageKeys = 1000;
// So many of the longest names fit into a reply.
constexpr int64_t kScanCountMax = 4000;
// An estimate from so many keys has a standard error of 0.7 %.
constexpr int64_t kCountedKeysMax = 20'000;
// Large values make pages short. After so many pages, a rougher estimate will do.
constexpr int kCountedPages = 200;
constexpr int64_t kCountedKeysMin = 100;
// RANDOMKEY chooses among neighbours, since the gaps before single keys differ widely.
constexpr size_t kRandomKeyCandidates = 16;

// Reads a range of stored keys, page by page.
class KeyWalk {
 public:
  KeyWalk(const Call& call, std::string begin, std::string end)
      : records_(*call.environment.records), next_(std::move(begin)), end_(std::move(end)) {}
  explicit KeyWalk(const Call& call, uint64_t begin = 0, uint64_t end = kPositions)
      : KeyWalk(call, KeyAtPosition(call.database, begin), KeyAtPosition(call.database, end)) {}

  std::vector<RecordPage::Entry> NextPage(size_t limit = kPageKeys) {
    RecordPage page = records_.Scan(next_, end_, limit);
    next_ = std::move(page.next);
    return std::move(page.entries);
  }
  [[nodiscard]] bool done() const { return next_.empty() || !records_.status().ok(); }
  [[nodiscard]] const std::string& next() const { return next_; }

 private:
  Records& records_;
  std::string next_;
  std::string end_;
};

// Collects the reply of KEYS or SCAN.
class MatchingNames {
 public:
  MatchingNames(const Call& call, const ScanOptions& options) : call_(call), options_(options) {}

  void Add(const std::vector<RecordPage::Entry>& entries) {
    const Environment& environment = call_.environment;
    for (const RecordPage::Entry& entry : entries) {
      const std::string_view name = NameOfKey(entry.key);
      if ((!options_.type || IsKeyword(*options_.type, TypeNameOf(&entry.record))) &&
          GlobMatches(options_.pattern, name, environment.steps_left)) {
        ReplyWriter(&encoded_, call_.reply.resp3()).Bulk(name);
        ++count_;
      }
      if (!SpendSteps(environment, 1) || !CheckReplyBytes(environment, encoded_.size())) {
        return;
      }
    }
  }
  void AddAll(KeyWalk walk) {
    while (!walk.done()) {
      Add(walk.NextPage());
    }
  }
  void Reply() const {
    call_.reply.Array(count_);
    call_.reply.Raw(encoded_);
  }

 private:
  const Call& call_;
  ScanOptions options_;
  std::string encoded_;
  size_t count_ = 0;
};

void ListKeys(const Call& call) {
  MatchingNames names(call, {.pattern = call.arguments[1]});
  names.AddAll(KeyWalk(call));
  names.Reply();
}

absl::Status Scan(const Call& call) {
  ASSIGN_OR_RETURN(const uint64_t cursor, ParseScanCursor(call.arguments[1]));
  ASSIGN_OR_RETURN(const ScanOptions options,
                   ParseScanOptions(call.arguments.subspan(2), /*allows_type=*/true));
  MatchingNames names(call, options);
  KeyWalk walk(call, cursor);
  const auto entries = walk.NextPage(std::min(options.count, kScanCountMax));
  names.Add(entries);
  uint64_t next = walk.done() ? kPositions : PositionOfKey(walk.next());
  // A cursor cannot point between two keys of one position, so they all go into one reply.
  if (next == (entries.empty() ? cursor : PositionOfKey(entries.back().key))) {
    names.AddAll(KeyWalk(call, walk.next(), KeyAtPosition(call.database, ++next)));
  }
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(next % kPositions));
  names.Reply();
  return absl::OkStatus();
}

void RandomKey(const Call& call) {
  Random& random = *call.environment.random;
  const uint64_t start = UniformBelow(random, kPositions);
  std::vector<std::string> keys;
  for (KeyWalk walk : {KeyWalk(call, start), KeyWalk(call, 0, start)}) {
    while (!walk.done() && keys.size() < kRandomKeyCandidates) {
      for (RecordPage::Entry& entry : walk.NextPage(kRandomKeyCandidates - keys.size())) {
        keys.push_back(std::move(entry.key));
      }
    }
  }
  if (keys.empty()) {
    return call.reply.Null();
  }
  call.reply.Bulk(NameOfKey(keys[UniformBelow(random, keys.size())]));
}

void DatabaseSize(const Call& call) {
  KeyWalk walk(call);
  int64_t count = 0;
  for (int pages = 0;
       !walk.done() && count <= (pages < kCountedPages ? kCountedKeysMax : kCountedKeysMin);
       ++pages) {
    count += std::ssize(walk.NextPage());
  }
  const uint64_t covered = walk.done() ? kPositions : PositionOfKey(walk.next()) + 1;
  call.reply.Integer(
      std::llround(static_cast<double>(count) * kPositions / static_cast<double>(covered)));
}

absl::Status Flush(const Call& call, bool all_databases) {
  const Arguments words = call.arguments.subspan(1);
  if (words.size() > 1 ||
      (!words.empty() && !IsKeyword(words[0], "sync") && !IsKeyword(words[0], "async"))) {
    return SyntaxError();
  }
  const std::string begin = KeyAtPosition(all_databases ? 0 : call.database, 0);
  KeyWalk walk(call, call.cursor == nullptr ? begin : std::max(begin, *call.cursor),
               KeyAtPosition(all_databases ? kDatabases - 1 : call.database, kPositions));
  do {
    for (const RecordPage::Entry& entry : walk.NextPage()) {
      call.environment.records->Remove(entry.key);
    }
  } while (!walk.done() && call.cursor == nullptr);
  if (call.cursor != nullptr) {
    *call.cursor = walk.done() ? "" : walk.next();
  }
  if (walk.done()) {
    call.reply.Ok();
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> ScanCommands() {
  using enum CommandSpec::Flag;
  return {
      {"dbsize", 1, DatabaseSize, kReads, {}, kScans, "server"},
      {"flushall", -1, Replying<Flush, true>, kWrites, {}, kScans, "server"},
      {"flushdb", -1, Replying<Flush, false>, kWrites, {}, kScans, "server"},
      {"keys", 2, ListKeys, kReads, {}, kScans},
      {"randomkey", 1, RandomKey, kReads, {}, kScans},
      {"scan", -2, Replying<Scan>, kReads, {}, kScans},
  };
}

}  // namespace quorate::redis
