#ifndef SERVER_FRONT_RESP_CLIENT_STATE_H_
#define SERVER_FRONT_RESP_CLIENT_STATE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "server/entry/services.h"

namespace quorate::resp {

// A connection may hold this much however full the port's buffers are.
inline constexpr size_t kSmallBufferBytes = size_t{16} << 10;

// Who a client is, and what it has chosen for its connection.
struct ClientState {
  uint64_t id = 0;
  MonotonicTime since{};
  std::shared_ptr<const internal::v1::Caller> caller{};
  std::string keyspace{};
  uint32_t database = 0;
  bool resp3 = false;
  bool blocked = false;
  std::optional<bool> all_slots{};  // as set by CLIENT ALL-SLOTS
  // How many it has subscribed to.
  size_t channels = 0;
  size_t patterns = 0;
  size_t shard_channels = 0;
  std::string name{};
  std::string library{};
  std::string library_version{};
  // Any thread may call these.
  std::function<void()> kill{};
  std::function<void(bool with_error)> unblock{};
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_CLIENT_STATE_H_
