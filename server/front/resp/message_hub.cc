#include "server/front/resp/message_hub.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "server/front/resp/error_replies.h"
#include "server/runtime/log.h"

namespace quorate::resp {
namespace {

using redis::ChannelKind;

// Celery subscribes for each task, and does not wait for the confirmation.
constexpr Duration kUnusedFeedLingers = std::chrono::seconds(30);
// With the time that the watch takes to report a stall, this outlasts several failed elections.
constexpr Duration kFeedStallMax = std::chrono::seconds(10);
// Publishers wait at most this long, since one partition without a leader holds a watch up.
constexpr Duration kFeedStartMax = std::chrono::milliseconds(250);
// A step is a byte that is matched or copied.
constexpr size_t kSliceSteps = size_t{1} << 17;
constexpr size_t kDeliverySteps = 16;

size_t SubscriptionBytes(size_t name_bytes) { return 256 + 2 * name_bytes; }

size_t& SubscriptionsOf(ClientState* client, ChannelKind kind) {
  return kind == ChannelKind::kPlain   ? client->channels
         : kind == ChannelKind::kShard ? client->shard_channels
                                       : client->patterns;
}

void WriteConfirmation(const ClientState& client, std::string_view command,
                       std::optional<std::string_view> name, std::string* out) {
  redis::ReplyWriter reply(out, client.resp3);
  reply.Raw(client.resp3 ? ">3\r\n" : "*3\r\n");
  reply.Bulk(command);
  name ? reply.Bulk(*name) : reply.Null();
  const bool shard = redis::ChannelKindOfCommand(command) == ChannelKind::kShard;
  reply.Integer(
      static_cast<int64_t>(shard ? client.shard_channels : client.channels + client.patterns));
}

std::string MessageHeadFor(std::string_view key) {
  const ChannelKind kind = redis::KindOfChannel(key);
  if (kind == ChannelKind::kPattern) {
    return fmt::format("4\r\n$8\r\npmessage\r\n${}\r\n{}\r\n", key.size() - 1, key.substr(1));
  }
  return kind == ChannelKind::kShard ? "3\r\n$8\r\nsmessage\r\n" : "3\r\n$7\r\nmessage\r\n";
}

}  // namespace

// One keyspace's watch and subscriptions. It has ended once it has no members.
struct MessageHub::Feed : std::enable_shared_from_this<Feed> {
  // The way to the loop, which the watch's last reply may outlive.
  struct Mailbox {
    Mutex mutex;
    Executor* loop ABSL_GUARDED_BY(mutex) = nullptr;

    void Set(Executor* to) {
      const MutexLock lock(&mutex);
      loop = to;
    }
    void Post(absl::FunctionRef<Task()> make) {
      const MutexLock lock(&mutex);
      if (loop != nullptr) {
        loop->Post(make());
      }
    }
  };

  std::string keyspace;
  std::shared_ptr<Mailbox> mailbox = std::make_shared<Mailbox>();
  std::unique_ptr<WatchStream> stream;
  bool ready = false;
  uint64_t epoch = 0;  // of the cluster state when all members were last woken
  MonotonicTime opened{};
  MonotonicTime used{};
  MonotonicTime served{};  // when no partition was last stalled
  std::set<uint64_t> members;
  std::set<uint64_t> waiting;  // the members whose first SUBSCRIBE has not run yet
  ChannelTable table;
};

MessageHub::MessageHub(Parts parts) : parts_(std::move(parts)) {
  auto& closed = parts_.registry->CounterFamily(
      {.name = "quorate_resp_subscribers_closed_total",
       .help = "Redis subscribers closed because they would have missed a message.",
       .labels = {"cause"}});
  closed_ = {{Cause::kSlow, &closed.With({"slow"})},
             {Cause::kPattern, &closed.With({"pattern"})},
             {Cause::kAccess, &closed.With({"access"})},
             {Cause::kWatch, &closed.With({"watch"})}};
}

// ---- Members.

void MessageHub::Add(uint64_t id, Executor* loop, std::function<void()> wake) {
  const MutexLock lock(&mutex_);
  Member& member = members_.try_emplace(id, parts_.queued_bytes).first->second;
  member.id = id;
  member.loop = loop;
  member.wake = std::move(wake);
}

void MessageHub::Remove(uint64_t id) {
  const MutexLock lock(&mutex_);
  Detach(members_.at(id));
  members_.erase(id);
}

void MessageHub::Leave(uint64_t id) {
  const MutexLock lock(&mutex_);
  Detach(members_.at(id));
}

void MessageHub::Close(uint64_t id, Cause cause) {
  const MutexLock lock(&mutex_);
  CloseMember(members_.at(id), cause);
}

void MessageHub::Join(Member& member, const std::string& keyspace) {
  Detach(member);
  std::shared_ptr<Feed>& feed = feeds_[keyspace];
  if (feed == nullptr) {
    feed = std::make_shared<Feed>();
    feed->keyspace = keyspace;
    feed->opened = parts_.clock->Now();
    feed->ready = keyspace.empty();
    if (!feed->ready) {
      kv::v1::WatchRequest request;
      request.mutable_header()->set_keyspace(keyspace);
      feed->mailbox->Set(member.loop);
      feed->stream = parts_.watches->Watch({}, request);
      AskForMore(*feed);
    }
  }
  feed->members.insert(member.id);
  feed->waiting.insert(member.id);
  member.feed = feed.get();
}

void MessageHub::Detach(Member& member) {
  while (!member.keys.empty()) {
    RemoveKey(member, *member.keys.begin());
  }
  Feed* const feed = std::exchange(member.feed, nullptr);
  if (feed == nullptr) {
    return;
  }
  feed->waiting.erase(member.id);
  if (feed->members.erase(member.id) != 0 && feed->members.empty()) {
    feed->mailbox->Set(nullptr);
    feed->stream = nullptr;
    feeds_.erase(feeds_.find(feed->keyspace));
  }
}

void MessageHub::CloseMember(Member& member, Cause cause) {
  Detach(member);
  if (cause == Cause::kSlow || cause == Cause::kAccess) {
    member.queue.Clear();
  }
  if (!std::exchange(member.closed, true)) {
    closed_.at(cause)->Add();
    member.wake();
  }
}

// ---- Subscriptions.

absl::StatusOr<bool> MessageHub::Subscribe(ClientState* client, const std::string& keyspace,
                                           std::string_view command, redis::Arguments names) {
  const MutexLock lock(&mutex_);
  Member& member = members_.at(client->id);
  RETURN_IF_ERROR(std::exchange(member.refusal, absl::OkStatus()));
  if (!member.closed && (member.feed == nullptr || member.feed->keyspace != keyspace)) {
    member.keys.empty() ? Join(member, keyspace) : CloseMember(member, Cause::kAccess);
  }
  if (member.closed || !member.feed->ready) {
    return false;
  }
  member.feed->waiting.erase(member.id);
  const ChannelKind kind = redis::ChannelKindOfCommand(command);
  RETURN_IF_ERROR(CheckRoom(member, kind, names));
  std::string confirmations;
  for (const std::string_view name : names) {
    if (const auto [key, is_new] = member.keys.insert(redis::ChannelKey(kind, name)); is_new) {
      member.feed->table.Add(*key, member.id);
      member.key_bytes += SubscriptionBytes(name.size());
      parts_.key_bytes->Add(static_cast<int64_t>(SubscriptionBytes(name.size())));
      ++SubscriptionsOf(client, kind);
    }
    WriteConfirmation(*client, command, name, &confirmations);
  }
  member.resp3 = client->resp3;
  AddReply(member, std::move(confirmations));
  return true;
}

bool MessageHub::IsStarting(const std::string& keyspace) {
  const MutexLock lock(&mutex_);
  const auto feed = feeds_.find(keyspace);
  return feed != feeds_.end() && !feed->second->waiting.empty() &&
         parts_.clock->Now() - feed->second->opened < kFeedStartMax;
}

absl::Status MessageHub::CheckRoom(const Member& member, ChannelKind kind,
                                   redis::Arguments names) const {
  size_t bytes = 0;
  size_t patterns = member.feed->table.patterns();
  for (const std::string_view name : names) {
    RETURN_IF_ERROR(redis::CheckChannelName(name));
    const std::string key = redis::ChannelKey(kind, name);
    bytes += member.keys.contains(key) ? 0 : SubscriptionBytes(name.size());
    patterns += kind == ChannelKind::kPattern && member.feed->table.CountClients(key) == 0 ? 1 : 0;
  }
  if (patterns > kPatternsMax) {
    return redis::CommandError(fmt::format(
        "ERR a keyspace may have {} different patterns at one node; subscribe to channels",
        kPatternsMax));
  }
  if (member.key_bytes + bytes > member_bytes_max_ ||
      static_cast<size_t>(parts_.key_bytes->value()) + bytes > parts_.bytes_max) {
    return redis::CommandError(
        fmt::format("OOM subscriptions may take {} bytes for one connection, and {} at one node",
                    member_bytes_max_, parts_.bytes_max));
  }
  return absl::OkStatus();
}

void MessageHub::Unsubscribe(ClientState* client, std::string_view command,
                             redis::Arguments names) {
  const MutexLock lock(&mutex_);
  Member& member = members_.at(client->id);
  const ChannelKind kind = redis::ChannelKindOfCommand(command);
  std::string confirmations;
  const auto remove = [&](std::string_view name) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    SubscriptionsOf(client, kind) -= RemoveKey(member, redis::ChannelKey(kind, name)) ? 1 : 0;
    WriteConfirmation(*client, command, name, &confirmations);
  };
  for (const std::string_view name : names) {
    remove(name);
  }
  for (auto key = member.keys.lower_bound(redis::ChannelKey(kind, ""));
       names.empty() && key != member.keys.end() && redis::KindOfChannel(*key) == kind;) {
    remove((key++)->substr(1));
  }
  if (confirmations.empty()) {
    WriteConfirmation(*client, command, std::nullopt, &confirmations);
  }
  AddReply(member, std::move(confirmations));
}

bool MessageHub::RemoveKey(Member& member, const std::string& key) {
  const auto removed = member.keys.extract(key);  // it keeps `key` alive
  if (!removed.empty()) {
    member.feed->table.Remove(key, member.id);
    member.feed->used = parts_.clock->Now();
    member.key_bytes -= SubscriptionBytes(key.size() - 1);
    parts_.key_bytes->Add(-static_cast<int64_t>(SubscriptionBytes(key.size() - 1)));
  }
  return !removed.empty();
}

void MessageHub::Inspect(const std::string& keyspace,
                         absl::FunctionRef<void(const ChannelTable&)> visit) {
  const MutexLock lock(&mutex_);
  const auto feed = feeds_.find(keyspace);
  feed == feeds_.end() ? visit(ChannelTable()) : visit(feed->second->table);
}

// ---- Queues.

bool MessageHub::QueueReply(const ClientState& client, std::string_view encoded) {
  const MutexLock lock(&mutex_);
  Member& member = members_.at(client.id);
  member.resp3 = client.resp3;
  if (member.queue.empty() && !member.closed) {
    return false;
  }
  AddReply(member, std::string(encoded));
  return true;
}

void MessageHub::Notify(uint64_t id, std::string_view channel, std::string_view text) {
  const std::string key = redis::ChannelKey(ChannelKind::kPlain, channel);
  const MutexLock lock(&mutex_);
  Member& member = members_.at(id);
  member.queue.bytes() > member_bytes_max_ ? CloseMember(member, Cause::kSlow) : MakeRoom();
  if (member.keys.contains(key)) {
    std::string body =
        fmt::format("${}\r\n{}\r\n${}\r\n{}\r\n", channel.size(), channel, text.size(), text);
    member.queue.AddMessage(member.resp3,
                            PushQueue::Share(MessageHeadFor(key), parts_.queued_bytes),
                            PushQueue::Share(std::move(body), parts_.queued_bytes));
    member.wake();
  }
}

void MessageHub::AddReply(Member& member, std::string encoded) {
  member.queue.bytes() > member_bytes_max_ ? CloseMember(member, Cause::kSlow) : MakeRoom();
  if (!member.closed) {
    member.queue.AddReply(std::move(encoded));
  }
}

MessageHub::Progress MessageHub::Read(uint64_t id, std::string* out) {
  const MutexLock lock(&mutex_);
  Member& member = members_.at(id);
  return {.replies = out == nullptr ? 0 : member.queue.Read(kSmallBufferBytes, out),
          .in_item = member.queue.in_item(),
          .more = !member.queue.empty(),
          .closed = member.closed};
}

void MessageHub::MakeRoom() {
  for (size_t most = member_bytes_max_;
       most != 0 && std::cmp_greater(parts_.queued_bytes->value(), parts_.bytes_max);
       most = most * 3 / 4) {
    for (auto& [id, member] : members_) {
      if (member.queue.bytes() >= most &&
          std::cmp_greater(parts_.queued_bytes->value(), parts_.bytes_max)) {
        CloseMember(member, Cause::kSlow);
      }
    }
  }
}

// ---- Watches.

void MessageHub::AskForMore(Feed& feed) {
  feed.stream->Next([this, mailbox = feed.mailbox,
                     weak = feed.weak_from_this()](absl::StatusOr<kv::v1::WatchResponse> response) {
    mailbox->Post([&] { return Slice(weak, std::move(response), 0); });
  });
}

Task MessageHub::Slice(std::weak_ptr<Feed> weak, absl::StatusOr<kv::v1::WatchResponse> response,
                       int next) {
  return [this, weak = std::move(weak), response = std::move(response), next]() mutable {
    if (const std::shared_ptr<Feed> feed = weak.lock()) {
      const MutexLock lock(&mutex_);
      response.ok() ? DealOut(*feed, *std::move(response), next) : End(*feed, response.status());
    }
  };
}

void MessageHub::DealOut(Feed& feed, kv::v1::WatchResponse response, int next) {
  const MonotonicTime now = parts_.clock->Now();
  for (size_t steps = 0; next < response.events_size() && steps < kSliceSteps; ++next) {
    if (response.events(next).kind() == kv::v1::WATCH_EVENT_KIND_READY) {
      feed.ready = true;
      feed.used = feed.served = now;
      WakeAll(feed);
    } else {
      steps += Deliver(feed, response.events(next));
    }
  }
  // Each subscriber checks its own grant. Responses come every few seconds even without messages.
  if (const auto view = parts_.view();
      view != nullptr && std::exchange(feed.epoch, view->epoch()) != view->epoch()) {
    WakeAll(feed);
  }
  feed.served = !feed.ready || response.stalled_partitions().empty() ? now : feed.served;
  if (feed.members.empty() ||
      (feed.ready && feed.table.empty() && now - feed.used > kUnusedFeedLingers)) {
    End(feed, absl::OkStatus());
  } else if (next < response.events_size()) {
    feed.mailbox->Post([&] { return Slice(feed.weak_from_this(), std::move(response), next); });
  } else if (now - feed.served > kFeedStallMax) {
    End(feed,
        absl::UnavailableError(fmt::format("partition {} has no leader that this node can reach",
                                           response.stalled_partitions(0))));
  } else {
    AskForMore(feed);
  }
}

size_t MessageHub::Deliver(Feed& feed, const kv::v1::WatchEvent& event) {
  MakeRoom();
  const ChannelTable::Matches matches = feed.table.Match(event.key());
  size_t steps = kDeliverySteps + matches.steps;
  PushQueue::Bytes body;
  if (!matches.found.empty()) {
    const std::string_view channel = std::string_view(event.key()).substr(1);
    body = PushQueue::Share(fmt::format("${}\r\n{}\r\n${}\r\n{}\r\n", channel.size(), channel,
                                        event.value().size(), event.value()),
                            parts_.queued_bytes);
    steps += body->size();
  }
  std::vector<Member*> slow;
  for (const auto* const entry : matches.found) {
    const PushQueue::Bytes head =
        PushQueue::Share(MessageHeadFor(entry->first), parts_.queued_bytes);
    steps += kDeliverySteps * entry->second.size();
    for (const uint64_t id : entry->second) {
      Member& member = members_.at(id);
      if (member.queue.empty()) {
        member.wake();
      }
      member.queue.bytes() > member_bytes_max_ ? slow.push_back(&member)
                                               : member.queue.AddMessage(member.resp3, head, body);
    }
  }
  for (Member* const member : slow) {
    CloseMember(*member, Cause::kSlow);
  }
  for (const uint64_t id : matches.undecided) {
    CloseMember(members_.at(id), Cause::kPattern);
  }
  return steps;
}

void MessageHub::WakeAll(const Feed& feed) {
  for (const uint64_t id : feed.members) {
    members_.at(id).wake();
  }
}

void MessageHub::End(Feed& feed, const absl::Status& why) {
  if (!feed.table.empty()) {
    LogWarning("resp/subscribers_closed",
               {{"keyspace", feed.keyspace}, {"error", std::string(why.message())}});
  }
  while (!feed.members.empty()) {
    Member& member = members_.at(*feed.members.begin());
    if (!feed.ready) {
      member.refusal = redis::CommandError(NotDoneError(why, feed.keyspace));
      member.wake();
    }
    member.keys.empty() ? Detach(member) : CloseMember(member, Cause::kWatch);
  }
}

}  // namespace quorate::resp
