#include "common/tls/tls_socket.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <optional>

#include "common/tls/test_authority.h"

namespace quorate {
namespace {

// Both ends on one thread.
class TlsSocketTest : public testing::Test {
 protected:
  TlsSocketTest() {
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends_), 0);
    const auto node = ReadClientMaterial(authority_.Node("node"), WallSecondsOf(KernelClock()));
    server_.emplace(*ServingContext(*node), ends_[0]);
    client_.emplace(*ProbingContext(), ends_[1]);
  }
  ~TlsSocketTest() override {
    close(ends_[0]);
    close(ends_[1]);
  }
  ssize_t Take(TlsSocket& end) { return end.Receive(buffer_.data(), buffer_.size()); }
  void ShakeHands() {
    for (int round = 0; round < 20; ++round) {
      Take(*client_);
      Take(*server_);
    }
  }

  const TestAuthority authority_;
  int ends_[2] = {};
  std::optional<TlsSocket> server_;
  std::optional<TlsSocket> client_;
  std::string buffer_ = std::string(TlsSocket::kRecordBytesMax, '\0');
};

TEST_F(TlsSocketTest, TheFirstByteTellsTheKindAndStays) {
  EXPECT_EQ(OpeningOf(ends_[0]), Opening::kNothingYet);
  Take(*client_);
  EXPECT_EQ(OpeningOf(ends_[0]), Opening::kTls);
  EXPECT_EQ(OpeningOf(ends_[0]), Opening::kTls);
  ASSERT_EQ(write(ends_[0], "P", 1), 1);
  EXPECT_EQ(OpeningOf(ends_[1]), Opening::kPlaintext);
}

TEST_F(TlsSocketTest, CarriesMoreThanTheSocketHoldsAndTellsTheEnd) {
  ShakeHands();
  EXPECT_EQ(client_->ServerChain().at(0).name(), "node");
  EXPECT_THAT(client_->ServerAuthorities(), testing::ElementsAre(authority_.name()));
  std::string sent;
  for (int i = 0; i < 300'000; ++i) {
    sent += std::to_string(i);
  }
  std::string received;
  std::string_view left = sent;
  int waits = 0;
  for (int round = 0; round < 10'000 && received.size() < sent.size(); ++round) {
    const ssize_t count = left.empty() ? -1 : server_->Send(left);
    if (count > 0) {
      left.remove_prefix(static_cast<size_t>(count));
      continue;
    }
    waits += left.empty() ? 0 : 1;
    received.append(buffer_, 0, static_cast<size_t>(std::max<ssize_t>(Take(*client_), 0)));
  }
  EXPECT_GT(waits, 0);
  EXPECT_TRUE(received == sent);
  server_->SendCloseNotify();
  EXPECT_EQ(Take(*client_), 0);
}

TEST_F(TlsSocketTest, WritingToWhoHasGoneIsAnErrorAndNoSignal) {
  ShakeHands();
  shutdown(ends_[1], SHUT_RDWR);
  EXPECT_EQ(server_->Send("late"), -1);
  EXPECT_NE(errno, EAGAIN);
}

}  // namespace
}  // namespace quorate
