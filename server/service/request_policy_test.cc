// What a request's header and its keyspace's policy promise together.
#include <chrono>
#include <memory>
#include <utility>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/exchange/read_index_exchange.h"
#include "server/exchange/replica_reader.h"
#include "server/service/key_value_service.h"
#include "server/service/test_service_context.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

// Node 1 has the only partition of the keyspace k, and no leader answers its questions.
class RequestPolicyTest : public ::testing::Test, public ReadIndexClient {
 protected:
  static constexpr GroupId kGroup{10};

  RequestPolicyTest() {
    keyspace_->set_keyspace_id(5);
    keyspace_->set_name("k");
    keyspace_->set_era(2);
    keyspace_->mutable_policy()->set_partitions(1);
    keyspace_->mutable_policy()->set_value_bytes_max(1000);
    kv::v1::PartitionPlacement* const placement = keyspace_->add_partitions();
    placement->set_group_id(kGroup.value());
    placement->add_replicas()->set_node_id(1);
    context_.clock = &clock_;
    context_.control = &loop_;
    context_.host = &host_;
    context_.view = &view_;
    context_.replica_reader = &reader_;
  }

  void Ask(NodeId /*node_id*/, GroupId /*group*/, MonotonicTime until,
           Callback<uint64_t> done) override {
    loop_.PostAt(until, [ended = std::move(done)]() mutable { ended(absl::UnavailableError("")); });
  }

  template <class Request>
  kv::v1::Reason ReasonFor(Request request) {
    view_.Set(std::make_shared<const ClusterView>(state_, NodeId(1)));
    request.mutable_header()->set_keyspace("k");
    request.set_key("a");
    absl::Status status = absl::UnknownError("no answer");
    service_.Call(CallContext(), request, [&](const auto& got) { status = got.status(); });
    clock_.RunFor(std::chrono::seconds(10));
    EXPECT_FALSE(absl::IsUnknown(status)) << status;
    return ReasonOf(status);
  }

  internal::v1::ClusterState state_;
  kv::v1::Keyspace* const keyspace_ = state_.add_keyspaces();
  ManualScheduler clock_;
  ManualLoop loop_{&clock_};
  fakes::FakeReplicaHost host_{NodeId(1)};
  PublishedView view_;
  ReplicaReader reader_{
      ReplicaReader::Parts{.clock = &clock_, .control = &loop_, .host = &host_, .indexes = this}};
  fakes::FakeServiceContext context_;
  NodeKeyValueService service_{&context_};
};

TEST_F(RequestPolicyTest, ASessionIsKeptWhereTheDefaultIsWeaker) {
  keyspace_->mutable_policy()->set_read(kv::v1::READ_MODE_ANY);
  host_.leaders[kGroup] = NodeId(2);
  host_.data[kGroup]["a"] = "old";
  host_.versions[kGroup] = Version::Make(2, 9);
  kv::v1::GetRequest request;
  EXPECT_EQ(ReasonFor(request), kv::v1::REASON_UNSPECIFIED);
  auto& seen = *request.mutable_header()->mutable_session_token()->add_entries();
  seen.set_keyspace_id(5);
  seen.set_hash_end(UINT64_MAX);
  seen.set_version(Version::Make(2, 10).ToBytes());
  EXPECT_EQ(ReasonFor(request), kv::v1::REASON_TOO_STALE);
}

TEST_F(RequestPolicyTest, ANodeThatHasMissedAChangeOfTheTtlTakesNoWrite) {
  keyspace_->set_policy_epoch(2);
  keyspace_->mutable_change()->mutable_to()->set_ttl_ms(1000);
  host_.leaders[kGroup] = NodeId(1);
  kv::v1::PutRequest request;
  request.mutable_header()->set_policy_epoch(3);
  EXPECT_EQ(ReasonFor(request), kv::v1::REASON_STALE_EPOCH);
  request.mutable_header()->set_policy_epoch(2);
  EXPECT_EQ(ReasonFor(request), kv::v1::REASON_UNSPECIFIED);
}

}  // namespace
}  // namespace quorate
