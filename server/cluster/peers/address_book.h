#ifndef SERVER_CLUSTER_PEERS_ADDRESS_BOOK_H_
#define SERVER_CLUSTER_PEERS_ADDRESS_BOOK_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "common/mutex.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"

namespace quorate {

// Tracks each peer's address and latest boot. An address comes from, in order of preference: the
// operator's override; the peer's own messages, unless the cluster state knows a later boot (so
// that nodes which all moved can find each other before the state is updated); the cluster state.
//
// Boot counters only grow. Envelopes from an earlier boot are rejected, as are those with the
// latest boot but another nonce, which only a restored copy of a data directory can send. A copy
// that reaches a higher boot is detected by the log positions remembered from earlier boots.
//
// Thread-safe.
class AddressBook {
 public:
  // The identity that an envelope claims for its sender.
  struct Sender {
    NodeId node_id{};
    std::string disk_id;
    uint64_t boot = 0;
    uint64_t nonce = 0;
    std::string address;
    uint64_t durable_batch = 0;  // the sender's last durable log batch
    bool is_too_old = false;     // the envelope shows a release that must be refused
  };

  explicit AddressBook(std::map<NodeId, std::string> overrides)
      : overrides_(std::move(overrides)) {}

  void SetState(const internal::v1::ClusterState& state);
  // Accepts the sender and learns its address if it is the node's latest known boot. On error, the
  // caller must drop the envelope. A boot that was once too old fails with FAILED_PRECONDITION.
  absl::Status Admit(const Sender& sender);
  // Returns the highest durable batch that this process has seen from the node's earlier boots, or
  // 0. If `boot` and `nonce` are not the latest known, the latest boot counts too.
  [[nodiscard]] uint64_t EarlierBatch(NodeId node_id, uint64_t boot, uint64_t nonce) const;
  // Returns the nonce of the node's latest known boot, or 0 if that boot has sent nothing.
  [[nodiscard]] uint64_t BootNonceOf(NodeId node_id) const;
  // Returns whether the node's latest known boot has shown a release that must be refused.
  [[nodiscard]] bool IsTooOld(NodeId node_id) const;
  // Returns an empty string if the address is unknown.
  [[nodiscard]] std::string Resolve(NodeId node_id) const;

 private:
  struct Entry;
  static void StartNewBoot(Entry& entry, uint64_t boot);

  // Far above any sensible number of nodes: a peer must not grow the book by inventing ids.
  static constexpr size_t kEntriesMax = 65'536;

  struct Entry {
    std::string disk_id;  // from the cluster state, or else the first envelope; may be empty
    std::string state_address;
    std::string announced_address;  // as sent during `boot`; empty until then
    uint64_t boot = 0;
    uint64_t nonce = 0;       // 0 until an envelope of `boot` arrives
    bool is_too_old = false;  // as shown during `boot`
    // The highest durable batch seen from `boot`, and from earlier boots.
    uint64_t batch = 0;
    uint64_t earlier_batch = 0;
  };

  const std::map<NodeId, std::string> overrides_;
  mutable Mutex mutex_;
  std::map<NodeId, Entry> entries_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_PEERS_ADDRESS_BOOK_H_
