#ifndef TOOLS_KVCTL_IMPORT_IMPORTER_H_
#define TOOLS_KVCTL_IMPORT_IMPORTER_H_

#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "common/mutex.h"
#include "quorate/keyspace.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {

struct ImportCounts {
  uint64_t records = 0;  // written
  uint64_t bytes = 0;    // of their keys and values
  uint64_t unknown = 0;
  uint64_t refused = 0;
  uint64_t skipped = 0;  // their keys existed
  uint64_t expired = 0;  // before an attempt succeeded
};

// Sends an import's puts, with at most `inflight` records and `inflight_bytes` outstanding. A put
// that times out because nodes cannot serve it is retried, with the same request id if its outcome
// is unknown, until the import has made no progress for kStallTimeMax. A long import thus survives
// short outages. If no node was ever reached, the first failure ends it. Each attempt has the ttl
// that is left then; a partition does not compare the ttls of two writes with one id.
//
// Put, WaitForAll, `flush` and `stalled` run on one thread; replies arrive on the client's.
class Importer {
 public:
  static constexpr std::chrono::minutes kStallTimeMax{5};

  using SteadyClock = std::chrono::steady_clock;
  using PutAsync = std::function<void(const Record&, const client::WriteOptions&,
                                      client::Handler<client::WriteResult>)>;
  struct Options {
    std::chrono::nanoseconds timeout{};  // of one attempt
    uint32_t inflight = 1;
    bool if_absent = false;
    // The cluster's time of day at construction. Unset: ttls are sent as they are.
    std::optional<absl::Time> cluster_time{};
    // Counts keys and values, and is well below the client's limit. One record is always allowed.
    uint64_t inflight_bytes = uint64_t{16} << 20;
    // Called once per stall, with the error of a record that is being retried.
    std::function<void(const std::string& why)> stalled = [](const std::string&) {};
    // If set, it sends each record's first attempt, and may buffer it until `flush`.
    PutAsync gather{};
    // Called before waiting for replies, to send the buffered puts.
    std::function<void()> flush = [] {};
    std::function<SteadyClock::time_point()> now = SteadyClock::now;
  };

  Importer(PutAsync put, Options options);

  // Waits for a free slot. Returns false, and takes no more records, once a put has failed.
  bool Put(Record record, uint64_t line) ABSL_LOCKS_EXCLUDED(mutex_);
  void WaitForAll() ABSL_LOCKS_EXCLUDED(mutex_);

  // Sends delayed retries. Call it while there is nothing new to put.
  void SendDelayed() ABSL_LOCKS_EXCLUDED(mutex_);

  // Returns the length of the longest prefix of puts that are all done.
  [[nodiscard]] uint64_t done_in_order() const ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] ImportCounts counts() const ABSL_LOCKS_EXCLUDED(mutex_);
  // The first failed put, its message naming line and key; OK when none failed.
  [[nodiscard]] client::WriteResult failure() const ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // A record that occupies a slot.
  struct Flight {
    std::shared_ptr<Record> record;  // only its ttl changes, between attempts
    uint64_t line = 0;
    uint64_t number = 0;  // among the puts, from 0
    std::optional<client::RequestId> request_id{};
    SteadyClock::time_point sent{};
    bool is_gathered = false;  // this attempt shares a request with others
  };

  // The delay before retrying a put that was refused at once. The refusal's callback never retries,
  // because it may run inside the call that sent the put.
  static constexpr std::chrono::milliseconds kPause{100};

  [[nodiscard]] static uint64_t BytesOf(const Record& record) {
    size_t bytes = record.key.size() + record.value.size();
    for (const std::string& sibling : record.siblings) {
      bytes += sibling.size();
    }
    return bytes;
  }
  [[nodiscard]] bool HasSlotFor(const Record& record) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return inflight_ == 0 || (inflight_ < options_.inflight &&
                              inflight_bytes_ + BytesOf(record) <= options_.inflight_bytes);
  }
  void Send(Flight flight, const PutAsync& put) ABSL_LOCKS_EXCLUDED(mutex_);
  void OnAnswer(client::WriteResult result, Flight flight) ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] bool MayRetry(const client::WriteResult& result) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Count(client::WriteResult result, const Flight& flight)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Counts the record as progress. Its slot must be freed too.
  void NoteDone(const Flight& flight) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void FreeSlot(const Flight& flight) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Waits for a change. Also reports a stall and sends delayed retries.
  void Wait() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const PutAsync put_;
  const Options options_;
  const SteadyClock::time_point began_;

  mutable Mutex mutex_;
  CondVar changed_;
  uint32_t inflight_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t inflight_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool failed_ ABSL_GUARDED_BY(mutex_) = false;
  SteadyClock::time_point moved_ ABSL_GUARDED_BY(mutex_);  // the last progress
  bool stalled_ ABSL_GUARDED_BY(mutex_) = false;           // reported since then
  std::optional<std::string> stall_to_report_ ABSL_GUARDED_BY(mutex_);
  std::vector<Flight> delayed_ ABSL_GUARDED_BY(mutex_);  // each keeps its slot
  uint64_t done_in_order_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<bool> done_behind_ ABSL_GUARDED_BY(mutex_);  // one per put after that prefix
  bool is_flushed_ ABSL_GUARDED_BY(mutex_) = true;        // no put since the last flush
  ImportCounts counts_ ABSL_GUARDED_BY(mutex_);
  client::WriteResult failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_IMPORTER_H_
