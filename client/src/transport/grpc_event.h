// What arrives at the client's completion queue.
#ifndef CLIENT_SRC_TRANSPORT_GRPC_EVENT_H_
#define CLIENT_SRC_TRANSPORT_GRPC_EVENT_H_

namespace quorate::client {

// Its address is the tag of one operation given to gRPC. Called once when that has ended, on the
// thread that polls; may delete itself there.
class GrpcEvent {
 public:
  virtual void Happened(bool ok) = 0;

 protected:
  ~GrpcEvent() = default;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_GRPC_EVENT_H_
