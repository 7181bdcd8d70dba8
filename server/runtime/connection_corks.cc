#include "server/runtime/connection_corks.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <charconv>
#include <vector>

#include "common/burst.h"

namespace quorate {
namespace {

struct AnsweredConnection {
  int descriptor;
  size_t answers;
};

// The connections answered in this thread's burst. Those with more than one response are corked.
thread_local std::vector<AnsweredConnection> t_answered;

// Fails where the connection has been closed meanwhile, which does no harm.
void SetCork(int descriptor, bool corked) {
  const int value = corked ? 1 : 0;
  setsockopt(descriptor, IPPROTO_TCP, TCP_CORK, &value, sizeof(value));
}

void UncorkAll() {
  for (const AnsweredConnection& connection : t_answered) {
    if (connection.answers > 1) {
      SetCork(connection.descriptor, false);
    }
  }
  t_answered.clear();
}

void CountAnswer(int descriptor) {
  const auto known = std::ranges::find(t_answered, descriptor, &AnsweredConnection::descriptor);
  if (known == t_answered.end()) {
    t_answered.push_back({.descriptor = descriptor, .answers = 1});
    if (t_answered.size() == 1) {
      Burst::AtEnd(UncorkAll);
    }
    return;
  }
  const size_t held = known->answers++ - 1;
  if (held % ConnectionCorks::kCorkedAnswersMax != 0) {
    return;
  }
  if (held > 0) {
    SetCork(descriptor, false);
  }
  SetCork(descriptor, true);
}

}  // namespace

void ConnectionCorks::Add(int descriptor) {
  sockaddr_in6 client{};  // IPv4 has its port in the same place
  socklen_t size = sizeof(client);
  if (getpeername(descriptor, reinterpret_cast<sockaddr*>(&client), &size) == 0) {
    const MutexLock lock(&mutex_);
    descriptors_[ntohs(client.sin6_port)] = descriptor;
  }
}

void ConnectionCorks::BeforeAnswer(std::string_view address) {
  uint16_t port = 0;
  std::from_chars(address.data() + (address.rfind(':') + 1), address.data() + address.size(), port);
  int descriptor = -1;
  {
    const MutexLock lock(&mutex_);
    const auto found = descriptors_.find(port);
    if (found == descriptors_.end()) {
      return;
    }
    descriptor = found->second;
  }
  CountAnswer(descriptor);
}

}  // namespace quorate
