#ifndef SERVER_SERVICE_WATCH_SERVICE_H_
#define SERVER_SERVICE_WATCH_SERVICE_H_

#include <cstdint>
#include <memory>

#include "server/entry/services.h"
#include "server/service/service_context.h"

namespace quorate {

class Watches;

// Validates watch requests and hands them to the watch loop. The node owns it. It is thread-safe.
class NodeWatchService final : public WatchService {
 public:
  // The arguments must outlive the service.
  NodeWatchService(const ServiceContext* context, Watches* watches)
      : context_(context), watches_(watches) {}

  [[nodiscard]] std::unique_ptr<WatchStream> Watch(const CallContext& call,
                                                   const kv::v1::WatchRequest& request) override;

 private:
  [[nodiscard]] absl::StatusOr<uint64_t> Open(const kv::v1::WatchRequest& request) const;

  const ServiceContext* const context_;
  Watches* const watches_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_WATCH_SERVICE_H_
