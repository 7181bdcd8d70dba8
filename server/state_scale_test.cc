// What the cluster state costs where there are 100 nodes and 102,400 partitions: one change, one
// node's start, one client's. Bytes are asserted; times are printed. Beside each figure stands that
// of the whole state, which all of them cost once.
#include <rocksdb/options.h>
#include <rocksdb/statistics.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/testing/manual_loops.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "server/admin/state_answer.h"
#include "server/cluster/state/cluster_delta.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/meta_group.h"
#include "server/cluster/state/replica_specs.h"
#include "server/cluster/state/state_publisher.h"
#include "server/cluster/state/stored_state.h"
#include "server/storage/apply_batch.h"
#include "server/storage/log_store.h"
#include "server/storage/test_folder.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;
using internal::v1::ClusterState;

constexpr uint64_t kFleet = 100;
constexpr uint32_t kKeyspacesOfFleet = 50;
constexpr uint32_t kPartitionsEach = 2048;

ClusterCommand Announcement(uint64_t node, uint64_t boot) {
  ClusterCommand command;
  internal::v1::NodeRecord* const record = node == 1 && boot == 1
                                               ? command.mutable_init()->mutable_first_node()
                                               : command.mutable_upsert_node()->mutable_node();
  record->set_disk_id(fmt::format("{:016}", node));
  record->set_boot(boot);
  record->mutable_node()->set_address(fmt::format("node-{}.example.net:7400", node));
  record->mutable_node()->set_peer_address(fmt::format("node-{}.example.net:7401", node));
  record->mutable_node()->set_http_address(fmt::format("node-{}.example.net:7402", node));
  record->mutable_node()->set_zone(fmt::format("eu/z{}", node % 3));
  record->mutable_node()->set_weight(1);
  command.set_origin(0x9e3779b97f4a7c15);
  if (command.has_init()) {
    command.mutable_init()->set_cluster_id(std::string(kIdBytes, 'C'));
    command.mutable_init()->set_meta_incarnation(1);
  }
  return command;
}

ClusterState Fleet() {
  ClusterState state;
  for (uint64_t node = 1; node <= kFleet; ++node) {
    EXPECT_TRUE(ApplyClusterCommand(&state, Announcement(node, 1)).ok());
  }
  for (uint32_t i = 0; i < kKeyspacesOfFleet; ++i) {
    ClusterCommand command;
    command.mutable_create_keyspace()->set_planned_epoch(state.epoch());
    kv::v1::Keyspace* const keyspace = command.mutable_create_keyspace()->mutable_keyspace();
    keyspace->set_name(fmt::format("keyspace-{}", i));
    keyspace->mutable_policy()->set_partitions(kPartitionsEach);
    keyspace->mutable_policy()->set_replicas(3);
    for (uint64_t partition = 0; partition < kPartitionsEach; ++partition) {
      kv::v1::PartitionPlacement* const placement = keyspace->add_partitions();
      for (uint64_t replica = 0; replica < 3; ++replica) {
        placement->add_replicas()->set_node_id(1 + (partition * 7 + replica + i) % kFleet);
      }
    }
    EXPECT_TRUE(ApplyClusterCommand(&state, command).ok());
  }
  return state;
}

ClusterCommand MoveIn(const ClusterState& state, int partition) {
  const kv::v1::PartitionPlacement& placement = state.keyspaces(20).partitions(partition);
  ClusterCommand move;
  move.mutable_begin_move()->set_group_id(placement.group_id());
  move.mutable_begin_move()->set_placement_epoch(placement.epoch());
  move.mutable_begin_move()->add_leaving(placement.replicas(0).incarnation());
  move.mutable_begin_move()->add_to_nodes(placement.replicas(2).node_id() % kFleet + 1);
  return move;
}

template <typename Work>
double ProcessorMs(Work work) {
  const std::clock_t start = std::clock();
  work();
  return 1000.0 * static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC;
}

class FleetDisk {
 public:
  NodeRecords& records() { return records_; }
  // Bytes that RocksDB has appended to its log since the last call.
  uint64_t Written() { return counters_->getAndResetTickerCount(rocksdb::WAL_FILE_BYTES); }

 private:
  TestFolder folder_;
  std::shared_ptr<rocksdb::Statistics> counters_ = rocksdb::CreateDBStatistics();
  std::unique_ptr<LogStore> store_ =
      LogStore::Open({.path = folder_.Sub("log"),
                      .adjust = [this](rocksdb::Options& rocks) { rocks.statistics = counters_; }})
          .value();
  NodeRecords records_{store_.get()};
};

// A node's share of the work with a new state, up to its replicas: these know whether they changed.
class FleetNode : public ViewListener {
 public:
  explicit FleetNode(const ClusterState& state) {
    runtime_.workers = {&loop_};
    runtime_.log_writer = &loop_;
    keeper_ = std::make_unique<StatePublisher>(runtime_, &disk_.records());
    keeper_->SetSelf(NodeId(5));
    keeper_->Start(nullptr, this);
    keeper_->Offer(state);
    Run();
    disk_.Written();
  }

  void OnView(std::shared_ptr<const ClusterView> view) override {
    EXPECT_FALSE(SpecsOf(view->state(), view->self()).empty());
    view_ = std::move(view);
  }
  StatePublisher& keeper() { return *keeper_; }
  FleetDisk& disk() { return disk_; }
  [[nodiscard]] const ClusterView& view() const { return *view_; }
  void Run() { time_.RunFor(std::chrono::seconds(1)); }

 private:
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  Runtime runtime_;
  FleetDisk disk_;
  std::unique_ptr<StatePublisher> keeper_;
  std::shared_ptr<const ClusterView> view_;
};

struct ChangeCost {
  size_t sent = 0;        // to each node
  size_t to_cache = 0;    // of each node
  size_t to_replica = 0;  // of the meta group
  double at_voter_ms = 0;
  double at_others_ms = 0;
};

// A voter of the meta group and another node.
class FleetPair {
 public:
  FleetPair() : FleetPair(Fleet()) {}

  [[nodiscard]] const ClusterState& state() const { return voter_.view().state(); }

  ChangeCost Change(const ClusterCommand& command) {
    ChangeCost cost;
    cost.at_voter_ms = ProcessorMs([&] {
      std::string text;
      EXPECT_TRUE(meta_.ApplyCluster(command, &text).ok());
      ApplyBatch batch;
      batch.PutClusterState(ReplicaId(1), text);
      cost.to_replica = batch.ByteSize();
      voter_.Run();
    });
    const uint64_t epoch = state().epoch();
    const std::string sent = voter_.keeper().ChangesBetween(epoch - 1, epoch).at(0);
    cost.sent = sent.size();
    cost.at_others_ms = ProcessorMs([&] {
      if (internal::v1::ClusterDelta delta; delta.ParseFromString(sent)) {
        other_.keeper().OfferChanges({delta});
      }
      other_.Run();
    });
    EXPECT_EQ(other_.view().epoch(), epoch);
    cost.to_cache = other_.disk().Written();
    return cost;
  }

 private:
  explicit FleetPair(const ClusterState& fleet) : voter_(fleet), other_(fleet) {
    StateRow row;
    const std::string bytes = fleet.SerializeAsString();
    meta_.RestoreCluster(row.Begin(bytes));
  }

  FleetNode voter_;
  FleetNode other_;
  MetaGroup meta_{&voter_.keeper()};
};

// Of five: the most bytes, the middle times.
template <typename Make>
ChangeCost CostOfChanges(FleetPair* pair, Make make) {
  ChangeCost most;
  std::vector<double> at_voter;
  std::vector<double> at_others;
  for (int round = 0; round < 5; ++round) {
    const ChangeCost cost = pair->Change(make(round));
    most.sent = std::max(most.sent, cost.sent);
    most.to_cache = std::max(most.to_cache, cost.to_cache);
    most.to_replica = std::max(most.to_replica, cost.to_replica);
    at_voter.push_back(cost.at_voter_ms);
    at_others.push_back(cost.at_others_ms);
  }
  std::sort(at_voter.begin(), at_voter.end());
  std::sort(at_others.begin(), at_others.end());
  most.at_voter_ms = at_voter[2];
  most.at_others_ms = at_others[2];
  return most;
}

TEST(StateScaleTest, AChangeCostsWhatItChangesAndNotWhatThereIs) {
  FleetPair pair;
  const std::pair<const char*, ChangeCost> costs[] = {
      {"a replica moves", CostOfChanges(&pair, [&](int i) { return MoveIn(pair.state(), i); })},
      {"a node restarts",
       CostOfChanges(&pair, [&](int i) { return Announcement(7 + static_cast<uint64_t>(i), 2); })}};
  for (const auto& [what, cost] : costs) {
    fmt::print(
        "{}: bytes sent {}, to a cache {}, to a voter's data {}; processor {:.1f} ms, at a "
        "voter {:.1f} ms\n",
        what, cost.sent, cost.to_cache, cost.to_replica, cost.at_others_ms, cost.at_voter_ms);
    EXPECT_LT(std::max({cost.sent, cost.to_cache, cost.to_replica}), 500u) << what;
  }
  fmt::print("of that, finding a node's replicas: {:.1f} ms; a copy of the state: {:.1f} ms\n",
             ProcessorMs([&] { EXPECT_FALSE(SpecsOf(pair.state(), NodeId(5)).empty()); }),
             ProcessorMs([&] { EXPECT_NE(ClusterState(pair.state()).epoch(), 0u); }));
}

// From the disk to the node's replicas.
void PrintStart(const char* what, FleetDisk* disk, uint64_t epoch) {
  size_t bytes = 0;
  std::unique_ptr<ClusterView> view;
  const double ms = ProcessorMs([&] {
    const std::string text = disk->records().LoadClusterCache().value();
    bytes = text.size();
    ClusterState state;
    ASSERT_TRUE(StoredState::Read(text, &state).ok());
    view = std::make_unique<ClusterView>(std::move(state), NodeId(5));
    EXPECT_FALSE(SpecsOf(view->state(), view->self()).empty());
  });
  ASSERT_NE(view, nullptr);
  EXPECT_EQ(view->epoch(), epoch);
  EXPECT_LT(bytes, 2 * view->state().ByteSizeLong());
  fmt::print("a node starts, {}: bytes read {}; processor {:.1f} ms\n", what, bytes, ms);
}

// Changes until one is written as a new base, a hundred to a sync.
TEST(StateScaleTest, NewBasesCostEachChangeLittleAndKeepAStartShort) {
  ClusterState state = Fleet();
  FleetDisk disk;
  ASSERT_TRUE(disk.records().SaveClusterCache(state.SerializeAsString()).ok());
  PrintStart("whole", &disk, state.epoch());
  StoredState stored;
  ASSERT_TRUE(disk.records().SaveClusterCache(stored.Write(state, {})).ok());
  disk.Written();
  uint64_t changes = 0;
  for (bool is_base = false; !is_base;) {
    ASSERT_LT(changes, 20'000u) << "the row grows without end";
    const uint64_t epoch = state.epoch();
    std::vector<std::string> deltas;
    for (uint64_t node = 1; node <= kFleet; ++node) {
      const ClusterCommand command = Announcement(node, 2 + changes++);
      ASSERT_TRUE(ApplyClusterCommand(&state, command).ok());
      deltas.push_back(
          DeltaOf(command, state).value_or(internal::v1::ClusterDelta()).SerializeAsString());
    }
    const std::string text = stored.Write(state, deltas);
    is_base = text.size() > 1'000'000;
    if (is_base) {
      PrintStart("the longest row", &disk, epoch);
    }
    ASSERT_TRUE(disk.records().SaveClusterCache(text).ok());
  }
  const uint64_t each = disk.Written() / changes;
  EXPECT_LT(each, 1000u);
  fmt::print("a new base after {} changes; with it {} bytes to a disk for each\n", changes, each);
}

TEST(StateScaleTest, AClientsStartCostsTheKeyspaceThatItUses) {
  const ClusterView view(Fleet(), NodeId(5));
  fakes::FakeReplicaHost host(NodeId(5));
  for (const ReplicaSpec& spec : SpecsOf(view.state(), view.self())) {
    host.leaders[spec.group] = view.self();
  }
  for (const bool named : {false, true}) {
    kv::v1::GetClusterStateRequest request;
    request.set_named_only(named);
    request.add_keyspaces("keyspace-7");
    std::string sent;
    const double at_node =
        ProcessorMs([&] { sent = StateAnswerOf(view, host, request).SerializeAsString(); });
    kv::v1::GetClusterStateResponse answer;
    const double at_client = ProcessorMs([&] { ASSERT_TRUE(answer.ParseFromString(sent)); });
    fmt::print("a client starts, {}: bytes sent {}; processor {:.1f} ms, to decode {:.1f} ms\n",
               named ? "one keyspace" : "whole", sent.size(), at_node, at_client);
    if (named) {
      EXPECT_LT(sent.size(), 50 * kPartitionsEach);
    }
  }
}

}  // namespace
}  // namespace quorate
