#include "raft/chunk_pace.h"

#include "gtest/gtest.h"

namespace quorate::raft {
namespace {

TEST(ChunkPaceTest, TheWindowFollowsTheShortestTimeOfAChunk) {
  ChunkPace pace;
  for (uint64_t index = 1; index <= 200; ++index) {
    pace.Add(LogIndex(index));
  }
  MonotonicTime now;
  EXPECT_EQ(pace.Advance(LogIndex(0), now), LogIndex(3));
  for (const uint64_t done : {2U, 6U, 14U, 30U}) {
    now += 100 * ChunkPace::kTimePerChunk;
    EXPECT_EQ(pace.Advance(LogIndex(done), now), LogIndex((2 * done) + 3));
  }
  now += 100 * ChunkPace::kTimePerChunk;
  EXPECT_EQ(pace.Advance(LogIndex(62), now), LogIndex(63 + ChunkPace::kWindowMax));
  now += 5 * ChunkPace::kTimePerChunk;
  EXPECT_EQ(pace.Advance(LogIndex(63), now), LogIndex(95)) << "none is taken back";
  EXPECT_EQ(pace.Advance(LogIndex(94), now), LogIndex(100));
  pace.SlowBy(10);
  EXPECT_EQ(pace.Advance(LogIndex(99), now + (5 * ChunkPace::kTimePerChunk)), LogIndex(101));
}

}  // namespace
}  // namespace quorate::raft
