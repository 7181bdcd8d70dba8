// A small blocking Redis client. It speaks RESP2.
#ifndef TOOLS_KVCTL_REDIS_REDIS_CONNECTION_H_
#define TOOLS_KVCTL_REDIS_REDIS_CONNECTION_H_

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/tls/tls_settings.h"
#include "tools/kvctl/redis/redis_reply.h"

namespace quorate::kvctl {

using RedisCommand = std::vector<std::string>;

// Where and how to connect.
struct RedisOptions {
  std::string address{};  // HOST:PORT
  bool tls = false;
  TlsPaths tls_paths{};    // without `ca`, the system's CAs are trusted
  std::string tls_name{};  // what the server's certificate must name; empty: the address's host
  std::string user{};      // empty: AUTH gets only the password
  std::string password{};  // no AUTH is sent if both are empty
  uint32_t database = 0;
  bool counts_all_slots = false;  // for Quorate: DBSIZE also covers the slots of other nodes
  std::chrono::milliseconds timeout{10'000};  // for connecting, and for each silence after it
  size_t reply_bytes_max = size_t{64} << 20;  // for all replies to one call, as held in memory
};

// One connection, used by one thread at a time. An error reply is a reply, not a failed status.
// After a failed status the connection is useless, and its commands may have run:
// - UNAVAILABLE: the connection failed, ended or timed out.
// - RESOURCE_EXHAUSTED: the replies exceed `reply_bytes_max`.
// - FAILED_PRECONDITION: the server does not speak RESP2.
// No message contains the password.
class RedisConnection {
 public:
  // Connects, and sends AUTH, SELECT and CLIENT if needed. It also returns UNAUTHENTICATED for a
  // refused password or certificate, OUT_OF_RANGE for a refused database, and INVALID_ARGUMENT for
  // unusable TLS files.
  static absl::StatusOr<std::unique_ptr<RedisConnection>> Open(const RedisOptions& options);
  ~RedisConnection();
  RedisConnection(const RedisConnection&) = delete;
  RedisConnection& operator=(const RedisConnection&) = delete;

  absl::StatusOr<RedisReply> Call(const RedisCommand& command);
  // Sends the commands without waiting in between, and returns one reply for each.
  absl::StatusOr<std::vector<RedisReply>> Pipeline(std::span<const RedisCommand> commands);

  // For subscribers. Send queues a command. Receive sends what is queued, and returns at least
  // `count` replies. With 0 it does not wait, and returns some of those that have arrived.
  void Send(const RedisCommand& command);
  absl::StatusOr<std::vector<RedisReply>> Receive(size_t count);

 private:
  struct State;
  explicit RedisConnection(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_REDIS_CONNECTION_H_
