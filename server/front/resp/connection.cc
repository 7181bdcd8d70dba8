#include "server/front/resp/connection.h"

#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>

namespace quorate::resp {
namespace {

// A connection gives way to the others after this many reads or writes.
constexpr int kCallsPerTurn = 16;
// When buffers are full, a connection that holds some may go this long without progress.
constexpr Duration kStallMax = std::chrono::seconds(2);
// A client that goes on sending has this long to notice the last reply.
constexpr Duration kLingerMax = std::chrono::seconds(4);
constexpr int kKeepAliveIdleSeconds = 300;

bool MustWait() { return errno == EAGAIN || errno == EINTR; }

}  // namespace

Connection::Connection(const Context* context, uint64_t key, int descriptor)
    : context_(context),
      key_(key),
      socket_(descriptor, "resp", "resp", context->tls, context->accounts) {
  const auto set = [descriptor](int level, int option, int value) {
    setsockopt(descriptor, level, option, &value, sizeof(value));
  };
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, kKeepAliveIdleSeconds);
  Update();
}

Connection::~Connection() {
  if (unread_ > Duration::zero()) {
    socket_.AbandonOutput();
  }
}

void Connection::OnReady(uint32_t events) {
  if (!closed_ && (events & EPOLLIN) != 0) {
    Read();
  } else if ((events & (EPOLLERR | EPOLLHUP)) != 0) {
    Close();
  }
  Update();
}

void Connection::Read() {
  std::array<char, TlsSocket::kRecordBytesMax> buffer;
  for (int i = 0; i < kCallsPerTurn && (session_ == nullptr || session_->wants_input()); ++i) {
    const ssize_t count = socket_.Receive(buffer.data(), buffer.size());
    if (count == 0 && session_ != nullptr) {
      input_ended_ = true;
      session_->EndInput();
    } else if (count == 0 || (count < 0 && !MustWait())) {
      Close();
    } else if (count > 0) {
      silent_ = {};
      (session_ != nullptr ? *session_ : BeginSession())
          .Receive({buffer.data(), static_cast<size_t>(count)});
    }
    if (count < std::ssize(buffer)) {
      return;
    }
  }
}

Session& Connection::BeginSession() {
  session_ = std::make_unique<Session>(context_->port, context_->loop, socket_.credentials(),
                                       [this] { Update(); });
  if (socket_.LacksTls()) {
    session_->Abort("ERR this node requires TLS: use rediss:// or `redis-cli --tls`");
  }
  return *session_;
}

void Connection::Update() {
  uint32_t events = EPOLLIN;
  if (session_ != nullptr && !closed_) {
    Write();
    events = (session_->wants_input() && !input_ended_ ? uint32_t{EPOLLIN} : 0) |
             (session_->output().empty() ? 0 : uint32_t{EPOLLOUT});
  }
  if ((input_ended_ && socket_.sending_ended()) ||
      (std::exchange(events_, events) != events &&
       !context_->loop->Watch(socket_.descriptor(), key_, events))) {
    Close();
  }
}

void Connection::Write() {
  for (int i = 0; i < kCallsPerTurn && !session_->output().empty(); ++i) {
    const ssize_t count = socket_.Send(session_->output());
    if (count < 0) {
      if (!MustWait()) {
        Close();
      }
      return;
    }
    unread_ = stalled_ = {};
    session_->Sent(static_cast<size_t>(count));
  }
  if (session_->finished() && session_->output().empty() && !socket_.sending_ended()) {
    socket_.EndSending();
  }
}

void Connection::Tick() {
  const auto count = [](Duration* time, bool lasts) {
    *time = lasts ? *time + kTickInterval : Duration::zero();
  };
  Update();  // other connections may have made room
  count(&silent_, true);
  // Only a node that requires TLS can require authentication.
  count(&unauthenticated_, session_ != nullptr ? !session_->authenticated()
                                               : ModeOf(context_->tls) == TlsMode::kRequire);
  if (unauthenticated_ > context_->client_timeout) {
    Stop();
  }
  if (session_ == nullptr || closed_) {
    return;
  }
  count(&unread_, !session_->output().empty());
  count(&stalled_, !session_->wants_input() && !session_->in_flight());
  const Port& port = *context_->port;
  const bool is_in_the_way = port.IsOutputHalfFull() || (session_->closing() && port.IsInputFull());
  if (socket_.sending_ended()) {
    Linger();
  } else if (unread_ > kStallMax && is_in_the_way && !session_->in_flight()) {
    port.metrics().dropped.Add();
    Close();
    session_ = nullptr;  // at once, since that may spare the next connection
  } else if (stalled_ > kStallMax) {
    port.metrics().dropped.Add();
    session_->Abort(
        "OOM the node's buffers for commands are full, so this one and all later ones were not "
        "done: send less at once, and read the replies");
    Update();
  } else if (session_->closing() && unread_ > context_->client_timeout) {
    Close();
  }
}

void Connection::Linger() {
  lingered_ += kTickInterval;
  int unacknowledged = 0;
  ioctl(socket_.descriptor(), SIOCOUTQ, &unacknowledged);
  if (unacknowledged == 0 ? silent_ > kTickInterval || lingered_ > kLingerMax
                          : lingered_ > context_->client_timeout) {
    Close();
  }
}

void Connection::Stop() {
  session_ == nullptr ? Close() : session_->Stop();
  Update();
}

void Connection::Close() {
  if (!std::exchange(closed_, true)) {
    context_->closed(key_);
  }
}

}  // namespace quorate::resp
