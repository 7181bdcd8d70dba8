#ifndef CLIENT_SRC_CALLS_STALE_READ_DETECTOR_H_
#define CLIENT_SRC_CALLS_STALE_READ_DETECTOR_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "client/src/routing/router.h"
#include "client/src/transport/transport.h"
#include "common/executor.h"
#include "common/mutex.h"
#include "kv/v1/receipt.pb.h"
#include "quorate/breach.h"

namespace quorate::client {

// The log position that a response reflected, and the node that served it.
struct ObservedAnswer {
  uint64_t group = 0;  // 0 if nothing was observed
  uint64_t index = 0;
  uint64_t node_id = 0;
  uint32_t era = 0;
  kv::v1::ServedBy served_by = kv::v1::SERVED_BY_UNSPECIFIED;
};

// Checks that no linearizable response is older than one that completed before its request. It
// keeps the highest observed position of each group. A request records that position as its floor,
// and its response is compared with it.
//
// Before reporting a violation, it asks the later response's node for its cluster id, because a
// cluster recreated at the same addresses reuses group ids. Nothing is reported until that node
// replies; later responses from any node trigger another try.
//
// Each client has one, kept alive by its requests. Thread-safe.
class StaleReadDetector : public std::enable_shared_from_this<StaleReadDetector> {
 public:
  using BreachHandler = std::function<void(const Breach& breach)>;

  // The pointers must outlive the transport's last response. The callback may be empty.
  StaleReadDetector(Transport* transport, const Clock* clock, std::shared_ptr<Router> router,
                    BreachHandler on_breach)
      : transport_(transport),
        clock_(clock),
        router_(std::move(router)),
        on_breach_(std::move(on_breach)) {}

  // Returns the position that the response to a request sent now must reach.
  [[nodiscard]] ObservedAnswer FloorOf(uint64_t group) const ABSL_LOCKS_EXCLUDED(mutex_);

  // Where an answer is from.
  struct Place {
    const std::string* keyspace = nullptr;
    uint32_t partition = 0;
    const std::string* address = nullptr;
  };
  // Records and checks a response. `floor` is what FloorOf returned when its request was sent.
  void Note(const ObservedAnswer& floor, const kv::v1::ConsistencyReceipt& receipt,
            const Place& place) ABSL_LOCKS_EXCLUDED(mutex_);

  [[nodiscard]] uint64_t breaches() const { return breaches_.load(std::memory_order_relaxed); }

 private:
  void Suspect(Breach breach, const std::string& address) ABSL_LOCKS_EXCLUDED(mutex_);
  void RequestClusterId() ABSL_LOCKS_EXCLUDED(mutex_);
  // `cluster_id` is empty if the node did not report one.
  void OnClusterKnown(const std::string& cluster_id) ABSL_LOCKS_EXCLUDED(mutex_);

  Transport* const transport_;
  const Clock* const clock_;
  const std::shared_ptr<Router> router_;
  const BreachHandler on_breach_;

  mutable Mutex mutex_;
  std::map<uint64_t /*group*/, ObservedAnswer> observed_ ABSL_GUARDED_BY(mutex_);
  // The first unreported violation, and the address of the node that must confirm its cluster.
  std::optional<Breach> suspected_ ABSL_GUARDED_BY(mutex_);
  std::string suspect_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime ask_again_at_ ABSL_GUARDED_BY(mutex_);
  std::atomic<uint64_t> breaches_{0};
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_STALE_READ_DETECTOR_H_
