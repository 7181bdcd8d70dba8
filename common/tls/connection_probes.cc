#include "common/tls/connection_probes.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <future>
#include <optional>
#include <thread>
#include <utility>

#include "common/address.h"
#include "common/event_loop.h"
#include "common/tls/tls_socket.h"

namespace quorate {
namespace {

constexpr Duration kProbePause = std::chrono::seconds(1);
// A finding older than this belongs to an earlier failure.
constexpr Duration kFindingAgeMax = std::chrono::seconds(10);
constexpr Duration kAttemptTime = std::chrono::seconds(1);
// How often a waiting probe checks whether it must stop.
constexpr std::chrono::milliseconds kStopPollInterval(20);

// The preface of HTTP/2 and empty settings (RFC 9113, section 3.4). A server begins with its own.
constexpr std::string_view kGreeting("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0", 33);
constexpr ssize_t kFrameHeadBytes = 9;

using Addresses = std::shared_ptr<addrinfo>;

Addresses LookUp(const HostAndPort& where, int flags) {
  addrinfo hints{};
  hints.ai_flags = flags;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  return getaddrinfo(where.host.c_str(), where.port.c_str(), &hints, &found) == 0
             ? Addresses(found, freeaddrinfo)
             : nullptr;
}

// A lookup cannot be cancelled, so it runs on a thread that can be abandoned.
Addresses Resolve(const std::string& address, const std::atomic<bool>& stopping) {
  const HostAndPort where = HostAndPortOf(address);
  if (Addresses numeric = LookUp(where, AI_NUMERICHOST)) {
    return numeric;
  }
  std::packaged_task<Addresses()> task([where] { return LookUp(where, 0); });
  std::future<Addresses> answer = task.get_future();
  std::thread(std::move(task)).detach();
  while (!stopping) {
    if (answer.wait_for(kStopPollInterval) == std::future_status::ready) {
      return answer.get();
    }
  }
  return nullptr;
}

// One connection of a probe.
class ProbeAttempt {
 public:
  ProbeAttempt(const addrinfo& to, const Clock* clock, const std::atomic<bool>* stopping)
      : clock_(clock),
        stopping_(stopping),
        until_(clock->Now() + kAttemptTime),
        descriptor_(socket(to.ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)) {
    int error = 0;
    socklen_t size = sizeof(error);
    connected_ = (connect(descriptor_, to.ai_addr, to.ai_addrlen) == 0 || errno == EINPROGRESS) &&
                 Await(POLLOUT) &&
                 getsockopt(descriptor_, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0;
  }
  ~ProbeAttempt() {
    tls_.reset();
    if (descriptor_ >= 0) {
      close(descriptor_);
    }
  }
  ProbeAttempt(const ProbeAttempt&) = delete;
  ProbeAttempt& operator=(const ProbeAttempt&) = delete;

  [[nodiscard]] bool connected() const { return connected_; }

  // Whether a server of gRPC answers.
  bool GreetInPlaintext() {
    std::array<char, kFrameHeadBytes> head{};
    return connected_ && send(descriptor_, kGreeting.data(), kGreeting.size(), MSG_NOSIGNAL) > 0 &&
           Await(POLLIN) && recv(descriptor_, head.data(), head.size(), 0) == kFrameHeadBytes &&
           head[3] == kGreeting[27];
  }

  // Whether a server of HTTP/1 answers.
  bool AskForPage() {
    constexpr std::string_view kHttpRequest = "GET / HTTP/1.0\r\n\r\n";
    std::string head(kFrameHeadBytes, '\0');
    return connected_ &&
           send(descriptor_, kHttpRequest.data(), kHttpRequest.size(), MSG_NOSIGNAL) > 0 &&
           Await(POLLIN) && recv(descriptor_, head.data(), head.size(), 0) > 0 &&
           head.starts_with("HTTP/1.");
  }

  // Runs until the server sends its first bytes or refuses.
  const TlsSocket& ShakeHands(const TlsContext& context) {
    TlsSocket& tls = tls_.emplace(context, descriptor_);
    std::string bytes(TlsSocket::kRecordBytesMax, '\0');
    while (connected_ && tls.Receive(bytes.data(), bytes.size()) < 0 && errno == EAGAIN &&
           Await(POLLIN)) {
    }
    return tls;
  }

 private:
  [[nodiscard]] bool Await(int16_t events) const {
    pollfd wait{.fd = descriptor_, .events = events, .revents = 0};
    while (!*stopping_ && clock_->Now() < until_) {
      if (poll(&wait, 1, static_cast<int>(kStopPollInterval.count())) > 0) {
        return true;
      }
    }
    return false;
  }

  const Clock* const clock_;
  const std::atomic<bool>* const stopping_;
  const MonotonicTime until_;
  const int descriptor_;
  bool connected_ = false;
  std::optional<TlsSocket> tls_;
};

std::string CauseInHandshake(const TlsSocket& tls, const TlsMaterial& own, WallSeconds now) {
  const Certificates chain = tls.ServerChain();
  absl::Status status = CheckNamedNode(chain.front());
  status.Update(VerifyChain(chain, own.authorities, TlsSide::kServer, now).status());
  if (!status.ok()) {
    return "its " + std::string(status.message());
  }
  if (own.chain.empty()) {
    return "";
  }
  const std::vector<std::string> trusted = tls.ServerAuthorities();
  const auto leads_there = [&](const Certificate& link) {
    return std::ranges::contains(trusted, link.issuer());
  };
  status = own.chain.front().CheckTime(now);
  if (!trusted.empty() && std::none_of(own.chain.begin(), own.chain.end(), leads_there)) {
    status.Update(UntrustedChainError(own.chain, trusted));
  }
  // Verifying the chain against its own end finds faults that any server would, such as key usage.
  status.Update(VerifyChain(own.chain, {own.chain.back()}, TlsSide::kClient, now).status());
  return status.ok() ? "" : "it rejects our certificate: " + std::string(status.message());
}

// Reports only what it observes: a node that closes connections may just have too many. `own` has
// no CAs if connections are plaintext. Returns nullopt if nothing listens at `to`.
std::optional<std::string> ProbeOne(const addrinfo& to, const TlsMaterial& own, const Clock* clock,
                                    const std::atomic<bool>* stopping) {
  ProbeAttempt first(to, clock, stopping);
  if (!first.connected()) {
    return std::nullopt;
  }
  const auto context = ProbingContext();
  if (!context.ok()) {
    return std::string(context.status().message());
  }
  if (own.authorities.empty()) {
    if (first.GreetInPlaintext()) {
      return "";
    }
    if (!ProbeAttempt(to, clock, stopping).ShakeHands(*context).ServerChain().empty()) {
      return "it takes TLS only, and was dialled in plaintext";
    }
    return ProbeAttempt(to, clock, stopping).AskForPage()
               ? "it is a port for plain HTTP, such as kvd's --http; clients use the address of "
                 "--listen, other nodes that of --peer-listen"
               : "";
  }
  const TlsSocket& tls = first.ShakeHands(*context);
  if (!tls.ServerChain().empty()) {
    return CauseInHandshake(tls, own, WallSecondsOf(*clock));
  }
  return ProbeAttempt(to, clock, stopping).GreetInPlaintext()
             ? "it does not accept TLS, and was dialled with TLS"
             : "";
}

}  // namespace

ConnectionProbes::ConnectionProbes(const Clock* clock, Source source)
    : clock_(clock), source_(std::move(source)) {}

ConnectionProbes::~ConnectionProbes() { stopping_ = true; }

ConnectionProbes::Finding ConnectionProbes::Ask(const std::string& address) {
  const MonotonicTime now = clock_->Now();
  const auto is_stale = [now](const auto& entry) {
    return !entry.second.is_under_way && now - entry.second.probed > kFindingAgeMax;
  };
  MutexLock lock(&mutex_);
  if (const auto found = known_.find(address); found == known_.end() || is_stale(*found)) {
    std::erase_if(known_, is_stale);
  }
  const auto [entry, is_new] = known_.try_emplace(address);
  Known& known = entry->second;
  if (is_new || (!known.is_under_way && now - known.probed >= kProbePause)) {
    if (loop_ == nullptr) {
      loop_ = std::make_unique<EventLoop>("probes", clock_);
    }
    known.is_under_way = true;
    loop_->Post([this, address] { Run(address); });
  }
  return {.cause = known.cause, .is_pending = known.probed == MonotonicTime()};
}

void ConnectionProbes::Run(const std::string& address) {
  if (stopping_) {
    return;
  }
  const auto own = source_ ? source_() : TlsMaterial();
  std::optional<std::string> cause;
  if (!own.ok()) {
    cause = std::string(own.status().message());
  }
  const Addresses addresses = cause ? nullptr : Resolve(address, stopping_);
  for (const addrinfo* each = addresses.get(); each != nullptr && !cause; each = each->ai_next) {
    cause = ProbeOne(*each, *own, clock_, &stopping_);
  }
  MutexLock lock(&mutex_);
  Known& known = known_[address];
  known.cause = cause.value_or("");
  known.probed = clock_->Now();
  known.is_under_way = false;
}

}  // namespace quorate
