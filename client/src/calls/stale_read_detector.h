// Compares answers with those before them.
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

// How much of a group's log an answer has shown, and who gave it.
struct ObservedAnswer {
  uint64_t group = 0;  // 0: nothing
  uint64_t index = 0;
  uint64_t node_id = 0;
  uint32_t era = 0;
  kv::v1::ServedBy served_by = kv::v1::SERVED_BY_UNSPECIFIED;
};

// No linearizable answer may be behind one that had ended before it was asked for. What has ended
// is remembered, one entry a group; what is sent takes the entry along; and its answer is held
// against that.
//
// Before a breach is told, the node that gave the later answer is asked which cluster it belongs
// to: one that was founded anew at the old addresses counts its groups from the beginning. As long
// as it does not say, nothing is told; later answers, of whichever node, have it asked again.
//
// One per client, held by its questions; any thread.
class StaleReadDetector : public std::enable_shared_from_this<StaleReadDetector> {
 public:
  using Tell = std::function<void(const Breach& breach)>;

  // All outlive the last answer of the transport. `tell` may be empty.
  StaleReadDetector(Transport* transport, const Clock* clock, std::shared_ptr<Router> router,
                    Tell tell)
      : transport_(transport), clock_(clock), router_(std::move(router)), tell_(std::move(tell)) {}

  // What an answer must not be behind that is asked for now.
  [[nodiscard]] ObservedAnswer FloorOf(uint64_t group) const ABSL_LOCKS_EXCLUDED(mutex_);

  // Where an answer is from.
  struct Place {
    const std::string* keyspace = nullptr;
    uint32_t partition = 0;
    const std::string* address = nullptr;
  };
  // An answer has come. `floor`: from when it was asked for.
  void Note(const ObservedAnswer& floor, const kv::v1::ConsistencyReceipt& receipt,
            const Place& place) ABSL_LOCKS_EXCLUDED(mutex_);

  // Breaches so far.
  [[nodiscard]] uint64_t breaches() const { return breaches_.load(std::memory_order_relaxed); }

 private:
  void Suspect(Breach breach, const std::string& address) ABSL_LOCKS_EXCLUDED(mutex_);
  void AskWhichClusterItIs() ABSL_LOCKS_EXCLUDED(mutex_);
  // Empty: it did not say.
  void OnClusterKnown(const std::string& cluster_id) ABSL_LOCKS_EXCLUDED(mutex_);

  Transport* const transport_;
  const Clock* const clock_;
  const std::shared_ptr<Router> router_;
  const Tell tell_;

  mutable Mutex mutex_;
  std::map<uint64_t /*group*/, ObservedAnswer> shown_ ABSL_GUARDED_BY(mutex_);
  // The first one since the last was told, and the address of the node that is asked about it.
  std::optional<Breach> suspected_ ABSL_GUARDED_BY(mutex_);
  std::string suspect_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime ask_again_at_ ABSL_GUARDED_BY(mutex_);
  std::atomic<uint64_t> breaches_{0};
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_STALE_READ_DETECTOR_H_
