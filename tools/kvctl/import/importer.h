// The puts of an import.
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

#include "common/mutex.h"
#include "quorate/keyspace.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {

struct ImportCounts {
  uint64_t records = 0;  // done
  uint64_t bytes = 0;    // of their keys and values
  uint64_t unknown = 0;
  uint64_t refused = 0;
  uint64_t skipped = 0;  // their keys existed
};

// Keeps up to `inflight` puts on their way, of `inflight_bytes` in all. One whose time-out passes
// because nodes could not serve it is put again, under its request id where its outcome is unknown,
// as long as the import gets on somewhere: a record was done, or the import began, within
// kPatience. A long import then outlives what a short one would be told as an error. Where no node
// was ever reached the first failure is the last.
//
// Put, WaitForAll, `flush` and `stalled` run on one thread; answers come on the client's.
class Importer {
 public:
  static constexpr std::chrono::minutes kPatience{5};

  using SteadyClock = std::chrono::steady_clock;
  using PutAsync = std::function<void(const Record&, const client::WriteOptions&,
                                      client::Handler<client::WriteResult>)>;
  struct Options {
    std::chrono::nanoseconds timeout{};  // of one attempt
    uint32_t inflight = 1;
    bool if_absent = false;
    // Of keys and values; one record always goes. Well below what a client takes.
    uint64_t inflight_bytes = uint64_t{16} << 20;
    // Told once for each standstill, with what hinders a record that is being put again.
    std::function<void(const std::string& why)> stalled = [](const std::string&) {};
    // Where set, it takes the first attempt at each record, and may hold it back until `flush`.
    PutAsync gather{};
    // Called before it waits for answers: puts that were gathered have to leave.
    std::function<void()> flush = [] {};
    std::function<SteadyClock::time_point()> now = SteadyClock::now;
  };

  Importer(PutAsync put, Options options);

  // Waits for a free place. False once a put has failed: no more are taken.
  bool Put(Record record, uint64_t line) ABSL_LOCKS_EXCLUDED(mutex_);
  void WaitForAll() ABSL_LOCKS_EXCLUDED(mutex_);

  // Puts again what rests, for a caller who has nothing to put for a while.
  void SendResting() ABSL_LOCKS_EXCLUDED(mutex_);

  // So many of the first puts are all done.
  [[nodiscard]] uint64_t done_in_order() const ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] ImportCounts counts() const ABSL_LOCKS_EXCLUDED(mutex_);
  // The first failed put, its message naming line and key; OK when none failed.
  [[nodiscard]] client::WriteResult failure() const ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  // A record that has a place.
  struct Flight {
    std::shared_ptr<const Record> record;
    uint64_t line = 0;
    uint64_t number = 0;  // among the puts, from 0
    std::optional<client::RequestId> request_id{};
    SteadyClock::time_point sent{};
    bool is_gathered = false;  // this attempt shares a request with others
  };

  // Between two puts of what is refused at once. It is never put again from the refusal, which may
  // have come inside the call that put it.
  static constexpr std::chrono::milliseconds kPause{100};

  [[nodiscard]] static uint64_t BytesOf(const Record& record) {
    size_t bytes = record.key.size() + record.value.size();
    for (const std::string& sibling : record.siblings) {
      bytes += sibling.size();
    }
    return bytes;
  }
  [[nodiscard]] bool HasPlaceFor(const Record& record) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return inflight_ == 0 || (inflight_ < options_.inflight &&
                              inflight_bytes_ + BytesOf(record) <= options_.inflight_bytes);
  }
  void Send(Flight flight, const PutAsync& put) ABSL_LOCKS_EXCLUDED(mutex_);
  void OnAnswer(client::WriteResult result, Flight flight) ABSL_LOCKS_EXCLUDED(mutex_);
  [[nodiscard]] bool MayGoOn(const client::WriteResult& result) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Count(client::WriteResult result, const Flight& flight)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Until something changes; reports a standstill, and sends what rests.
  void Wait() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const PutAsync put_;
  const Options options_;

  mutable Mutex mutex_;
  CondVar changed_;
  uint32_t inflight_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t inflight_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  bool failed_ ABSL_GUARDED_BY(mutex_) = false;
  SteadyClock::time_point moved_ ABSL_GUARDED_BY(mutex_);  // a record was done, or it began
  bool stalled_ ABSL_GUARDED_BY(mutex_) = false;           // told since then
  std::optional<std::string> to_tell_ ABSL_GUARDED_BY(mutex_);
  std::vector<Flight> resting_ ABSL_GUARDED_BY(mutex_);  // each has a place
  uint64_t done_in_order_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<bool> done_behind_ ABSL_GUARDED_BY(mutex_);  // of each put behind those
  bool is_flushed_ ABSL_GUARDED_BY(mutex_) = true;        // nothing was put since
  ImportCounts counts_ ABSL_GUARDED_BY(mutex_);
  client::WriteResult failure_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_IMPORTER_H_
