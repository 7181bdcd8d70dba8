// Links so slow that one value takes longer than any node or leader may be silent.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "common/random.h"
#include "tests/sim/cluster/watching_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::seconds;

// The seed draws the rate of each link, the sizes of the values, and which nodes are asked.
class SlowLinkTest : public testing::TestWithParam<uint64_t>, protected WatchingNodes {
 protected:
  SlowLinkTest() : WatchingNodes(GetParam(), 4) {}

  uint32_t DrawMachine() { return 1 + static_cast<uint32_t>(UniformBelow(random_, 4)); }
  void DrawLinks() {
    for (const std::string& from : cluster_.Addresses()) {
      for (const std::string& to : cluster_.Addresses()) {
        network_.SetRule(from, to, {.bytes_per_second = 50'000 + UniformBelow(random_, 200'000)});
      }
    }
  }
  // The request is not routed and not retried, so the node forwards it unless it leads.
  void BeginPut(const std::string& key) {
    kv::v1::PutRequest request;
    request.mutable_header()->set_keyspace(kExpiring);
    request.mutable_header()->set_timeout_ms(200'000);
    request.set_key(key);
    request.set_value(std::string(300'000 + UniformBelow(random_, 600'000), '.'));
    cluster_.node(DrawMachine())
        ->key_value_service()
        ->Call({}, request, [done = done_](const absl::StatusOr<kv::v1::PutResponse>& answer) {
          EXPECT_TRUE(answer.ok()) << answer.status();
          ++*done;
        });
  }
  // Each election raises this sum.
  uint64_t Terms() {
    uint64_t sum = 0;
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      for (const client::ReplicaStatus& replica : ReplicasOn(machine, kExpiring)) {
        sum += replica.term;
      }
    }
    return sum;
  }

  SeededRandom random_ = scheduler_.RandomFor("slow links");
  const std::shared_ptr<uint64_t> done_ = std::make_shared<uint64_t>();
};

TEST_P(SlowLinkTest, LeadersStayAndForwardedWritesReachAWatch) {
  constexpr uint64_t kPuts = 4;
  Begin(kKept, /*partitions=*/2);
  const SimWatcher& watcher = ReadyAt(DrawMachine());
  const uint64_t terms = Terms();
  DrawLinks();
  for (uint64_t i = 0; i < kPuts; ++i) {
    BeginPut(std::to_string(i));
    scheduler_.RunFor(UniformDuration(random_, seconds(0), seconds(5)));
  }
  ASSERT_TRUE(Within(seconds(200), [&] { return *done_ == kPuts; }));
  EXPECT_TRUE(Told(watcher, Kind::kPut, kPuts, seconds(200))) << watcher.error();
  EXPECT_EQ(watcher.seen().Count(Kind::kReset), 0U);
  EXPECT_EQ(Terms(), terms);
}

INSTANTIATE_TEST_SUITE_P(Seeds, SlowLinkTest, testing::Range<uint64_t>(1, 13));

}  // namespace
}  // namespace quorate::sim
