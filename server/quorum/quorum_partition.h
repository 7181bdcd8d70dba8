// What coordinating in quorum keyspaces rests on.
#ifndef SERVER_QUORUM_QUORUM_PARTITION_H_
#define SERVER_QUORUM_QUORUM_PARTITION_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "kv/v1/placement.pb.h"
#include "raft/types.h"
#include "server/quorum/latency_tracker.h"
#include "server/runtime/runtime.h"

namespace quorate {

class OwnerClient;

// A partition as one version of the cluster state has it, with what its policy asks of an
// operation.
struct QuorumPartition {
  struct Owner {
    ReplicaId replica;
    NodeId node{};
    // Of which sets of owners it is one: those that are (kCurrent), and while the partition moves
    // those that shall be (kComing). Every quorum is then one of each set, so that whoever goes by
    // the old placement and whoever goes by the new one meet.
    uint32_t sets = kCurrent;
    // `node` keeps hints in the owner's place (OwnerClient::AskPage).
    bool stands_in = false;
    friend bool operator==(const Owner&, const Owner&) = default;
  };
  static constexpr uint32_t kCurrent = 1;
  static constexpr uint32_t kComing = 2;

  NodeId self{};         // the node that coordinates
  std::string keyspace;  // name, for people
  uint32_t partition = 0;
  uint64_t group = 0;  // its number in the cluster state
  uint64_t placement_epoch = 0;
  uint32_t era = 0;
  std::vector<Owner> owners;  // each once
  bool moving = false;
  // Owners of each set that a read, and a write, needs.
  size_t read_quorum = 1;
  size_t write_quorum = 1;
  // Each key is a linearizable register (Attiya, Bar-Noy, Dolev, JACM 1995).
  bool atomic = false;
  // And was so before a change of the policy that is under way, and will be: only then it is
  // promised.
  bool linearizable = false;
  // Reads show every write that was acknowledged before they began, or what replaced it since. A
  // write of unknown outcome may still come up later, and be gone again.
  bool up_to_date = false;
  // Other nodes stand in for owners that cannot be reached.
  bool sloppy = false;
  // Values that were written without knowledge of each other are all kept (sibling_set.h).
  bool siblings = false;
  // Of writes that name none.
  uint64_t ttl_ms = 0;
  // No new version has a stamp up to `floor`. Up to `purged` all owners are equal, and tombstones
  // are gone or going (tombstone_purger.h).
  uint64_t floor = 0;
  uint64_t purged = 0;
  // What the request asked for beyond the policy.
  kv::v1::QuorumSize asked = kv::v1::QUORUM_SIZE_UNSPECIFIED;

  // How many of these, a container of what has an `owner` or is one, fulfil the condition in that
  // set where the fewest do.
  template <class Each, class Condition>
  static size_t CountLeast(const std::vector<Each>& all, Condition fulfils) {
    size_t least = SIZE_MAX;
    for (const uint32_t set : {kCurrent, kComing}) {
      size_t members = 0;
      size_t count = 0;
      for (const Each& each : all) {
        if ((SetsOf(each) & set) == 0) {
          continue;
        }
        ++members;
        count += fulfils(each) ? 1 : 0;
      }
      if (members > 0) {
        least = std::min(least, count);
      }
    }
    return least == SIZE_MAX ? 0 : least;
  }

 private:
  static uint32_t SetsOf(const Owner& owner) { return owner.sets; }
  template <class Voice>
  static uint32_t SetsOf(const Voice& voice) {
    return voice.owner.sets;
  }
};

// Of the node that coordinates; all of it for any thread.
struct QuorumContext {
  const Clock* clock = nullptr;
  Executor* control = nullptr;  // for timers
  OwnerClient* owners = nullptr;
  // Null: reads are as patient as writes.
  LatencyTracker* read_times = nullptr;
};

}  // namespace quorate

#endif  // SERVER_QUORUM_QUORUM_PARTITION_H_
