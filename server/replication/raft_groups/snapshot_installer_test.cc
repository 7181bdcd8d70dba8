#include "server/replication/raft_groups/snapshot_installer.h"

#include <utility>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "rocksdb/env.h"
#include "rocksdb/options.h"
#include "server/replication/host_context.h"
#include "server/replication/replica_transport.h"
#include "server/storage/staged_snapshot.h"

namespace quorate {
namespace {

// A seat at an exchange whose loop never runs; what it tells senders is kept.
class SnapshotSeatTest : public ::testing::Test, public ReplicaTransport {
 protected:
  SnapshotSeatTest() : env_(rocksdb::NewMemEnv(rocksdb::Env::Default())) {
    Runtime runtime;
    runtime.clock = &scheduler_;
    runtime.background = &loop_;
    ReplicaHost::Options options;
    options.held_at_start = false;  // there is no log
    ReplicaHost::Parts parts{};
    parts.transport = this;
    exchange_ = std::make_shared<SnapshotExchange>(
        std::make_shared<HostContext>(runtime, options, parts), SnapshotExchange::Sinks{});
    seat_ = std::make_unique<SnapshotInstaller>(exchange_.get());
  }
  ~SnapshotSeatTest() override { exchange_->Close(); }

  void SendBarrier(NodeId /*node_id*/, internal::v1::BarrierMessage /*message*/) override {}
  void SendRaft(NodeId, std::vector<internal::v1::RaftMessage>) override {}
  void SendSnapshot(NodeId, internal::v1::SnapshotMessage message) override {
    taken_.push_back(message.end().complete());
  }

  ArrivedSnapshot Arrive() {
    rocksdb::Options options;
    options.env = env_.get();
    return {.route = {},
            .staged = std::make_shared<StagedSnapshot>(options, "/staged", ReplicaId(1), nullptr)};
  }

  const std::unique_ptr<rocksdb::Env> env_;
  ManualScheduler scheduler_;
  ManualLoop loop_{&scheduler_};
  std::vector<bool> taken_;
  std::shared_ptr<SnapshotExchange> exchange_;
  std::unique_ptr<SnapshotInstaller> seat_;
};

TEST_F(SnapshotSeatTest, TheLogIsEmptiedOnlyWhenTheDataIsThere) {
  ArrivedSnapshot arrived = Arrive();
  const auto staged = arrived.staged;
  seat_->Settle(std::move(arrived), raft::SnapshotOutcome::kInstalls);
  EXPECT_FALSE(seat_->IsFree());
  TurnOutput log_part;
  log_part.appends.emplace_back().reset.emplace().index = raft::LogIndex(9);
  EXPECT_EQ(seat_->Install(std::move(log_part)), staged);
  EXPECT_FALSE(seat_->IsFree());
  TurnOutput out;
  seat_->Flush(&out);
  EXPECT_TRUE(out.appends.empty());
  seat_->OnInstalled();
  seat_->Flush(&out);
  ASSERT_EQ(out.appends.size(), 1U);
  EXPECT_EQ(out.appends[0].reset->index, raft::LogIndex(9));
  EXPECT_TRUE(seat_->IsFree());
}

TEST_F(SnapshotSeatTest, SenderHearsWhetherItWasOfUse) {
  seat_->Settle(Arrive(), raft::SnapshotOutcome::kIgnored);
  seat_->Settle(Arrive(), raft::SnapshotOutcome::kAlreadyInLog);
  EXPECT_TRUE(seat_->IsFree()) << "neither needs its data";
  EXPECT_EQ(taken_, (std::vector<bool>{false, true}));
}

}  // namespace
}  // namespace quorate
