#include <chrono>
#include <map>
#include <memory>
#include <string>

#include "client/src/client_core.h"
#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "quorate/keyspace.h"

namespace quorate::client {
namespace {

// Plays a node that answers inline, so that blocking calls need no thread. Each page has one key.
class ManyKeysTest : public testing::Test, public Transport {
 public:
  std::unique_ptr<WatchChannel> Watch(const std::string&, const kv::v1::WatchRequest&) override {
    return nullptr;
  }
  void Reconnect(const std::string&) override {}

 protected:
  void Dispatch(const std::string&, MonotonicTime, const ClientRpc& rpc) override {
    VisitRpc(rpc, [this](const auto& request, auto done) { done(this->Serve(request)); });
  }
  static absl::Status Serve(const google::protobuf::Message&) {
    return absl::UnimplementedError("");
  }
  [[nodiscard]] kv::v1::GetClusterStateResponse Serve(const kv::v1::GetClusterStateRequest&) const {
    kv::v1::GetClusterStateResponse state;
    state.set_epoch(1);
    state.add_nodes()->set_node_id(1);
    state.mutable_nodes(0)->set_address("n1");
    kv::v1::Keyspace& keyspace = *state.add_keyspaces();
    keyspace.set_name("orders");
    *keyspace.mutable_policy() = policy_;
    keyspace.add_partitions()->add_replicas()->set_node_id(1);
    return state;
  }
  absl::StatusOr<kv::v1::ScanResponse> Serve(const kv::v1::ScanRequest& request) {
    scan_ = request;
    if (policy_.replication() == kv::v1::REPLICATION_QUORUM &&
        request.header().read_mode() == kv::v1::READ_MODE_LINEARIZABLE) {
      return InvalidField("header.read_mode", "needs raft");
    }
    if (--pages_ < 0) {
      return MakeError(kv::v1::REASON_NO_GRANT, kv::v1::OUTCOME_NOT_DONE, "revoked");
    }
    kv::v1::ScanResponse page;
    page.add_entries()->set_key("k");
    page.set_next_page_token("\xfb\xff");
    return page;
  }
  kv::v1::BatchResponse Serve(const kv::v1::BatchRequest& request) {
    batch_ = request;
    kv::v1::BatchResponse response;
    response.add_results()->set_existed(true);
    return response;
  }

  int pages_ = 3;  // then scans are refused
  kv::v1::KeyspacePolicy policy_;
  kv::v1::ScanRequest scan_;    // the last one
  kv::v1::BatchRequest batch_;  // the last one
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  Keyspace orders_{
      std::make_shared<ClientCore>(ClientCoreOptions{.endpoints = {"n1"},
                                                     .transport = this,
                                                     .clock = &time_,
                                                     .executor = &loop_,
                                                     .client_id = {},
                                                     .default_timeout = std::chrono::minutes(1)}),
      "orders"};
};

TEST_F(ManyKeysTest, EmptyInputSucceedsButAnEmptyPrefixIsRefused) {
  EXPECT_TRUE(orders_.PutMany(std::map<std::string, std::string>()));
  EXPECT_TRUE(orders_.DeleteMany({}));
  EXPECT_EQ(orders_.DeletePrefix("").reason, Reason::kInvalidArgument);
}

TEST_F(ManyKeysTest, DeletePrefixIsUnknownOnceItHasDeleted) {
  const DeletePrefixResult partly = orders_.DeletePrefix("k");
  EXPECT_EQ(partly.outcome, Outcome::kUnknown);
  EXPECT_EQ(partly.count, 3U);
  EXPECT_EQ(orders_.DeletePrefix("k").outcome, Outcome::kNotDone);
  EXPECT_EQ(scan_.header().read_mode(), kv::v1::READ_MODE_LINEARIZABLE);
}

TEST_F(ManyKeysTest, DeletePrefixReadsAnOwnerOfEveryWrite) {
  policy_.set_replication(kv::v1::REPLICATION_QUORUM);
  policy_.set_replicas(5);
  policy_.set_write_quorum(kv::v1::QUORUM_SIZE_TWO);
  EXPECT_EQ(orders_.DeletePrefix("k").count, 3U);
  EXPECT_EQ(scan_.header().quorum(), kv::v1::QUORUM_SIZE_FOUR);
  EXPECT_EQ(batch_.header().quorum(), kv::v1::QUORUM_SIZE_FOUR);
}

TEST_F(ManyKeysTest, DeletePrefixAsksAllOwnersOfASloppyKeyspace) {
  policy_.set_replication(kv::v1::REPLICATION_QUORUM);
  policy_.set_replicas(3);
  policy_.set_on_partition(kv::v1::ON_PARTITION_SLOPPY);
  EXPECT_EQ(orders_.DeletePrefix("k").count, 3U);
  EXPECT_EQ(scan_.header().quorum(), kv::v1::QUORUM_SIZE_ALL);
}

TEST_F(ManyKeysTest, APageIsWholeOrFails) {
  const CursorPage page = orders_.Page({}, "", {.limit = 2});
  EXPECT_EQ(page.entries.size(), 2U);
  EXPECT_EQ(page.cursor, "-_8");
  const CursorPage failed = orders_.Page({}, page.cursor, {.limit = 2});
  EXPECT_EQ(failed.reason, Reason::kNotAuthorised);
  EXPECT_TRUE(failed.entries.empty());
}

TEST_F(ManyKeysTest, AnExactTimeoutIsNotTheDefault) {
  EXPECT_TRUE(orders_.Scan({}, {.timeout = ExactTimeout(std::chrono::seconds(5))}));
  EXPECT_NEAR(scan_.header().timeout_ms(), 5000, 50);
}

}  // namespace
}  // namespace quorate::client
