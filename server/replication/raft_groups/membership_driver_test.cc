#include "server/replication/raft_groups/membership_driver.h"

#include "server/replication/raft_groups/test_parts.h"

namespace quorate {
namespace {

class MembershipDriverTest : public GroupPartTest {
 protected:
  // The third leaves.
  MembershipDriverTest() {
    spec_.moving = true;
    spec_.target_voters = {ReplicaId(1), ReplicaId(2)};
    spec_.placement_epoch = 4;
  }

  bool Drive(uint64_t replica = 1, uint64_t log_bytes = 0) {
    const bool told = driver_.Drive(spec_, log_bytes, &raft_.node(replica), raft_.now());
    raft_.Pump(replica);
    return told;
  }

  MembershipDriver driver_;
};

TEST_F(MembershipDriverTest, TellsOfTheNewVotersOnceTheyAreCommitted) {
  EXPECT_FALSE(Drive());
  while (raft_.node(1).Status().configuration.voters != spec_.target_voters ||
         !raft_.node(1).Status().configuration.outgoing.empty()) {
    raft_.DeliverAt(0);
  }
  EXPECT_FALSE(Drive()) << "nobody else has it yet";
  raft_.DeliverAll();
  EXPECT_TRUE(Drive());
  EXPECT_FALSE(Drive()) << "just told";
  raft_.Advance(std::chrono::seconds(1));
  EXPECT_TRUE(Drive()) << "the news may have been lost";
  driver_.OnNewSpec();
  EXPECT_TRUE(Drive());
}

TEST_F(MembershipDriverTest, AddsNoLearnerThatWouldBeSentALargeLog) {
  spec_.target_voters.emplace_back(4);
  Drive(1, /*log_bytes=*/2 << 20);
  EXPECT_TRUE(raft_.node(1).configuration().learners.empty());
  Drive(1, /*log_bytes=*/1 << 20);
  EXPECT_FALSE(raft_.node(1).configuration().learners.empty());
}

TEST_F(MembershipDriverTest, OnlyTheLeaderTells) {
  EXPECT_FALSE(Drive());
  raft_.DeliverAll();
  EXPECT_FALSE(Drive(2));
  EXPECT_TRUE(Drive());
}

}  // namespace
}  // namespace quorate
