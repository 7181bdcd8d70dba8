// From when on a change of users and grants holds at this node.
#ifndef SERVER_CLUSTER_GOSSIP_AUTHORIZED_WRITES_H_
#define SERVER_CLUSTER_GOSSIP_AUTHORIZED_WRITES_H_

#include <cstdint>
#include <list>

#include "common/mutex.h"
#include "server/cluster/state/authorize.h"

namespace quorate {

// What is refused from some epoch on may have been let in a moment before, and wait for its
// partition. A read is judged again when it is answered; a write cannot be taken back, so the node
// tells that epoch only when such writes have ended. Those of other users hold up nothing, nor does
// one that was answered as unknown: that may take effect at any time.
//
// Owned by the node; outlives the calls. Any thread.
class AuthorizedWrites {
 private:
  struct Write {
    const internal::v1::Caller* caller;
    const Need* need;
    bool needs_name;  // whatever the access says
  };

 public:
  // One write, from its making to its end. Who makes it looks at the newest access once more
  // afterwards: else a change between the judgement and this would go unseen by both.
  class Place {
   public:
    // All outlive it.
    Place(AuthorizedWrites* all, const internal::v1::Caller* caller, const Need* need,
          bool needs_name);
    ~Place();
    Place(const Place&) = delete;
    Place& operator=(const Place&) = delete;

   private:
    AuthorizedWrites* const all_;
    std::list<Write>::iterator write_;
  };

  // The epoch of `access`, by which requests are judged already, once no open write is of somebody
  // whom it refuses; until then the last one of which that was true.
  [[nodiscard]] uint64_t HeldEpoch(const kv::v1::Access& access) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  Mutex mutex_;
  std::list<Write> writes_ ABSL_GUARDED_BY(mutex_);
  uint64_t held_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_GOSSIP_AUTHORIZED_WRITES_H_
