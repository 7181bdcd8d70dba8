#ifndef SERVER_EXCHANGE_REQUEST_SAMPLER_H_
#define SERVER_EXCHANGE_REQUEST_SAMPLER_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/mutex.h"
#include "kv/v1/receipt.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/exchange/note_exchange.h"
#include "server/exchange/open_sample.h"
#include "server/runtime/request_draw.h"

namespace quorate {

// Measures how long replicas take to show clients' writes (docs/internals/sampling.md). It draws
// real writes, flags their messages, and then asks each replica for its note. For a drawn read it
// records which replicas served it, and the round trip to each. It does nothing while no sample is
// open, and keeps no key beyond that time.
//
// The node owns it. Thread-safe.
class RequestSampler {
 public:
  // A replica that has not reported the write this long after its acknowledgement is given up.
  static constexpr Duration kWaitMax = std::chrono::seconds(10);
  static constexpr Duration kWindowMax = std::chrono::minutes(10);
  static constexpr size_t kKeptMax = 40'000;

  // The pointers must outlive it.
  struct Parts {
    const Clock* clock;
    Executor* control;
    const PublishedView* view;
    const ReplicaHost* host;
    NoteExchange* notes;
    MetricsRegistry* metrics;
    double clock_drift_max;
    uint64_t seed;
  };
  explicit RequestSampler(const Parts& parts);

  // May draw a write to a raft partition. It then changes `options`, and makes `done` report here.
  void DrawEntry(std::string_view keyspace, GroupId group, CallOptions* options,
                 Callback<WriteAnswer>* done);

  // May draw a write to a quorum partition. Returns the id for OwnerRequest.sample, or 0.
  [[nodiscard]] uint64_t DrawWrite(std::string_view keyspace, uint64_t group,
                                   const std::string& region = "");
  // Call it before a request with such an id is sent. It makes `done` report here.
  void OnSend(NodeId node, const internal::v1::OwnerRequest& request,
              Callback<internal::v1::OwnerAnswer>* done);
  // Call it once for each id, before the client is answered. `keep`: the write has succeeded.
  void EndWrite(uint64_t id, bool keep);

  // Likewise for a get. `receipt` is null if it has failed.
  [[nodiscard]] uint64_t DrawRead(const kv::v1::GetRequest& request, MonotonicTime now);
  void EndRead(uint64_t id, const kv::v1::ConsistencyReceipt* receipt);

  struct Listing {
    std::vector<kv::v1::RequestSample> samples;
    Duration span{};
  };
  // See kv.v1.GetSamplesRequest.
  [[nodiscard]] Listing List(const kv::v1::Keyspace& keyspace, Duration window, size_t most) const;

 private:
  static constexpr RequestDraw::Limits kDrawsPerSecond{.per_keyspace = 10, .per_node = 100};
  static constexpr size_t kOpenMax = 4096;
  static constexpr Duration kPollInterval = std::chrono::milliseconds(100);
  struct Kept {
    uint64_t series;
    MonotonicTime begun;
    std::string encoded;
  };
  struct Peer {
    uint64_t nonce;
    ClockOffset clock;
  };
  // The samples that a NotesRequest is about.
  using Asked = std::vector<uint64_t>;

  // Returns the new sample's id, or 0 if none can be taken.
  uint64_t Open(const ClusterView& view, uint64_t group, kv::v1::RequestSample sample,
                MonotonicTime now);
  // Calls `visit(OpenSample&, MonotonicTime now)` under the lock, if the sample is open. If that
  // returns false, the sample is dropped.
  void Visit(uint64_t id, auto visit);
  void Poll();
  void Ask(NodeId node, internal::v1::NotesRequest request, Asked asked);
  void Keep(const OpenSample& open) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Parts parts_;
  RequestDraw writes_;
  RequestDraw reads_;
  MetricFamily<Histogram>& staleness_;
  MetricFamily<Histogram>& lag_;

  mutable Mutex mutex_;
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, OpenSample> open_ ABSL_GUARDED_BY(mutex_);
  bool polling_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<NodeId, Peer> peers_ ABSL_GUARDED_BY(mutex_);
  std::deque<Kept> kept_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_REQUEST_SAMPLER_H_
