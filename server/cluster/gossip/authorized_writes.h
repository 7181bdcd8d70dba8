#ifndef SERVER_CLUSTER_GOSSIP_AUTHORIZED_WRITES_H_
#define SERVER_CLUSTER_GOSSIP_AUTHORIZED_WRITES_H_

#include <cstdint>
#include <list>

#include "common/mutex.h"
#include "server/cluster/state/authorize.h"

namespace quorate {

// Tracks in-flight writes to determine when a change of users or grants is fully enforced here. A
// request may have been authorized just before its right was revoked. Reads are checked again when
// they are answered, but writes cannot be undone, so the node reports the new access epoch only
// after such writes finish. It does not wait for other users' writes, or for writes already
// answered as unknown, which may take effect at any time.
//
// Owned by the node; outlives the calls. Thread-safe.
class AuthorizedWrites {
 private:
  struct Write {
    const internal::v1::Caller* caller;
    const Need* need;
    bool needs_name;  // requires authentication even if the cluster does not
  };

 public:
  // Registers one write for the lifetime of this object. After constructing it, check the newest
  // access again, or a change between authorization and registration would be missed.
  class Registration {
   public:
    // The arguments must outlive this object.
    Registration(AuthorizedWrites* all, const internal::v1::Caller* caller, const Need* need,
                 bool needs_name);
    ~Registration();
    Registration(const Registration&) = delete;
    Registration& operator=(const Registration&) = delete;

   private:
    AuthorizedWrites* const all_;
    std::list<Write>::iterator write_;
  };

  // Returns the epoch of `access` if it permits every in-flight write, or else the last epoch that
  // did. New requests must already be checked against `access`.
  [[nodiscard]] uint64_t EnforcedEpoch(const kv::v1::Access& access) ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  Mutex mutex_;
  std::list<Write> writes_ ABSL_GUARDED_BY(mutex_);
  uint64_t held_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_GOSSIP_AUTHORIZED_WRITES_H_
