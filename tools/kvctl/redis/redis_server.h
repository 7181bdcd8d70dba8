#ifndef TOOLS_KVCTL_REDIS_REDIS_SERVER_H_
#define TOOLS_KVCTL_REDIS_REDIS_SERVER_H_

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "tools/kvctl/redis/redis_connection.h"

namespace quorate::kvctl {

// Commands for one slot. Several run as a MULTI.
struct RedisRequest {
  std::string key{};
  std::vector<RedisCommand> commands{};
  bool is_repeatable = true;  // running it twice does no harm
  std::string node{};         // if set, the master that gets it, whatever the key
};

// Returns the value of a line of INFO; empty if there is none.
[[nodiscard]] std::string RedisInfoField(const std::string& info, const std::string& name);
// Returns the first error among the replies to a MULTI, and otherwise the reply itself.
[[nodiscard]] const RedisReply& FirstRedisError(const RedisReply& reply);

// A Redis, a Redis Cluster or a Quorate keyspace, for a copy or the console. It routes requests,
// follows redirects, reconnects and retries. One thread uses it.
class RedisServer {
 public:
  // `patience` is how long it retries without any success. `tick` runs before each attempt, and
  // its error ends the call.
  RedisServer(RedisOptions options, std::chrono::milliseconds patience,
              std::function<absl::Status()> tick);
  // For Quorate, without Open. It connects only to `nodes`, which must not be empty, so that no
  // redirect takes the credentials elsewhere. It asks the one whose turn it is, until that fails.
  RedisServer(RedisOptions options, std::chrono::milliseconds patience,
              std::vector<std::string> nodes, size_t turn);

  // Finds out what the server is, without retries. Call it first.
  absl::Status Open();

  // Pipelines the requests, which may run in any order, and returns a reply for each: that of its
  // command or EXEC, or the error that refused it. One that is not repeatable may get "UNKNOWN".
  // It fails as RedisConnection does, and with ABORTED if a request's node is no longer a master.
  absl::StatusOr<std::vector<RedisReply>> Run(uint32_t database,
                                              std::span<const RedisRequest> requests);
  absl::StatusOr<RedisReply> RunOne(uint32_t database, const RedisRequest& request);
  // Like RunOne, but an error reply fails the call.
  absl::StatusOr<RedisReply> Require(uint32_t database, const RedisRequest& request);
  // Fails for an error that other keys would get too, such as OOM.
  absl::Status CheckUsable(const RedisReply& reply) const;

  // Reads a cluster's layout again, if any node answers.
  void RefreshSlots();
  // The values of RedisRequest::node at which SCAN finds each key once.
  [[nodiscard]] std::set<std::string> masters() const;
  [[nodiscard]] const std::map<int64_t, std::string>& master_by_last_slot() const {
    return master_by_last_slot_;
  }
  [[nodiscard]] size_t turn() const { return turn_; }
  [[nodiscard]] RedisOptions OptionsFor(const std::string& node, uint32_t database) const;
  [[nodiscard]] bool is_quorate() const { return !Info("quorate_version").empty(); }
  [[nodiscard]] bool is_cluster() const { return Info("cluster_enabled") == "1"; }
  [[nodiscard]] bool has_stream_counters() const;
  // Servers with the same identity hold the same data. Others may too.
  [[nodiscard]] std::string Identity() const;

 private:
  struct Attempt;

  [[nodiscard]] std::string Info(const std::string& name) const {
    return RedisInfoField(info_, name);
  }
  [[nodiscard]] absl::Status ErrorOf(const RedisReply& reply) const;
  [[nodiscard]] const std::string& NodeOf(const Attempt& attempt) const;
  absl::StatusOr<RedisConnection*> ConnectionTo(const std::string& node, uint32_t database);
  absl::Status ReadSlots(const std::string& node);
  absl::Status Exchange(const std::string& node, uint32_t database,
                        const std::vector<Attempt*>& attempts);
  void Settle(const std::string& node, std::span<RedisReply> replies, Attempt& attempt);
  absl::Status PrepareRetry(int retry);

  RedisOptions options_;
  const std::chrono::milliseconds patience_;
  const std::function<absl::Status()> tick_ = absl::OkStatus;
  const std::vector<std::string> nodes_;  // empty: any
  size_t turn_ = 0;
  std::string info_;
  // Quorate forwards requests unless it says MOVED, and its other nodes may be out of our reach.
  bool routes_by_slot_ = false;
  std::map<int64_t, std::string> master_by_last_slot_;
  std::set<std::string> masters_;
  std::map<std::pair<std::string, uint32_t>, std::unique_ptr<RedisConnection>> connections_;
  std::optional<std::chrono::steady_clock::time_point> failing_since_;
  std::string last_failure_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_REDIS_SERVER_H_
