#include "server/runtime/silent_connections.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>

namespace quorate {
namespace {

class SilentConnectionsTest : public testing::Test {
 protected:
  static constexpr Duration kPatience = std::chrono::seconds(10);

  ~SilentConnectionsTest() override {
    for (const int client : clients_) {
      close(client);
    }
  }
  // Returns the server's end.
  int Connect(MonotonicTime now) {
    int ends[2] = {};
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    silent_.Add({.descriptor = ends[0]}, now);
    clients_.push_back(ends[1]);
    return ends[0];
  }
  [[nodiscard]] bool IsClosed(size_t client) const {
    char byte = 0;
    return recv(clients_[client], &byte, 1, 0) == 0;
  }

  const MonotonicTime start_ = MonotonicTime() + std::chrono::hours(1);
  SilentConnections silent_{kPatience};
  std::vector<int> clients_;
};

TEST_F(SilentConnectionsTest, HandsOutWhoHasSpokenOnceAndLeavesItOpen) {
  Connect(start_);
  const int second = Connect(start_);
  EXPECT_TRUE(silent_.TakeReadable(8).empty());
  ASSERT_EQ(write(clients_[1], "x", 1), 1);
  const auto heard = silent_.TakeReadable(8);
  ASSERT_EQ(heard.size(), 1U);
  EXPECT_EQ(heard[0].descriptor, second);
  EXPECT_TRUE(silent_.TakeReadable(8).empty());
  EXPECT_FALSE(silent_.CloseOverdue(MonotonicTime::max()));
  EXPECT_TRUE(IsClosed(0));
  EXPECT_FALSE(IsClosed(1));
  close(second);
}

TEST_F(SilentConnectionsTest, HandsOutTheNewestFirstAndNobodyWhoHasHungUp) {
  std::vector<int> ends;
  for (size_t i = 0; i < 4; ++i) {
    ends.push_back(Connect(start_));
    ASSERT_EQ(write(clients_[i], "x", 1), 1);
  }
  shutdown(clients_[3], SHUT_WR);
  const auto take = [this](size_t most) {
    std::vector<int> taken;
    for (const AcceptedConnection& each : silent_.TakeReadable(most)) {
      taken.push_back(each.descriptor);
      close(each.descriptor);
    }
    return taken;
  };
  EXPECT_EQ(take(0), std::vector<int>());
  EXPECT_EQ(take(2), (std::vector<int>{ends[2], ends[1]}));
  EXPECT_EQ(take(8), std::vector<int>{ends[0]});
  EXPECT_FALSE(silent_.CloseOldest());
}

TEST_F(SilentConnectionsTest, ClosesEachWhenItsTimeIsOver) {
  Connect(start_);
  Connect(start_ + std::chrono::seconds(1));
  EXPECT_EQ(silent_.CloseOverdue(start_ + kPatience - Duration(1)), start_ + kPatience);
  EXPECT_FALSE(IsClosed(0));
  EXPECT_EQ(silent_.CloseOverdue(start_ + kPatience), start_ + kPatience + std::chrono::seconds(1));
  EXPECT_TRUE(IsClosed(0));
  EXPECT_FALSE(IsClosed(1));
}

TEST_F(SilentConnectionsTest, TheOldestGivesWay) {
  EXPECT_FALSE(silent_.CloseOldest());
  const int first = Connect(start_);
  Connect(start_);
  EXPECT_EQ(silent_.CloseOldest(), first);
  EXPECT_TRUE(IsClosed(0));
  EXPECT_FALSE(IsClosed(1));
}

}  // namespace
}  // namespace quorate
