#ifndef TOOLS_KVCTL_DEMO_LAB_CLIENTS_H_
#define TOOLS_KVCTL_DEMO_LAB_CLIENTS_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/mutex.h"
#include "common/random.h"
#include "quorate/client.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {

// The load of the lab. Each node has a client that talks to no other node, so both sides of a cut
// have clients. In each keyspace a client counts up its own key and reads those of all. It judges a
// read from outside, by the writes that were acknowledged before the read began. Thread-safe.
class LabClients {
 public:
  // A report covers this much of the past.
  static constexpr std::chrono::seconds kReportTime{3};

  // Nodes use the `clients` in turn, so that each region can have its own.
  LabClients(std::vector<std::unique_ptr<client::Client>> clients,
             std::vector<std::string> keyspaces)
      : keyspaces_(std::move(keyspaces)), clients_(std::move(clients)) {}

  // Sends the requests that are due. `addresses` are those of the nodes, by their number.
  void Send(const std::vector<std::string>& addresses);
  // Returns what one node's client has seen of a keyspace in the last seconds.
  [[nodiscard]] Json Report(const std::string& keyspace, size_t node);
  // Returns whether the last read and the last write of every client have succeeded.
  [[nodiscard]] bool AreAllServed();
  [[nodiscard]] const std::vector<std::string>& keyspaces() const { return keyspaces_; }

 private:
  using Time = std::chrono::steady_clock::time_point;
  using Place = std::pair<std::string /*keyspace*/, size_t /*node*/>;
  struct Answer {
    Time when;
    bool ok;
    double latency_ms;
    double stale_ms;
  };
  // The reads or the writes of one client in one keyspace, of which one is open at a time.
  struct Stream {
    // Returns the next request's number, or 0 if none is due.
    uint64_t Begin(Time now, Duration interval, Random& random);
    void End(bool ok, double stale_ms);
    [[nodiscard]] Json Report() const;

    bool open = false;
    Time begun{};
    Time due{};
    uint64_t count = 0;
    std::deque<Answer> answers;
  };
  struct Streams {
    Stream reads;
    Stream writes;
    std::map<uint64_t, Time> acknowledged;  // by the value
  };

  void Write(const Place& place, const std::string& address, uint64_t value);
  void Read(const Place& place, const std::string& address, size_t writer);

  const std::vector<std::string> keyspaces_;
  Mutex mutex_;
  std::map<Place, Streams> streams_ ABSL_GUARDED_BY(mutex_);
  SeededRandom random_ ABSL_GUARDED_BY(mutex_){1};
  // Last: their end runs the open handlers.
  const std::vector<std::unique_ptr<client::Client>> clients_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DEMO_LAB_CLIENTS_H_
