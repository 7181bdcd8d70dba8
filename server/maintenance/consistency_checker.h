// Compares the replicas of raft partitions, which should never differ.
#ifndef SERVER_MAINTENANCE_CONSISTENCY_CHECKER_H_
#define SERVER_MAINTENANCE_CONSISTENCY_CHECKER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/replication/replica_listener.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

struct DataCheckOptions {
  // How often each partition that was written to is checked.
  Duration interval = std::chrono::hours(24);
  // How often to look which are due. Each time a few begin, so that nobody's disk has to read all
  // of them at once.
  Duration look_every = std::chrono::seconds(10);
};

// Replicas are equal by their log, unless a fault of the program, or of a machine, made one apply
// something else: no checksum of a record shows that. So who leads a partition has an entry written
// now and then (CheckCommand) as of which every replica sums up what it holds. All members hear
// all sums, so whoever leads knows which of them differ; an operator is to be told, since nobody
// can tell what else is wrong with such a node. (etcd does the same at one revision of all.)
//
// Owned by the node. Control loop, but for what says otherwise.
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
    uint64_t index = 0;  // of the entry as of which
  };

  ConsistencyChecker(const Parts& parts, const DataCheckOptions& options);

  // Goes on for as long as the loop runs.
  void Start();

  // Any thread. A replica here has summed up its data.
  void OnChecked(const internal::v1::CheckReport& report) override;
  // Any thread. A replica somewhere has.
  void OnReport(const internal::v1::CheckReport& report);
  // A CheckReport from another node.
  void OnEnvelope(internal::v1::Envelope envelope) override { OnReport(envelope.check_report()); }
  // Any thread. Of the groups led here, those replicas whose sum is not that of most; all of a
  // group where no sum has a majority.
  [[nodiscard]] std::vector<Differing> ListDiffering() const;

 private:
  struct Group {
    MonotonicTime due{};
    size_t replicas = 0;
    uint64_t index = 0;  // of the newest check that anybody told of
    std::map<uint64_t /*replica*/, std::pair<uint64_t /*checksum*/, uint64_t /*records*/>> sums{};
  };

  void Tick();
  void RefreshGroups(const ClusterView& view) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Led here, and not checked for long; the next few.
  [[nodiscard]] std::vector<uint64_t> TakeDue(const ClusterView& view);
  void ProposeCheck(uint64_t group);
  // Its replicas.
  [[nodiscard]] static std::vector<uint64_t> DifferingIn(const Group& group);

  const Parts parts_;
  const DataCheckOptions options_;
  Counter& checked_;
  uint64_t epoch_ = 0;
  mutable Mutex mutex_;
  std::map<uint64_t /*group*/, Group> groups_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<void> collector_;  // the metric; asks for what stands above
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_CONSISTENCY_CHECKER_H_
