#include "tools/kvctl/redis/redis_server.h"

#include <algorithm>
#include <thread>

#include "absl/strings/str_split.h"
#include "common/address.h"
#include "common/backoff.h"
#include "common/redis_slot.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/redis/redis_url.h"

namespace quorate::kvctl {
namespace {

constexpr size_t kRedisConnectionsMax = 256;
constexpr Backoff kRedisBackoff{std::chrono::milliseconds(2), std::chrono::milliseconds(500)};

bool HasRedisCode(const RedisReply& reply, std::initializer_list<std::string_view> codes) {
  return reply.is_error() && std::ranges::count(codes, reply.error_code()) > 0;
}

// A cluster writes IPv6 without brackets, and may leave out the host of the node that answers.
std::string RedisNodeAddress(const std::string& announced, const std::string& answering) {
  const size_t colon = announced.rfind(':');
  std::string host = announced.substr(0, colon);
  if (host.empty() || host == "?") {
    host = HostAndPortOf(answering).host;
  }
  const bool needs_brackets = host.contains(':') && !host.starts_with('[');
  return (needs_brackets ? "[" + host + "]:" : host + ":") + announced.substr(colon + 1);
}

}  // namespace

std::string RedisInfoField(const std::string& info, const std::string& name) {
  const size_t line = info.find("\n" + name + ":");
  const size_t value = line + name.size() + 2;
  return line == std::string::npos ? "" : info.substr(value, info.find('\r', value) - value);
}

const RedisReply& FirstRedisError(const RedisReply& reply) {
  const auto error = std::ranges::find_if(reply.elements, &RedisReply::is_error);
  return error == reply.elements.end() ? reply : *error;
}

// A request that still lacks its reply.
struct RedisServer::Attempt {
  // Returns the number of replies to expect.
  size_t SendTo(RedisConnection& connection) const {
    const bool is_multi = request->commands.size() > 1;
    if (is_asking) {
      connection.Send({"ASKING"});
    }
    if (is_multi) {
      connection.Send({"MULTI"});
    }
    for (const RedisCommand& command : request->commands) {
      connection.Send(command);
    }
    if (is_multi) {
      connection.Send({"EXEC"});
    }
    return request->commands.size() + (is_asking ? 1 : 0) + (is_multi ? 2 : 0);
  }

  const RedisRequest* request;
  RedisReply* reply;
  std::string redirect{};  // for the next try only, as is `is_asking`
  bool is_asking = false;
  bool is_done = false;
};

RedisServer::RedisServer(RedisOptions options, std::chrono::milliseconds patience,
                         std::function<absl::Status()> tick)
    : options_(std::move(options)),
      patience_(patience),
      tick_(std::move(tick)),
      masters_{options_.address} {}

RedisServer::RedisServer(RedisOptions options, std::chrono::milliseconds patience,
                         std::vector<std::string> nodes, size_t turn)
    : options_(std::move(options)), patience_(patience), nodes_(std::move(nodes)), turn_(turn) {
  options_.address = nodes_[turn_ % nodes_.size()];
  options_.counts_all_slots = true;
}

absl::Status RedisServer::Open() {
  ASSIGN_OR_RETURN(RedisConnection* const connection,
                   ConnectionTo(options_.address, options_.database));
  ASSIGN_OR_RETURN(const RedisReply info, connection->Call({"INFO"}));
  RETURN_IF_ERROR(ErrorOf(info));
  info_ = info.text;
  if (Info("redis_mode") == "sentinel") {
    return absl::FailedPreconditionError(options_.address + " is a Sentinel; name its master");
  }
  if (is_quorate()) {
    options_.counts_all_slots = true;
    connections_.clear();
  }
  routes_by_slot_ = is_cluster() && !is_quorate();
  return routes_by_slot_ ? ReadSlots(options_.address) : absl::OkStatus();
}

absl::StatusOr<std::vector<RedisReply>> RedisServer::Run(uint32_t database,
                                                         std::span<const RedisRequest> requests) {
  std::vector<RedisReply> replies(requests.size());
  std::vector<Attempt> open;
  for (size_t i = 0; i < requests.size(); ++i) {
    open.push_back({&requests[i], &replies[i]});
  }
  for (int retry = -1; !open.empty(); ++retry) {
    RETURN_IF_ERROR(retry < 0 ? absl::OkStatus() : PrepareRetry(retry));
    RETURN_IF_ERROR(tick_());
    std::map<std::string, std::vector<Attempt*>> by_node;
    for (Attempt& attempt : open) {
      if (const std::string& node = attempt.request->node;
          !node.empty() && !masters_.contains(node)) {
        return absl::AbortedError(node + " is no longer a master");
      }
      by_node[NodeOf(attempt)].push_back(&attempt);
      attempt.is_asking &= !std::exchange(attempt.redirect, "").empty();
    }
    for (const auto& [node, attempts] : by_node) {
      if (const absl::Status status = Exchange(node, database, attempts); !status.ok()) {
        std::erase_if(connections_,
                      [&failed = node](const auto& each) { return each.first.first == failed; });
        RETURN_IF_ERROR(absl::IsUnavailable(status) ? absl::OkStatus() : status);
        last_failure_ = std::string(status.message());
      }
    }
    if (std::erase_if(open, [](const Attempt& attempt) { return attempt.is_done; }) > 0) {
      failing_since_.reset();
    }
    if (!nodes_.empty() &&
        std::ranges::any_of(open, [](const Attempt& each) { return each.redirect.empty(); })) {
      options_.address = nodes_[++turn_ % nodes_.size()];
    }
  }
  return replies;
}

absl::Status RedisServer::PrepareRetry(int retry) {
  const auto now = std::chrono::steady_clock::now();
  failing_since_ = failing_since_.value_or(now);
  if (now - *failing_since_ > patience_) {
    return absl::UnavailableError(last_failure_ + "; a longer --timeout allows more retries");
  }
  std::this_thread::sleep_for(kRedisBackoff.Delay(retry));
  RefreshSlots();
  return absl::OkStatus();
}

const std::string& RedisServer::NodeOf(const Attempt& attempt) const {
  if (!attempt.redirect.empty() || !attempt.request->node.empty()) {
    return attempt.redirect.empty() ? attempt.request->node : attempt.redirect;
  }
  const auto range = master_by_last_slot_.lower_bound(RedisSlotOf(attempt.request->key));
  return range == master_by_last_slot_.end() ? options_.address : range->second;
}

absl::Status RedisServer::Exchange(const std::string& node, uint32_t database,
                                   const std::vector<Attempt*>& attempts) {
  ASSIGN_OR_RETURN(RedisConnection* const connection, ConnectionTo(node, database));
  std::vector<size_t> starts = {0};
  for (const Attempt* attempt : attempts) {
    starts.push_back(starts.back() + attempt->SendTo(*connection));
  }
  auto replies = connection->Receive(starts.back());
  for (size_t i = 0; i < attempts.size(); ++i) {
    if (replies.ok()) {
      Settle(node, std::span(*replies).subspan(starts[i], starts[i + 1] - starts[i]), *attempts[i]);
    } else {
      RedisReply lost{RedisReply::Type::kError,
                      "UNKNOWN " + std::string(replies.status().message())};
      Settle(node, {&lost, 1}, *attempts[i]);
    }
  }
  return replies.status();
}

void RedisServer::Settle(const std::string& node, std::span<RedisReply> replies, Attempt& attempt) {
  // The first error is the cause of an EXECABORT.
  RedisReply& reply =
      *std::find_if(replies.begin(), replies.end() - 1, std::mem_fn(&RedisReply::is_error));
  constexpr std::string_view kDiscarded = "EXECABORT Transaction discarded because of: ";
  if (reply.is_error() && reply.text.starts_with(kDiscarded)) {
    reply.text.erase(0, kDiscarded.size());
  }
  if (HasRedisCode(reply, {"MOVED", "ASK"})) {
    routes_by_slot_ = nodes_.empty();
    attempt.redirect = RedisNodeAddress(reply.text.substr(reply.text.rfind(' ') + 1), node);
    attempt.is_asking = reply.error_code() == "ASK";
  } else if (reply.error_code() == "UNKNOWN") {
    attempt.is_done = !attempt.request->is_repeatable;
  } else {
    attempt.is_done = !HasRedisCode(
        reply, {"TRYAGAIN", "CLUSTERDOWN", "LOADING", "BUSY", "MASTERDOWN", "NOREPLICAS"});
  }
  if (attempt.is_done) {
    *attempt.reply = std::move(reply);
  } else {
    last_failure_ = node + " answered: " + reply.text;
  }
}

absl::StatusOr<RedisReply> RedisServer::RunOne(uint32_t database, const RedisRequest& request) {
  ASSIGN_OR_RETURN(auto replies, Run(database, {&request, 1}));
  return std::move(replies.front());
}

absl::StatusOr<RedisReply> RedisServer::Require(uint32_t database, const RedisRequest& request) {
  ASSIGN_OR_RETURN(RedisReply reply, RunOne(database, request));
  RETURN_IF_ERROR(ErrorOf(FirstRedisError(reply)));
  return reply;
}

absl::Status RedisServer::ErrorOf(const RedisReply& reply) const {
  if (!reply.is_error()) {
    return absl::OkStatus();
  }
  const std::string text = options_.address + " answered: " + reply.text;
  return HasRedisCode(reply, {"NOAUTH", "NOPERM"}) ? absl::UnauthenticatedError(text)
                                                   : absl::FailedPreconditionError(text);
}

absl::Status RedisServer::CheckUsable(const RedisReply& reply) const {
  const RedisReply& error = FirstRedisError(reply);
  return HasRedisCode(error, {"NOAUTH", "NOPERM", "OOM", "READONLY", "MISCONF"}) ? ErrorOf(error)
                                                                                 : absl::OkStatus();
}

absl::StatusOr<RedisConnection*> RedisServer::ConnectionTo(const std::string& node,
                                                           uint32_t database) {
  if (!nodes_.empty() && std::ranges::count(nodes_, node) == 0) {
    return absl::FailedPreconditionError(
        fmt::format("a Redis port redirects to {}, which no node announces", Printable(node)));
  }
  if (connections_.size() > kRedisConnectionsMax) {
    connections_.erase(connections_.begin());
  }
  auto& connection = connections_[{node, database}];
  if (connection == nullptr) {
    ASSIGN_OR_RETURN(connection, RedisConnection::Open(OptionsFor(node, database)));
  }
  return connection.get();
}

void RedisServer::RefreshSlots() {
  std::vector<std::string> nodes(masters_.begin(), masters_.end());
  nodes.push_back(options_.address);
  // A node that has just failed has no connection, and asking it could take a whole timeout.
  std::ranges::partition(
      nodes, [this](const std::string& node) { return connections_.contains({node, 0}); });
  for (size_t i = 0; routes_by_slot_ && i < nodes.size() && !ReadSlots(nodes[i]).ok(); ++i) {
    connections_.erase({nodes[i], 0});
  }
}

absl::Status RedisServer::ReadSlots(const std::string& node) {
  ASSIGN_OR_RETURN(RedisConnection* const connection, ConnectionTo(node, 0));
  const std::vector<RedisCommand> commands = {{"CLUSTER", "SLOTS"}, {"CLUSTER", "NODES"}};
  ASSIGN_OR_RETURN(const auto replies, connection->Pipeline(commands));
  RETURN_IF_ERROR(ErrorOf(replies[0]));
  RETURN_IF_ERROR(ErrorOf(replies[1]));
  if (replies[0].elements.empty()) {
    return absl::UnavailableError(node + " is in a cluster without slots");
  }
  master_by_last_slot_.clear();
  masters_.clear();
  for (const RedisReply& range : replies[0].elements) {
    const std::string master =
        RedisNodeAddress(fmt::format("{}:{}", range[2][0].text, range[2][1].integer), node);
    master_by_last_slot_[range[1].integer] = master;
    masters_.insert(master);
  }
  // A master that is importing its first slot already has keys.
  constexpr size_t kFirstSlotField = 8;
  for (const auto line : absl::StrSplit(replies[1].text, '\n')) {
    const std::vector<std::string> fields = absl::StrSplit(line, ' ');
    if (fields.size() >= kFirstSlotField &&
        (fields[2].ends_with("master") || fields[2].ends_with("master,nofailover")) &&
        (fields.size() == kFirstSlotField || fields[kFirstSlotField].starts_with('['))) {
      masters_.insert(RedisNodeAddress(fields[1].substr(0, fields[1].find('@')), node));
    }
  }
  return absl::OkStatus();
}

std::set<std::string> RedisServer::masters() const {
  return is_quorate() ? std::set<std::string>{""} : masters_;
}

RedisOptions RedisServer::OptionsFor(const std::string& node, uint32_t database) const {
  RedisOptions options = options_;
  options.address = node;
  options.database = database;
  return options;
}

bool RedisServer::has_stream_counters() const {
  const std::string version = Info("redis_version");
  return ParseRedisNumber(version.substr(0, version.find('.'))).value_or(0) >= 7;
}

std::string RedisServer::Identity() const {
  const std::string history = is_quorate() ? "" : Info("master_replid");
  return history.find_first_not_of('0') != std::string::npos
             ? history
             : options_.address + "/" + Info("quorate_keyspace");
}

}  // namespace quorate::kvctl
