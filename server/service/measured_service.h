#ifndef SERVER_SERVICE_MEASURED_SERVICE_H_
#define SERVER_SERVICE_MEASURED_SERVICE_H_

#include <cstdint>

#include "server/entry/services.h"
#include "server/runtime/request_draw.h"
#include "server/service/load_tracker.h"
#include "server/service/service_context.h"

namespace quorate {

// Passes clients' requests on, and reports a random few to the LoadTracker and the RequestSampler.
// It stands before forwarding, so a request counts at one node only. The node owns it. See
// services.h for threads and replies.
class MeasuredService final : public KeyValueService {
 public:
  // The pointers must outlive it.
  MeasuredService(const ServiceContext* context, LoadTracker* load, KeyValueService* inner,
                  uint64_t seed)
      : context_(context),
        load_(load),
        inner_(inner),
        draw_({.per_keyspace = 200, .per_node = 2000}, seed) {}

  void Dispatch(const CallContext& call, const KeyValueRpc& rpc) override;

 private:
  // These make the call's callback report its end.
  void SampleRead(const Rpc<kv::v1::GetRequest>& rpc, MonotonicTime now) const;
  template <class Request>
  void Track(const Rpc<Request>& rpc, double weight, MonotonicTime now) const;

  const ServiceContext* const context_;
  LoadTracker* const load_;
  KeyValueService* const inner_;
  RequestDraw draw_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_MEASURED_SERVICE_H_
