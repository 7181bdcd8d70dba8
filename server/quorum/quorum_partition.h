#ifndef SERVER_QUORUM_QUORUM_PARTITION_H_
#define SERVER_QUORUM_QUORUM_PARTITION_H_

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "kv/v1/placement.pb.h"
#include "raft/types.h"
#include "server/quorum/latency_tracker.h"
#include "server/runtime/runtime.h"

namespace quorate {

class OwnerClient;
class RequestSampler;

// What a request says of its quorum.
struct QuorumAsked {
  kv::v1::QuorumSize size = kv::v1::QUORUM_SIZE_UNSPECIFIED;  // can only raise the policy's
  std::string region{};                                       // the client's; may be empty
  bool writes = false;
  bool scans = false;  // for a client
};

// A partition's placement and policy, as of one version of the cluster state.
struct QuorumPartition {
  struct Owner {
    ReplicaId replica;
    NodeId node{};
    // The owner sets that it belongs to: the current one, and during a move the future one
    // (kComing). An operation needs a quorum of each set, so that it overlaps with operations that
    // use the old placement and with those that use the new one. With an `each` quorum, every
    // region has these two sets, two bits above those of the region before.
    uint32_t sets = kCurrent;
    // Its current and its future set need so many fewer owners than the partition's quorum, since
    // they are smaller.
    std::array<uint8_t, 2> spared{};
    // `node` keeps hints in the owner's place (OwnerClient::AskPage).
    bool stands_in = false;
    friend bool operator==(const Owner&, const Owner&) = default;
  };
  static constexpr uint32_t kCurrent = 1;
  static constexpr uint32_t kComing = 2;

  NodeId self{};         // the node that coordinates
  std::string keyspace;  // its name, for error messages
  uint32_t partition = 0;
  uint64_t group = 0;  // its number in the cluster state
  uint64_t placement_epoch = 0;
  uint32_t era = 0;
  std::vector<Owner> owners;  // without duplicates
  // With a `local` quorum, `owners` has only those of `region`. The rest get a write once it is
  // done.
  std::string region{};
  std::vector<Owner> others{};
  bool in_each_region = false;  // the quorum is `each`
  bool moving = false;
  // How many owners of each set a read and a write need.
  size_t read_quorum = 1;
  size_t write_quorum = 1;
  // Each key is a linearizable register (Attiya, Bar-Noy, Dolev, JACM 1995).
  bool atomic = false;
  // Linearizability is promised only if the partition is atomic on both sides of a policy change.
  bool linearizable = false;
  // A value has expired only once a tombstone says so, which the read that finds it due writes.
  bool settles_expiry = false;
  // A read sees every write acknowledged before it began, or a later one. A write of unknown
  // outcome may still appear later, and disappear again.
  bool up_to_date = false;
  // Other nodes stand in for owners that cannot be reached.
  bool sloppy = false;
  // For a scan that must see every acknowledged write: the nodes that may have hints.
  std::vector<NodeId> hint_holders{};
  // All concurrently written values are kept (sibling_set.h).
  bool siblings = false;
  // The default for writes without a ttl.
  uint64_t ttl_ms = 0;
  // New versions have stamps above `floor`. Up to `purged` all owners are equal, and tombstones
  // have been or are being removed (tombstone_purger.h).
  uint64_t floor = 0;
  uint64_t purged = 0;
  QuorumAsked asked{};
  // The keyspace was dropped or has new partitions, so these owners will never answer.
  bool gone = false;
  // The OwnerRequest.sample of this operation's merges.
  uint64_t sample = 0;

  // Counts the elements that fulfil the condition in each owner set, and returns the lowest count,
  // including Owner::spared. An element is an Owner or has a member `owner`.
  template <class Each, class Condition>
  static size_t CountLeast(const std::vector<Each>& all, Condition fulfils) {
    uint32_t sets = 0;
    for (const Each& each : all) {
      sets |= OwnerOf(each).sets;
    }
    size_t least = all.empty() ? 0 : SIZE_MAX;
    for (; sets != 0; sets &= sets - 1) {
      size_t spared = 0;
      size_t count = 0;
      for (const Each& each : all) {
        if ((OwnerOf(each).sets >> std::countr_zero(sets) & 1) != 0) {
          spared = OwnerOf(each).spared.at(std::countr_zero(sets) % 2);
          count += fulfils(each) ? 1 : 0;
        }
      }
      least = std::min(least, spared + count);
    }
    return least;
  }

 private:
  static const Owner& OwnerOf(const Owner& owner) { return owner; }
  template <class Reply>
  static const Owner& OwnerOf(const Reply& reply) {
    return reply.owner;
  }
};

// What a coordinator needs from its node. Every member is thread-safe.
struct QuorumContext {
  const Clock* clock = nullptr;
  Executor* control = nullptr;  // for timers
  OwnerClient* owners = nullptr;
  // If this is null, reads hedge after the same fixed delay as writes.
  LatencyTracker* read_times = nullptr;
  RequestSampler* sampler = nullptr;         // null: no write is sampled
  std::function<WallMicros()> agreed_now{};  // Liveness::AgreedWallNow; if it is empty, `clock`'s
};

}  // namespace quorate

#endif  // SERVER_QUORUM_QUORUM_PARTITION_H_
