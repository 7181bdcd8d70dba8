#ifndef SERVER_FRONT_RESP_SUBSCRIBER_H_
#define SERVER_FRONT_RESP_SUBSCRIBER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "common/periodic_task.h"
#include "server/front/resp/port.h"
#include "server/redis/command.h"

namespace quorate::resp {

// Returns the reply to PUBLISH or SPUBLISH: the number of subscribers at this node.
[[nodiscard]] uint32_t CountReceivers(Port* port, const ClientState& client,
                                      std::string_view command, std::string_view channel);
// Returns the encoded reply to PUBSUB.
[[nodiscard]] std::string DescribeChannels(Port* port, const ClientState& client,
                                           redis::Arguments arguments);

// A session's side of the MessageHub, which it joins at its first SUBSCRIBE or the like. Its output
// goes before the session's own, and begins only when that is empty. So the two keep their order.
//
// The session owns it, and uses it on its loop.
class Subscriber {
 public:
  // The pointers outlive it. Any thread may call `wake`, which asks for a call of Advance.
  Subscriber(Port* port, Executor* loop, ClientState* client, std::function<void()> wake)
      : port_(port), loop_(loop), client_(client), wake_(std::move(wake)) {}
  ~Subscriber();
  Subscriber(const Subscriber&) = delete;
  Subscriber& operator=(const Subscriber&) = delete;

  // Runs a command with the flag kSubscribes. If it is then waiting(), run it again after `wake`.
  // The message of an error is the reply.
  absl::Status Run(std::string_view command, redis::Arguments names);
  // RESP2 allows a subscriber few commands. Returns the encoded reply, or nothing if it is as
  // usual.
  [[nodiscard]] std::string Intercept(const redis::CommandSpec& spec,
                                      redis::Arguments arguments) const;
  // Returns false if no message waits, so that the session must send the reply.
  bool QueueReply(std::string_view encoded);
  // Ends all subscriptions without a reply. The waiting messages are still sent.
  void Leave();

  // Checks the grant, and refills the output. `may_begin` says that the session has none.
  void Advance(bool may_begin);
  [[nodiscard]] std::string_view output() const { return std::string_view(output_).substr(sent_); }
  void Sent(size_t bytes) { sent_ += bytes; }

  [[nodiscard]] bool waiting() const { return waiting_; }
  // The reply to a request would overtake these.
  [[nodiscard]] bool holds_replies() const { return replies_ != 0; }
  [[nodiscard]] bool drained() const { return !more_ && output().empty(); }
  // It would miss a message, so the connection must end.
  [[nodiscard]] bool closed() const { return closed_; }
  // Its output ends within a message whose rest is gone, so nothing may follow.
  [[nodiscard]] bool cut() const { return in_item_ && !more_; }

 private:
  [[nodiscard]] bool IsSubscribed() const {
    return client_->channels + client_->patterns + client_->shard_channels != 0;
  }
  absl::Status Subscribe(std::string_view command, redis::Arguments names);
  void CheckGrant();

  Port* const port_;
  Executor* const loop_;
  ClientState* const client_;
  std::function<void()> wake_;  // null once the hub has it
  std::string keyspace_;        // as in MessageHub::Subscribe
  // What the grant was last checked with.
  uint64_t epoch_ = 0;
  std::shared_ptr<const internal::v1::Caller> caller_;
  PeriodicTask master_watch_;

  std::string output_;
  size_t sent_ = 0;
  size_t replies_ = 0;  // in the hub's queue
  bool waiting_ = false;
  // As in MessageHub::Progress.
  bool in_item_ = false;
  bool more_ = false;
  bool closed_ = false;
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_SUBSCRIBER_H_
