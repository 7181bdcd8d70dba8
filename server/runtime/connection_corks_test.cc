// Method: connections on loopback. Oracle: what the kernel says of the server's socket.
#include "server/runtime/connection_corks.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/burst.h"

namespace quorate {
namespace {

class CorkedConnection {
 public:
  explicit CorkedConnection(ConnectionCorks* corks) : corks_(corks) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    socklen_t size = sizeof(address);
    const int listener = socket(AF_INET, SOCK_STREAM, 0);
    EXPECT_TRUE(bind(listener, generic, size) == 0 && listen(listener, 1) == 0 &&
                getsockname(listener, generic, &size) == 0 && connect(client_, generic, size) == 0);
    server_ = accept(listener, generic, &size);
    close(listener);
    const int on = 1;  // as the acceptor has it
    EXPECT_EQ(setsockopt(server_, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on)), 0);
    address_ = fmt::format("ipv4:127.0.0.1:{}", ntohs(address.sin_port));
    corks->Add(server_);
  }
  ~CorkedConnection() {
    close(client_);
    close(server_);
  }

  void Answer() const { corks_->BeforeAnswer(address_); }
  // Returns how many bytes wait then.
  [[nodiscard]] size_t SendByte() const {
    int unsent = 0;
    EXPECT_TRUE(write(server_, "a", 1) == 1 && ioctl(server_, SIOCOUTQNSD, &unsent) == 0);
    return static_cast<size_t>(unsent);
  }
  [[nodiscard]] bool IsCorked() const {
    int corked = 0;
    socklen_t size = sizeof(corked);
    EXPECT_EQ(getsockopt(server_, IPPROTO_TCP, TCP_CORK, &corked, &size), 0);
    return corked != 0;
  }

 private:
  ConnectionCorks* const corks_;
  const int client_ = socket(AF_INET, SOCK_STREAM, 0);
  int server_ = -1;
  std::string address_;
};

TEST(ConnectionCorksTest, HoldsFromTheSecondAnswerUntilTheBurstEnds) {
  ConnectionCorks corks;
  const CorkedConnection busy(&corks);
  const CorkedConnection lone(&corks);
  for (const size_t answers : {size_t{2}, ConnectionCorks::kCorkedAnswersMax + 2, size_t{40}}) {
    {
      const Burst burst;
      lone.Answer();
      for (size_t i = 0; i < answers; ++i) {
        busy.Answer();
        EXPECT_EQ(busy.IsCorked(), i > 0);
        EXPECT_LE(busy.SendByte(), ConnectionCorks::kCorkedAnswersMax);
      }
      EXPECT_FALSE(lone.IsCorked());
    }
    EXPECT_FALSE(busy.IsCorked());
  }
}

TEST(ConnectionCorksTest, HoldsNothingOutsideABurstOrForUnknownClients) {
  ConnectionCorks corks;
  const CorkedConnection connection(&corks);
  connection.Answer();
  connection.Answer();
  EXPECT_FALSE(connection.IsCorked());
  const Burst burst;
  for (const char* address : {"", ":", "unknown", "ipv4:127.0.0.1:1", "ipv4:127.0.0.1:1"}) {
    corks.BeforeAnswer(address);
  }
  EXPECT_FALSE(connection.IsCorked());
}

}  // namespace
}  // namespace quorate
