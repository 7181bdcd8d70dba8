#include "server/front/http/http_connection.h"

#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "common/tls/tls_socket.h"
#include "server/front/credentials.h"
#include "server/front/http/http_head.h"

namespace quorate {
namespace {

// The read size. Smaller writes are buffered, so that head and body leave as one packet.
constexpr size_t kBufferBytes = size_t{16} << 10;
static_assert(kBufferBytes >= TlsSocket::kRecordBytesMax);

}  // namespace

HttpConnection::HttpConnection(int descriptor, const Clock* clock,
                               std::function<HttpTimeouts()> timeouts, HttpPort port)
    : socket_(descriptor, "http", port.option, port.tls, port.accounts),
      clock_(clock),
      timeouts_(std::move(timeouts)) {}

bool HttpConnection::Fill() {
  char buffer[kBufferBytes];
  const ssize_t count = socket_.Receive(buffer, sizeof(buffer));
  if (count <= 0) {
    return count < 0 && (errno == EAGAIN || errno == EINTR);
  }
  received_.append(buffer, static_cast<size_t>(count));
  return true;
}

bool HttpConnection::FindHead() {
  received_.erase(0, std::exchange(taken_, 0));
  received_.erase(0, received_.find_first_not_of("\r\n"));  // RFC 9112, section 2.2
  head_bytes_ = HttpHeadLength(received_, searched_);
  searched_ = received_.size();
  if (head_bytes_ == 0 && received_.size() > kHttpHeadBytesMax) {
    head_bytes_ = received_.size();
  }
  arrived_ = clock_->Now();
  return head_bytes_ != 0;
}

HttpConnection::Arrival HttpConnection::Receive() {
  if (socket_.sending_ended()) {
    received_.clear();
    return !socket_.output_abandoned() && Fill() ? Arrival::kNothingYet : Arrival::kEnd;
  }
  if (FindHead()) {  // it came behind the last request
    return Arrival::kHead;
  }
  if (!Fill()) {
    return Arrival::kEnd;
  }
  return FindHead() ? Arrival::kHead : Arrival::kNothingYet;
}

std::string HttpConnection::TakeHead() {
  searched_ = 0;
  behind_ = Duration::zero();
  taken_ = head_bytes_;
  return received_.substr(0, head_bytes_);
}

size_t HttpConnection::Read(char* into, size_t bytes_max) {
  while (taken_ == received_.size()) {
    received_.clear();
    taken_ = 0;
    const bool is_over = timeouts_().behind_max == Duration::zero();
    if (is_over || !Fill() || (received_.empty() && !Await(POLLIN))) {
      return 0;
    }
    Credit(received_.size());
  }
  const size_t count = received_.copy(into, bytes_max, taken_);
  taken_ += count;
  return count;
}

bool HttpConnection::Write(std::string_view bytes) {
  if (bytes.size() > kBufferBytes) {
    return Flush() && Send(bytes);
  }
  if (unsent_.size() + bytes.size() > kBufferBytes && !Flush()) {
    return false;
  }
  unsent_ += bytes;
  return !socket_.output_abandoned();
}

bool HttpConnection::Flush() { return Send(std::exchange(unsent_, {})); }

bool HttpConnection::Send(std::string_view bytes) {
  while (!socket_.output_abandoned() && !bytes.empty()) {
    const ssize_t count = socket_.Send(bytes);
    if (count >= 0) {
      bytes.remove_prefix(static_cast<size_t>(count));
      Credit(static_cast<size_t>(count));
    } else if ((errno != EAGAIN && errno != EINTR) || !Await(POLLOUT)) {
      socket_.AbandonOutput();
    }
  }
  return !socket_.output_abandoned();
}

// Returns after one interval at the latest, ready or not: the kernel calls a connection writable
// only when a third of its buffer is free, which for a slow reader is late.
bool HttpConnection::Await(int16_t events) {
  if (behind_ >= timeouts_().behind_max) {
    return false;
  }
  const MonotonicTime begun = clock_->Now();
  pollfd wait{.fd = descriptor(), .events = events, .revents = 0};
  poll(&wait, 1, static_cast<int>(kHttpPollInterval / std::chrono::milliseconds(1)));
  // Oversleeping is this machine's fault, and does not count against the client.
  behind_ += std::min<Duration>(clock_->Now() - begun, kHttpPollInterval);
  return true;
}

void HttpConnection::Credit(size_t bytes) {
  if (behind_ > Duration::zero()) {
    const std::chrono::microseconds earned(
        static_cast<int64_t>(uint64_t{1'000'000} * bytes / timeouts_().bytes_per_second));
    behind_ -= std::min<Duration>(earned, behind_);
  }
}

std::shared_ptr<const internal::v1::Caller> HttpConnection::CallerWith(
    const HttpHead& head, std::string_view region) const {
  Credentials credentials = socket_.credentials();
  credentials.region = region;
  if (const std::string* const header = head.Header("authorization")) {
    credentials.authorization = *header;
  }
  return CallerOf(std::move(credentials));
}

bool HttpConnection::ClientIsGone() const {
  pollfd look{.fd = descriptor(), .events = POLLRDHUP, .revents = 0};
  return poll(&look, 1, 0) > 0;
}

}  // namespace quorate
