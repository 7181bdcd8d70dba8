#include "tools/kvctl/demo/peer_links.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

// A connection is not read while this much waits in one direction.
constexpr size_t kRelayedBytesMax = size_t{4} << 20;
constexpr size_t kRelayReadBytes = size_t{64} << 10;
constexpr int kRelayWaitMsMax = 50;

}  // namespace

PeerLinks::PeerLinks(bool has_regions) : has_regions_(has_regions) {
  for (size_t i = 0; i < kDemoNodesMax * kDemoNodesMax; ++i) {
    listeners_.push_back({BindLoopback(), i / kDemoNodesMax, i % kDemoNodesMax});
    if (listeners_.back().socket.port == 0 || listen(listeners_.back().socket.fd, SOMAXCONN) != 0) {
      return;
    }
  }
  thread_ = std::thread([this] { Run(); });
}

PeerLinks::~PeerLinks() {
  stopping_ = true;
  if (thread_.joinable()) {
    thread_.join();
  }
  for (const Connection& connection : connections_) {
    close(connection.ends[0].fd);
    close(connection.ends[1].fd);
  }
  for (const Listener& listener : listeners_) {
    close(listener.socket.fd);
  }
}

std::string PeerLinks::AddressOf(size_t from, size_t to) const {
  return fmt::format("127.0.0.1:{}", listeners_.at((from * kDemoNodesMax) + to).socket.port);
}

void PeerLinks::Accept(const Listener& listener) {
  const int caller = accept4(listener.socket.fd, nullptr, nullptr, SOCK_CLOEXEC);
  const int callee = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(node(listener.to).peer_port);
  if (caller < 0 || !accounts_.ok() || !(*accounts_)->Admits(caller) ||
      connect(callee, reinterpret_cast<sockaddr*>(&address), sizeof(address)) != 0) {
    close(caller);
    close(callee);
    return;
  }
  for (const int fd : {caller, callee}) {
    const int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  }
  connections_.push_back({.link = &listener, .ends = {{{.fd = caller}, {.fd = callee}}}});
}

std::chrono::milliseconds PeerLinks::DelayOf(const Listener& link) const {
  const size_t from = link.from % kRegions.size();
  const size_t to = link.to % kRegions.size();
  const std::chrono::milliseconds round_trip = !has_regions_ || from == to
                                                   ? std::chrono::milliseconds(0)
                                               : std::max(from, to) == 1 ? kNearRoundTrip
                                                                         : kFarRoundTrip;
  return (round_trip / 2) + (nodes_.at(link.from).slow || nodes_.at(link.to).slow
                                 ? kSlowDelay
                                 : std::chrono::milliseconds(0));
}

bool PeerLinks::Relay(Connection* connection, size_t side, bool readable) {
  const Node& from = node(connection->link->from);
  const Node& to = node(connection->link->to);
  const bool is_cut = from.cut_off != to.cut_off;
  const Time now = std::chrono::steady_clock::now();
  End& target = connection->ends.at(1 - side);
  if (readable) {
    std::array<char, kRelayReadBytes> buffer;
    const ssize_t got =
        recv(connection->ends.at(side).fd, buffer.data(), buffer.size(), MSG_DONTWAIT);
    if (got <= 0) {
      return got < 0 && errno == EAGAIN;
    }
    target.queue.emplace_back(now + DelayOf(*connection->link),
                              std::string(buffer.data(), static_cast<size_t>(got)));
    target.bytes += static_cast<size_t>(got);
  }
  // A cut is silent, as in a real network. A stream with a gap must end once the cut is healed.
  if (is_cut || connection->lost_bytes) {
    connection->lost_bytes = connection->lost_bytes || !target.queue.empty();
    target.queue.clear();
    target.bytes = 0;
    return is_cut;
  }
  while (!target.queue.empty() && target.queue.front().first <= now) {
    std::string& bytes = target.queue.front().second;
    const ssize_t sent = send(target.fd, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent < 0) {
      return errno == EAGAIN;
    }
    target.bytes -= static_cast<size_t>(sent);
    if (bytes.erase(0, static_cast<size_t>(sent)).empty()) {
      target.queue.pop_front();
    }
  }
  return true;
}

void PeerLinks::Run() {
  std::vector<pollfd> polled;
  while (!stopping_) {
    polled.clear();
    bool has_queued = false;
    for (const Connection& connection : connections_) {
      for (size_t side = 0; side < 2; ++side) {
        const size_t queued = connection.ends.at(1 - side).bytes;
        polled.push_back({queued < kRelayedBytesMax ? connection.ends.at(side).fd : -1, POLLIN, 0});
        has_queued = has_queued || queued > 0;
      }
    }
    for (const Listener& listener : listeners_) {
      polled.push_back({listener.socket.fd, POLLIN, 0});
    }
    poll(polled.data(), polled.size(), has_queued ? 2 : kRelayWaitMsMax);
    auto event = polled.begin();
    for (auto each = connections_.begin(); each != connections_.end(); event += 2) {
      if (Relay(&*each, 0, event[0].revents != 0) && Relay(&*each, 1, event[1].revents != 0)) {
        ++each;
        continue;
      }
      close(each->ends[0].fd);
      close(each->ends[1].fd);
      each = connections_.erase(each);
    }
    for (const Listener& listener : listeners_) {
      if ((event++)->revents != 0) {
        Accept(listener);
      }
    }
  }
}

}  // namespace quorate::kvctl
