#ifndef SERVER_SERVICE_BACKUP_KEEP_TIMERS_H_
#define SERVER_SERVICE_BACKUP_KEEP_TIMERS_H_

#include <chrono>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "server/cluster/membership.h"
#include "server/service/transactions/step_sender.h"

namespace quorate {

// Counts down how long dropped keyspaces and backup jobs are kept, and purges dropped keyspaces
// that are in the way (early_purge.h). Every node times them by its steady clock, and the meta
// leader proposes the steps. So no wall clock can erase data early. Restarts only make it stay
// longer.
//
// The Backups object owns it. It runs on the control loop.
class KeepTimers {
 public:
  // The pointers must outlive it.
  KeepTimers(StepSender* sender, const Membership* membership)
      : sender_(sender), membership_(membership), scope_(sender->parts().control) {}

  void Poll(const ClusterView& view);

 private:
  // Lets the disks report the space that one purge has freed, before the next is considered.
  static constexpr Duration kEarlyPurgePause = std::chrono::seconds(15);
  // A silent node gets `replace_after` to come back, or this if that is never.
  static constexpr Duration kSilenceAwaited = std::chrono::minutes(5);

  using Key = std::pair<uint64_t /*keyspace*/, uint64_t /*job, or 0*/>;

  struct Timer {
    uint64_t keep_ms = 0;
    MonotonicTime since;  // when this node first saw that value
  };

  Coroutine<> Propose(std::vector<internal::v1::ClusterCommand> commands, bool purges);

  StepSender* const sender_;
  const Membership* const membership_;
  std::map<Key, Timer> timers_;
  // The keyspace that only silent nodes put in the way, and since when this leader has seen that.
  std::optional<std::pair<uint64_t, MonotonicTime>> awaited_;
  CoroutineScope scope_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_BACKUP_KEEP_TIMERS_H_
