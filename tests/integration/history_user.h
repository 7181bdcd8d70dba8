// The logical clients of history_load, one class for each workload.
#ifndef TESTS_INTEGRATION_HISTORY_USER_H_
#define TESTS_INTEGRATION_HISTORY_USER_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/random.h"
#include "quorate/client.h"
#include "tests/integration/history_record.h"

namespace quorate {

// A keyspace of a cluster.
struct HistoryTarget {
  std::vector<std::string> endpoints;
  std::string keyspace;
  // Bank and append: keys share no hash tag, and transactions replace atomic batches.
  bool is_spread = false;
  // The Redis ports that serve the keyspace.
  std::vector<std::string> redis_endpoints{};
};

// Does one operation at a time, on one thread. Owned by the program.
class HistoryUser {
 public:
  // The endpoints must be such that a client takes them.
  HistoryUser(HistoryRecord* record, HistoryTarget target, uint64_t seed);
  virtual ~HistoryUser() = default;
  HistoryUser(const HistoryUser&) = delete;
  HistoryUser& operator=(const HistoryUser&) = delete;

  // What must be there before anybody begins; called on one user.
  virtual void Prepare() {}
  void RunUntil(const std::atomic<bool>& stopped);
  // Reads all there is at the end, which nothing may hide from; called on one user.
  virtual void ReadAll() = 0;

 protected:
  // For what must end some time, but may take long while nodes are broken.
  static constexpr std::chrono::seconds kPatience{120};
  // What the last looks have left of it, all together, since the first of them; at least a little.
  std::chrono::nanoseconds PatienceLeft();

  // Begins and ends one operation, or few that belong together.
  virtual void Next(std::chrono::nanoseconds timeout) = 0;
  // Goes on as a program does that was just started: with a client that knows no more than the
  // endpoints.
  void Reconnect();
  // After an unknown outcome the client goes on as another one.
  void GoOnAfter(const client::Result& result) {
    if (result.outcome == client::Outcome::kUnknown) {
      process_ = record_->NewNumber();
    }
  }
  // Until no node keeps writes for others any more.
  void AwaitHints();
  // Calls `read` for each key that was used until it is served. Too few owners of a quorum keyspace
  // are told at once, also by a node that has not heard from them again yet.
  void ReadEach(const std::function<bool(const std::string& key)>& read) {
    ReadEach(record_->Keys(), read);
  }
  void ReadEach(const std::vector<std::string>& keys,
                const std::function<bool(const std::string& key)>& read);
  // Applies all operations or none: as a transaction if the keys are spread, else as a batch.
  client::BatchResult Atomically(const client::BatchOperations& operations,
                                 const client::TransactionOptions& options);

  [[nodiscard]] bool is_spread() const { return target_.is_spread; }
  [[nodiscard]] client::Keyspace keyspace() const { return client_->keyspace(target_.keyspace); }

  HistoryRecord* const record_;
  SeededRandom random_;
  uint64_t process_;

 private:
  const HistoryTarget target_;
  std::optional<std::chrono::steady_clock::time_point> looks_since_;
  std::unique_ptr<client::Client> client_;
};

// Reads, writes, deletes, compares and sets few hot keys, and increments counters.
std::unique_ptr<HistoryUser> NewRegisterUser(HistoryRecord* record, HistoryTarget target,
                                             uint64_t seed);
// Reads, writes and deletes few hot keys.
std::unique_ptr<HistoryUser> NewQuorumUser(HistoryRecord* record, HistoryTarget target,
                                           uint64_t seed);
// Reads lists and appends to them, several at one moment.
std::unique_ptr<HistoryUser> NewAppendUser(HistoryRecord* record, HistoryTarget target,
                                           uint64_t seed);
// Adds elements to a set, and looks at all of them.
std::unique_ptr<HistoryUser> NewSetUser(HistoryRecord* record, HistoryTarget target, uint64_t seed);
// Moves money between accounts and looks at all of them.
std::unique_ptr<HistoryUser> NewBankUser(HistoryRecord* record, HistoryTarget target,
                                         uint64_t seed);

// Reads and writes few hot keys in a session, through any replica, and goes on with it in other
// clients; reads outside of it what may be old.
std::unique_ptr<HistoryUser> NewSessionUser(HistoryRecord* record, HistoryTarget target,
                                            uint64_t seed);
// Reads, writes and deletes few hot keys of a quorum keyspace, of which the latest value stays.
std::unique_ptr<HistoryUser> NewLatestUser(HistoryRecord* record, HistoryTarget target,
                                           uint64_t seed);
// The same where all concurrent values stay, and most writes replace what was read.
std::unique_ptr<HistoryUser> NewSiblingsUser(HistoryRecord* record, HistoryTarget target,
                                             uint64_t seed);
// Sends pipelines, transactions and scripts to the Redis ports.
std::unique_ptr<HistoryUser> NewRedisUser(HistoryRecord* record, HistoryTarget target,
                                          uint64_t seed);

}  // namespace quorate

#endif  // TESTS_INTEGRATION_HISTORY_USER_H_
