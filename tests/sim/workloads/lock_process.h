// A client process that takes locks: its clock has a rate of its own, and it can be paused.
#ifndef TESTS_SIM_WORKLOADS_LOCK_PROCESS_H_
#define TESTS_SIM_WORKLOADS_LOCK_PROCESS_H_

#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "client/src/client_core.h"
#include "client/src/lock/lock_call.h"
#include "tests/sim/cluster/sim_cluster.h"
#include "tests/sim/cluster/sim_transport.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_executor.h"

namespace quorate::sim {

// Owned by the test; everything given outlives it. One thread.
class LockProcess {
 public:
  // Of each of its requests.
  static constexpr Duration kRequestTimeout = std::chrono::seconds(2);

  LockProcess(SimScheduler* scheduler, SimNetwork* network, SimCluster* cluster,
              const std::string& name, double clock_rate)
      : network_(network),
        name_(name),
        clock_(scheduler, Duration(0)),
        executor_(scheduler, &clock_, {.node = kNoNode, .label = "client", .name = name}),
        transport_(
            scheduler, network, &clock_, name,
            [cluster](const std::string& address) { return cluster->Resolve(address); },
            [cluster](const std::string& address) { return cluster->Detour(address); }),
        core_({.endpoints = cluster->Addresses(),
               .transport = &transport_,
               .clock = &clock_,
               .executor = &executor_,
               .seed = scheduler->RandomFor("seed of " + name).Next(),
               .client_id = std::nullopt,
               .default_timeout = kRequestTimeout}) {
    clock_.SetBootRate(clock_rate);
  }
  ~LockProcess() {
    core_.Close();
    executor_.Kill();
  }
  LockProcess(const LockProcess&) = delete;
  LockProcess& operator=(const LockProcess&) = delete;

  [[nodiscard]] client::ClientCore& core() { return core_; }
  // Its address in the network.
  [[nodiscard]] const std::string& name() const { return name_; }

  std::shared_ptr<client::LockCall> Acquire(client::LockSpec spec,
                                            client::Handler<client::TakenLock> done) {
    auto call = std::make_shared<client::LockCall>(&core_, std::move(spec));
    call->Start(std::move(done));
    return call;
  }

  // No timer runs, nothing arrives and nothing leaves, while its clock goes on.
  void Pause() {
    executor_.Pause();
    network_->Pause(name_);
  }
  void Resume() {
    network_->Resume(name_);
    executor_.Resume();
  }

 private:
  SimNetwork* const network_;
  const std::string name_;
  SimClock clock_;
  SimExecutor executor_;
  SimTransport transport_;
  client::ClientCore core_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_LOCK_PROCESS_H_
