// The simulated network: datagrams between addresses, under rules for each link.
#ifndef TESTS_SIM_SIM_NETWORK_H_
#define TESTS_SIM_SIM_NETWORK_H_

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "common/random.h"
#include "server/runtime/runtime.h"
#include "tests/sim/sim_scheduler.h"

namespace quorate::sim {

// What happens to what is sent one way over one link.
struct LinkRule {
  Duration delay_min = std::chrono::microseconds(100);
  Duration delay_max = std::chrono::microseconds(500);
  // The mean of an exponentially distributed delay on top of that.
  Duration delay_mean{};
  // Probabilities, each drawn for each message.
  double loss = 0;
  // A second copy arrives, up to `duplicate_delay_max` after the first would.
  double duplicate = 0;
  Duration duplicate_delay_max = std::chrono::milliseconds(10);
  // The message does not wait for those sent before it. Others keep their order, as on a
  // connection.
  double reorder = 0;
  // It is sent once more up to `replay_delay_max` later, whatever became of sender and receiver
  // meanwhile.
  double replay = 0;
  Duration replay_delay_max = std::chrono::seconds(10);
  // One bit of it arrives flipped.
  double flip = 0;
  // Nothing passes, what is under way at that moment included.
  bool cut = false;
  // Messages of a connection wait behind each other (PeerLimits), and busy connections share the
  // rate. A gigabit a second.
  uint64_t bytes_per_second = 125'000'000;
};

// What the transport between nodes takes, by default production's (GrpcPeerTransportOptions).
// Clients' calls have limits of their own (SimTransport) and wait as long as they may.
struct PeerLimits {
  // A larger message is dropped.
  size_t message_bytes_max;
  // Waiting for one peer beyond this: dropped, newest first. What is on the link does not count.
  size_t queue_bytes_max;

  static PeerLimits OfProduction();
};

struct NetworkCounts {
  uint64_t lost = 0;            // on the link, those dropped not included
  uint64_t too_large = 0;       // dropped
  uint64_t queue_full = 0;      // dropped
  size_t queue_bytes_peak = 0;  // waiting for one peer
  uint64_t replayed = 0;
  uint64_t flipped = 0;
  // Left their sender late: it stood still in the middle of a task.
  uint64_t held_at_sender = 0;
};

// Owned by the test; outlives all runtimes and clients. An address is a node's "host:port" or any
// name for a client; each comes into being when first named.
class SimNetwork {
 public:
  explicit SimNetwork(SimScheduler* scheduler);
  SimNetwork(const SimNetwork&) = delete;
  SimNetwork& operator=(const SimNetwork&) = delete;

  // --- Rules ---
  // What waits for a link goes on by its new rule.
  void SetDefaultRule(const LinkRule& rule);
  // For all links with a client at one end, instead of the default.
  void SetClientRule(const LinkRule& rule);
  void ClearClientRule();
  // One way; instead of the others.
  void SetRule(const std::string& from, const std::string& to, const LinkRule& rule);
  void ClearRule(const std::string& from, const std::string& to);
  // The distance between two regions adds to whichever rule holds. An address begins in region 0.
  void SetRegion(const std::string& address, uint32_t region) {
    endpoints_[NumberOf(address)].region = region;
  }
  void SetRoundTrip(uint32_t a, uint32_t b, Duration round_trip) {
    delays_[{a, b}] = delays_[{b, a}] = round_trip / 2;
  }
  // One way, on top of whichever rule holds; Heal takes it back.
  void Cut(const std::string& from, const std::string& to);
  void Heal(const std::string& from, const std::string& to);
  void CutBothWays(const std::string& a, const std::string& b);
  void HealBothWays(const std::string& a, const std::string& b);
  // Cuts an address from all others, both ways.
  void Isolate(const std::string& address);
  // Takes back every Cut and Isolate. Rules stay.
  void HealAll();
  void SetPeerLimits(const PeerLimits& limits) { limits_ = limits; }
  [[nodiscard]] bool CanPass(const std::string& from, const std::string& to) const;
  // Addresses of which no node was ever started, in the order of their first mention.
  [[nodiscard]] std::vector<std::string> Clients() const;

  // --- Traffic that is not between peers (a client's calls) ---
  // Runs `task` when the message from `from` arrives at `to`, or never when it is lost. It runs
  // outside of any executor, as an arriving RPC does. Messages of `bytes` size count for bandwidth.
  // Neither duplicated nor reordered, and never damaged.
  void Deliver(const std::string& from, const std::string& to, Task task, size_t bytes = 0);
  // False while the process behind the address is down (a connection would be refused).
  [[nodiscard]] bool IsUp(const std::string& address) const;

  // --- What happens to the process behind an address; called by SimRuntime ---
  // All that is under way to it is lost, and nothing arrives until Start.
  void Stop(const std::string& address);
  // A new process; it has no receiver yet.
  void Start(const std::string& address, uint32_t node);
  // Arrivals wait in the socket until Resume; so does what the process sends, in a task that it was
  // stopped in the middle of.
  void Pause(const std::string& address);
  void Resume(const std::string& address);

  // Calls `at_send` instead of sending the process's `messages`-th message to a peer from now on
  // (1: the next). 0: never.
  void ArmSend(const std::string& address, uint64_t messages, std::function<void()> at_send);

  [[nodiscard]] const NetworkCounts& counts() const { return counts_; }

  // The network as one life of one node sees it. Dead once that life has ended: it sends nothing
  // then. Owned by SimRuntime.
  class Port final : public PeerNetwork {
   public:
    Port(SimNetwork* network, const std::string& address);
    ~Port() override;

    void Send(const std::string& address, std::string bytes) override;
    void SendOn(PeerConnection connection, const std::string& address, std::string bytes) override;
    void SetReceiver(Receiver receiver) override;
    // Broken only where the process is down: a cut link is silent.
    [[nodiscard]] LinkState LinkStateOf(const std::string& address) const override;

   private:
    friend class SimNetwork;

    SimNetwork* const network_;
    const uint32_t address_;
    const uint64_t life_;
    // Shared, so that a receiver may remove itself while it runs.
    std::shared_ptr<Receiver> receiver_;
  };

 private:
  // Is told when the message's last byte is on the link.
  using Leave = absl::AnyInvocable<void(MonotonicTime left)>;
  struct Waiting {
    size_t bytes;
    Leave leave;
  };
  struct Connection {
    MonotonicTime last_arrival{};
    MonotonicTime busy_until{};
    // The first one is on the link until then; those behind it are queue_bytes.
    std::deque<Waiting> queue{};
    size_t queue_bytes = 0;
    uint64_t plans = 0;  // how often the first one's end was foretold
  };
  // One way, from the endpoint that owns it.
  struct Link {
    SeededRandom random;
    std::optional<LinkRule> rule{};
    bool cut = false;
    std::array<Connection, 3> connections{};  // by PeerConnection

    Connection* Of(PeerConnection kind) { return &connections.at(static_cast<size_t>(kind)); }
  };
  struct Endpoint {
    std::string name;
    uint32_t node = kNoNode;
    uint64_t life = 0;
    bool up = true;
    bool paused = false;
    bool isolated = false;
    Port* port = nullptr;
    std::vector<Task> held;    // arrived while paused, in order
    std::vector<Task> unsent;  // sent while paused, in order
    uint64_t armed_sends = 0;
    std::function<void()> at_send{};
    std::vector<std::unique_ptr<Link>> links{};  // by the receiver's number
    uint32_t region = 0;
  };

  // The address's number; a new one where it was never named.
  uint32_t NumberOf(const std::string& address);
  Link& LinkOf(uint32_t from, uint32_t to);
  [[nodiscard]] const LinkRule& RuleOf(uint32_t from, uint32_t to, const Link& link) const;
  [[nodiscard]] bool Passes(uint32_t from, uint32_t to, const Link& link) const;
  // When a message arrives that has left then.
  MonotonicTime ArrivalTime(uint32_t from, uint32_t to, Connection* connection, MonotonicTime left,
                            bool keep_order);
  // Puts a message on the link, behind those that wait for it.
  void Transmit(uint32_t from, uint32_t to, Connection* connection, size_t bytes, Leave leave);
  // The first of the queue begins then, by the rule that holds now.
  void BeginFirst(uint32_t from, uint32_t to, Connection* connection, MonotonicTime begin);
  void EndFirst(uint32_t from, uint32_t to, Connection* connection, uint64_t plan);
  void BeginAnew(uint32_t from, uint32_t to);
  void BeginAllAnew();
  // The connection is gone, and all that waits for it.
  static void Disconnect(Link& link);
  // True when a message between nodes finds no room.
  bool Dropped(const Connection* connection, size_t bytes);
  // True when the message is lost at the sender's end.
  bool LostOnSend(uint32_t from, uint32_t to, Link& link, const LinkRule& rule);
  // Runs `send` when its sender's present task has got so far: now, when the disk has done what the
  // task asked of it (SimScheduler::Take), or when a process that stands still goes on.
  void SendInTime(uint32_t from, Task send);
  void Schedule(MonotonicTime arrival, uint32_t from, uint32_t to, Task task);
  void Arrive(uint32_t from, uint32_t to, uint64_t life, Task task);
  void DeliverNow(uint32_t from, uint32_t to, size_t bytes, Task task);
  void SendDatagram(uint32_t from, uint32_t to, Connection* connection, std::string bytes,
                    bool replayed);
  // A duplicate of what arrives then.
  void ScheduleCopy(MonotonicTime arrival, uint32_t from, uint32_t to, std::string copy);
  void Receive(uint32_t to, std::string bytes);

  SimScheduler* const scheduler_;
  LinkRule default_rule_;
  std::optional<LinkRule> client_rule_;
  std::map<std::pair<uint32_t, uint32_t>, Duration> delays_;  // between regions
  PeerLimits limits_ = PeerLimits::OfProduction();
  // Only ever asked for one address.
  std::unordered_map<std::string, uint32_t> numbers_;
  std::deque<Endpoint> endpoints_;
  NetworkCounts counts_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_SIM_NETWORK_H_
