#ifndef SERVER_NODE_METRICS_H_
#define SERVER_NODE_METRICS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/mutex.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/readiness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/replication/replica_host.h"
#include "server/runtime/metrics.h"
#include "server/runtime/runtime.h"
#include "server/storage/data_store.h"
#include "server/storage/log_store.h"
#include "server/storage/log_writer.h"

namespace quorate {

// Registers, for its lifetime, the metrics that are computed at scrape time: replicas, stores,
// loops and the cluster. The scraping thread reads only what the loops have already published, so a
// node with stuck loops still reports metrics.
//
// A node may host thousands of groups, so the metrics are sums and maxima over all of them. Only
// the worst kGroupSeriesMax groups get their own series.
class NodeMetrics {
 public:
  static constexpr size_t kGroupSeriesMax = 10;
  // A group with less lag gets no series. Otherwise every busy group would flap in and out.
  static constexpr uint64_t kReportedLagMin = 1000;

  struct Parts {
    const ReplicaHost* host;
    const LogStore* log;
    const DataStore* data;
    const LogWriter* writer;
    const PeerMessenger* messenger;
    const Liveness* liveness;
    const Readiness* readiness;
    const PublishedView* view;
    std::string data_dir;
    std::string version;
    uint64_t power_losses;  // from MachineRecord
    uint64_t log_bytes_max = 0;
  };

  // Everything that `parts` points to must outlive this object.
  NodeMetrics(const Runtime& runtime, Parts parts);
  NodeMetrics(const NodeMetrics&) = delete;
  NodeMetrics& operator=(const NodeMetrics&) = delete;

 private:
  // The result of one scan of all replicas, shared by the collectors of a scrape.
  struct Summary {
    size_t replicas = 0;
    size_t leaders = 0;
    size_t followers = 0;
    size_t candidates = 0;
    size_t quarantined = 0;
    size_t returning = 0;
    size_t starting = 0;
    size_t leaderless = 0;
    size_t quiet = 0;
    Duration expiry_lag_max{};
    uint64_t term_max = 0;
    uint64_t apply_lag_max = 0;
    uint64_t apply_lag_sum = 0;
    uint64_t commit_lag_max = 0;
    uint64_t commit_lag_sum = 0;
    uint64_t follower_lag_max = 0;
    uint64_t log_bytes_max = 0;
    uint64_t log_bytes_sum = 0;
    uint64_t request_rows = 0;
    uint64_t open_writes = 0;
    uint64_t open_reads = 0;
    uint64_t pending_write_bytes = 0;
    std::vector<Sample> groups_in_trouble;
    std::vector<Sample> apply_lags;
    std::vector<Sample> follower_lags;
  };
  using Samples = std::vector<Sample>;

  [[nodiscard]] Summary Summarize() const;
  void AddGroupSeries(const std::vector<ReplicaStats>& replicas, Summary* summary) const;
  [[nodiscard]] std::shared_ptr<const Summary> Latest();
  void Add(MetricName name, const std::string& kind, std::function<Samples()> collect);
  void AddGauge(const char* name, const char* help, std::function<double()> value);
  void AddSum(const char* name, const char* help, std::function<double(const Summary&)> value);
  void AddReplicas();
  void AddLags();
  void AddStores();
  void AddLoops();
  void AddCluster();
  void AddPeers();
  void AddBackups();

  const Runtime runtime_;
  const Parts parts_;
  Mutex mutex_;
  MonotonicTime summarized_at_ ABSL_GUARDED_BY(mutex_){};
  std::shared_ptr<const Summary> latest_ ABSL_GUARDED_BY(mutex_);
  // Declared last, so that the collectors are unregistered before their data is destroyed.
  std::vector<std::shared_ptr<void>> handles_;
};

}  // namespace quorate

#endif  // SERVER_NODE_METRICS_H_
