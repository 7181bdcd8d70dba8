// A node's log writer whose fsyncs take virtual time.
#ifndef TESTS_SIM_CLUSTER_SIM_LOG_WRITER_H_
#define TESTS_SIM_CLUSTER_SIM_LOG_WRITER_H_

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "server/storage/log_writer.h"
#include "tests/sim/sim_scheduler.h"

namespace quorate::sim {

// Stands before the real one, which writes in one task and tells of it there. What it tells waits
// on the log writer's loop, and so until the disk is through: nobody hears of an fsync that is
// still under way. Owned by the node.
class SimLogWriter final : public LogWriter {
 public:
  SimLogWriter(SimScheduler* scheduler, Executor* loop, const Duration* byte_cost,
               std::unique_ptr<LogWriter> real)
      : scheduler_(scheduler), loop_(loop), byte_cost_(byte_cost), real_(std::move(real)) {}

  void Submit(std::vector<LogAppend> appends,
              absl::AnyInvocable<void(absl::Status)> durable) override;
  void Sync(absl::AnyInvocable<void(absl::Status)> done) override;
  [[nodiscard]] std::optional<MonotonicTime> OldestPending() const override {
    return real_->OldestPending();
  }
  [[nodiscard]] uint64_t DurableBatch() const override { return real_->DurableBatch(); }

 private:
  // Tells when the disk is through.
  [[nodiscard]] absl::AnyInvocable<void(absl::Status)> Later(
      absl::AnyInvocable<void(absl::Status)> tell) const;

  SimScheduler* const scheduler_;
  Executor* const loop_;
  const Duration* const byte_cost_;  // see SimCluster::SetByteCost
  const std::unique_ptr<LogWriter> real_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_SIM_LOG_WRITER_H_
