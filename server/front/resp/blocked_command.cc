#include "server/front/resp/blocked_command.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::resp {
namespace {

// Within these bounds, the blocked clients of a node together try once a millisecond.
constexpr int64_t kBlockedPauseMinMs = 1000;
constexpr int64_t kBlockedPauseMaxMs = 10'000;
constexpr uint64_t kBlockedTimeoutMaxMs = uint64_t{1} << 41;  // 70 years, so nothing overflows
// Sidekiq stops reading 3 s after the timeout but stays connected, so a later pop would be lost.
constexpr Duration kLateAttemptMax = std::chrono::seconds(2);

}  // namespace

BlockedCommand::BlockedCommand(Port* port, ClientState* client, std::function<void()> wake)
    : port_(port), client_(client), waiter_(port->options().node.wakeups->Add(std::move(wake))) {}

BlockedCommand::~BlockedCommand() {
  port_->options().node.wakeups->Remove(waiter_.id());
  SetBlocked(false);
}

internal::v1::RedisWaiter BlockedCommand::BeginAttempt() {
  const std::chrono::milliseconds pause(
      std::clamp(port_->metrics().blocked.value(), kBlockedPauseMinMs, kBlockedPauseMaxMs));
  last_attempt_ = port_->clock().Now();
  next_attempt_ = last_attempt_ + pause;
  waiter_.set_lifetime_ms(static_cast<uint32_t>(2 * pause.count()));
  return waiter_;
}

void BlockedCommand::StartTimeout(uint64_t timeout_ms) {
  if (!deadline_) {
    deadline_ = timeout_ms == 0 || timeout_ms > kBlockedTimeoutMaxMs
                    ? MonotonicTime::max()
                    : last_attempt_ + std::chrono::milliseconds(timeout_ms);
  }
}

MonotonicTime BlockedCommand::Wait() {
  SetBlocked(true);
  return std::min(deadline_.value_or(MonotonicTime::max()), next_attempt_);
}

void BlockedCommand::End(bool with_error) {
  deadline_ = port_->clock().Now();
  ends_with_error_ = with_error;
}

void BlockedCommand::Restart() {
  deadline_.reset();
  ends_with_error_ = false;
  SetBlocked(false);
}

Duration BlockedCommand::AttemptTimeMax() const {
  const MonotonicTime now = port_->clock().Now();
  const MonotonicTime deadline = deadline_.value_or(MonotonicTime::max());
  return deadline == MonotonicTime::max() ? Duration::max() : deadline - now + kLateAttemptMax;
}

std::string_view BlockedCommand::LastReply() const {
  return port_->clock().Now() < deadline_.value_or(MonotonicTime::max()) ? ""
         : ends_with_error_ ? "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"
         : client_->resp3   ? "_\r\n"
                            : "*-1\r\n";
}

void BlockedCommand::SetBlocked(bool blocked) {
  has_waited_ = blocked;
  if (std::exchange(client_->blocked, blocked) != blocked) {
    port_->Publish(*client_);
    port_->metrics().blocked.Add(blocked ? 1 : -1);
  }
}

}  // namespace quorate::resp
