#ifndef SERVER_FRONT_RESP_BLOCKED_COMMAND_H_
#define SERVER_FRONT_RESP_BLOCKED_COMMAND_H_

#include <cstdint>
#include <functional>
#include <optional>

#include "server/front/resp/port.h"

namespace quorate::resp {

// Decides when a blocking command runs again: after a wake-up from the leader, and now and then in
// case one was lost. Its RequestLane uses it on the session's loop.
class BlockedCommand {
 public:
  // The pointers must outlive it. `wake` must lead to a call of Wake, from any thread.
  BlockedCommand(Port* port, ClientState* client, std::function<void()> wake);
  ~BlockedCommand();
  BlockedCommand(const BlockedCommand&) = delete;
  BlockedCommand& operator=(const BlockedCommand&) = delete;

  // Returns the waiter for the request.
  [[nodiscard]] internal::v1::RedisWaiter BeginAttempt();
  // Counts the command's timeout from the last attempt, unless it runs already. 0 means none.
  void StartTimeout(uint64_t timeout_ms);
  // Takes an attempt that popped nothing. Returns when the next one or the timeout is due.
  MonotonicTime Wait();
  void Wake() { next_attempt_ = {}; }
  // CLIENT UNBLOCK: the command ends as soon as no attempt is in flight.
  void End(bool with_error);
  // Prepares for the next command, which the leader may already know by the same waiter.
  void Restart();

  [[nodiscard]] bool knows_timeout() const { return deadline_.has_value(); }
  [[nodiscard]] bool has_waited() const { return has_waited_; }
  [[nodiscard]] bool IsAttemptDue() const { return port_->clock().Now() >= next_attempt_; }
  // Returns how long an attempt that begins now may search for a leader.
  [[nodiscard]] Duration AttemptTimeMax() const;
  // Returns the reply if the time is up, and otherwise nothing.
  [[nodiscard]] std::string_view LastReply() const;

 private:
  void SetBlocked(bool blocked);

  Port* const port_;
  ClientState* const client_;
  internal::v1::RedisWaiter waiter_;
  std::optional<MonotonicTime> deadline_;
  MonotonicTime last_attempt_{};
  MonotonicTime next_attempt_{};
  bool has_waited_ = false;
  bool ends_with_error_ = false;
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_BLOCKED_COMMAND_H_
