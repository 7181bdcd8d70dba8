#ifndef TESTING_FAULTY_KEY_VALUE_SERVICE_H_
#define TESTING_FAULTY_KEY_VALUE_SERVICE_H_

#include "common/mutex.h"
#include "quorate/testing/local_node.h"
#include "server/entry/services.h"
#include "server/runtime/runtime.h"

namespace quorate::testing {

// Holds the active faults, across restarts of the node. Thread-safe.
class FaultSwitch {
 public:
  void Set(const Faults& faults) {
    const MutexLock lock(&mutex_);
    faults_ = faults;
  }
  [[nodiscard]] Faults Get() const {
    const MutexLock lock(&mutex_);
    return faults_;
  }

 private:
  mutable Mutex mutex_;
  Faults faults_ ABSL_GUARDED_BY(mutex_);
};

// Wraps the node's key-value service and injects faults. One run of a LocalNode owns it. It is
// thread-safe. Delayed responses wait on `holder`, and are dropped when that stops.
class FaultyKeyValueService final : public KeyValueService {
 public:
  // The arguments must outlive this object.
  FaultyKeyValueService(KeyValueService* node, const FaultSwitch* faults, const Clock* clock,
                        Executor* holder)
      : node_(node), faults_(faults), clock_(clock), holder_(holder) {}

  void Dispatch(const CallContext& call, const KeyValueRpc& rpc) override;

 private:
  template <class Request, class Response>
  void Forward(const CallContext& context, const Request& request, Reply<Response> reply);

  KeyValueService* const node_;
  const FaultSwitch* const faults_;
  const Clock* const clock_;
  Executor* const holder_;
};

}  // namespace quorate::testing

#endif  // TESTING_FAULTY_KEY_VALUE_SERVICE_H_
