#include "server/front/resp/subscriber.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/status_macros.h"
#include "proto/keyspace_settings.h"
#include "server/front/resp/error_replies.h"
#include "server/front/resp/message_hub.h"
#include "server/front/resp/native_command.h"
#include "server/front/resp/sentinel_commands.h"

namespace quorate::resp {
namespace {

// This bounds a command's reply, and its time under the hub's lock.
constexpr size_t kChannelsInCommandMax = size_t{1} << 17;

absl::Status CheckChannelCount(size_t count) {
  return count <= kChannelsInCommandMax
             ? absl::OkStatus()
             : redis::CommandError(fmt::format("ERR a command may name at most {} channels",
                                               kChannelsInCommandMax));
}

// A missing keyspace passes, since the watch knows better why it is missing.
absl::Status CheckMayListen(const Port& port, const ClusterView* view, const ClientState& client) {
  if (!port.Allows(view, client, kv::v1::RIGHT_READ)) {
    return redis::CommandError(
        fmt::format("NOPERM channels need a grant to read the keyspace {}", client.keyspace));
  }
  const kv::v1::Keyspace* const keyspace =
      view == nullptr ? nullptr : view->keyspace(client.keyspace);
  return port.options().node.messages == nullptr ||
                 (keyspace != nullptr && !IsRedis(keyspace->policy()))
             ? NeedsRedisKeyspace("publish/subscribe")
             : absl::OkStatus();
}

}  // namespace

uint32_t CountReceivers(Port* port, const ClientState& client, std::string_view command,
                        std::string_view channel) {
  const std::string key = redis::ChannelKey(redis::ChannelKindOfCommand(command), channel);
  size_t count = 0;
  port->hub().Inspect(client.keyspace,
                      [&](const ChannelTable& table) { count = table.CountReceivers(key); });
  return static_cast<uint32_t>(count);
}

std::string DescribeChannels(Port* port, const ClientState& client, redis::Arguments arguments) {
  std::string out;
  absl::Status status = CheckMayListen(*port, port->options().view().get(), client);
  status.Update(CheckChannelCount(arguments.size() - 2));
  if (status.ok()) {
    port->hub().Inspect(client.keyspace, [&](const ChannelTable& table) {
      status = table.Describe(arguments, {&out, client.resp3});
    });
  }
  return status.ok() ? out : EncodeError(std::string(status.message()));
}

Subscriber::~Subscriber() {
  if (!wake_) {
    port_->hub().Remove(client_->id);
  }
}

absl::Status Subscriber::Run(std::string_view command, redis::Arguments names) {
  waiting_ = false;
  RETURN_IF_ERROR(CheckChannelCount(names.size()));
  if (wake_) {
    port_->hub().Add(client_->id, loop_, std::exchange(wake_, nullptr));
  }
  if (command.ends_with("unsubscribe")) {
    port_->hub().Unsubscribe(client_, command, names);
  } else {
    RETURN_IF_ERROR(Subscribe(command, names));
  }
  if (!waiting_) {
    ++replies_;
    port_->Publish(*client_);
  }
  return absl::OkStatus();
}

absl::Status Subscriber::Subscribe(std::string_view command, redis::Arguments names) {
  const auto view = port_->options().view();
  const absl::Status allowed = CheckMayListen(*port_, view.get(), *client_);
  // A Sentinel client listens for +switch-master and the like, and may not know the port's
  // keyspace.
  const bool is_silent =
      (!allowed.ok() || view == nullptr || view->keyspace(client_->keyspace) == nullptr) &&
      std::ranges::all_of(names, [](std::string_view name) { return name.starts_with('+'); });
  RETURN_IF_ERROR(is_silent ? absl::OkStatus() : allowed);
  keyspace_ = is_silent ? "" : client_->keyspace;
  ASSIGN_OR_RETURN(const bool done, port_->hub().Subscribe(client_, keyspace_, command, names));
  waiting_ = !done;
  if (done && std::ranges::count(names, kSwitchMasterChannel) != 0) {
    WatchMasters(port_, client_, loop_, &master_watch_, [this](const std::string& text) {
      port_->hub().Notify(client_->id, kSwitchMasterChannel, text);
    });
  }
  return absl::OkStatus();
}

std::string Subscriber::Intercept(const redis::CommandSpec& spec,
                                  redis::Arguments arguments) const {
  if (!IsSubscribed() || client_->resp3 || spec.Has(redis::CommandSpec::kSubscribes) ||
      spec.name == "quit" || spec.name == "reset") {
    return "";
  }
  if (spec.name != "ping") {
    return fmt::format(
        "-ERR Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are "
        "allowed in this context\r\n",
        spec.name);
  }
  const std::string_view text = arguments.size() == 2 ? arguments[1] : "";
  return arguments.size() > 2 ? ""
                              : fmt::format("*2\r\n$4\r\npong\r\n${}\r\n{}\r\n", text.size(), text);
}

bool Subscriber::QueueReply(std::string_view encoded) {
  const bool queued = !wake_ && port_->hub().QueueReply(*client_, encoded);
  replies_ += queued ? 1 : 0;
  return queued;
}

void Subscriber::Leave() {
  if (!wake_) {
    port_->hub().Leave(client_->id);
    client_->channels = client_->patterns = client_->shard_channels = 0;
    waiting_ = false;
  }
}

void Subscriber::CheckGrant() {
  const auto view = port_->options().view();
  if (view == nullptr || (view->epoch() == epoch_ && client_->caller == caller_)) {
    return;
  }
  epoch_ = view->epoch();
  caller_ = client_->caller;
  const bool may_listen = CheckMayListen(*port_, view.get(), *client_).ok() &&
                          view->keyspace(client_->keyspace) != nullptr;
  // A silent subscription must not stay once it could miss something.
  if (keyspace_ != (may_listen ? client_->keyspace : "")) {
    port_->hub().Close(client_->id, MessageHub::Cause::kAccess);
  }
}

void Subscriber::Advance(bool may_begin) {
  if (wake_) {
    return;
  }
  if (IsSubscribed()) {
    CheckGrant();
  }
  if (output().empty()) {
    std::string().swap(output_);
    sent_ = 0;
  }
  const bool reads = output_.empty() && (may_begin || in_item_);
  const MessageHub::Progress progress = port_->hub().Read(client_->id, reads ? &output_ : nullptr);
  replies_ -= progress.replies;
  in_item_ = progress.in_item;
  more_ = progress.more;
  closed_ = progress.closed;
}

}  // namespace quorate::resp
