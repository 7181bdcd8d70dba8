// Grants and quotas on whole nodes: from when on a change holds.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "proto/error_detail.h"
#include "server/cluster/state/test_access.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

// One partition on three of four nodes. Names are required, anna may write k, and client_ is admin.
class NamesTest : public testing::Test, protected WholeNodes {
 protected:
  template <class Response>
  using Awaited = std::shared_ptr<std::optional<absl::StatusOr<Response>>>;

  NamesTest() : WholeNodes(27, 4) {
    cluster_.SetRequiresTls(true);
    cluster_.SetCaller(fakes::WithCertificate("admin"));
    Found("k", 1);
    EXPECT_TRUE(Write("k", "a", "0").ok());
    Change(client::CreateUser{.name = "anna"});
    Change(Grant(client::Right::kWrite));
    Change(client::RequireNames());
    scheduler_.RunFor(std::chrono::seconds(5));
  }

  static client::SetGrant Grant(client::Right right) {
    return {.user = "anna", .grant = {.keyspaces = "k", .right = right}};
  }
  client::ChangeAccessResult Change(const client::AccessChange& change,
                                    Duration timeout = kTimeout) {
    auto result = Await<client::ChangeAccessResult>(
        [&](auto done) { client_.core().ChangeAccess(change, {.timeout = timeout}, done); });
    EXPECT_TRUE(result.ok()) << result.status;
    return result;
  }
  client::AccessResult Access() {
    return Await<client::AccessResult>(
        [&](auto done) { client_.core().GetAccess({.timeout = kTimeout}, done); });
  }

  bool Leads(uint32_t machine, GroupId group) {
    Node* node = cluster_.node(machine);
    return node->replica_host()->LeaderOf(group) == node->identity().node_id;
  }
  uint32_t MachineThat(const std::function<bool(uint32_t)>& fits) {
    uint32_t machine = 1;
    while (machine < cluster_.size() && !fits(machine)) {
      ++machine;
    }
    return machine;
  }
  GroupId Partition() {
    return GroupId(cluster_.node(1)->cluster_view()->keyspace("k")->partitions(0).group_id());
  }
  // It leads nothing, so it passes requests on.
  uint32_t Bystander() {
    return MachineThat(
        [this](uint32_t each) { return !Leads(each, Partition()) && !Leads(each, kMetaGroup); });
  }

  static CallContext OfAnna() {
    return {.deadline = {}, .trace_id = "", .caller = fakes::WithCertificate("anna")};
  }
  Awaited<kv::v1::PutResponse> BeginPut(uint32_t machine, const std::string& keyspace = "k") {
    kv::v1::PutRequest request;
    request.mutable_header()->set_keyspace(keyspace);
    request.mutable_header()->set_timeout_ms(8000);
    request.set_key("a");
    request.set_value("1");
    auto put = std::make_shared<std::optional<absl::StatusOr<kv::v1::PutResponse>>>();
    cluster_.node(machine)->key_value_service()->Call(
        OfAnna(), request, [put](auto answer) { *put = std::move(answer); });
    return put;
  }
  template <class Response>
  kv::v1::Reason EndOf(const Awaited<Response>& call) {
    EXPECT_TRUE(scheduler_.RunUntilTrue([&] { return call->has_value(); }, kTimeout));
    return call->has_value() ? ReasonOf((*call)->status()) : kv::v1::REASON_INTERNAL_FAULT;
  }
};

TEST_F(NamesTest, WhenAChangeReturnsItHoldsAtEveryNode) {
  for (int round = 0; round < 6; ++round) {
    const bool may = round % 2 == 1;
    const auto changed = Change(Grant(may ? client::Right::kWrite : client::Right::kRead));
    EXPECT_TRUE(changed.changed && changed.behind.busy.empty() && changed.behind.unreached.empty());
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      EXPECT_EQ(cluster_.node(machine)->cluster_view()->access().users(0).grants(0).right(),
                may ? kv::v1::RIGHT_WRITE : kv::v1::RIGHT_READ);
    }
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      EXPECT_EQ(EndOf(BeginPut(machine)),
                may ? kv::v1::REASON_UNSPECIFIED : kv::v1::REASON_NO_GRANT);
    }
  }
  EXPECT_GT(cluster_.Sum("quorate_requests_passed_total"), 0u);
}

TEST_F(NamesTest, ANodeWithAFailedStoreDecidesByGrantsThatItCouldNotStore) {
  const uint32_t failed = Bystander();
  ASSERT_TRUE(cluster_.Inject({.kind = FaultKind::kIoError, .node = failed}).ok());
  Change(Grant(client::Right::kNone));
  scheduler_.RunFor(std::chrono::seconds(2));
  const auto put = BeginPut(failed);
  EXPECT_TRUE(put->has_value()) << "it has let the write in";
  EXPECT_EQ(EndOf(put), kv::v1::REASON_NO_GRANT);
}

TEST_F(NamesTest, ARevocationWaitsForAWriteThatIsUnderWay) {
  client::Policy policy;
  policy.replicas = policy.partitions = 1;
  const auto created = Await<client::CreateKeyspaceResult>(
      [&](auto done) { client_.core().CreateKeyspace("one", policy, {}, done); });
  Change(client::SetGrant{"anna", {.keyspaces = "one", .right = client::Right::kWrite}});
  const NodeId holder(created.keyspace.partitions.at(0).replicas.at(0).node_id);
  const uint32_t down =
      MachineThat([&](uint32_t each) { return cluster_.node(each)->identity().node_id == holder; });
  cluster_.Crash(down, CrashKind::kProcess);
  scheduler_.RunFor(std::chrono::seconds(10));
  const auto put = BeginPut(down % 4 + 1, "one");  // looks for a leader, for seconds
  const auto revoked = Change(client::SetGrant{"anna", {.keyspaces = "one"}});
  EXPECT_TRUE(revoked.behind.busy.empty());
  EXPECT_TRUE(put->has_value());
}

TEST_F(NamesTest, ANodeThatIsBehindIsNamedAndWhatItPassesOnIsJudgedAgain) {
  const uint32_t behind = Bystander();
  const uint64_t id = cluster_.node(behind)->identity().node_id.value();
  network_.Isolate(SimCluster::AddressOf(behind));
  EXPECT_THAT(Change(Grant(client::Right::kNone)).behind.unreached, testing::ElementsAre(id));
  EXPECT_THAT(Access().behind.unreached, testing::ElementsAre(id));
  const auto put = BeginPut(behind);
  EXPECT_FALSE(put->has_value()) << "it has let the write in";
  ASSERT_TRUE(cluster_.HealAll().ok());
  EXPECT_EQ(EndOf(put), kv::v1::REASON_NO_GRANT);
  EXPECT_EQ(Read("k", "a").value, "0");
  scheduler_.RunFor(std::chrono::seconds(2));
  EXPECT_TRUE(Access().behind.unreached.empty());
}

TEST_F(NamesTest, AWatchTellsNothingThatWasWrittenAfterItsGrantWent) {
  kv::v1::WatchRequest request;
  request.mutable_header()->set_keyspace("k");
  const auto stream = cluster_.node(Bystander())->watch_service()->Watch(OfAnna(), request);
  const auto next = [&stream] {
    auto message = std::make_shared<std::optional<absl::StatusOr<kv::v1::WatchResponse>>>();
    stream->Next([message](auto answer) { *message = std::move(answer); });
    return message;
  };
  ASSERT_EQ(EndOf(next()), kv::v1::REASON_UNSPECIFIED);
  Change(Grant(client::Right::kNone));
  const auto open = next();
  ASSERT_TRUE(Write("k", "a", "secret").ok());
  EXPECT_EQ(EndOf(open), kv::v1::REASON_NO_GRANT);
}

TEST_F(NamesTest, GrantsOutliveAPowerLossOfAllAndNoNodeStartsWithLessTls) {
  CrashAll(CrashKind::kPowerLoss);
  cluster_.SetRequiresTls(false);
  EXPECT_THAT(cluster_.Start(1).ToString(), testing::HasSubstr("--tls require"));
  cluster_.SetRequiresTls(true);
  StartAll();
  cluster_.SetCaller(nullptr);
  EXPECT_EQ(Read("k", "a").exact_reason(), client::ExactReason::kNoName);
  cluster_.SetCaller(fakes::WithCertificate("anna"));
  EXPECT_EQ(Read("k", "a").value, "0");
}

TEST_F(NamesTest, TheLibraryWaitsForARateQuota) {
  Change(client::KeyspaceRule{.keyspaces = "k", .operations_per_second = 10});
  const MonotonicTime begun = scheduler_.Now();
  WriteKeys("k", 60, "v");
  EXPECT_GE(scheduler_.Now() - begun, std::chrono::milliseconds(4900));
  EXPECT_LE(scheduler_.Now() - begun, std::chrono::seconds(6));
}

TEST_F(NamesTest, AKeyspaceIsFullByOneCopyUntilKeysAreDeletedWhoeverLeads) {
  Change(client::KeyspaceRule{.keyspaces = "k*", .stored_bytes = 3'000'000});
  const std::string value(1'000'000, 'v');
  WriteKeys("k", 2, value);
  scheduler_.RunFor(std::chrono::seconds(5));
  EXPECT_EQ(Access().limits.at(0).stored_bytes, 2 * (2 + value.size() + 1) + 2);
  ASSERT_TRUE(Write("k", "last", value).ok());
  scheduler_.RunFor(std::chrono::seconds(5));
  EXPECT_EQ(Write("k", "b", "1").exact_reason(), client::ExactReason::kQuotaExceeded);
  CrashAll(CrashKind::kProcess);
  StartAll();
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(Write("k", "b", "1").exact_reason(), client::ExactReason::kQuotaExceeded);
    scheduler_.RunFor(std::chrono::milliseconds(300));
  }
  cluster_.Crash(MachineThat([this](uint32_t each) { return Leads(each, Partition()); }),
                 CrashKind::kProcess);
  ASSERT_TRUE(Await<client::WriteResult>([&](auto done) {
                client_.core().Delete("k", "last", {.timeout = kTimeout}, done);
              }).ok());
  scheduler_.RunFor(std::chrono::seconds(8));
  EXPECT_TRUE(Write("k", "b", "1").ok());
}

TEST_F(NamesTest, ADroppedKeyspaceCountsForTheQuotaOfItsNameUntilItIsPurged) {
  Change(client::KeyspaceRule{.keyspaces = "k", .stored_bytes = 100});
  ASSERT_TRUE(Write("k", "a", std::string(100, 'v')).ok());
  kv::v1::ChangeSettingsRequest settings;
  settings.mutable_settings()->set_keep_dropped_ms(86'400'000);
  kv::v1::DropKeyspaceRequest drop;
  drop.set_name("k");
  ASSERT_TRUE(Send(settings).ok() && Send(drop).ok());
  ASSERT_TRUE(Await<client::CreateKeyspaceResult>([&](auto done) {
                client_.core().CreateKeyspace("k", {.partitions = 1}, {}, done);
              }).ok());
  scheduler_.RunFor(std::chrono::seconds(30));
  EXPECT_THAT(std::string(Write("k", "b", "1").status.message()),
              testing::HasSubstr("`kvctl keyspace purge k~"));
  kv::v1::PurgeKeyspaceRequest purge;
  purge.set_name("k");
  ASSERT_EQ(Send(purge).response.keyspace_ids_size(), 1);
  scheduler_.RunFor(std::chrono::seconds(5));
  EXPECT_TRUE(Write("k", "b", "1").ok());
}

TEST_F(NamesTest, WhatHasExpiredInAQuorumKeyspaceDoesNotCount) {
  client::Policy policy;
  policy.replication = client::Replication::kQuorum;
  policy.atomic = false;
  policy.partitions = 2;
  policy.ttl = std::chrono::seconds(10);
  ASSERT_TRUE(Await<client::CreateKeyspaceResult>([&](auto done) {
                client_.core().CreateKeyspace("cache", policy, {}, done);
              }).ok());
  Change(client::KeyspaceRule{.keyspaces = "cache", .stored_bytes = 100});
  ASSERT_TRUE(Write("cache", "a", std::string(100, 'v')).ok());
  scheduler_.RunFor(std::chrono::seconds(5));
  EXPECT_EQ(Write("cache", "b", "1").reason, client::Reason::kRefused);
  cluster_.Crash(Bystander(), CrashKind::kProcess);  // so nothing is purged
  scheduler_.RunFor(std::chrono::seconds(10));
  EXPECT_TRUE(Write("cache", "b", "1").ok());
}

}  // namespace
}  // namespace quorate::sim
