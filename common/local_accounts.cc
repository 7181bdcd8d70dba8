#include "common/local_accounts.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <utility>

namespace quorate {
namespace {

// Linux gives the loopback device this index in every network namespace.
constexpr uint32_t kLoopbackDevice = 1;

struct SocketQuestion {
  nlmsghdr head{.nlmsg_len = sizeof(nlmsghdr) + sizeof(inet_diag_req_v2),
                .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                .nlmsg_flags = NLM_F_REQUEST,
                .nlmsg_seq = 0,
                .nlmsg_pid = 0};
  inet_diag_req_v2 body{};
};

struct SocketAnswer {
  nlmsghdr head;
  union {
    inet_diag_msg found;
    int error;  // of NLMSG_DONE and NLMSG_ERROR
  };
};

// The kernel answers before `send` returns, and drops what does not fit into the answer. Without an
// answer, the type is 0.
SocketAnswer AskAboutSockets(int kernel, SocketQuestion question) {
  question.body.sdiag_protocol = IPPROTO_TCP;
  SocketAnswer answer{};
  if (send(kernel, &question, sizeof(question), 0) < 0 ||
      recv(kernel, &answer, sizeof(answer), MSG_DONTWAIT) < 0) {
    return {};
  }
  return answer;
}

void CopySocketAddress(const sockaddr_storage& from, uint32_t* host, uint16_t* port) {
  if (from.ss_family == AF_INET6) {
    const auto* const address = reinterpret_cast<const sockaddr_in6*>(&from);
    std::memcpy(host, &address->sin6_addr, sizeof(address->sin6_addr));
    *port = address->sin6_port;
  } else {
    const auto* const address = reinterpret_cast<const sockaddr_in*>(&from);
    *host = address->sin_addr.s_addr;
    *port = address->sin_port;
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<LocalAccounts>> LocalAccounts::Open(std::vector<uid_t> others) {
  others.insert(others.end(), {0, geteuid()});
  std::unique_ptr<LocalAccounts> accounts(new LocalAccounts(std::move(others)));
  SocketQuestion none;  // lists the sockets that are in no state
  none.head.nlmsg_flags |= NLM_F_DUMP;
  none.body.sdiag_family = AF_INET;
  const SocketAnswer answer = AskAboutSockets(accounts->kernel_, none);
  if (answer.head.nlmsg_type != NLMSG_DONE || answer.error != 0) {
    return absl::UnavailableError(
        "the kernel does not tell which account a connection comes from: allow AF_NETLINK sockets "
        "and load the module tcp_diag, or serve every account with --insecure");
  }
  return accounts;
}

LocalAccounts::LocalAccounts(std::vector<uid_t> admitted)
    : admitted_(std::move(admitted)),
      kernel_(socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)) {}

LocalAccounts::~LocalAccounts() {
  if (kernel_ >= 0) {
    close(kernel_);
  }
}

bool LocalAccounts::Admits(int descriptor) const {
  const std::optional<uid_t> owner = OwnerOfOtherEnd(descriptor);
  return owner && std::ranges::contains(admitted_, *owner);
}

std::optional<uid_t> LocalAccounts::OwnerOfOtherEnd(int descriptor) const {
  sockaddr_storage own{};
  sockaddr_storage other{};
  socklen_t own_size = sizeof(own);
  socklen_t other_size = sizeof(other);
  if (getsockname(descriptor, reinterpret_cast<sockaddr*>(&own), &own_size) != 0 ||
      getpeername(descriptor, reinterpret_cast<sockaddr*>(&other), &other_size) != 0) {
    return std::nullopt;
  }
  SocketQuestion question;
  question.body.sdiag_family = static_cast<uint8_t>(other.ss_family);
  inet_diag_sockid& id = question.body.id;
  CopySocketAddress(other, id.idiag_src, &id.idiag_sport);
  CopySocketAddress(own, id.idiag_dst, &id.idiag_dport);
  id.idiag_if = kLoopbackDevice;
  std::ranges::fill(id.idiag_cookie, INET_DIAG_NOCOOKIE);
  const MutexLock lock(&mutex_);
  const SocketAnswer answer = AskAboutSockets(kernel_, question);
  // A closed socket has no inode, and is reported as root's. If the socket is gone, the kernel
  // describes a listener on its port instead, which has no destination.
  if (answer.head.nlmsg_type != SOCK_DIAG_BY_FAMILY || answer.found.idiag_inode == 0 ||
      answer.found.id.idiag_sport != id.idiag_sport ||
      answer.found.id.idiag_dport != id.idiag_dport) {
    return std::nullopt;
  }
  return answer.found.idiag_uid;
}

}  // namespace quorate
