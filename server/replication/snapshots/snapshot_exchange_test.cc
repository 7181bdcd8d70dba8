// Snapshot streams between nodes whose network the test holds in its hands: no group is behind
// them.
#include "server/replication/snapshots/snapshot_exchange.h"

#include <deque>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "rocksdb/env.h"
#include "server/storage/data_store.h"

namespace quorate {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr GroupId kGroup{3};
constexpr size_t kAtATime = 3;  // not the default
constexpr size_t kChunks = 9;   // of the data that Fill makes
constexpr uint64_t kNoRate = uint64_t{1} << 60;

// A node with a data store and an exchange.
class End final : public ReplicaTransport {
 public:
  using Network = std::deque<std::pair<NodeId /*to*/, internal::v1::SnapshotMessage>>;

  End(uint64_t id, ManualScheduler* scheduler, Network* network, uint64_t rate = kNoRate)
      : id(id),
        loop(scheduler),
        network_(network),
        env_(rocksdb::NewMemEnv(rocksdb::Env::Default())) {
    EXPECT_TRUE(env_->CreateDirIfMissing("/node").ok());
    StoreOptions store;
    store.path = "/node/data";
    store.env = env_.get();
    auto opened = DataStore::Open(store);
    EXPECT_TRUE(opened.ok()) << opened.status();
    data = *std::move(opened);
    Runtime runtime;
    runtime.clock = scheduler;
    runtime.background = &loop;
    runtime.seed = id * 1000;
    metrics = runtime.metrics;
    ReplicaHost::Options options;
    options.snapshot_bytes_per_second = rate;
    options.snapshots_max = kAtATime;
    options.held_at_start = false;  // there is no log
    context = std::make_shared<HostContext>(runtime, options,
                                            ReplicaHost::Parts{.data = data.get(),
                                                               .log = nullptr,
                                                               .writer = nullptr,
                                                               .transport = this,
                                                               .cluster = nullptr,
                                                               .round_trips = &round_trips});
    exchange = std::make_shared<SnapshotExchange>(
        context, SnapshotExchange::Sinks{
                     .ended =
                         [this](const SnapshotRoute& route, std::optional<raft::LogIndex> index,
                                std::shared_ptr<void> log_hold) {
                           ended.emplace_back(route, index);
                           log_holds.push_back(std::move(log_hold));
                         },
                     .arrived =
                         [this](ArrivedSnapshot snapshot) {
                           exchange->Answer(snapshot, true, "");
                           arrived.push_back(std::move(snapshot));
                         }});
  }
  ~End() override {
    exchange->Close();
    log_holds.clear();
    arrived.clear();
  }

  void SendBarrier(NodeId /*node_id*/, internal::v1::BarrierMessage /*message*/) override {}
  void SendRaft(NodeId /*to*/, std::vector<internal::v1::RaftMessage> /*messages*/) override {}
  void SendSnapshot(NodeId to, internal::v1::SnapshotMessage message) override {
    network_->emplace_back(to, std::move(message));
  }

  void Fill(ReplicaId replica, uint64_t applied, int mebibytes = 2) {
    ApplyBatch batch;
    for (int i = 0; i < 512 * mebibytes; ++i) {
      batch.PutValue(replica, "key" + std::to_string(i),
                     {.version = Version::Make(1, applied), .value = std::string(2000, 'v')});
    }
    internal::v1::ReplicaMeta meta;
    meta.set_format(1);
    meta.set_applied_index(applied);
    meta.set_applied_term(2);
    batch.PutMeta(replica, meta);
    ASSERT_TRUE(data->Apply(batch).ok());
  }
  [[nodiscard]] size_t Stages() const {
    std::vector<std::string> files;
    if (!env_->GetChildren("/node/data-incoming", &files).ok()) {
      return 0;
    }
    return files.size();
  }

  const NodeId id;
  ManualLoop loop;
  RoundTrips round_trips;
  std::shared_ptr<MetricsRegistry> metrics;
  std::vector<std::pair<SnapshotRoute, std::optional<raft::LogIndex>>> ended;
  std::vector<std::shared_ptr<void>> log_holds;  // of those that have ended
  std::vector<ArrivedSnapshot> arrived;

 private:
  Network* const network_;
  std::unique_ptr<rocksdb::Env> env_;

 public:
  std::unique_ptr<DataStore> data;
  std::shared_ptr<HostContext> context;
  std::shared_ptr<SnapshotExchange> exchange;
};

class SnapshotExchangeTest : public ::testing::Test {
 protected:
  static SnapshotRoute Route(uint64_t from, uint64_t to, uint64_t term = 2,
                             GroupId group = kGroup) {
    return {.group = group,
            .from = ReplicaId(from),
            .to = ReplicaId(to),
            .leader_term = raft::Term(term)};
  }
  // Runs what is due, and carries `most` messages; those that `lost` holds for are dropped.
  void Carry(
      size_t most, const std::function<bool(const internal::v1::SnapshotMessage&)>& lost =
                       [](const auto&) { return false; }) {
    for (size_t carried = 0; carried < most;) {
      scheduler_.RunFor(milliseconds(0));
      if (network_.empty()) {
        return;
      }
      auto [to, message] = std::move(network_.front());
      network_.pop_front();
      ++carried;
      if (!lost(message)) {
        Hand(to.value(), message);
      }
    }
    scheduler_.RunFor(milliseconds(0));
  }
  void Hand(uint64_t to, const internal::v1::SnapshotMessage& message) {
    End& end = *ends_.at(to);
    const NodeId from(to == kReceiver ? message.from() : kReceiver);
    if (message.has_offer()) {
      end.exchange->Accept(from, message);
    } else {
      end.exchange->OnMessage(from, message);
    }
    scheduler_.RunFor(milliseconds(0));
  }
  End& Add(uint64_t id, uint64_t rate = kNoRate) {
    return *(ends_[id] = std::make_unique<End>(id, &scheduler_, &network_, rate));
  }
  void CarryFor(Duration duration) {
    const MonotonicTime end = scheduler_.Now() + duration;
    while (scheduler_.Now() < end) {
      Carry(1000);
      scheduler_.RunFor(milliseconds(100));
    }
  }

  // Nodes have the ids of their replicas.
  static constexpr uint64_t kReceiver = 9;
  static constexpr NodeId kReceiverNode{kReceiver};

  ManualScheduler scheduler_;
  End::Network network_;
  std::map<uint64_t, std::unique_ptr<End>> ends_;
};

TEST_F(SnapshotExchangeTest, TravelsChunkByChunkAndIsInstalled) {
  End& from = Add(1);
  End& to = Add(kReceiver);
  from.Fill(ReplicaId(1), 40);
  from.exchange->Offer(Route(1, kReceiver), kReceiverNode);
  from.exchange->Offer(Route(1, kReceiver), kReceiverNode);  // asked for twice, sent once
  Carry(1 + 2 * kChunks + 1);
  EXPECT_TRUE(network_.empty());
  ASSERT_EQ(from.ended.size(), 1u);
  EXPECT_EQ(from.ended[0].second, raft::LogIndex(40));
  ASSERT_EQ(to.arrived.size(), 1u);
  EXPECT_EQ(to.arrived[0].staged->meta().applied_index(), 40u);
  ASSERT_TRUE(to.data->InstallSnapshot(*to.arrived[0].staged).ok());
  EXPECT_EQ(*to.data->Checksum(to.data->Snapshot(), ReplicaId(kReceiver)),
            *from.data->Checksum(from.data->Snapshot(), ReplicaId(1)));
}

TEST_F(SnapshotExchangeTest, WhatGetsLostIsAskedForAgain) {
  End& from = Add(1);
  End& to = Add(kReceiver);
  from.Fill(ReplicaId(1), 40);
  from.exchange->Offer(Route(1, kReceiver), kReceiverNode);
  size_t seen = 0;
  // Every third message: offers, questions, chunks.
  const auto lost = [&](const auto& message) { return ++seen % 3 == 0 && !message.has_end(); };
  for (int i = 0; i < 100 && to.arrived.empty(); ++i) {
    Carry(1000, lost);
    scheduler_.RunFor(seconds(1));
  }
  ASSERT_EQ(to.arrived.size(), 1u);
  EXPECT_EQ(from.ended[0].second, raft::LogIndex(40));
  EXPECT_GT(to.context->metrics.snapshots_resumed.value(), 0u);
}

TEST_F(SnapshotExchangeTest, stale_chunk_rejected) {
  End& from = Add(1);
  End& to = Add(kReceiver);
  from.Fill(ReplicaId(1), 40);
  from.exchange->Offer(Route(1, kReceiver), kReceiverNode);
  Carry(4);  // offer, question, chunk 0, question
  scheduler_.RunFor(milliseconds(0));
  ASSERT_FALSE(network_.empty());
  const internal::v1::SnapshotMessage chunk = network_.front().second;
  ASSERT_TRUE(chunk.has_chunk());
  ASSERT_EQ(chunk.chunk().number(), 1u);
  Carry(2);
  Hand(kReceiver, chunk);  // once more
  auto foreign = chunk;
  foreign.set_stream(77);
  foreign.mutable_chunk()->set_number(2);
  Hand(kReceiver, foreign);
  auto damaged = chunk;
  damaged.mutable_chunk()->set_number(2);
  damaged.mutable_chunk()->mutable_content()->front() ^= 1;
  Hand(kReceiver, damaged);
  EXPECT_EQ(to.context->metrics.snapshot_chunks_stale.value(), 2u);
  CarryFor(seconds(2));
  ASSERT_EQ(to.arrived.size(), 1u);
  ASSERT_TRUE(to.data->InstallSnapshot(*to.arrived[0].staged).ok());
  EXPECT_EQ(*to.data->Checksum(to.data->Snapshot(), ReplicaId(kReceiver)),
            *from.data->Checksum(from.data->Snapshot(), ReplicaId(1)));
  Hand(kReceiver, chunk);  // and after the end
  EXPECT_EQ(to.Stages(), 0u);
}

TEST_F(SnapshotExchangeTest, leader_change_mid_stream) {
  End& old_leader = Add(1);
  End& new_leader = Add(2);
  End& to = Add(kReceiver);
  old_leader.Fill(ReplicaId(1), 40);
  new_leader.Fill(ReplicaId(2), 50);
  old_leader.exchange->Offer(Route(1, kReceiver, 2), kReceiverNode);
  Carry(6);
  new_leader.exchange->Offer(Route(2, kReceiver, 3), kReceiverNode);
  CarryFor(seconds(3));
  ASSERT_EQ(to.arrived.size(), 1u);
  EXPECT_EQ(to.arrived[0].route.from, ReplicaId(2));
  EXPECT_EQ(to.arrived[0].staged->meta().applied_index(), 50u);
  EXPECT_EQ(to.Stages(), 1u);
  // The old one was told that nobody wants its chunks.
  ASSERT_EQ(old_leader.ended.size(), 1u);
  EXPECT_FALSE(old_leader.ended[0].second.has_value());
}

TEST_F(SnapshotExchangeTest, two_snapshots_at_once) {
  End& leader = Add(2);
  End& deposed = Add(1);
  End& to = Add(kReceiver);
  leader.Fill(ReplicaId(2), 50);
  deposed.Fill(ReplicaId(1), 60);
  leader.exchange->Offer(Route(2, kReceiver, 3), kReceiverNode);
  Carry(6);
  deposed.exchange->Offer(Route(1, kReceiver, 2), kReceiverNode);
  CarryFor(seconds(3));
  ASSERT_EQ(to.arrived.size(), 1u);
  EXPECT_EQ(to.arrived[0].route.from, ReplicaId(2));
  EXPECT_FALSE(deposed.ended.at(0).second.has_value());
  EXPECT_EQ(leader.ended.at(0).second, raft::LogIndex(50));
}

TEST_F(SnapshotExchangeTest, AVanishedReceiverCostsNothingAfterAWhile) {
  End& from = Add(1);
  Add(kReceiver);
  from.Fill(ReplicaId(1), 40);
  from.exchange->Offer(Route(1, kReceiver), kReceiverNode);
  Carry(4);
  const auto all_lost = [](const auto&) { return true; };
  for (int i = 0; i < 29; ++i) {
    Carry(1000, all_lost);
    scheduler_.RunFor(seconds(1));
  }
  EXPECT_TRUE(from.ended.empty());
  scheduler_.RunFor(seconds(2));
  ASSERT_EQ(from.ended.size(), 1u);
  EXPECT_FALSE(from.ended[0].second.has_value());
  EXPECT_EQ(ends_[kReceiver]->Stages(), 0u);  // given up, too
}

TEST_F(SnapshotExchangeTest, StreamsToADeadNodeDelayOthersOnlyOnce) {
  constexpr uint64_t kDead = 8;
  constexpr uint64_t kToDead = 5 * kAtATime;
  End& from = Add(1);
  End& to = Add(kReceiver);
  from.Fill(ReplicaId(1), 40);
  for (uint64_t group = 1; group <= kToDead; ++group) {
    from.exchange->Offer(Route(1, kDead, 2, GroupId(group)), NodeId(kDead));
  }
  from.exchange->Offer(Route(1, kReceiver, 2, GroupId(kToDead + 1)), kReceiverNode);
  for (int i = 0; i < 32; ++i) {
    Carry(1000, [](const auto& message) { return message.to() == kDead; });
    scheduler_.RunFor(seconds(1));
  }
  EXPECT_EQ(to.arrived.size(), 1U);
  EXPECT_EQ(from.ended.size(), kToDead + 1) << "each group must learn that it has to offer again";
}

TEST_F(SnapshotExchangeTest, AStreamToAVanishedReplicaEndsNoRunningOneToItsNode) {
  constexpr uint64_t kGone = 8;
  End& from = Add(1, /*rate=*/50'000);  // so that a stream takes 40 s
  End& to = Add(kReceiver);
  from.Fill(ReplicaId(1), 40);
  from.exchange->Offer(Route(1, kGone, 2, GroupId(1)), kReceiverNode);
  from.exchange->Offer(Route(1, kReceiver, 2, GroupId(2)), kReceiverNode);
  for (int i = 0; i < 600; ++i) {
    Carry(1000, [](const auto& message) { return message.to() == kGone; });
    scheduler_.RunFor(milliseconds(100));
  }
  ASSERT_EQ(from.ended.size(), 2U);
  EXPECT_EQ(from.ended[0].first.to, ReplicaId(kGone));
  EXPECT_EQ(to.arrived.size(), 1U);
}

// A flush on a slow disk holds up all else on the background loop of its node.
TEST_F(SnapshotExchangeTest, AReceiverThatForgotIsAskedSoonerThanOneThatVanished) {
  End& from = Add(1);
  Add(kReceiver);
  from.Fill(ReplicaId(1), 40);
  from.exchange->Offer(Route(1, kReceiver), kReceiverNode);
  Carry(6);  // offer, and two questions with their chunks and more
  network_.clear();
  // Started anew; the loops of its earlier life are still known to the scheduler.
  ends_.at(kReceiver)->exchange->Close();
  const std::unique_ptr<End> before = std::move(ends_.at(kReceiver));
  End& again = Add(kReceiver);
  CarryFor(seconds(5));
  ASSERT_EQ(from.ended.size(), 1u);
  EXPECT_FALSE(from.ended[0].second.has_value()) << "its group offers it again";
  from.exchange->Offer(Route(1, kReceiver), kReceiverNode);
  CarryFor(seconds(5));
  EXPECT_EQ(again.arrived.size(), 1u);
}

TEST_F(SnapshotExchangeTest, ANodeThatStandsStillAgainAndAgainBreaksNothingOff) {
  End& from = Add(1);
  End& to = Add(kReceiver);
  from.Fill(ReplicaId(1), 40);
  from.exchange->Offer(Route(1, kReceiver), kReceiverNode);
  for (int i = 0; i < 4; ++i) {
    Carry(4);  // a chunk or two
    for (End* const end : {&to, &from}) {
      end->loop.Pause();
      CarryFor(seconds(20));
      end->loop.Resume();
      Carry(2);
    }
  }
  CarryFor(seconds(2));
  ASSERT_EQ(to.arrived.size(), 1u);
  EXPECT_EQ(from.ended.at(0).second, raft::LogIndex(40));
}

TEST_F(SnapshotExchangeTest, FewAtATimeTheOthersWait) {
  End& from = Add(1);
  End& to = Add(kReceiver);
  from.Fill(ReplicaId(1), 40);
  for (uint64_t group = 1; group <= 7; ++group) {
    from.exchange->Offer(Route(1, kReceiver, 2, GroupId(group)), kReceiverNode);
  }
  scheduler_.RunFor(milliseconds(0));
  EXPECT_EQ(network_.size(), kAtATime);
  CarryFor(seconds(5));
  EXPECT_EQ(to.arrived.size(), 7u);
  EXPECT_EQ(from.ended.size(), 7u);
}

TEST_F(SnapshotExchangeTest, HoldsTheLogFromTheFirstQuestionUntilTheGroupKnowsOfTheEnd) {
  End& from = Add(1);
  Add(kReceiver);
  from.Fill(ReplicaId(1), 40);
  const auto& open = from.context->directory.FindOrMake(kGroup)->snapshots_open;
  from.exchange->Offer(Route(1, kReceiver), kReceiverNode);
  scheduler_.RunFor(seconds(2));
  EXPECT_EQ(open, 0U);
  Carry(4);
  EXPECT_EQ(open, 1U);
  CarryFor(seconds(5));
  ASSERT_EQ(from.ended.size(), 1u);
  EXPECT_EQ(open, 1U);
  from.log_holds.clear();
  EXPECT_EQ(open, 0U);
}

TEST_F(SnapshotExchangeTest, ABusyReceiverIsAskedLater) {
  End& to = Add(kReceiver);
  for (uint64_t leader = 1; leader <= 5; ++leader) {
    Add(leader).Fill(ReplicaId(leader), 40);
    ends_[leader]->exchange->Offer(Route(leader, kReceiver, 2, GroupId(leader)), kReceiverNode);
  }
  Carry(10);
  EXPECT_EQ(to.Stages(), kAtATime);
  CarryFor(seconds(5));
  EXPECT_EQ(to.arrived.size(), 5u);
  for (uint64_t leader = 1; leader <= 5; ++leader) {
    ASSERT_EQ(ends_[leader]->ended.size(), 1u);
    EXPECT_TRUE(ends_[leader]->ended[0].second.has_value());
  }
}

TEST_F(SnapshotExchangeTest, TheRateIsKept) {
  End& from = Add(1, 1 << 20);
  End& to = Add(kReceiver);
  from.Fill(ReplicaId(1), 40);  // 2 MiB
  from.exchange->Offer(Route(1, kReceiver), kReceiverNode);
  CarryFor(seconds(1));
  EXPECT_TRUE(to.arrived.empty());
  const uint64_t sent = from.context->metrics.snapshot_bytes_sent.value();
  EXPECT_GE(sent, 768u << 10);
  EXPECT_LE(sent, 1536u << 10);
  CarryFor(seconds(4));
  EXPECT_EQ(to.arrived.size(), 1u);
}

TEST_F(SnapshotExchangeTest, WhatCannotBeReadIsNotSent) {
  End& from = Add(1);
  Add(kReceiver);
  from.exchange->Offer(Route(1, kReceiver), kReceiverNode);  // nothing is there
  CarryFor(seconds(1));
  ASSERT_EQ(from.ended.size(), 1u);
  EXPECT_FALSE(from.ended[0].second.has_value());
  EXPECT_EQ(ends_[kReceiver]->Stages(), 0u);
}

// Node 1 sends to a receiver that is 150 ms away.
class DistantSnapshotTest : public SnapshotExchangeTest {
 protected:
  using Message = internal::v1::SnapshotMessage;

  void Begin(int mebibytes, uint64_t streams = 1, uint64_t rate = kNoRate) {
    from_ = &Add(1, rate);
    to_ = &Add(kReceiver);
    for (size_t i = 0; i < RoundTrips::kSamples; ++i) {
      from_->round_trips.Record(to_->id, 2 * kOneWay);
      to_->round_trips.Record(from_->id, 2 * kOneWay);
    }
    from_->Fill(ReplicaId(1), 40, mebibytes);
    for (uint64_t group = 1; group <= streams; ++group) {
      from_->exchange->Offer(Route(1, kReceiver, 2, GroupId(group)), kReceiverNode);
    }
  }
  void Pass(Duration duration) {
    for (; duration > Duration::zero(); duration -= milliseconds(5)) {
      scheduler_.RunFor(milliseconds(5));
      const MonotonicTime now = scheduler_.Now();
      for (auto& [to, message] : std::exchange(network_, {})) {
        MonotonicTime left = now;
        if (to == kReceiverNode) {
          queued_max_ = std::max(queued_max_, busy_until_ - now);
          left = busy_until_ =
              std::max(busy_until_, now) + (message.has_chunk() ? chunk_time_ : Duration());
        }
        for (const int delay_ms : copies_(message)) {
          under_way_.emplace(left + kOneWay + milliseconds(delay_ms), std::pair(to, message));
        }
      }
      const auto is_chunk = [](const auto& each) { return each.second.second.has_chunk(); };
      chunks_max_ =
          std::max(chunks_max_, static_cast<size_t>(std::ranges::count_if(under_way_, is_chunk)));
      while (!under_way_.empty() && under_way_.begin()->first <= now) {
        const auto arrived = under_way_.extract(under_way_.begin());
        Hand(arrived.mapped().first.value(), arrived.mapped().second);
      }
    }
  }

  static constexpr Duration kOneWay = milliseconds(75);
  Duration chunk_time_ = milliseconds(25);  // 10 MiB a second
  // May change a message. Returns the added milliseconds of each copy that arrives.
  std::function<std::vector<int>(Message&)> copies_ = [](Message&) { return std::vector{0}; };
  End* from_ = nullptr;
  End* to_ = nullptr;
  std::multimap<MonotonicTime, std::pair<NodeId, Message>> under_way_;
  MonotonicTime busy_until_{};
  Duration queued_max_{};
  size_t chunks_max_ = 0;  // under way at once
};

TEST_F(DistantSnapshotTest, FillsTheLinkAndKeepsItsQueueShort) {
  Begin(20);
  Pass(seconds(3));
  EXPECT_EQ(to_->arrived.size(), 1u);
  EXPECT_LE(queued_max_, 2 * kOneWay);
}

TEST_F(DistantSnapshotTest, KeepsANarrowLinkBusy) {
  chunk_time_ = milliseconds(200);
  Begin(5);
  Pass(seconds(5));
  EXPECT_EQ(to_->arrived.size(), 1u);
}

TEST_F(DistantSnapshotTest, AllStreamsShareOneLimitWhateverReceiversAllow) {
  chunk_time_ = {};
  copies_ = [](Message& message) {
    if (message.has_request()) {
      message.mutable_request()->set_ahead(1000);
    }
    return std::vector{0};
  };
  Begin(24, kAtATime);
  Pass(seconds(4));
  EXPECT_EQ(to_->arrived.size(), kAtATime);
  EXPECT_GT(chunks_max_, SnapshotSender::kAheadMax / 2);
  EXPECT_LE(chunks_max_, SnapshotSender::kAheadMax + kAtATime);
}

TEST_F(DistantSnapshotTest, StreamsTakeTurnsWithinTheRate) {
  Begin(2, kAtATime, 1 << 20);
  Pass(seconds(5));
  EXPECT_TRUE(to_->arrived.empty());
  Pass(seconds(2));
  EXPECT_EQ(to_->arrived.size(), kAtATime);
}

TEST_F(DistantSnapshotTest, ALinkThatTurnsSlowGetsNoChunkTwice) {
  Begin(10);
  Pass(seconds(1));
  chunk_time_ = seconds(3);
  Pass(seconds(100));
  EXPECT_EQ(to_->arrived.size(), 1u);
  EXPECT_EQ(to_->context->metrics.snapshot_chunks_stale.value(), 0u);
}

TEST_F(DistantSnapshotTest, ResumesAfterLosingAWholeWindow) {
  Begin(10);
  Pass(seconds(1));
  under_way_.clear();
  Pass(seconds(6));
  EXPECT_EQ(to_->arrived.size(), 1u);
}

TEST_F(DistantSnapshotTest, SurvivesLossDuplicationAndReordering) {
  int seen = 0;
  copies_ = [&seen](Message&) {
    ++seen;
    return seen % 11 == 0  ? std::vector<int>()
           : seen % 5 == 0 ? std::vector{0, 400}
                           : std::vector{seen * 37 % 60};
  };
  Begin(10);
  Pass(seconds(40));
  ASSERT_EQ(to_->arrived.size(), 1u);
  ASSERT_TRUE(to_->data->InstallSnapshot(*to_->arrived[0].staged).ok());
  EXPECT_EQ(*to_->data->Checksum(to_->data->Snapshot(), ReplicaId(kReceiver)),
            *from_->data->Checksum(from_->data->Snapshot(), ReplicaId(1)));
}

TEST_F(DistantSnapshotTest, AReceiverThatAsksForNoMoreGetsOneChunkAtATimeAndNoProbe) {
  int chunks = 0;
  copies_ = [&chunks](Message& message) {
    EXPECT_FALSE(message.has_probe());
    if (message.has_request()) {
      message.mutable_request()->clear_ahead();
    }
    return message.has_chunk() && ++chunks == 4 ? std::vector<int>() : std::vector{0};
  };
  Begin(2);
  Pass(seconds(5));
  EXPECT_EQ(to_->arrived.size(), 1u);
  EXPECT_EQ(chunks_max_, 1u);
}

}  // namespace
}  // namespace quorate
