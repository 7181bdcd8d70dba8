// Which nodes a whole client asks, when they are at different distances.
#include "client/src/routing/distances.h"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/src/client_core.h"
#include "client/src/routing/router.h"
#include "client/src/transport/test_transport.h"
#include "client/src/watch/watch_call.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate::client {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;

// Four nodes, whose addresses are their zones, own all four partitions of a quorum keyspace. Each
// is the first owner of one. The client is in us, and its endpoint in ap.
class DistancesTest : public testing::Test {
 protected:
  enum class Kind : uint8_t { kGet, kPut, kScan };

  DistancesTest() {
    state_.set_cluster_id("c1");
    state_.set_epoch(3);
    auto* const keyspace = state_.add_keyspaces();
    keyspace->set_name("k");
    keyspace->mutable_policy()->set_replication(kv::v1::REPLICATION_QUORUM);
    for (uint32_t number = 0; const auto& [zone, milliseconds_away] : away_) {
      auto* const partition = keyspace->add_partitions();
      partition->set_partition(number);
      partition->set_group_id(10 + number);
      for (uint32_t i = 0; i < 4; ++i) {
        partition->add_replicas()->set_node_id((number + i) % 4 + 1);
      }
      auto* const node = state_.add_nodes();
      node->set_node_id(++number);
      node->set_address(zone);
      node->set_zone(zone);
    }
    transport_.state = [this](const std::string& address, const auto&) {
      return Behaviour<kv::v1::GetClusterStateResponse>{.answer = state_,
                                                        .silent = silent_.contains(address),
                                                        .after = milliseconds(away_[address])};
    };
    Serve(&transport_.get);
    Serve(&transport_.put);
    Serve(&transport_.scan);
  }

  template <class Request, class Response>
  void Serve(TestTransport::Rule<Request, Response>* rule) {
    *rule = [this](const std::string& address, const Request&) {
      asked_.insert(address);
      return Behaviour<Response>{.silent = silent_.contains(address),
                                 .after = milliseconds(away_[address]) + work_};
    };
  }

  void Connect(const std::string& region) {
    ClientCoreOptions options;
    options.endpoints = {"ap"};
    options.transport = &transport_;
    options.clock = &time_;
    options.executor = &loop_;
    options.region = region;
    options.short_lived = !region.empty();  // which a region overrides
    core_ = std::make_unique<ClientCore>(options);
    transport_.states.clear();
  }

  // Makes calls 100 ms apart, and returns the nodes that got an attempt.
  std::set<std::string> Ask(Kind kind, int count) {
    asked_.clear();
    for (int i = 0; i < count; ++i) {
      bool ended = false;
      const auto done = [&](const Result& result) {
        EXPECT_TRUE(result.ok()) << result.status;
        ended = true;
      };
      if (kind == Kind::kGet) {
        core_->Get("k", std::to_string(i), {}, done);
      } else if (kind == Kind::kPut) {
        core_->Put("k", std::to_string(i), "v", {}, done);
      } else {
        core_->Scan("k", {}, {}, done);
      }
      EXPECT_TRUE(time_.RunUntil([&] { return ended; }));
      time_.RunFor(milliseconds(100));
    }
    return asked_;
  }

  std::string WatchedAt(const std::string& key) {
    const auto watch = core_->Watch("k", {.key = key}, {});
    const size_t before = transport_.lines.size();
    watch->Next([](const WatchUpdate&) {});
    EXPECT_TRUE(time_.RunUntil([&] { return transport_.lines.size() > before; }));
    TestLine& line = *transport_.lines.at(before);
    time_.RunFor(milliseconds(away_[line.address]));
    line.Say(kv::v1::WatchResponse());
    time_.RunFor(milliseconds(200));
    return line.address;
  }

  std::map<std::string, int> away_ = {{"ap", 150}, {"eu", 60}, {"us", 1}, {"us/b", 2}};
  Duration work_{};
  std::set<std::string> silent_;
  std::set<std::string> asked_;
  kv::v1::GetClusterStateResponse state_;
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  TestTransport transport_{&time_};
  std::unique_ptr<ClientCore> core_;
};

TEST_F(DistancesTest, WithARegionNothingLeavesIt) {
  away_["eu"] = 0;
  state_.mutable_nodes(1)->set_zone("us-east/us");
  for (const Kind kind : {Kind::kGet, Kind::kPut, Kind::kScan}) {
    Connect("us");
    EXPECT_THAT(Ask(kind, 100), ElementsAre("us", "us/b"));
    EXPECT_EQ(transport_.states.size(), 1U) << "no probes";
  }
}

TEST_F(DistancesTest, WithoutAKnownRegionEachKindOfRequestFindsTheNearest) {
  for (const char* region : {"", "mars"}) {
    for (const Kind kind : {Kind::kGet, Kind::kPut, Kind::kScan}) {
      Connect(region);
      Ask(kind, 20);
      EXPECT_THAT(Ask(kind, 600), ElementsAre("us", "us/b"));
      EXPECT_LT(transport_.states.size(), 35U) << "probes become rare";
    }
  }
}

TEST_F(DistancesTest, SlowWritesDoNotHideTheDistance) {
  work_ = milliseconds(400);
  Connect("");
  Ask(Kind::kPut, 2);
  EXPECT_THAT(Ask(Kind::kPut, 200), ElementsAre("us", "us/b"));
}

TEST_F(DistancesTest, FailsOverNearestFirstAndReturns) {
  for (const char* region : {"us", ""}) {
    Connect(region);
    Ask(Kind::kGet, 10);
    silent_ = {"us"};
    EXPECT_THAT(Ask(Kind::kGet, 10), ElementsAre("us", "us/b"));
    silent_.insert("us/b");
    Ask(Kind::kGet, 10);
    EXPECT_THAT(Ask(Kind::kGet, 100), ElementsAre("eu")) << "only probes try the silent ones";
    EXPECT_THAT(Ask(Kind::kPut, 300), ElementsAre("eu"));
    silent_ = {"us"};
    Ask(Kind::kPut, 15);
    EXPECT_THAT(Ask(Kind::kPut, 20), ElementsAre("us/b"));
    silent_.clear();
  }
}

TEST_F(DistancesTest, FollowsDistancesThatChange) {
  Connect("");
  Ask(Kind::kPut, 20);
  away_["us"] = away_["us/b"] = 200;
  Ask(Kind::kPut, 200);
  EXPECT_THAT(Ask(Kind::kPut, 50), ElementsAre("eu"));
  away_["ap"] = 1;
  Ask(Kind::kPut, 70);
  EXPECT_THAT(Ask(Kind::kPut, 50), ElementsAre("ap"));
}

TEST_F(DistancesTest, SimilarDistancesKeepTheLoadSpread) {
  for (const int base : {0, 58}) {
    away_ = {{"ap", base + 1}, {"eu", base + 2}, {"us", base + 3}, {"us/b", base + 4}};
    for (const Kind kind : {Kind::kGet, Kind::kPut, Kind::kScan}) {
      Connect("");
      Ask(kind, 20);
      EXPECT_EQ(Ask(kind, 100).size(), 4U);
      EXPECT_TRUE(base > 0 || transport_.states.size() == 1) << "a LAN needs no probes";
    }
  }
}

TEST_F(DistancesTest, ANodeThatBeganSlowlyGetsItsShare) {
  away_ = {{"ap", 1}, {"eu", 300}, {"us", 1}, {"us/b", 1}};
  Connect("");
  ASSERT_TRUE(Ask(Kind::kPut, 20).contains("eu"));
  away_["eu"] = 1;
  EXPECT_EQ(Ask(Kind::kPut, 50).size(), 4U);
}

TEST_F(DistancesTest, WatchesOpenAtTheNearestNodes) {
  for (const std::string region : {"us", ""}) {
    Connect(region);
    int far = 0;
    for (int i = 0; i < 40; ++i) {
      far += WatchedAt(i % 2 == 0 ? "" : std::to_string(i)).starts_with("us") ? 0 : 1;
    }
    EXPECT_EQ(far, region.empty() ? 1 : 0);
  }
}

TEST_F(DistancesTest, AWatchLeavesARegionOnceTwoOfItsNodesHaveFailed) {
  state_.mutable_nodes(1)->set_zone("us/c");
  Connect("us");
  const auto watch = core_->Watch("k", {}, {});
  watch->Next([](const WatchUpdate&) {});
  for (size_t i = 0; i < 3; ++i) {
    ASSERT_TRUE(time_.RunUntil([&] { return transport_.lines.size() > i; }));
    EXPECT_EQ(transport_.lines[i]->address == "ap", i == 2);
    transport_.lines[i]->Say(absl::UnavailableError("it is cut off"));
  }
}

TEST_F(DistancesTest, TheNearestNodesTakeEqualTurns) {
  Router router({}, "us");
  ASSERT_TRUE(router.Install(state_).ok());
  std::vector<uint64_t> first;
  for (uint64_t turn = 0; turn < 4; ++turn) {
    Route route;
    ASSERT_EQ(router.FindKeyspace("k", turn, &route), Router::Lookup::kFound);
    router.SortByDistance(&route, turn);
    first.push_back(route.nodes.front());
  }
  EXPECT_THAT(first, ElementsAre(3, 4, 3, 4));
}

TEST_F(DistancesTest, ASloppyKeyspaceFallsBackToTheRegion) {
  Router router({}, "us");
  ASSERT_TRUE(router.Install(state_).ok());
  const Route route{.nodes = {1}, .sloppy = true};
  EXPECT_EQ(router.Pick(route, {"ap"}, time_.Now()).value_or(Target()).address, "us");
}

TEST_F(DistancesTest, ForgetsNodesThatMovedOrWereRemoved) {
  Distances distances("us");
  distances.SetNodes(state_);
  state_.mutable_nodes(1)->set_zone("us/c");
  state_.mutable_nodes(2)->set_removed(true);
  distances.SetNodes(state_);
  std::vector<uint64_t> nodes = {1, 2, 3, 4};
  EXPECT_EQ(distances.Sort(nodes), 2U);
  EXPECT_THAT(nodes, ElementsAre(2, 4, 1, 3));
}

TEST_F(DistancesTest, ProbesAreLimitedForEachRequestAndNode) {
  std::vector<uint64_t> nodes;
  for (uint64_t id = 5; id < 25; ++id) {
    state_.add_nodes()->set_node_id(nodes.emplace_back(id));
  }
  Distances distances("");
  distances.SetNodes(state_);
  distances.NoteAnswer(5, milliseconds(60), time_.Now());
  for (const size_t count : {16U, 4U, 0U}) {
    EXPECT_EQ(distances.TakeProbes(nodes, 5, time_.Now(), [](const auto&) { return false; }).size(),
              count);
  }
}

}  // namespace
}  // namespace quorate::client
