#ifndef SERVER_MAINTENANCE_CONSISTENCY_CHECKER_H_
#define SERVER_MAINTENANCE_CONSISTENCY_CHECKER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "common/mutex.h"
#include "common/periodic_task.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/replication/replica_listener.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

struct ConsistencyCheckOptions {
  // How often each partition that was written to is checked.
  Duration interval = std::chrono::hours(24);
  // How often to poll for due partitions. Each poll starts only a few, to spread the disk reads.
  Duration poll_interval = std::chrono::seconds(10);
};

// Detects replicas of a Raft partition that diverged through a bug or a hardware fault, which
// record checksums cannot show. The leader periodically proposes a CheckCommand. Each replica
// checksums its data at that entry and reports to all members, so any leader knows which differ. It
// only alerts the operator, since more may be wrong with such a node. etcd has a similar check.
//
// The node owns it. Methods run on the control loop unless noted.
class ConsistencyChecker : public EnvelopeReceiver, public ReplicaListener {
 public:
  struct Parts {
    const Clock* clock = nullptr;
    Executor* control = nullptr;
    ReplicaHost* host = nullptr;
    const PublishedView* view = nullptr;
    MetricsRegistry* metrics = nullptr;
    PeerMessenger* messenger = nullptr;
  };
  struct Differing {
    uint64_t group = 0;
    NodeId node{};
    uint64_t index = 0;  // the log index of the check
  };

  ConsistencyChecker(const Parts& parts, const ConsistencyCheckOptions& options);

  // Polls until the loop stops.
  void Start();

  // Sends a local replica's checksum to all members of its group. Any thread.
  void OnChecked(const internal::v1::CheckReport& report) override;
  // Records the checksum of a local or remote replica. Any thread.
  void OnReport(const internal::v1::CheckReport& report);
  void OnEnvelope(internal::v1::Envelope envelope) override { OnReport(envelope.check_report()); }
  // Returns the replicas that disagree with the majority, in groups that this node leads. If no
  // checksum has a majority, returns all replicas of that group. Any thread.
  [[nodiscard]] std::vector<Differing> ListDiffering() const;

 private:
  struct Group {
    MonotonicTime due{};
    size_t replicas = 0;
    std::set<uint64_t> read_replicas{};  // they are compared, but have no say in what is right
    uint64_t index = 0;                  // the log index of the newest reported check
    std::map<uint64_t /*replica*/, std::pair<uint64_t /*checksum*/, uint64_t /*records*/>> sums{};
  };

  void Tick();
  void RefreshGroups(const ClusterView& view) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Returns a few groups that this node leads and that are due, and schedules their next check.
  [[nodiscard]] std::vector<uint64_t> TakeDue(const ClusterView& view);
  void ProposeCheck(uint64_t group);
  [[nodiscard]] static std::vector<uint64_t> DifferingIn(const Group& group);

  const Parts parts_;
  const ConsistencyCheckOptions options_;
  Counter& checked_;
  uint64_t epoch_ = 0;
  PeriodicTask ticker_;
  mutable Mutex mutex_;
  std::map<uint64_t /*group*/, Group> groups_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<void> collector_;  // last, because the metric reads the members above
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_CONSISTENCY_CHECKER_H_
