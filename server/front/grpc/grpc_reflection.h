#ifndef SERVER_FRONT_GRPC_GRPC_REFLECTION_H_
#define SERVER_FRONT_GRPC_GRPC_REFLECTION_H_

#include <string>
#include <vector>

#include "grpc/reflection/v1alpha/reflection.grpc.pb.h"
#include "server/runtime/grpc_completion_loop.h"

namespace quorate {

// Serves grpc.reflection.v1alpha from the linked-in descriptors. The server's owner owns it, and it
// must outlive the server and its pending work.
class GrpcReflection {
 public:
  using Service = grpc::reflection::v1alpha::ServerReflection::AsyncService;
  using Request = grpc::reflection::v1alpha::ServerReflectionRequest;
  using Response = grpc::reflection::v1alpha::ServerReflectionResponse;

  // Further concurrent streams are rejected.
  static constexpr size_t kStreamsMax = 64;
  // A stream ends when it exceeds either limit.
  static constexpr size_t kRequestBytesMax = 4096;
  static constexpr int kRequestsMax = 1000;

  // `services` are the full names to list.
  explicit GrpcReflection(std::vector<std::string> services) : services_(std::move(services)) {}

  static std::string name() {
    return grpc::reflection::v1alpha::ServerReflection::service_full_name();
  }
  [[nodiscard]] Service* service() { return &service_; }
  // Accepts streams until shutdown. Call it once, after the server has started.
  void Accept(GrpcWork* work);

  [[nodiscard]] Response Answer(const Request& request) const;

 private:
  class Stream;

  const std::vector<std::string> services_;
  Service service_;
  std::atomic<size_t> streams_{0};
};

}  // namespace quorate

#endif  // SERVER_FRONT_GRPC_GRPC_REFLECTION_H_
