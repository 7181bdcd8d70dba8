#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "common/status_macros.h"
#include "server/redis/glob.h"
#include "server/redis/handlers.h"
#include "server/redis/reply_list.h"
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
// Each slot may cost a read from the disk, so a request samples at most this many.
constexpr int kSampledSlotsMax = 2048;
// RANDOMKEY chooses among neighbours, since the gaps before single keys differ widely.
constexpr size_t kRandomKeyCandidates = 16;

// The positions from `begin` to before `end`.
struct PositionRange {
  uint64_t begin = 0;
  uint64_t end = kPositions;
};

PositionRange PositionsOf(const std::optional<SlotRange>& slots) {
  return slots ? PositionRange{FirstPositionOf(slots->first), FirstPositionOf(slots->end)}
               : PositionRange();
}

void GoOnInNextPartition(const Call& call) {
  if (call.environment.slots) {
    *call.next_slot = call.environment.slots->end;
  }
}

// Reads a range of stored keys, page by page.
class KeyWalk {
 public:
  KeyWalk(const Call& call, std::string begin, std::string end)
      : records_(*call.environment.records), next_(std::move(begin)), end_(std::move(end)) {}
  KeyWalk(const Call& call, PositionRange range)
      : KeyWalk(call, KeyAtPosition(call.database, range.begin),
                KeyAtPosition(call.database, range.end)) {}
  explicit KeyWalk(const Call& call) : KeyWalk(call, PositionsOf(call.environment.slots)) {}

  std::vector<RecordPage::Entry> NextPage(size_t limit = kPageKeys) {
    RecordPage page = next_ < end_ ? records_.Scan(next_, end_, limit) : RecordPage();
    next_ = std::move(page.next);
    return std::move(page.entries);
  }
  void SkipTo(std::string key) { next_ = std::move(key); }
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
  MatchingNames(const Call& call, const ScanOptions& options)
      : call_(call), options_(options), names_(call) {}

  void Add(const std::vector<RecordPage::Entry>& entries) {
    const Environment& environment = call_.environment;
    for (const RecordPage::Entry& entry : entries) {
      const std::string_view name = NameOfKey(entry.key);
      if ((!options_.type || IsKeyword(*options_.type, TypeNameOf(&entry.record))) &&
          GlobMatches(options_.pattern, name, environment.steps_left)) {
        names_.Add().Bulk(name);
      }
      if (!SpendSteps(environment, 1) || !names_.HasRoom()) {
        return;
      }
    }
  }
  void AddAll(KeyWalk walk) {
    while (!walk.done()) {
      Add(walk.NextPage());
    }
  }
  void Reply() const { names_.WriteTo(call_.reply); }

 private:
  const Call& call_;
  ScanOptions options_;
  ReplyList names_;
};

void ListKeys(const Call& call) {
  MatchingNames names(call, {.pattern = call.arguments[1]});
  names.AddAll(KeyWalk(call));
  names.Reply();
  GoOnInNextPartition(call);
}

absl::Status Scan(const Call& call) {
  ASSIGN_OR_RETURN(const uint64_t cursor, ParseScanCursor(call.arguments[1]));
  ASSIGN_OR_RETURN(const ScanOptions options,
                   ParseScanOptions(call.arguments.subspan(2), /*allows_type=*/true));
  MatchingNames names(call, options);
  const uint64_t end = PositionsOf(call.environment.slots).end;
  KeyWalk walk(call, {cursor, end});
  const auto entries = walk.NextPage(std::min(options.count, kScanCountMax));
  names.Add(entries);
  uint64_t next = walk.done() ? end : PositionOfKey(walk.next());
  // A cursor cannot point between two keys of one position, so they all go into one reply.
  if (next == (entries.empty() ? cursor : PositionOfKey(entries.back().key))) {
    names.AddAll(KeyWalk(call, walk.next(), KeyAtPosition(call.database, ++next)));
  }
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(next % kPositions));
  names.Reply();
  return absl::OkStatus();
}

// Returns a stored key, or nothing if the range is empty.
std::string DrawKey(const Call& call, PositionRange range) {
  Random& random = *call.environment.random;
  const uint64_t start = range.begin + UniformBelow(random, range.end - range.begin);
  std::vector<std::string> keys;
  for (KeyWalk walk : {KeyWalk(call, {start, range.end}), KeyWalk(call, {range.begin, start})}) {
    while (!walk.done() && keys.size() < kRandomKeyCandidates) {
      for (RecordPage::Entry& entry : walk.NextPage(kRandomKeyCandidates - keys.size())) {
        keys.push_back(std::move(entry.key));
      }
    }
  }
  return keys.empty() ? "" : keys[UniformBelow(random, keys.size())];
}

void RandomKey(const Call& call) {
  std::string key = DrawKey(call, PositionsOf(call.environment.slots));
  if (key.empty()) {
    GoOnInNextPartition(call);
    return call.reply.Null();
  }
  // Among empty slots, that draw finds only the first keys of a full one.
  if (call.environment.slots) {
    const uint32_t slot = SlotOfPosition(PositionOfKey(key));
    key = DrawKey(call, PositionsOf(SlotRange{slot, slot + 1}));
  }
  call.reply.Bulk(NameOfKey(key));
}

// Hash tags fill slots unevenly, so this reads the same share of every slot. It halves that share
// whenever the sample grows too large (Flajolet, "On adaptive sampling", 1990).
void CountKeysBySlot(const Call& call) {
  const uint64_t slot_width = FirstPositionOf(1);
  uint64_t width = slot_width;   // of the first part of each slot, which is read
  std::vector<uint64_t> sample;  // positions within their slots
  int short_pages = 0;
  int sampled_slots = 0;
  size_t limit = kPageKeys;
  GoOnInNextPartition(call);
  for (KeyWalk walk(call); !walk.done();) {
    const auto entries = walk.NextPage(limit);
    short_pages += entries.size() < limit ? 1 : 0;
    for (const RecordPage::Entry& entry : entries) {
      if (const uint64_t offset = PositionOfKey(entry.key) % slot_width; offset < width) {
        sample.push_back(offset);
      }
    }
    if (walk.done()) {
      break;
    }
    if (width > 1 && std::ssize(sample) >
                         (short_pages < kCountedPages ? kCountedKeysMax : 4 * kCountedKeysMin)) {
      width /= 2;
      std::erase_if(sample, [width](uint64_t offset) { return offset >= width; });
    }
    const uint64_t next = PositionOfKey(walk.next());
    if (next % slot_width < width) {
      limit = std::min(2 * limit, kPageKeys);
    } else if (++sampled_slots < kSampledSlotsMax) {
      walk.SkipTo(KeyAtSlot(SlotOfPosition(next) + 1));
      limit = 4;
    } else {
      *call.next_slot = SlotOfPosition(next) + 1;
      break;
    }
  }
  call.reply.Integer(static_cast<int64_t>(sample.size() * (slot_width / width)));
}

void DatabaseSize(const Call& call) {
  if (call.environment.slots) {
    return CountKeysBySlot(call);
  }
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
  all_databases &= !call.environment.slots;
  const PositionRange range = PositionsOf(call.environment.slots);
  const std::string begin = KeyAtPosition(all_databases ? 0 : call.database, range.begin);
  // After a cutover the cursor may lie beyond this partition, which is then done.
  KeyWalk walk(call, call.cursor == nullptr ? begin : std::max(begin, *call.cursor),
               KeyAtPosition(all_databases ? kDatabases - 1 : call.database, range.end));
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
    GoOnInNextPartition(call);
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> ScanCommands() {
  using enum CommandSpec::Flag;
  constexpr uint16_t kWalks = kScans | kWalksSlots;
  return {
      {"dbsize", 1, DatabaseSize, kReads, {}, kWalks, "server"},
      {"flushall", -1, Replying<Flush, true>, kWrites, {}, kWalks, "server"},
      {"flushdb", -1, Replying<Flush, false>, kWrites, {}, kWalks, "server"},
      {"keys", 2, ListKeys, kReads, {}, kWalks},
      {"randomkey", 1, RandomKey, kReads, {}, kWalks},
      {"scan", -2, Replying<Scan>, kReads, {}, kWalks},
  };
}

}  // namespace quorate::redis
