// What all users of history_load saw, and how often what happened.
#ifndef TESTS_INTEGRATION_HISTORY_RECORD_H_
#define TESTS_INTEGRATION_HISTORY_RECORD_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/mutex.h"
#include "common/random.h"
#include "quorate/result.h"
#include "tests/sim/checkers/check_history.h"
#include "tests/sim/checkers/history.h"

namespace quorate {

// Owned by the program; any thread. Programs that use one keyspace at the same time, on one
// machine, pick the same keys, and their records can be made one.
class HistoryRecord {
 public:
  // `client`: where the program runs; `number`: 0..999, another one for each program.
  HistoryRecord(std::string client, uint64_t number)
      : client_(std::move(client)), numbers_(number * 1'000'000'000) {}

  // Few at one time, so that users meet on them; some for seconds and some for a minute, so that
  // there are old ones behind each fault.
  std::string PickKey(Random& random) const;
  // Every key that anybody can have picked since this was made.
  [[nodiscard]] std::vector<std::string> Keys() const;
  // Never the same twice: for logical clients and for what they write.
  uint64_t NewNumber() { return ++numbers_; }

  // Begins now; returns the operation's number.
  size_t Begin(sim::HistoryEntry entry);
  // `read`: what a read saw, or the sum of an increment.
  void End(size_t operation, const client::Result& result,
           std::optional<std::string> read = std::nullopt);
  // What a read showed besides its value, or the version of what was written; before End.
  void Tell(size_t operation, const client::Version& version,
            std::optional<std::chrono::nanoseconds> age = std::nullopt,
            std::vector<std::string> siblings = {});
  // What the answer says of itself, if there was one.
  void Place(size_t operation, const client::Receipt& receipt);
  // Of a transaction or scan: with what its reads saw.
  void EndSteps(size_t operation, const client::Result& result,
                std::vector<sim::HistoryStep> steps);
  // Of a Redis request.
  void EndWithReply(size_t operation, const std::string& reply);

  void Count(const std::string& what);
  // Counts `what` if the call is done, else how it ended.
  void CountEnd(const std::string& what, const client::Result& result);
  // Counts how a call ended that is not done.
  void CountRefusal(const client::Result& result);
  void AddViolation(std::string what);

  // All faults have ended: what begins from now on are last looks.
  void BeginFinal();
  // Adds what another program wrote. False: the file is no history.
  [[nodiscard]] bool AddFile(const std::string& file);

  // All or nothing; what was there is replaced.
  void Write(const std::string& keyspace, const std::string& file);
  // What the checkers say of it, each of its kind of operations.
  std::vector<sim::KindResult> Check();
  // What the users noticed.
  std::vector<std::string> Violations();
  nlohmann::json Counts();

 private:
  const std::string client_;
  std::atomic<uint64_t> numbers_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  Mutex mutex_;
  sim::History history_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, uint64_t> counts_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::string> violations_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // TESTS_INTEGRATION_HISTORY_RECORD_H_
