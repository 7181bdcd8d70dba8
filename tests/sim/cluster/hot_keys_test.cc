// Many clients run transactions on the same few keys.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster/transacting_nodes.h"

namespace quorate::sim {
namespace {

// Each client keeps one call under way for five seconds.
class HotKeysTest : public TransactingNodes {
 protected:
  // Returns how many calls of the least successful of the clients from `counted_from` succeeded.
  int LeastOf(int clients, int counted_from,
              const std::function<void(int, client::Handler<client::Result>)>& call) {
    const MonotonicTime end = scheduler_.Now() + 5 * kSecond;
    std::vector<int> done(static_cast<size_t>(clients));
    int running = clients;
    const std::function<void(int)> next = [&](int number) {
      call(number, [&, number](const client::Result& result) {
        const bool goes_on = scheduler_.Now() < end;
        done[static_cast<size_t>(number)] += result.ok() && goes_on ? 1 : 0;
        goes_on ? next(number) : void(--running);
      });
    };
    for (int number = 0; number < clients; ++number) {
      next(number);
    }
    Until([&] { return running == 0; });
    return *std::min_element(done.begin() + counted_from, done.end());
  }
};

TEST_F(HotKeysTest, SixtyFourClientsOnTenAccountsAllMakeProgress) {
  Create("bank", {.replicas = 3, .partitions = 8});
  SeededRandom random(49);
  const int least = LeastOf(64, 0, [&](int /*number*/, auto done) {
    const auto from = static_cast<int>(UniformBelow(random, 10));
    const int to = (from + 1 + static_cast<int>(UniformBelow(random, 9))) % 10;
    client_.core().Transact({Add("bank", KeyOf(from), -1), Add("bank", KeyOf(to))}, {},
                            std::move(done));
  });
  EXPECT_GE(least, 30);
  EXPECT_LT(cluster_.Sum("quorate_transaction_conflicts_total"),
            4 * cluster_.Sum("quorate_transactions_total"))
      << "they take turns";
  int64_t total = 0;
  for (int account = 0; account < 10; ++account) {
    total += std::stoll(Read("bank", KeyOf(account)).value);
  }
  EXPECT_EQ(total, 0);
}

TEST_F(HotKeysTest, OverlappingReadersDoNotStarveAWriter) {
  const int least = LeastOf(17, 16, [&](int number, auto done) {
    if (number == 16) {
      client_.core().Put("b", "k", "v", {}, std::move(done));
    } else {
      client_.core().Transact({Get(number % 2 == 0 ? "a" : "three"), Get("b")}, {},
                              std::move(done));
    }
  });
  EXPECT_GE(least, 200);
}

}  // namespace
}  // namespace quorate::sim
