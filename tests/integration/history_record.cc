#include "tests/integration/history_record.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "tests/sim/checkers/redis_request.h"

namespace quorate {
namespace {

using std::chrono::seconds;
using std::chrono::steady_clock;

std::chrono::nanoseconds Now() { return steady_clock::now().time_since_epoch(); }

// Keys in use at one time. What a checker does for a key grows with the key's history, so each
// gives way to a new one: the first after 4 s, the last after 64.
constexpr int64_t kHotKeys = 5;

int64_t TurnAt(int64_t slot, steady_clock::time_point time) {
  return time.time_since_epoch() / seconds(4 << slot);
}

// Some share a hash tag, so that one partition holds several hot keys.
std::string KeyOf(int64_t slot, int64_t turn) {
  return fmt::format("{}k{}.{}", slot % 2 == 0 ? "{tag}" : "", slot, turn);
}

}  // namespace

std::string HistoryRecord::PickKey(Random& random) const {
  const auto slot = static_cast<int64_t>(UniformBelow(random, kHotKeys));
  return KeyOf(slot, TurnAt(slot, steady_clock::now()));
}

std::vector<std::string> HistoryRecord::Keys() const {
  std::vector<std::string> keys;
  for (int64_t slot = 0; slot < kHotKeys; ++slot) {
    const int64_t last = TurnAt(slot, steady_clock::now());
    for (int64_t turn = TurnAt(slot, began_); turn <= last; ++turn) {
      keys.push_back(KeyOf(slot, turn));
    }
  }
  return keys;
}

size_t HistoryRecord::Begin(sim::HistoryEntry entry) {
  MutexLock lock(&mutex_);
  entry.client = client_;
  entry.begin = Now();
  return history_.Invoke(std::move(entry));
}

void HistoryRecord::End(size_t operation, const client::Result& result,
                        std::optional<std::string> read) {
  const std::string error(client::ReasonName(result.reason));
  MutexLock lock(&mutex_);
  if (result.outcome == client::Outcome::kUnknown) {
    history_.Info(operation, Now(), error);
  } else if (result.ok() || result.reason == client::Reason::kKeyNotFound) {
    history_.Ok(operation, std::move(read), Now());
  } else {
    history_.Fail(operation, Now(), error);
  }
}

void HistoryRecord::Tell(size_t operation, const client::Version& version,
                         std::optional<std::chrono::nanoseconds> age,
                         std::vector<std::string> siblings) {
  MutexLock lock(&mutex_);
  history_.Tell(operation, version == client::Version() ? "" : version.ToHex(), age,
                std::move(siblings));
}

void HistoryRecord::Place(size_t operation, const client::Receipt& receipt) {
  MutexLock lock(&mutex_);
  history_.Place(operation, receipt);
}

void HistoryRecord::EndSteps(size_t operation, const client::Result& result,
                             std::vector<sim::HistoryStep> steps) {
  if (!result.ok()) {
    End(operation, result);
    return;
  }
  MutexLock lock(&mutex_);
  history_.Ok(operation, std::move(steps), Now());
}

void HistoryRecord::EndWithReply(size_t operation, const std::string& reply) {
  MutexLock lock(&mutex_);
  sim::EndRedisRequest(&history_, operation, reply, Now());
}

void HistoryRecord::Count(const std::string& what) {
  MutexLock lock(&mutex_);
  ++counts_[what];
}

void HistoryRecord::CountEnd(const std::string& what, const client::Result& result) {
  if (result.ok()) {
    Count(what);
  } else {
    CountRefusal(result);
  }
}

void HistoryRecord::CountRefusal(const client::Result& result) {
  Count(result.outcome == client::Outcome::kUnknown        ? "unknown"
        : result.reason == client::Reason::kConditionFalse ? "condition-false"
                                                           : "failed");
}

void HistoryRecord::AddViolation(std::string what) {
  MutexLock lock(&mutex_);
  violations_.push_back(std::move(what));
}

void HistoryRecord::BeginFinal() {
  MutexLock lock(&mutex_);
  history_.BeginFinal();
}

bool HistoryRecord::AddFile(const std::string& file) {
  std::ifstream in(file);
  const std::optional<sim::History> others = sim::History::ReadJsonLines(in);
  if (!in.eof() || !others) {
    return false;
  }
  MutexLock lock(&mutex_);
  history_.Add(*others);
  return true;
}

void HistoryRecord::Write(const std::string& keyspace, const std::string& file) {
  MutexLock lock(&mutex_);
  const std::string whole = file + ".new";
  std::ofstream out(whole);
  history_.WriteJsonLines(keyspace, out);
  std::error_code error;
  if (out.flush()) {
    std::filesystem::rename(whole, file, error);
  }
  if (!out || error) {
    violations_.push_back("cannot write " + file);
  }
}

std::vector<sim::KindResult> HistoryRecord::Check() {
  MutexLock lock(&mutex_);
  return sim::CheckHistory(history_);
}

std::vector<std::string> HistoryRecord::Violations() {
  MutexLock lock(&mutex_);
  return violations_;
}

nlohmann::json HistoryRecord::Counts() {
  MutexLock lock(&mutex_);
  return counts_;
}

}  // namespace quorate
