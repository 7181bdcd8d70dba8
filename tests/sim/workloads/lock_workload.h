// The `lock` workload: five processes, whose clocks drift within the bound, contend for two locks.
//
//   take L T     waits for lock L as long as the operation may take; its ttl is T ms
//   stop         ends that wait
//   write        a new key beside the lock, with the check of its token, without asking held()
//   release
//   pause T      stands still for T ms; then writes at once, as if nothing had happened
//
// In the place of what a process cannot do at the moment, an onlooker reads a lock's key.
//
// No two hold one lock at the same moment of true time; tokens rise; a lock that is held all
// through a read is found with its token; no write is behind the next holder's token; and when the
// faults have ended each process gets a lock.
#ifndef TESTS_SIM_WORKLOADS_LOCK_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_LOCK_WORKLOAD_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/src/lock/lock_call.h"
#include "tests/sim/workloads/lock_process.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

[[nodiscard]] std::vector<Operation> DrawLock(const WorkloadMix& mix, SeededRandom random);

class LockWorkload final : public Workload {
 public:
  explicit LockWorkload(const WorkloadContext& context);
  // Closes the clients while all that their calls tell is still there.
  ~LockWorkload() override;

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override { return under_way_ == 0; }
  void Settle() override;
  void Count(std::map<std::string, uint64_t>* counts) const override;

 private:
  struct Contender {
    std::shared_ptr<client::LockCall> call;  // under way
    std::shared_ptr<client::LockKey> lock;   // until it releases, lost or not
    bool paused = false;
    std::unique_ptr<LockProcess> process;
  };

  void ReadEverything() override;
  [[nodiscard]] std::vector<std::string> Judge() const override { return wrong_; }

  // False: it cannot be done now.
  bool Do(Contender* who, const Operation& operation, const std::vector<uint64_t>& numbers);
  void Take(Contender* who, client::LockSpec spec, std::function<void()> then);
  void JudgeTaken(const Contender& who, const client::LockKey& lock);
  void Write(Contender* who, std::function<void(bool done)> then);
  void Release(Contender* who);
  void Pause(Contender* who, Duration time);
  void ReadLock(const std::string& name, Duration timeout);
  void ReadWrites(const std::string& name, const std::string& page_token);
  void Wrong(std::string what);

  // By lock: of all who were told that they have it.
  std::map<std::string, std::set<client::Version>> tokens_;
  std::map<std::string, uint64_t> counts_;
  std::vector<std::string> wrong_;
  uint64_t writes_ = 0;
  uint64_t under_way_ = 0;
  std::vector<Contender> contenders_;
  std::unique_ptr<SimClient> onlooker_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_LOCK_WORKLOAD_H_
