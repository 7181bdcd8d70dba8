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
  // With kMessages, a request names only a Redis keyspace. After READY, each event has the channel
  // of a PublishedMessage as its key, and the payload as its value. A gap ends the stream.
  enum class Events : uint8_t { kChanges, kMessages };

  // The arguments must outlive the service.
  NodeWatchService(const ServiceContext* context, Watches* watches,
                   Events events = Events::kChanges)
      : context_(context), watches_(watches), events_(events) {}

  [[nodiscard]] std::unique_ptr<WatchStream> Watch(const CallContext& call,
                                                   const kv::v1::WatchRequest& request) override;

 private:
  [[nodiscard]] absl::StatusOr<uint64_t> Open(const kv::v1::WatchRequest& request) const;

  const ServiceContext* const context_;
  Watches* const watches_;
  const Events events_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_WATCH_SERVICE_H_
