#include "server/cluster/peers/peer_messenger.h"

#include <string>
#include <utility>
#include <vector>

#include "common/random.h"
#include "common/testing/manual_loops.h"
#include "google/protobuf/stubs/logging.h"
#include "gtest/gtest.h"
#include "proto/feature_level.h"
#include "server/cluster/peers/envelope_checksum.h"
#include "server/cluster/state/cluster_state.h"
#include "server/runtime/log.h"
#include "tests/fakes/fake_log_writer.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

using internal::v1::Envelope;

class FakeNetwork final : public PeerNetwork {
 public:
  void Send(const std::string& address, std::string bytes) override {
    sent.emplace_back(address, std::move(bytes));
  }
  void SendOn(PeerConnection connection, const std::string& address, std::string bytes) override {
    connections.push_back(connection);
    Send(address, std::move(bytes));
  }
  void SetReceiver(Receiver receiver) override { receive = std::move(receiver); }
  [[nodiscard]] LinkState LinkStateOf(const std::string& /*address*/) const override {
    return link;
  }

  LinkState link;
  std::vector<std::pair<std::string, std::string>> sent;
  std::vector<PeerConnection> connections;
  Receiver receive;
};

class CountingReceiver final : public EnvelopeReceiver {
 public:
  explicit CountingReceiver(int* count) : count_(count) {}
  void OnEnvelope(Envelope /*envelope*/) override { ++*count_; }

 private:
  int* const count_;
};

class PeerMessengerTest : public ::testing::Test {
 protected:
  PeerMessengerTest() {
    log_.durable_batch = 77;
    messenger_.SetSelf({.cluster_id = std::string(kIdBytes, 'C'),
                        .node_id = NodeId(1),
                        .address = "me",
                        .disk_id = std::string(kIdBytes, 'd'),
                        .boot = 4,
                        .nonce = 40});
    host_.on_raft = [this](NodeId from, const std::vector<internal::v1::RaftMessage>& messages) {
      raft_from_ = from;
      raft_ += messages.size();
    };
    host_.on_snapshot = [this](NodeId from, const internal::v1::SnapshotMessage& message) {
      snapshot_from_ = from;
      snapshot_stream_ = message.stream();
    };
    messenger_.Start({.replicas = &host_,
                      .pages = &on_pages_,
                      .owners = &on_others_,
                      .read_indexes = &on_others_,
                      .policies = &on_policies_,
                      .purges = &on_purges_,
                      .checks = &on_others_,
                      .changes = &on_others_,
                      .requests = &on_others_,
                      .control = &on_control_});
  }

  static Envelope FromPeer() {
    Envelope envelope;
    envelope.set_cluster_id(std::string(kIdBytes, 'C'));
    envelope.set_from_node(2);
    envelope.set_from_address("peer");
    envelope.set_disk_id(std::string(kIdBytes, 'p'));
    envelope.set_boot(1);
    envelope.set_nonce(10);
    return envelope;
  }
  static std::string Sealed(std::string bytes) {
    AppendEnvelopeChecksum(&bytes);
    return bytes;
  }
  void Receive(const Envelope& envelope) { network_.receive(Sealed(envelope.SerializeAsString())); }

  FakeNetwork network_;
  AddressBook addresses_{{}};
  fakes::FakeLogWriter log_;
  ManualScheduler clock_;
  PeerRoutes routes_{&clock_, std::chrono::seconds(1)};
  PeerMessenger messenger_{&network_, &addresses_, &log_, &routes_};
  NodeId raft_from_;
  size_t raft_ = 0;
  NodeId snapshot_from_;
  uint64_t snapshot_stream_ = 0;
  int pages_ = 0;
  int policies_ = 0;
  int purges_ = 0;
  int others_ = 0;
  int control_ = 0;
  fakes::FakeReplicaHost host_{NodeId(1)};
  CountingReceiver on_pages_{&pages_};
  CountingReceiver on_policies_{&policies_};
  CountingReceiver on_purges_{&purges_};
  CountingReceiver on_others_{&others_};
  CountingReceiver on_control_{&control_};
};

TEST_F(PeerMessengerTest, SnapshotsHaveAWayOfTheirOwn) {
  Envelope envelope = FromPeer();
  envelope.mutable_snapshot()->set_stream(5);
  Receive(envelope);
  EXPECT_EQ(snapshot_from_, NodeId(2));
  EXPECT_EQ(snapshot_stream_, 5u);
  EXPECT_EQ(control_, 0);
}

TEST_F(PeerMessengerTest, HeadsAreFilledAndRaftArrives) {
  Envelope envelope = FromPeer();
  envelope.add_raft()->set_group_id(3);
  Receive(envelope);
  EXPECT_EQ(raft_, 1u);
  EXPECT_EQ(raft_from_, NodeId(2));
  messenger_.SendRaft(NodeId(2), std::vector<internal::v1::RaftMessage>(2));
  ASSERT_EQ(network_.sent.size(), 1u);
  EXPECT_EQ(network_.sent[0].first, "peer") << "the address that the peer told";
  Envelope sent;
  const auto opened = VerifyEnvelopeChecksum(network_.sent[0].second);
  ASSERT_TRUE(opened);
  ASSERT_TRUE(sent.ParseFromString(std::string(*opened)));
  EXPECT_EQ(sent.from_node(), 1u);
  EXPECT_EQ(sent.to_node(), 2u);
  EXPECT_EQ(sent.from_address(), "me");
  EXPECT_EQ(sent.boot(), 4u);
  EXPECT_EQ(sent.nonce(), 40u);
  EXPECT_EQ(sent.durable_batch(), 77u);
  EXPECT_EQ(sent.raft_size(), 2);
}

// If it overtook them, the successor would campaign with a short log and could lose.
TEST_F(PeerMessengerTest, TimeoutNowStaysBehindAppendsOnTheMainConnection) {
  Receive(FromPeer());
  std::vector<internal::v1::RaftMessage> messages(3);
  messages[0].mutable_append_request();
  messages[1].mutable_vote_request();
  messages[2].mutable_timeout_now();
  messenger_.SendRaft(NodeId(2), messages);
  ASSERT_EQ(network_.connections, (std::vector{PeerConnection::kMain, PeerConnection::kControl}));
  const auto payload = VerifyEnvelopeChecksum(network_.sent[0].second);
  ASSERT_TRUE(payload);
  Envelope sent;
  ASSERT_TRUE(sent.ParseFromString(std::string(*payload)));
  ASSERT_EQ(sent.raft_size(), 2);
  EXPECT_TRUE(sent.raft(0).has_append_request());
  EXPECT_TRUE(sent.raft(1).has_timeout_now());

  messenger_.SendRaft(NodeId(2), {messages[2]});
  EXPECT_EQ(network_.connections.back(), PeerConnection::kMain) << "also when it is sent alone";
}

TEST_F(PeerMessengerTest, AnotherClustersEnvelopesAreDropped) {
  Envelope envelope = FromPeer();
  envelope.set_cluster_id(std::string(kIdBytes, 'X'));
  envelope.add_raft()->set_group_id(3);
  envelope.mutable_heartbeat();
  Receive(envelope);
  EXPECT_EQ(raft_, 0u);
  EXPECT_EQ(control_, 0);
  EXPECT_EQ(messenger_.dropped(), 1u);
  // What the two need to find out about each other passes, but not what rides along.
  envelope.mutable_join_request();
  Receive(envelope);
  EXPECT_EQ(control_, 1);
  EXPECT_EQ(raft_, 0u);
}

TEST_F(PeerMessengerTest, APeerOfAnOlderReleaseIsRefusedUntilItStartsAgain) {
  PeerSelf self = messenger_.self();
  self.feature_level = kFeatureLevelKnown;
  messenger_.SetSelf(self);
  Envelope vote = FromPeer();
  vote.add_raft()->set_group_id(3);
  Envelope heartbeat = FromPeer();
  heartbeat.mutable_heartbeat()->set_epoch(7);  // as 0.3.0 sends it
  Receive(heartbeat);
  Receive(vote);
  Envelope pull = vote;
  pull.mutable_pull_request();
  Receive(pull);
  EXPECT_EQ(control_, 1) << "only the heartbeat, which shows that it runs";
  EXPECT_EQ(raft_, 0u);
  Envelope join = vote;
  join.mutable_join_request();
  Receive(join);
  EXPECT_EQ(control_, 2) << "the answer tells it why";
  EXPECT_EQ(raft_, 0u);

  heartbeat.mutable_heartbeat()->mutable_load();  // as 0.4.0 sends it
  for (Envelope* envelope : {&heartbeat, &vote}) {
    envelope->set_boot(2);
    Receive(*envelope);
  }
  EXPECT_EQ(control_, 3);
  EXPECT_EQ(raft_, 1u);
}

TEST_F(PeerMessengerTest, EnvelopesForOthersAndOfEarlierLivesAreDropped) {
  Envelope envelope = FromPeer();
  envelope.mutable_heartbeat();
  envelope.set_to_node(9);
  Receive(envelope);
  EXPECT_EQ(control_, 0);
  envelope.set_to_node(1);
  envelope.set_boot(2);
  Receive(envelope);
  EXPECT_EQ(control_, 1);
  envelope.set_boot(1);
  Receive(envelope);
  EXPECT_EQ(control_, 1);
  EXPECT_EQ(messenger_.dropped(), 2u);
}

TEST_F(PeerMessengerTest, PagesGoTheirOwnWay) {
  Envelope envelope = FromPeer();
  envelope.mutable_read_page_request();
  Receive(envelope);
  EXPECT_EQ(pages_, 1);
  EXPECT_EQ(control_, 0);
}

// Both ask for a change of a keyspace's policy, and neither is to take the other's for its own.
TEST_F(PeerMessengerTest, ReportsOfMarksToPurgeAndOfStepsOfAChangeGoToDifferentReceivers) {
  Envelope envelope = FromPeer();
  envelope.mutable_policy_report()->set_policy_epoch(4);
  Receive(envelope);
  EXPECT_EQ(policies_, 1);
  EXPECT_EQ(purges_, 0);
  envelope.mutable_policy_report()->set_purge_floor(9);
  Receive(envelope);
  EXPECT_EQ(policies_, 1);
  EXPECT_EQ(purges_, 1);
}

// Nodes of other versions check it. The figure is that of xxHash's XXH3_64bits.
TEST_F(PeerMessengerTest, SealIsFixed) {
  EXPECT_EQ(Sealed(std::string(3000, 'e')).substr(3000),
            std::string("\x37\x19\xd9\x8f\x79\x32\x7e\x5b", kEnvelopeChecksumBytes));
}

TEST_F(PeerMessengerTest, EveryFlippedBitIsNoticed) {
  int lines = 0;
  SetLogSink([&lines](LogLevel, const std::string& line) {
    lines += line.find("peer_messenger/damaged") != std::string::npos ? 1 : 0;
  });
  Envelope envelope = FromPeer();
  auto* entry = envelope.add_raft()->mutable_append_request()->add_entries();
  entry->set_payload(std::string(300, 'x'));
  envelope.mutable_heartbeat()->set_epoch(7);
  const std::string sent = Sealed(envelope.SerializeAsString());
  for (size_t bit = 0; bit < sent.size() * 8; ++bit) {
    std::string bytes = sent;
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << (bit % 8)));
    network_.receive(std::move(bytes));
  }
  for (size_t size = 0; size < sent.size(); ++size) {
    network_.receive(sent.substr(0, size));
  }
  SetLogSink(nullptr);
  EXPECT_EQ(raft_, 0u);
  EXPECT_EQ(control_, 0);
  EXPECT_EQ(messenger_.damaged(), sent.size() * 9);
  EXPECT_EQ(messenger_.dropped(), 0u);
  EXPECT_GT(lines, 0);
  EXPECT_LE(lines, 16) << "however many there are";
  network_.receive(sent);
  EXPECT_EQ(raft_, 1u);
  EXPECT_EQ(control_, 1);
}

TEST_F(PeerMessengerTest, AnyBytesAreSafe) {
  Envelope envelope = FromPeer();
  envelope.add_raft()->mutable_append_request()->add_entries()->set_payload("x");
  envelope.mutable_heartbeat();
  const std::string good = envelope.SerializeAsString();
  const google::protobuf::LogSilencer no_complaints_about_text;
  SeededRandom random(1);
  for (int i = 0; i < 20000; ++i) {
    std::string bytes = good.substr(0, UniformBelow(random, good.size() + 1));
    for (int flips = 0; flips < 3 && !bytes.empty(); ++flips) {
      bytes[UniformBelow(random, bytes.size())] = static_cast<char>(random.Next());
    }
    network_.receive(Sealed(bytes));
    network_.receive(std::move(bytes));
  }
  EXPECT_GT(messenger_.dropped(), 1000u);
  EXPECT_EQ(messenger_.damaged(), 20000u) << "those without a checksum of their own";
}

TEST_F(PeerMessengerTest, AHeartbeatForAnAliasDoesNotShowThatTheLinkWorks) {
  Envelope envelope = FromPeer();
  envelope.mutable_heartbeat();
  Receive(envelope);
  EXPECT_EQ(routes_.Renew(NodeId(1)).size(), 0);
  envelope.set_to_node(1);
  Receive(envelope);
  EXPECT_EQ(routes_.Renew(NodeId(1)).size(), 1);
}

TEST_F(PeerMessengerTest, ARelayWithALongQueuePassesOnOnlyControlMessages) {
  Receive(FromPeer());
  const auto passes_on = [this](PeerConnection connection) {
    Envelope envelope = FromPeer();
    envelope.set_from_node(3);
    envelope.set_from_address("third");
    envelope.mutable_relayed()->set_to_node(2);
    envelope.mutable_relayed()->set_connection(static_cast<uint32_t>(connection));
    network_.sent.clear();
    Receive(envelope);
    return network_.sent.size() == 1 && network_.sent[0].first == "peer";
  };
  network_.link.queued_bytes = size_t{8} << 20;
  EXPECT_TRUE(passes_on(PeerConnection::kMain));
  ++network_.link.queued_bytes;
  EXPECT_FALSE(passes_on(PeerConnection::kMain));
  EXPECT_TRUE(passes_on(PeerConnection::kControl));
}

}  // namespace
}  // namespace quorate
