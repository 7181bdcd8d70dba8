#include "client/src/routing/refresher.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/src/client_core.h"
#include "client/src/transport/test_transport.h"
#include "gtest/gtest.h"

namespace quorate::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr char kOurs[] = "0123456789abcdef0123456789abcdef";
constexpr char kTheirs[] = "fedcba9876543210fedcba9876543210";
constexpr uint64_t kOursNumber = 0x0123456789abcdef;

// A cluster of nodes n1, n2 and n3 with keyspaces of one partition each, as a server tells of it.
class RefresherTest : public testing::Test {
 protected:
  RefresherTest() {
    transport_.state = [this](const std::string& address,
                              const kv::v1::GetClusterStateRequest& request) {
      asked_.push_back(request);
      const bool is_garbled =
          std::any_of(request.keyspaces().begin(), request.keyspaces().end(),
                      [](const std::string& name) { return name.starts_with('\xff'); });
      if (is_garbled || time_.Now() < down_until_) {
        return Behaviour<kv::v1::GetClusterStateResponse>{
            .answer = absl::UnavailableError("no connection, or nothing that can be parsed")};
      }
      return Behaviour<kv::v1::GetClusterStateResponse>{
          .answer = Answer(address, request), .silent = silent_.contains(address), .after = after_};
    };
    transport_.get = [this](const std::string& address, const kv::v1::GetRequest& request) {
      gets_.push_back(request);
      Behaviour<kv::v1::GetResponse> answer;
      answer.silent = silent_.contains(address);
      if (request.header().cluster() != 0 && ClusterAt(address) != kOurs) {
        answer.answer = MakeError(kv::v1::REASON_WRONG_CLUSTER, kv::v1::OUTCOME_NOT_DONE, "not it");
      } else if (!keyspaces_.contains(request.header().keyspace())) {
        answer.answer =
            MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE, "gone");
      }
      return answer;
    };
    Begin({"n1", "n2", "n3"});
  }

  void Begin(std::vector<std::string> endpoints, uint64_t seed = 1) {
    ClientCoreOptions options;
    options.endpoints = std::move(endpoints);
    options.transport = &transport_;
    options.clock = &time_;
    options.executor = &loop_;
    options.seed = seed;
    options.short_lived = short_lived_;
    core_ = std::make_unique<ClientCore>(options);
  }

  [[nodiscard]] std::string ClusterAt(const std::string& address) const {
    const auto found = clusters_.find(address);
    return found == clusters_.end() ? kOurs : found->second;
  }

  kv::v1::GetClusterStateResponse Answer(const std::string& address,
                                         const kv::v1::GetClusterStateRequest& request) const {
    kv::v1::GetClusterStateResponse state;
    state.set_cluster_id(ClusterAt(address));
    state.set_epoch(epoch_);
    state.set_named_only(request.named_only());
    state.set_unchanged(request.known_epoch() >= epoch_);
    if (state.unchanged()) {
      return state;
    }
    for (const char* const node_address : {"n1", "n2", "n3", "foreign"}) {
      if (ClusterAt(node_address) == state.cluster_id()) {
        auto* node = state.add_nodes();
        node->set_node_id(static_cast<uint64_t>(state.nodes_size()));
        node->set_address(node_address);
      }
    }
    const auto& names = request.keyspaces();
    for (const std::string& name : keyspaces_) {
      if (state.named_only() && std::find(names.begin(), names.end(), name) == names.end()) {
        continue;
      }
      auto* keyspace = state.add_keyspaces();
      keyspace->set_name(name);
      keyspace->set_policy_epoch(epoch_);
      auto* partition = keyspace->add_partitions();
      partition->set_group_id(group_);
      partition->set_epoch(1);
      for (uint64_t id = 1; id <= 3; ++id) {
        partition->add_replicas()->set_node_id(id);
      }
    }
    return state;
  }

  // All at once; runs until all have ended.
  std::vector<GetResult> Get(const std::vector<std::string>& keyspaces,
                             const ReadOptions& options = {}) {
    std::vector<GetResult> results;
    const MonotonicTime began = time_.Now();
    for (const std::string& keyspace : keyspaces) {
      core_->Get(keyspace, "k", options,
                 [&](GetResult result) { results.push_back(std::move(result)); });
    }
    EXPECT_TRUE(time_.RunUntil([&] { return results.size() == keyspaces.size(); }));
    took_ = time_.Now() - began;
    return results;
  }

  ClusterStateResult State(const AdminOptions& options = {}) {
    std::optional<ClusterStateResult> state;
    const MonotonicTime began = time_.Now();
    core_->GetClusterState(options, [&](ClusterStateResult r) { state = std::move(r); });
    EXPECT_TRUE(time_.RunUntil([&] { return state.has_value(); }));
    took_ = time_.Now() - began;
    return state.value_or(ClusterStateResult());
  }

  // What each question so far named.
  [[nodiscard]] std::vector<std::vector<std::string>> Named() const {
    std::vector<std::vector<std::string>> named;
    for (const auto& request : asked_) {
      EXPECT_TRUE(request.named_only());
      named.emplace_back(request.keyspaces().begin(), request.keyspaces().end());
    }
    return named;
  }
  using Names = std::vector<std::vector<std::string>>;

  // By address; ours where there is none.
  std::map<std::string, std::string> clusters_ = {{"foreign", kTheirs}};
  std::set<std::string> silent_;
  MonotonicTime down_until_{};  // no node takes questions about the state
  std::set<std::string> keyspaces_ = {"a", "b", "c"};
  uint64_t epoch_ = 3;
  uint64_t group_ = 1;  // of each partition
  Duration after_ = milliseconds(1);
  bool short_lived_ = false;

  std::vector<kv::v1::GetClusterStateRequest> asked_;
  std::vector<kv::v1::GetRequest> gets_;
  Duration took_{};
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  TestTransport transport_{&time_};
  std::unique_ptr<ClientCore> core_;
};

TEST_F(RefresherTest, AKeyspaceIsAskedForWhenItIsFirstUsed) {
  for (const char* const name : {"a", "a", "b", "a", "b"}) {
    EXPECT_TRUE(Get({name})[0].ok()) << name;
  }
  EXPECT_EQ(Named(), (Names{{"a"}, {"b"}}));
  EXPECT_EQ(asked_[1].known_epoch(), 0u) << "else a node would say that nothing has changed";
}

TEST_F(RefresherTest, AShortLivedClientReadsWithoutLoadingAnyPartition) {
  short_lived_ = true;
  Begin({"n2", "n3"});
  EXPECT_TRUE(Get({"a"})[0].ok());
  EXPECT_EQ(Named(), (Names{{}}));
  ASSERT_EQ(gets_.size(), 1U);
  EXPECT_EQ(gets_[0].header().placement_epoch(), 0U);
  EXPECT_EQ(gets_[0].header().cluster(), kOursNumber);

  transport_.get = [](const std::string&, const kv::v1::GetRequest&) {
    return Behaviour<kv::v1::GetResponse>{
        .answer = MakeError(kv::v1::REASON_KEY_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE, "absent")};
  };
  EXPECT_EQ(Get({"a"})[0].reason, Reason::kKeyNotFound);
  EXPECT_EQ(asked_.size(), 1U);
}

TEST_F(RefresherTest, AShortLivedClientRoutesWhatWasNotPassedOn) {
  short_lived_ = true;
  for (const bool silent : {false, true}) {
    Begin({"n1"});
    std::vector<std::string> asked;
    transport_.get = [&](const std::string& address, const kv::v1::GetRequest& request) {
      asked.push_back(address);
      Behaviour<kv::v1::GetResponse> answer;
      if (request.header().placement_epoch() == 0) {
        answer.answer = MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE, "cut off");
        answer.silent = silent;
      }
      return answer;
    };
    EXPECT_TRUE(Get({"a"})[0].ok());
    ASSERT_EQ(asked.size(), 2U);
    EXPECT_TRUE(silent || asked[1] == "n1");
    EXPECT_LT(took_, silent ? seconds(2) : milliseconds(10));
  }
}

TEST_F(RefresherTest, AShortLivedClientAsksTheEndpointThatHasAnswered) {
  short_lived_ = true;
  silent_ = {"n1"};
  transport_.get = [](const std::string& address, const kv::v1::GetRequest&) {
    EXPECT_NE(address, "n1");
    return Behaviour<kv::v1::GetResponse>();
  };
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    Begin({"n1", "n2", "n3"}, seed);
    EXPECT_TRUE(Get({"a"})[0].ok());
  }
}

TEST_F(RefresherTest, AShortLivedClientDoesNotGiveUpBeforeItHasRouted) {
  short_lived_ = true;
  Begin({"n1"});
  transport_.get = [](const std::string&, const kv::v1::GetRequest& request) {
    Behaviour<kv::v1::GetResponse> answer;
    if (request.header().placement_epoch() == 0) {
      answer.answer = MakeError(kv::v1::REASON_INTERNAL_FAULT, kv::v1::OUTCOME_NOT_DONE, "broken");
    }
    return answer;
  };
  const GetResult got = Get({"a"})[0];
  EXPECT_TRUE(got.ok() && got.attempts == 2) << got;
}

TEST_F(RefresherTest, AShortLivedClientIsToldOfAbsentKeyspaces) {
  short_lived_ = true;
  Begin({"n1"});
  EXPECT_EQ(Get({"\xff"})[0].reason, Reason::kKeyspaceNotFound);
  EXPECT_TRUE(gets_.empty());
  EXPECT_EQ(Get({"absent"})[0].reason, Reason::kKeyspaceNotFound);
}

TEST_F(RefresherTest, AShortLivedClientRoutesAtOnceWherePassingOnWouldNotDo) {
  short_lived_ = true;
  for (const ReadOptions& options :
       {ReadOptions{.timeout = seconds(1)}, ReadOptions{.read = ReadMode::kAny}}) {
    Begin({"n1"});
    const GetResult got = Get({"a"}, options)[0];
    EXPECT_TRUE(got.ok());
    EXPECT_EQ(got.attempts, 1);
    EXPECT_EQ(gets_.back().header().placement_epoch(), 1U);
  }
}

TEST_F(RefresherTest, KeyspacesThatAreFirstUsedAtOnceAreAllFound) {
  for (const GetResult& result : Get({"a", "b", "c", "b"})) {
    EXPECT_TRUE(result.ok()) << result.status;
  }
  EXPECT_EQ(Named(), (Names{{"a"}, {"b", "c"}}));
}

TEST_F(RefresherTest, AnAbsentKeyspaceIsToldAfterThreeNodesWereAskedAgain) {
  EXPECT_EQ(Get({"x"})[0].reason, Reason::kKeyspaceNotFound);
  EXPECT_EQ(asked_.size(), 4u);
  EXPECT_TRUE(Get({"a"})[0].ok());
  asked_.clear();
  EXPECT_EQ(Get({"x"})[0].reason, Reason::kKeyspaceNotFound);
  EXPECT_EQ(asked_.size(), 3u);
  EXPECT_EQ(asked_[0].known_epoch(), 3u) << "it may have been made since";
}

// Method: a keyspace is used for the first time while no node can be reached for a second.
TEST_F(RefresherTest, ThatNobodyAnswersDoesNotMakeAKeyspaceAbsent) {
  EXPECT_TRUE(Get({"a"})[0].ok());
  down_until_ = time_.Now() + seconds(1);
  const GetResult result = Get({"b"})[0];
  EXPECT_TRUE(result.ok()) << result.status;
  EXPECT_LT(took_, milliseconds(1200));
}

// Method: for a second only nodes answer that are behind what the client has seen.
TEST_F(RefresherTest, ANodeThatIsBehindDoesNotMakeAKeyspaceAbsent) {
  EXPECT_TRUE(Get({"a"})[0].ok());
  epoch_ = 2;
  keyspaces_ = {"a"};
  loop_.PostAt(time_.Now() + seconds(1), [this] {
    epoch_ = 3;
    keyspaces_ = {"a", "b"};
  });
  const GetResult result = Get({"b"})[0];
  EXPECT_TRUE(result.ok()) << result.status;
}

// A node refuses to parse a question with a name that is not UTF-8, for all who wait for it.
TEST_F(RefresherTest, NamesThatNoKeyspaceCanHaveAreNotAskedFor) {
  const std::string longest(64, 'a');
  for (const std::string& name :
       {std::string("\xff"), std::string("a b"), std::string(), longest + 'a'}) {
    for (const bool is_first : {true, false}) {
      if (is_first) {
        Begin({"n1", "n2", "n3"});
      }
      std::optional<GetResult> refused;
      core_->Get(name, "k", {}, [&](GetResult result) { refused = std::move(result); });
      EXPECT_TRUE(Get({"a"})[0].ok()) << name;
      EXPECT_TRUE(time_.RunUntil([&] { return refused.has_value(); }));
      EXPECT_EQ(refused->reason, Reason::kKeyspaceNotFound) << name;
      EXPECT_EQ(refused->outcome, Outcome::kNotDone);
    }
    std::optional<AlterKeyspaceResult> altered;
    core_->AlterKnobs(name, {}, {}, [&](AlterKeyspaceResult r) { altered = std::move(r); });
    EXPECT_TRUE(time_.RunUntil([&] { return altered.has_value(); }));
    EXPECT_EQ(altered->reason, Reason::kKeyspaceNotFound);
  }
  for (const auto& request : asked_) {
    for (const std::string& name : request.keyspaces()) {
      EXPECT_EQ(name, "a");
    }
  }
  asked_.clear();
  EXPECT_EQ(Get({longest})[0].reason, Reason::kKeyspaceNotFound);
  EXPECT_EQ(Named().at(0), std::vector<std::string>{longest});
}

// Method: a keyspace changes while a client uses another one, which tells it of a newer epoch.
TEST_F(RefresherTest, WhatIsKnownAsOfAnOlderEpochIsUsedAndAskedForAgainOnce) {
  EXPECT_TRUE(Get({"a"})[0].ok());
  ++epoch_;
  EXPECT_TRUE(Get({"b"})[0].ok());
  asked_.clear();
  EXPECT_TRUE(Get({"a"})[0].ok());
  EXPECT_EQ(took_, milliseconds(1)) << "it waits for nothing";
  EXPECT_EQ(gets_.back().header().policy_epoch(), 3u);
  time_.RunFor(milliseconds(1));
  EXPECT_TRUE(Get({"a"})[0].ok());
  EXPECT_EQ(gets_.back().header().policy_epoch(), 4u);
  EXPECT_EQ(Named(), (Names{{"a"}}));
}

TEST_F(RefresherTest, NodesThatAreBehindAreAskedOnceForEachEpoch) {
  EXPECT_TRUE(Get({"a"})[0].ok());
  for (epoch_ = 4; epoch_ < 7; ++epoch_) {
    EXPECT_TRUE(Get({epoch_ % 2 == 0 ? "b" : "c"})[0].ok());
    const uint64_t newest = std::exchange(epoch_, 3);
    asked_.clear();
    for (int i = 0; i < 10; ++i) {
      EXPECT_TRUE(Get({"a"})[0].ok());
      time_.RunFor(milliseconds(1));
    }
    EXPECT_EQ(Named(), (Names{{"a"}}));
    epoch_ = newest;
  }
}

// Method: the answer to a drop is late. Meanwhile the keyspace was made anew, and this client has
// learnt the epoch of that, from it or from another one.
TEST_F(RefresherTest, ALateAnswerToADropDoesNotHideAKeyspaceMadeAnew) {
  transport_.drop = [this](const std::string&, const kv::v1::DropKeyspaceRequest&) {
    kv::v1::DropKeyspaceResponse response;
    response.mutable_keyspace()->add_partitions()->set_group_id(group_);
    return Behaviour<kv::v1::DropKeyspaceResponse>{.answer = response, .after = milliseconds(100)};
  };
  for (const bool is_told_of_all : {true, false}) {
    Begin({"n1", "n2", "n3"});
    EXPECT_TRUE(Get({"a"})[0].ok());
    std::optional<DropKeyspaceResult> dropped;
    core_->DropKeyspace("a", {}, [&](DropKeyspaceResult r) { dropped = std::move(r); });
    epoch_ += 2;
    ++group_;
    EXPECT_TRUE(is_told_of_all ? State().ok() : Get({"b"})[0].ok());
    EXPECT_FALSE(dropped.has_value());
    EXPECT_TRUE(time_.RunUntil([&] { return dropped.has_value(); }));
    EXPECT_TRUE(dropped->ok()) << dropped->status;
    EXPECT_TRUE(Get({"a"})[0].ok()) << is_told_of_all;
  }
}

TEST_F(RefresherTest, AKeyspaceThatWasDroppedAndMadeAnewIsFound) {
  EXPECT_TRUE(Get({"a"})[0].ok());
  keyspaces_.erase("a");
  ++epoch_;
  EXPECT_EQ(Get({"a"})[0].reason, Reason::kKeyspaceNotFound);
  EXPECT_LT(took_, milliseconds(10));
  keyspaces_.insert("a");
  ++epoch_;
  EXPECT_TRUE(Get({"a"})[0].ok());
}

TEST_F(RefresherTest, TheWholeStateTellsOfAllKeyspacesAtOnce) {
  EXPECT_TRUE(State().ok());
  for (const char* const name : {"a", "b", "c"}) {
    EXPECT_TRUE(Get({name})[0].ok()) << name;
  }
  EXPECT_EQ(asked_.size(), 1u);
  EXPECT_EQ(Get({"x"})[0].reason, Reason::kKeyspaceNotFound);
  EXPECT_EQ(asked_[1].known_epoch(), 3u) << "all of it again would be for nothing";
}

TEST_F(RefresherTest, WhoAsksForTheWholeStateGetsIt) {
  EXPECT_TRUE(Get({"a"})[0].ok());
  std::optional<ClusterStateResult> state;
  core_->GetClusterState({}, [&](ClusterStateResult r) { state = std::move(r); });
  EXPECT_TRUE(time_.RunUntil([&] { return state.has_value(); }));
  EXPECT_EQ(state->state.keyspaces.size(), 3u);
}

// Method: whichever endpoint is asked first. Oracle: nothing is read or written anywhere, and the
// answer names both clusters.
TEST_F(RefresherTest, EndpointsOfTwoClustersAreRefusedAtOnce) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    Begin({"n1", "foreign"}, seed);
    const GetResult result = Get({"a"})[0];
    EXPECT_EQ(result.reason, Reason::kRefused);
    EXPECT_EQ(result.outcome, Outcome::kNotDone);
    EXPECT_LE(took_, milliseconds(2));
    const std::string said(result.status.message());
    EXPECT_NE(said.find(kOurs), std::string::npos) << said;
    EXPECT_NE(said.find(kTheirs), std::string::npos) << said;
    std::optional<ClusterStateResult> state;
    core_->GetClusterState({}, [&](ClusterStateResult r) { state = std::move(r); });
    EXPECT_TRUE(time_.RunUntil([&] { return state.has_value(); }));
    EXPECT_EQ(state->reason, Reason::kRefused);
  }
  EXPECT_TRUE(gets_.empty());
}

TEST_F(RefresherTest, EndpointsMayBeOtherNamesOfTheNodesOrDown) {
  Begin({"alias", "n1"});
  EXPECT_TRUE(Get({"a"})[0].ok());
  EXPECT_LE(took_, milliseconds(3));
  silent_ = {"down"};
  Begin({"down", "n1"}, /*seed=*/2);
  EXPECT_TRUE(Get({"a"})[0].ok());
  EXPECT_LE(took_, milliseconds(1300));
}

// Method: whichever endpoint is asked first, one is down. Oracle: who has little time is served
// either way, and who has found it silent does not wait for it again.
TEST_F(RefresherTest, AnEndpointThatIsDownTakesNobodysTime) {
  silent_ = {"down"};
  std::set<std::string> first;
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    Begin({"alias", "down"}, seed);
    transport_.states.clear();
    const GetResult result = Get({"a"}, {.timeout = milliseconds(200)})[0];
    first.insert(transport_.states.at(0));
    EXPECT_TRUE(result.ok()) << result.status;

    Begin({"alias", "down"}, seed);
    transport_.states.clear();
    EXPECT_TRUE(Get({"a"})[0].ok());
    EXPECT_LE(took_, transport_.states.at(0) == "alias" ? milliseconds(255) : milliseconds(1005));
    EXPECT_EQ(transport_.states.size(), 2u) << "each is asked once";

    Begin({"alias", "down"}, seed);
    transport_.states.clear();
    const ClusterStateResult state = State({.timeout = milliseconds(100)});
    EXPECT_TRUE(state.ok()) << state.status;
    EXPECT_LE(took_, milliseconds(100));
  }
  EXPECT_EQ(first.size(), 2u) << "else the seeds show one case only";
}

// Method: all nodes are wiped while a client goes on, and are another cluster at the same
// addresses, with keyspaces of the same names.
TEST_F(RefresherTest, AClusterThatWasFoundedAnewIsNotTakenForTheOldOne) {
  EXPECT_TRUE(Get({"a"})[0].ok());
  EXPECT_EQ(gets_.back().header().cluster(), kOursNumber);
  for (const char* const address : {"n1", "n2", "n3"}) {
    clusters_[address] = kTheirs;
  }
  for (const char* const keyspace : {"a", "b"}) {
    const GetResult result = Get({keyspace})[0];
    EXPECT_EQ(result.reason, Reason::kRefused);
    EXPECT_LT(took_, milliseconds(10));
    const std::string said(result.status.message());
    EXPECT_NE(said.find(kOurs), std::string::npos) << said;
    EXPECT_NE(said.find(kTheirs), std::string::npos) << said;
    EXPECT_NE(said.find("begin a new client"), std::string::npos) << said;
  }
}

TEST_F(RefresherTest, ANodeThatWentToAnotherClusterHoldsUpNothing) {
  EXPECT_TRUE(Get({"a"})[0].ok());
  clusters_["n1"] = kTheirs;
  for (int i = 0; i < 20; ++i) {
    EXPECT_TRUE(Get({i % 2 == 0 ? "a" : "b"})[0].ok());
    EXPECT_LT(took_, milliseconds(10));
    time_.RunFor(seconds(1));
  }
}

TEST_F(RefresherTest, ANodeThatWentToAnotherClusterDoesNotSpeakForItsOldOne) {
  EXPECT_TRUE(Get({"a"})[0].ok());
  clusters_["n1"] = kTheirs;
  for (int i = 0; i < 20; ++i) {
    const ClusterStateResult state = State();
    EXPECT_TRUE(state.ok()) << state.status;
    EXPECT_EQ(state.state.cluster_id, kOurs);
  }
  silent_ = {"n2", "n3"};
  EXPECT_EQ(Get({"a"})[0].reason, Reason::kUnreachable) << "nobody has refused it";
  for (const char* const address : {"n2", "n3"}) {
    clusters_[address] = kTheirs;
  }
  silent_.clear();
  EXPECT_EQ(State().reason, Reason::kRefused);
}

}  // namespace
}  // namespace quorate::client
