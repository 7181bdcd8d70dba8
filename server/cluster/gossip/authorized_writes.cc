#include "server/cluster/gossip/authorized_writes.h"

#include <algorithm>

namespace quorate {

AuthorizedWrites::Registration::Registration(AuthorizedWrites* all,
                                             const internal::v1::Caller* caller, const Need* need,
                                             bool needs_name)
    : all_(all) {
  const MutexLock lock(&all_->mutex_);
  write_ = all_->writes_.insert(all_->writes_.end(),
                                {.caller = caller, .need = need, .needs_name = needs_name});
}

AuthorizedWrites::Registration::~Registration() {
  const MutexLock lock(&all_->mutex_);
  all_->writes_.erase(write_);
}

uint64_t AuthorizedWrites::EnforcedEpoch(const kv::v1::Access& access) {
  const auto is_allowed = [&access](const Write& write) {
    return (!access.names_required() && !write.needs_name) ||
           Authorize(access, *write.caller, *write.need).ok();
  };
  const MutexLock lock(&mutex_);
  if (held_ != access.epoch() && std::all_of(writes_.begin(), writes_.end(), is_allowed)) {
    held_ = access.epoch();
  }
  return held_;
}

}  // namespace quorate
