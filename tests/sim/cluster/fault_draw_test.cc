#include "tests/sim/cluster/fault_draw.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>

namespace quorate::sim {
namespace {

using std::chrono::seconds;

std::vector<Fault> Drawn(uint64_t seed, FaultMixOptions options = {}) {
  return *DrawFaults(options, SeededRandom(seed));
}

TEST(FaultDrawTest, AllIsHealedInTheEnd) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    const auto faults = Drawn(seed, {.moves = seed % 2 == 0});
    ASSERT_FALSE(faults.empty());
    EXPECT_EQ(faults.back().kind, FaultKind::kHeal);
    Duration last{};
    for (const Fault& fault : faults) {
      EXPECT_GE(fault.at, last);
      EXPECT_LE(fault.at, seconds(60));
      last = fault.at;
    }
  }
}

TEST(FaultDrawTest, EachNameAloneGivesFaults) {
  for (const std::string_view name : FaultKindNames()) {
    size_t harm = 0;
    for (uint64_t seed = 1; seed <= 5; ++seed) {
      harm += Drawn(seed, {.nodes = 5, .moves = true, .kinds = {std::string(name)}}).size();
    }
    EXPECT_GT(harm, 5 * 6u) << name << ": more than what heals all";
  }
  EXPECT_FALSE(DrawFaults({.kinds = {"flood"}}, SeededRandom(1)).ok());
}

TEST(FaultDrawTest, NoRunGoesWithoutFaults) {
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    const auto faults = Drawn(seed, {.buffered = seed % 2 == 0});
    const auto harms = std::count_if(faults.begin(), faults.end(), [](const Fault& fault) {
      return fault.kind != FaultKind::kRestart && fault.kind != FaultKind::kHeal &&
             fault.kind != FaultKind::kUncut && fault.kind != FaultKind::kResume &&
             (fault.kind != FaultKind::kSlowSync || fault.delay_ms > 0);
    });
    EXPECT_GE(harms, 10) << seed;
  }
}

TEST(FaultDrawTest, EveryKindComesUp) {
  std::set<FaultKind> seen;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    for (const Fault& fault : Drawn(seed, {.nodes = 5, .partitions = 8, .moves = true})) {
      seen.insert(fault.kind);
    }
  }
  for (int kind = 0; kind <= static_cast<int>(FaultKind::kLieSync); ++kind) {
    EXPECT_TRUE(seen.contains(static_cast<FaultKind>(kind)))
        << NameOf(static_cast<FaultKind>(kind));
  }
}

// Else a lease read could be wrong by rights.
TEST(FaultDrawTest, BootClocksStayWithinTheBoundWhereLeasesHold) {
  double widest = 0;
  for (const bool lease : {true, false}) {
    for (uint64_t seed = 1; seed <= 50; ++seed) {
      for (const Fault& fault : Drawn(seed, {.lease = lease, .kinds = {"clock"}})) {
        if (fault.kind != FaultKind::kRate) {
          continue;
        }
        if (lease) {
          EXPECT_NEAR(fault.number, 1.0, 0.005);
        }
        widest = std::max(widest, std::abs(fault.number - 1.0));
      }
    }
  }
  EXPECT_GT(widest, 0.3);
}

TEST(FaultDrawTest, ClocksFreezeOnlyWhereNothingTrustsThem) {
  const auto freezes = [](bool lease, bool judges_time) {
    return std::ranges::contains(
        Drawn(1, {.lease = lease, .judges_time = judges_time, .kinds = {"freeze"}}),
        FaultKind::kFreeze, &Fault::kind);
  };
  EXPECT_TRUE(freezes(false, false));
  EXPECT_FALSE(freezes(true, false) || freezes(false, true));
}

TEST(FaultDrawTest, BufferedKeyspacesLosePowerAfterACleanStopOnly) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    for (const Fault& fault : Drawn(seed, {.moves = true, .buffered = true})) {
      if (fault.kind == FaultKind::kCrash) {
        EXPECT_EQ(fault.crash, CrashKind::kProcess);
      }
      EXPECT_NE(fault.kind, FaultKind::kCrashAtDisk);
      EXPECT_NE(fault.kind, FaultKind::kFailSync);
    }
  }
}

}  // namespace
}  // namespace quorate::sim
