#ifndef SERVER_FRONT_RESP_PORT_H_
#define SERVER_FRONT_RESP_PORT_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "common/mutex.h"
#include "kv/v1/admin.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/entry/redis_services.h"
#include "server/entry/request_entry.h"
#include "server/entry/services.h"
#include "server/front/resp/client_state.h"
#include "server/front/resp/script_cache.h"

namespace quorate::resp {

class MessageHub;

// The first three are required, and must outlive the port.
struct PortOptions {
  KeyValueService* service = nullptr;
  RequestEntry* entry = nullptr;
  std::function<std::shared_ptr<const ClusterView>()> view{};  // it may return null
  RedisServices node{};
  // Request ids have the later of this time, if it is set, and the wall clock.
  std::function<uint64_t()> cluster_time_us{};
  uint64_t seed = 0;               // of request ids, so no two ports or starts may share it
  std::string keyspace = "redis";  // of clients that name no other
  bool requires_auth = false;      // as in NodeOptions
  bool redirects = false;          // it answers MOVED for the slots that another node leads
  // All connections together may buffer this many bytes of commands, and as many of replies.
  // Messages and subscriptions may each take half as many.
  size_t buffer_bytes_max = size_t{256} << 20;
  // INFO reports these.
  int number = 0;
  size_t connections_max = 0;
  std::string version{};
};

// What the sessions of one Redis port share. It outlives them, and is thread-safe.
class Port {
 public:
  struct Metrics {
    Gauge& connections;
    Counter& accepted;
    Counter& refused;
    Counter& dropped;
    Counter& commands;
    Gauge& input_bytes;
    Gauge& output_bytes;
    Gauge& message_bytes;
    Gauge& subscription_bytes;
    Gauge& blocked;
  };

  explicit Port(PortOptions options);
  ~Port();

  [[nodiscard]] const PortOptions& options() const { return options_; }
  [[nodiscard]] const Clock& clock() const { return options_.entry->clock(); }
  // The time of commands, which one node's wrong clock does not change.
  [[nodiscard]] WallMicros AgreedWallNow() const {
    return options_.node.wall_now ? options_.node.wall_now() : clock().WallNow();
  }
  [[nodiscard]] const Metrics& metrics() const { return metrics_; }
  [[nodiscard]] MonotonicTime started() const { return started_; }
  [[nodiscard]] const EntryMethod& execute_method() const { return execute_method_; }
  [[nodiscard]] ScriptCache& scripts() { return scripts_; }
  [[nodiscard]] MessageHub& hub() { return *hub_; }

  [[nodiscard]] bool IsInputFull() const { return Exceeds(metrics_.input_bytes.value()); }
  [[nodiscard]] bool IsOutputFull() const { return Exceeds(metrics_.output_bytes.value()); }
  [[nodiscard]] bool IsOutputHalfFull() const { return Exceeds(2 * metrics_.output_bytes.value()); }

  // Returns whether the client has this right on its keyspace, or is known if it is unspecified.
  // This is for what the port answers itself: the Guard judges requests. `view` may be null.
  [[nodiscard]] bool Allows(const ClusterView* view, const ClientState& client,
                            kv::v1::Right right) const;
  [[nodiscard]] kv::v1::RequestId NewRequestId();

  // These keep the list for CLIENT LIST and KILL, which holds copies. `visit` runs under its lock.
  [[nodiscard]] uint64_t NewClientId() { return ++last_client_; }
  void Publish(const ClientState& client);
  void Forget(uint64_t client_id);
  void ForEachClient(absl::FunctionRef<void(const ClientState&)> visit) const;

 private:
  [[nodiscard]] bool Exceeds(int64_t bytes) const {
    return static_cast<size_t>(bytes) > options_.buffer_bytes_max;
  }

  const PortOptions options_;
  const Metrics metrics_;
  const MonotonicTime started_;
  const EntryMethod execute_method_;
  std::string request_client_id_;
  std::atomic<uint64_t> next_sequence_{1};
  std::atomic<uint64_t> last_client_{0};
  ScriptCache scripts_;
  const std::unique_ptr<MessageHub> hub_;

  mutable Mutex mutex_;
  std::map<uint64_t, ClientState> clients_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_PORT_H_
