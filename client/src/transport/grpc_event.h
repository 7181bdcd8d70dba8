#ifndef CLIENT_SRC_TRANSPORT_GRPC_EVENT_H_
#define CLIENT_SRC_TRANSPORT_GRPC_EVENT_H_

namespace quorate::client {

// An event on the client's completion queue; its address is the tag of one gRPC operation. The
// polling thread calls it once when that completes, and it may then delete itself.
class GrpcEvent {
 public:
  virtual void Happened(bool ok) = 0;

 protected:
  ~GrpcEvent() = default;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_GRPC_EVENT_H_
