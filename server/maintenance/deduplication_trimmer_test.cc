#include "server/maintenance/deduplication_trimmer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <tuple>
#include <vector>

namespace quorate {
namespace {

using std::chrono::seconds;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Trim = std::tuple<uint64_t /*leader*/, uint64_t /*group*/, uint64_t /*before, in seconds*/>;

// Its times are seconds of group time, which began at the local time `zero`.
struct Table {
  uint64_t bytes = 0;
  uint64_t oldest = 0;
  uint64_t newest = 0;
  uint64_t leader = 1;
  int zero = 0;
};

// The groups are numbered from 1, and the local time is 1000 s.
std::vector<Trim> TrimsOf(const std::vector<Table>& tables, size_t bytes_max) {
  constexpr uint64_t kMicros = 1'000'000;
  std::vector<ReplicaStats> replicas;
  replicas.reserve(tables.size());
  for (const Table& table : tables) {
    replicas.push_back({.group = GroupId(replicas.size() + 1),
                        .leader_node = NodeId(table.leader),
                        .request_rows = table.bytes / 10,
                        .request_memory_bytes = table.bytes,
                        .oldest_request_us = table.oldest * kMicros,
                        .newest_request_us = table.newest * kMicros,
                        .time_zero = MonotonicTime(seconds(table.zero))});
  }
  std::vector<Trim> trims;
  for (const auto& [leader, request] :
       PlanTrims(replicas, bytes_max, MonotonicTime(seconds(1000)))) {
    for (const auto& group : request.groups()) {
      trims.emplace_back(leader.value(), group.group_id(), group.before_us() / kMicros);
    }
  }
  return trims;
}

TEST(PlanTrimsTest, TablesThatFitStay) {
  EXPECT_THAT(TrimsOf({}, 0), IsEmpty());
  EXPECT_THAT(TrimsOf({{700, 0, 100}, {100, 0, 100}}, 800), IsEmpty());
}

TEST(PlanTrimsTest, AnIdleTableGoesBeforeALargerBusyOne) {
  EXPECT_THAT(TrimsOf({{700, 900, 1000}, {400, 100, 200}, {}}, 800), ElementsAre(Trim(1, 2, 200)));
}

TEST(PlanTrimsTest, AllTablesKeepTheSameSeconds) {
  EXPECT_THAT(TrimsOf({{1000, 900, 1000}, {400, 0, 100, /*leader=*/2, /*zero=*/900}}, 800),
              ElementsAre(Trim(1, 1, 950), Trim(2, 2, 50)));
}

TEST(PlanTrimsTest, TheLastSecondsStayEvenIfTheyDoNotFit) {
  EXPECT_THAT(TrimsOf({{5000, 990, 1000}, {5000, 996, 1000}}, 800), ElementsAre(Trim(1, 1, 995)));
}

TEST(PlanTrimsTest, AReplicaAsksOnlyForIdsThatItHolds) {
  EXPECT_THAT(TrimsOf({{5000, 100, 200}, {5000, 996, 1000}}, 800), ElementsAre(Trim(1, 1, 200)));
}

TEST(PlanTrimsTest, ATableWithoutALeaderDoesNotEmptyTheOthers) {
  EXPECT_THAT(TrimsOf({{700, 900, 1000}, {400, 100, 200, /*leader=*/0}}, 800), IsEmpty());
}

}  // namespace
}  // namespace quorate
