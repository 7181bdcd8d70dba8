#include "server/front/resp/port.h"

#include <algorithm>
#include <utility>

#include "common/api_limits.h"
#include "common/random.h"
#include "server/cluster/state/authorize.h"
#include "server/front/resp/message_hub.h"

namespace quorate::resp {
namespace {

Port::Metrics AddPortMetrics(MetricsRegistry& registry) {
  auto& buffered = registry.GaugeFamily({.name = "quorate_resp_buffered_bytes",
                                         .help = "What the Redis port holds for its clients.",
                                         .labels = {"kind"}});
  const auto counter = [&registry](const char* name, const char* help) -> Counter& {
    return registry.GetCounter({.name = name, .help = help});
  };
  return {.connections = registry.GetGauge(
              {.name = "quorate_resp_connections", .help = "Open connections to the Redis port."}),
          .accepted = counter("quorate_resp_connections_accepted_total",
                              "Connections that the Redis port has accepted."),
          .refused = counter("quorate_resp_connections_refused_total",
                             "Redis connections closed because there were too many."),
          .dropped = counter("quorate_resp_connections_dropped_total",
                             "Redis connections ended because the port's buffers were full."),
          .commands = counter("quorate_resp_commands_total", "Commands read from Redis clients."),
          .input_bytes = buffered.With({"commands"}),
          .output_bytes = buffered.With({"replies"}),
          .message_bytes = buffered.With({"messages"}),
          .subscription_bytes = buffered.With({"subscriptions"}),
          .blocked = registry.GetGauge({.name = "quorate_resp_blocked_clients",
                                        .help = "Redis clients that wait in a blocking command."})};
}

}  // namespace

Port::Port(PortOptions options)
    : options_(std::move(options)),
      metrics_(AddPortMetrics(options_.entry->registry())),
      started_(clock().Now()),
      execute_method_(options_.entry->MethodFor<internal::v1::ExecuteRequest>()),
      hub_(std::make_unique<MessageHub>(
          MessageHub::Parts{.clock = &clock(),
                            .watches = options_.node.messages,
                            .view = options_.view,
                            .registry = &options_.entry->registry(),
                            .queued_bytes = &metrics_.message_bytes,
                            .key_bytes = &metrics_.subscription_bytes,
                            .bytes_max = options_.buffer_bytes_max / 2})) {
  SeededRandom random(options_.seed);
  while (request_client_id_.size() < kClientIdBytes) {
    request_client_id_.push_back(static_cast<char>(random.Next()));
  }
}

Port::~Port() = default;

bool Port::Allows(const ClusterView* view, const ClientState& client, kv::v1::Right right) const {
  const auto& access = view == nullptr ? kv::v1::Access::default_instance() : view->access();
  const Need need{.right = right, .keyspace = client.keyspace};
  return AuthorizeIfChecked(access, *client.caller, need, options_.requires_auth).ok();
}

kv::v1::RequestId Port::NewRequestId() {
  const uint64_t time_us =
      std::max<uint64_t>(std::max<WallMicros>(clock().WallNow(), kRequestIdTimeStepUs),
                         options_.cluster_time_us ? options_.cluster_time_us() : 0);
  kv::v1::RequestId id;
  id.set_client_id(request_client_id_);
  id.set_sequence(next_sequence_++);
  id.set_cluster_time_us(time_us - time_us % kRequestIdTimeStepUs);
  return id;
}

void Port::Publish(const ClientState& client) {
  const MutexLock lock(&mutex_);
  clients_[client.id] = client;
}

void Port::Forget(uint64_t client_id) {
  const MutexLock lock(&mutex_);
  clients_.erase(client_id);
}

void Port::ForEachClient(absl::FunctionRef<void(const ClientState&)> visit) const {
  const MutexLock lock(&mutex_);
  for (const auto& [id, client] : clients_) {
    visit(client);
  }
}

}  // namespace quorate::resp
