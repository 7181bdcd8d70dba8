// A program that watches, in the simulation. It writes down all that it is told, for the judge.
#ifndef TESTS_SIM_WORKLOADS_SIM_WATCHER_H_
#define TESTS_SIM_WORKLOADS_SIM_WATCHER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "quorate/watch.h"
#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/workloads/watch_judge.h"

namespace quorate::sim {

// Owned by a test or a workload, and destroyed when no more events run or after the last of the
// clients' calls. One thread.
class SimWatcher {
 public:
  struct Setting {
    SimScheduler* scheduler = nullptr;
    SimNetwork* network = nullptr;
    SimCluster* cluster = nullptr;
    std::string keyspace;
    // In the network.
    std::string address;
    bool fail_on_gap = false;
    // Is told each message. May be null.
    std::function<void(SeenMessage*)> on_message{};
  };

  // `watch` says what is watched. It goes on behind its messages, if it has any.
  SimWatcher(Setting setting, SeenWatch watch);
  ~SimWatcher() { Stop(); }
  SimWatcher(const SimWatcher&) = delete;
  SimWatcher& operator=(const SimWatcher&) = delete;

  // Both stop what is open, and go on from the last token. This one in a new client of the library,
  // which finds its nodes;
  void Open();
  // this one with one call at that machine, whose first error ends it.
  void OpenAt(uint32_t machine);
  void Stop();
  // It waits for so long after each message, from the present wait on.
  void SetPace(Duration pace);

  [[nodiscard]] bool open() const { return life_ != nullptr; }
  [[nodiscard]] const SeenWatch& seen() const { return seen_; }
  // What has ended it since it was last opened.
  [[nodiscard]] const absl::Status& error() const { return error_; }

 private:
  void Begin();
  void Ask();
  void AskWhenDue();
  void Take(const absl::Status& status, SeenMessage message);
  [[nodiscard]] std::string Token() const;

  const Setting setting_;
  SeenWatch seen_;
  absl::Status error_;
  Duration pace_{};
  MonotonicTime asked_;
  // It has a message, and has not asked for the next.
  bool resting_ = false;
  // Ends with each Stop; answers and timers look whether it is there.
  std::shared_ptr<bool> life_;
  // Earlier ones stay, closed: the network may hold answers for them.
  std::vector<std::unique_ptr<SimClient>> clients_;
  // One of these while it is open.
  std::shared_ptr<client::WatchCall> call_;
  std::unique_ptr<client::WatchChannel> line_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_SIM_WATCHER_H_
