#ifndef TOOLS_KVCTL_DEMO_PEER_LINKS_H_
#define TOOLS_KVCTL_DEMO_PEER_LINKS_H_

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/local_accounts.h"
#include "tools/kvctl/demo/demo_cluster.h"

namespace quorate::kvctl {

// Relays the connections between the nodes of a demo, so that links can be cut or slowed without
// root. Each ordered pair of nodes has a port, which `kvd --peer-address` names. Thread-safe.
class PeerLinks {
 public:
  // Each way, on all links of a slow node.
  static constexpr std::chrono::milliseconds kSlowDelay{100};
  // With regions, node N is in region N % 3. The first two are an ocean apart, and the third two.
  static constexpr std::array kRegions = {"eu", "us", "ap"};
  static constexpr std::chrono::milliseconds kNearRoundTrip{60};
  static constexpr std::chrono::milliseconds kFarRoundTrip{150};

  struct Node {
    std::atomic<uint16_t> peer_port{0};
    // The nodes that are cut off reach each other, and no other.
    std::atomic<bool> cut_off{false};
    std::atomic<bool> slow{false};
  };

  explicit PeerLinks(bool has_regions);
  ~PeerLinks();
  PeerLinks(const PeerLinks&) = delete;
  PeerLinks& operator=(const PeerLinks&) = delete;

  // Returns false if not all ports could be opened.
  [[nodiscard]] bool ok() const { return thread_.joinable(); }
  // Nodes count from 0 here, and must have their number plus one as their id.
  [[nodiscard]] Node& node(size_t number) { return nodes_.at(number); }
  [[nodiscard]] std::string AddressOf(size_t from, size_t to) const;

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Listener {
    LoopbackSocket socket;
    size_t from;
    size_t to;
  };
  // One side of a connection, with the bytes that wait to be written to it.
  struct End {
    int fd = -1;
    std::deque<std::pair<Time, std::string>> queue{};
    size_t bytes = 0;
  };
  struct Connection {
    const Listener* link;
    std::array<End, 2> ends;
    bool lost_bytes = false;
  };

  void Run();
  void Accept(const Listener& listener);
  [[nodiscard]] std::chrono::milliseconds DelayOf(const Listener& link) const;
  // Reads from one end if `readable`, and writes what is due to the other. False: it has ended.
  [[nodiscard]] bool Relay(Connection* connection, size_t side, bool readable);

  const bool has_regions_;
  // The nodes take a relayed connection for one of this account, so the relay must check it.
  const absl::StatusOr<std::unique_ptr<LocalAccounts>> accounts_ = LocalAccounts::Open({});
  std::array<Node, kDemoNodesMax> nodes_;
  std::vector<Listener> listeners_;
  std::list<Connection> connections_;  // only for the thread
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DEMO_PEER_LINKS_H_
