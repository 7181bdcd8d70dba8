// What any replica may answer, as the client sends it: reads that may be old, sessions, and all of
// quorum keyspaces.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/src/client_core.h"
#include "client/src/session_tokens.h"
#include "client/src/transport/test_transport.h"
#include "proto/session_token.h"

namespace quorate::client {
namespace {

using std::chrono::milliseconds;
using Answer = Behaviour<kv::v1::GetResponse>;

kv::v1::SessionToken TokenWith(char version) {
  kv::v1::SessionToken token;
  auto* const entry = token.add_entries();
  entry->set_keyspace_id(4);
  entry->set_hash_end(UINT64_MAX);
  entry->set_version(std::string(16, version));
  return token;
}

class ReplicaReadTest : public testing::Test {
 protected:
  ReplicaReadTest() {
    transport_.state = [this](const std::string&, const kv::v1::GetClusterStateRequest&) {
      return Behaviour<kv::v1::GetClusterStateResponse>{.answer = State()};
    };
    transport_.get = [this](const std::string& address, const kv::v1::GetRequest& request) {
      asked_.push_back(address);
      requests_.push_back(request);
      return nodes_[address];
    };
    ClientCoreOptions options;
    options.endpoints = {"n1"};
    options.transport = &transport_;
    options.clock = &time_;
    options.executor = &loop_;
    core_ = std::make_unique<ClientCore>(options);
  }

  [[nodiscard]] kv::v1::GetClusterStateResponse State() const {
    kv::v1::GetClusterStateResponse state;
    state.set_cluster_id("c1");
    state.set_epoch(3);
    auto* const keyspace = state.add_keyspaces();
    keyspace->set_name("orders");
    keyspace->mutable_policy()->set_read(default_);
    keyspace->mutable_policy()->set_replication(replication_);
    auto* const partition = keyspace->add_partitions();
    partition->set_group_id(11);
    for (uint64_t id = 1; id <= 3; ++id) {
      auto* const node = state.add_nodes();
      node->set_node_id(id);
      node->set_address("n" + std::to_string(id));
      partition->add_replicas()->set_node_id(id);
    }
    return state;
  }

  GetResult Get(const ReadOptions& options = {}) {
    std::optional<GetResult> result;
    core_->Get("orders", "k", options, [&](GetResult got) { result = std::move(got); });
    EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
    return result.value_or(GetResult());
  }

  WriteResult Put(const WriteOptions& options = {}) {
    std::optional<WriteResult> result;
    core_->Put("orders", "k", "v", options, [&](WriteResult put) { result = std::move(put); });
    EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
    return result.value_or(WriteResult());
  }

  kv::v1::ReadMode default_ = kv::v1::READ_MODE_LINEARIZABLE;
  kv::v1::Replication replication_ = kv::v1::REPLICATION_RAFT;
  std::map<std::string, Answer> nodes_;
  std::vector<std::string> asked_;
  std::vector<kv::v1::GetRequest> requests_;
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  TestTransport transport_{&time_};
  std::unique_ptr<ClientCore> core_;
};

TEST_F(ReplicaReadTest, GoesToTheNearestReplicaOnceItKnowsAll) {
  nodes_["n1"].after = milliseconds(30);
  nodes_["n2"].after = milliseconds(20);
  nodes_["n3"].after = milliseconds(2);
  for (int i = 0; i < 8; ++i) {
    EXPECT_TRUE(Get({.read = ReadMode::kAny}).ok());
  }
  EXPECT_EQ(asked_, (std::vector<std::string>{"n1", "n2", "n3", "n3", "n3", "n3", "n3", "n3"}));
  // Now and then another one: it may have come nearer.
  nodes_["n1"].after = milliseconds(1);
  for (int i = 0; i < 2000; ++i) {
    EXPECT_TRUE(Get({.read = ReadMode::kAny}).ok());
  }
  EXPECT_EQ(asked_.back(), "n1");
}

// Method: a quorum keyspace whose last owner is the nearest; its writes are quickest at the first.
// Oracle: once reads have measured all, reads and writes go to the nearest, and no write is
// repeated or named.
TEST_F(ReplicaReadTest, QuorumKeyspacesAreServedByTheNearestOwner) {
  replication_ = kv::v1::REPLICATION_QUORUM;
  nodes_["n1"].after = milliseconds(30);
  nodes_["n2"].after = milliseconds(20);
  nodes_["n3"].after = milliseconds(2);
  transport_.put = [](const std::string& address, const kv::v1::PutRequest&) {
    return Behaviour<kv::v1::PutResponse>{.after = milliseconds(address == "n1" ? 1 : 40)};
  };
  EXPECT_TRUE(Put().ok());
  EXPECT_EQ(transport_.puts.back().address, "n1") << "nothing is known yet";
  for (int i = 0; i < 5; ++i) {
    EXPECT_TRUE(Get().ok());
  }
  EXPECT_EQ(asked_, (std::vector<std::string>{"n1", "n2", "n3", "n3", "n3"}));
  for (int i = 0; i < 100; ++i) {
    EXPECT_TRUE(Put().ok());
    ASSERT_EQ(transport_.puts.back().address, "n3") << "write " << i;
    EXPECT_EQ(transport_.puts.back().id.sequence(), 0U);
  }
  EXPECT_TRUE(Get().ok());
  EXPECT_EQ(asked_.back(), "n3") << "how long writes take says nothing";

  transport_.put = [](const std::string&, const kv::v1::PutRequest&) {
    return Behaviour<kv::v1::PutResponse>{.silent = true};
  };
  const size_t sent = transport_.puts.size();
  EXPECT_EQ(Put().outcome, Outcome::kUnknown);
  EXPECT_EQ(transport_.puts.size(), sent + 1) << "not repeated";
  EXPECT_TRUE(Get().ok());
  EXPECT_EQ(asked_.back(), "n2") << "the nearest that is alive";
}

TEST_F(ReplicaReadTest, AnAbsentKeyTellsHowFarANodeIsToo) {
  replication_ = kv::v1::REPLICATION_QUORUM;
  for (const char* node : {"n1", "n2", "n3"}) {
    nodes_[node].answer = MakeError(kv::v1::REASON_KEY_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE, "no");
  }
  nodes_["n1"].after = milliseconds(30);
  nodes_["n2"].after = milliseconds(20);
  for (int i = 0; i < 4; ++i) {
    EXPECT_EQ(Get().reason, Reason::kKeyNotFound);
  }
  EXPECT_EQ(asked_, (std::vector<std::string>{"n1", "n2", "n3", "n3"}));
}

absl::Status TooFewOwners(bool known_beforehand) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(kv::v1::REASON_TOO_FEW_OWNERS);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_known_beforehand(known_beforehand);
  return MakeError(detail, "needs 2 of 3 owners, 1 can be reached");
}

// Oracle: each node is asked once, since another one may reach more, and nobody waits.
TEST_F(ReplicaReadTest, WhereAllKnowOfTooFewOwnersItIsRefusedAtOnce) {
  replication_ = kv::v1::REPLICATION_QUORUM;
  transport_.put = [](const std::string&, const kv::v1::PutRequest&) {
    return Behaviour<kv::v1::PutResponse>{.answer = TooFewOwners(true)};
  };
  const MonotonicTime begun = time_.Now();
  const WriteResult refused = Put({.timeout = std::chrono::hours(1)});
  EXPECT_EQ(refused.outcome, Outcome::kNotDone);
  EXPECT_EQ(refused.reason, Reason::kCannotServe);
  EXPECT_EQ(refused.status.message(), "needs 2 of 3 owners, 1 can be reached");
  EXPECT_EQ(refused.attempts, 3);
  EXPECT_LT(time_.Now() - begun, milliseconds(10));

  transport_.put = [](const std::string& address, const kv::v1::PutRequest&) {
    Behaviour<kv::v1::PutResponse> answer;
    if (address != "n3") {
      answer.answer = TooFewOwners(true);
    }
    return answer;
  };
  EXPECT_TRUE(Put().ok()) << "on the other side of a partition there are enough";

  nodes_["n1"].answer = TooFewOwners(true);
  nodes_["n2"].silent = nodes_["n3"].silent = true;
  EXPECT_EQ(Get({.timeout = std::chrono::hours(1)}).reason, Reason::kCannotServe)
      << "who is silent can not be reached";
}

TEST_F(ReplicaReadTest, AWriteRefusedForTooFewOwnersIsNotSentToADeadOne) {
  replication_ = kv::v1::REPLICATION_QUORUM;
  transport_.state = [this](const std::string& address, const auto&) {
    return Behaviour<kv::v1::GetClusterStateResponse>{.answer = State(), .silent = address == "n2"};
  };
  transport_.put = [](const std::string& address, const kv::v1::PutRequest&) {
    return Behaviour<kv::v1::PutResponse>{.answer = TooFewOwners(true), .silent = address == "n2"};
  };
  EXPECT_EQ(Put({.timeout = milliseconds(500)}).outcome, Outcome::kNotDone);
  const WriteResult refused = Put({.timeout = milliseconds(500)});
  EXPECT_EQ(refused.outcome, Outcome::kNotDone);
  EXPECT_EQ(refused.status.message(), "needs 2 of 3 owners, 1 can be reached");
  EXPECT_EQ(refused.attempts, 2);
}

// Method: owners do not answer in time, or refuse for the moment, and a second later they serve.
TEST_F(ReplicaReadTest, TooFewOwnersThatWereFoundOutLaterMayPass) {
  replication_ = kv::v1::REPLICATION_QUORUM;
  const MonotonicTime better = time_.Now() + std::chrono::seconds(1);
  transport_.put = [this, better](const std::string& address, const kv::v1::PutRequest&) {
    Behaviour<kv::v1::PutResponse> answer;
    if (time_.Now() < better) {
      answer.answer = TooFewOwners(address != "n2");
    }
    return answer;
  };
  EXPECT_TRUE(Put().ok());
}

TEST_F(ReplicaReadTest, BeginsWithTheEndpointThatTheUserNamed) {
  ClientCoreOptions options;
  options.endpoints = {"n3"};
  options.transport = &transport_;
  options.clock = &time_;
  options.executor = &loop_;
  core_ = std::make_unique<ClientCore>(options);
  EXPECT_TRUE(Get({.read = ReadMode::kAny}).ok());
  EXPECT_EQ(asked_, std::vector<std::string>{"n3"});
}

TEST_F(ReplicaReadTest, AsksTheLeaderWhereNothingElseIsSaid) {
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(Get().ok());
  }
  EXPECT_EQ(asked_, (std::vector<std::string>{"n1", "n1", "n1"}));
}

TEST_F(ReplicaReadTest, TheKeyspacesDefaultMayBeAnyReplica) {
  default_ = kv::v1::READ_MODE_ANY;
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(Get().ok());
  }
  EXPECT_EQ(asked_, (std::vector<std::string>{"n1", "n2", "n3"}));
}

TEST_F(ReplicaReadTest, GoesOnToOthersFromOneThatIsBehindOrSilent) {
  nodes_["n1"].answer = MakeError(kv::v1::REASON_TOO_STALE, kv::v1::OUTCOME_NOT_DONE, "behind");
  nodes_["n2"].silent = true;
  const GetResult read = Get({.read = ReadMode::kBounded, .staleness_bound = milliseconds(700)});
  EXPECT_TRUE(read.ok()) << read.status;
  EXPECT_EQ(asked_, (std::vector<std::string>{"n1", "n2", "n3"}));
  EXPECT_EQ(requests_[0].header().read_mode(), kv::v1::READ_MODE_BOUNDED);
  EXPECT_EQ(requests_[0].header().staleness_bound_ms(), 700U);
  EXPECT_EQ(Get({.staleness_bound = milliseconds(700)}).reason, Reason::kInvalidArgument);
}

TEST_F(ReplicaReadTest, AnAbsentKeyTellsHowThatWasFound) {
  kv::v1::ErrorDetail absent;
  absent.set_reason(kv::v1::REASON_KEY_NOT_FOUND);
  absent.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  absent.mutable_receipt()->set_served_by(kv::v1::SERVED_BY_REPLICA);
  absent.mutable_receipt()->set_node_id(1);
  absent.mutable_receipt()->set_age_max_ms(40);
  nodes_["n1"].answer = MakeError(absent, "absent");
  const GetResult read = Get({.read = ReadMode::kBounded});
  EXPECT_EQ(read.reason, Reason::kKeyNotFound);
  EXPECT_EQ(read.receipt.served_by, ServedBy::kReplica);
  EXPECT_EQ(read.receipt.node_id, 1u);
  EXPECT_EQ(read.receipt.age_max_ms, 40u);
}

TEST_F(ReplicaReadTest, ASessionLearnsFromEveryAnswer) {
  const Session session;
  nodes_["n1"].answer->mutable_header()->mutable_session_token()->CopyFrom(TokenWith('b'));
  EXPECT_TRUE(Get({.session = session}).ok());
  EXPECT_EQ(requests_[0].header().read_mode(), kv::v1::READ_MODE_SESSION);
  EXPECT_TRUE(requests_[0].header().has_session_token()) << "a new session has a token too";

  // That a key is absent was seen, too.
  kv::v1::ErrorDetail absent;
  absent.set_reason(kv::v1::REASON_KEY_NOT_FOUND);
  absent.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  *absent.mutable_session_token() = TokenWith('c');
  nodes_["n2"].answer = MakeError(absent, "absent");
  EXPECT_EQ(Get({.session = session}).reason, Reason::kKeyNotFound);
  ASSERT_EQ(requests_[1].header().session_token().entries_size(), 1);
  EXPECT_EQ(requests_[1].header().session_token().entries(0).version(), std::string(16, 'b'));
  EXPECT_EQ(SeenIn(session.tokens()->All(), 4, 0, 0), std::string(16, 'c'));
}

}  // namespace
}  // namespace quorate::client
