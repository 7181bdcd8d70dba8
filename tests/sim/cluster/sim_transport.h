// The client library's transport in the simulator: requests travel over the simulated network and
// are handed, decoded, to the services of whichever process is behind the address by then.
#ifndef TESTS_SIM_CLUSTER_SIM_TRANSPORT_H_
#define TESTS_SIM_CLUSTER_SIM_TRANSPORT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "client/src/transport/transport.h"
#include "server/entry/admin_interface.h"
#include "server/entry/request_entry.h"
#include "server/entry/services.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_scheduler.h"

namespace quorate::sim {

class ServedWatches;

// What answers behind an address at one moment. Null pointers: nothing does.
struct SimServer {
  KeyValueService* key_value = nullptr;
  AdminService* admin = nullptr;
  const Clock* clock = nullptr;
  std::shared_ptr<RequestEntry> entry{};
  // Where watches are opened (sim_watch_line.h).
  ServedWatches* watches = nullptr;
  // Whom it takes its clients for, but those of watches.
  std::shared_ptr<const internal::v1::Caller> caller{};
};

// One client process. As with gRPC: a refused connection certainly carried nothing, so it is
// answered as not done; a lost request or answer ends at the deadline, without a detail, as
// unknown. No message may be larger than gRPC takes, and a node takes no more requests than its
// bounds allow; each counts until its answer has arrived. Owned by the test; outlives the client
// that uses it.
class SimTransport final : public client::Transport {
 public:
  using Resolve = std::function<SimServer(const std::string& address)>;
  // Where a request for keys arrives instead, without its placement epoch. Empty: as it was sent.
  using Detour = std::function<std::string(const std::string& address)>;

  // `name` is the client's address in the network; `clock` the client's own.
  SimTransport(SimScheduler* scheduler, SimNetwork* network, const SimClock* clock,
               std::string name, Resolve resolve, Detour detour, std::string region = "")
      : scheduler_(scheduler),
        network_(network),
        clock_(clock),
        name_(std::move(name)),
        resolve_(std::move(resolve)),
        detour_(std::move(detour)),
        region_(std::move(region)) {}

  [[nodiscard]] std::unique_ptr<client::WatchChannel> Watch(
      const std::string& address, const kv::v1::WatchRequest& request) override;

  // Answers of nodes that had no room for the request.
  [[nodiscard]] uint64_t refused_as_full() const { return refused_as_full_; }

 private:
  template <class Response>
  struct PendingCall;
  template <class Request, class Response>
  class Incoming;

  void Dispatch(const std::string& address, MonotonicTime deadline,
                const client::ClientRpc& rpc) override;
  template <class Request, class Response>
  void Send(const std::string& address, const Request& request, MonotonicTime deadline,
            client::Done<Response> done);
  template <class Request, class Response>
  void Carry(const std::string& address, const Request& request, MonotonicTime deadline,
             client::Done<Response> done);

  SimScheduler* const scheduler_;
  SimNetwork* const network_;
  const SimClock* const clock_;
  const std::string name_;
  const Resolve resolve_;
  const Detour detour_;
  const std::string region_;
  uint64_t refused_as_full_ = 0;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_SIM_TRANSPORT_H_
