#ifndef CLIENT_SRC_TRANSPORT_GRPC_EVENT_H_
#define CLIENT_SRC_TRANSPORT_GRPC_EVENT_H_

#include <grpcpp/completion_queue.h>

#include <optional>

#include "common/burst.h"

namespace quorate::client {

// An event on the client's completion queue; its address is the tag of one gRPC operation. The
// polling thread calls it once when that completes, and it may then delete itself.
class GrpcEvent {
 public:
  virtual void Happened(bool ok) = 0;
  [[nodiscard]] virtual bool IsOfPipeline() const { return false; }

 protected:
  ~GrpcEvent() = default;
};

// Waits for an event and handles it. Pipelines' events that are ready share a Burst, so that what
// their handlers send to a node leaves in one message. Returns false once the queue has ended.
inline bool HandleNextEvents(grpc::CompletionQueue* queue) {
  constexpr int kEventsTogether = 32;
  void* tag = nullptr;
  bool ok = false;
  if (!queue->Next(&tag, &ok)) {
    return false;
  }
  std::optional<Burst> burst(std::in_place);
  for (int events = 1;; ++events) {
    auto* const event = static_cast<GrpcEvent*>(tag);
    if (!event->IsOfPipeline()) {
      burst.reset();
    }
    event->Happened(ok);
    if (events == kEventsTogether || !burst ||
        queue->AsyncNext(&tag, &ok, gpr_inf_past(GPR_CLOCK_MONOTONIC)) !=
            grpc::CompletionQueue::GOT_EVENT) {
      return true;
    }
  }
}

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_GRPC_EVENT_H_
