// A call of KeyValue.Watch over the simulated network, as over a TCP connection: what a link loses
// is sent again, so a stream is late, silent or broken, and never skips or reorders. The node is
// asked for a message when the client asks for one.
#ifndef TESTS_SIM_CLUSTER_SIM_WATCH_LINE_H_
#define TESTS_SIM_CLUSTER_SIM_WATCH_LINE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "server/entry/open_watch.h"
#include "tests/sim/cluster/sim_transport.h"

namespace quorate::sim {

class WatchConnection;

// The watches that one process serves. Owned by its machine; one thread.
class ServedWatches {
 public:
  ServedWatches(WatchService* service, RequestEntry* entry) : watches_(service, entry) {}

  // The process has ended, and its node is about to be destroyed. `told`: its machine lives, and
  // resets the connections; else they go silent.
  void BreakAll(bool told);
  [[nodiscard]] size_t size() const { return open_.size(); }

 private:
  friend class WatchConnection;

  OpenWatches watches_;
  std::map<uint64_t, std::shared_ptr<WatchConnection>> open_;
  uint64_t opened_ = 0;
};

// Scheduler and network outlive all that is sent; the client need not.
struct WatchWay {
  SimScheduler* scheduler = nullptr;
  SimNetwork* network = nullptr;
  std::string client;
  std::string address;
  SimTransport::Resolve resolve;
  size_t message_bytes_max = 0;
};

[[nodiscard]] std::unique_ptr<client::WatchChannel> OpenWatchLine(
    WatchWay way, const kv::v1::WatchRequest& request);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_SIM_WATCH_LINE_H_
