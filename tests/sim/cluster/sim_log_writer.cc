#include "tests/sim/cluster/sim_log_writer.h"

namespace quorate::sim {

absl::AnyInvocable<void(absl::Status)> SimLogWriter::Later(
    absl::AnyInvocable<void(absl::Status)> tell) const {
  return
      [scheduler = scheduler_, loop = loop_, tell = std::move(tell)](absl::Status status) mutable {
        if (scheduler->taken() == Duration::zero()) {
          return tell(std::move(status));
        }
        loop->Post([tell = std::move(tell), status = std::move(status)]() mutable {
          tell(std::move(status));
        });
      };
}

void SimLogWriter::Submit(std::vector<LogAppend> appends,
                          absl::AnyInvocable<void(absl::Status)> durable) {
  for (const LogAppend& append : appends) {
    for (const raft::Entry& entry : append.entries) {
      scheduler_->Take(*byte_cost_ * static_cast<int64_t>(entry.ByteSize()));
    }
  }
  real_->Submit(std::move(appends), Later(std::move(durable)));
}

void SimLogWriter::Sync(absl::AnyInvocable<void(absl::Status)> done) {
  real_->Sync(Later(std::move(done)));
}

}  // namespace quorate::sim
