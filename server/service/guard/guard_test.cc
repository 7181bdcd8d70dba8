#include "server/service/guard/guard.h"

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "proto/result_status.h"
#include "server/cluster/state/access.h"
#include "server/cluster/state/test_access.h"
#include "server/service/guard/guarded_services.h"

namespace quorate {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

class AgreeingAdmin final : public AdminService {
 public:
  void Dispatch(const CallContext& /*call*/, const AdminRpc& rpc) override {
    VisitRpc(rpc, []<class Request>(const Request& /*request*/, auto reply) {
      reply(ResponseOf<Request>());
    });
  }
};

// anna may write k, and names are required.
class GuardTest : public testing::Test, public AuditLog {
 protected:
  using Rule = kv::v1::KeyspaceRule;

  GuardTest() {
    state_.add_keyspaces()->set_name("k");
    state_.mutable_keyspaces(0)->set_keyspace_id(5);
    Make(fakes::NewUser("anna"));
    Make(fakes::Granting("anna", kv::v1::RIGHT_WRITE, "k"));
    Make(fakes::RequiringNames());
  }

  void Append(AuditKind kind, std::string line, Task then) override {
    lines_[kind].push_back(std::move(line));
    after_sync_ = std::move(then);
  }

  void Publish() { view_.Set(std::make_shared<const ClusterView>(state_, NodeId(2))); }
  void Make(const kv::v1::AccessChange& change) {
    internal::v1::ChangeAccess command;
    command.set_change(change.SerializeAsString());
    command.set_access_epoch(AccessOf(state_).epoch());
    EXPECT_TRUE(ApplyChangeAccess(&state_, command).ok());
    Publish();
  }
  void Waive() {
    kv::v1::Access access = AccessOf(state_);
    access.set_names_required(false);
    state_.set_access(access.SerializeAsString());
    Publish();
  }
  [[nodiscard]] bool Holds() {
    return writes_.EnforcedEpoch(AccessOf(state_)) == AccessOf(state_).epoch();
  }

  template <class Request>
  static Request Of(const std::string& key = "a") {
    Request request;
    request.mutable_header()->set_keyspace("k");
    request.set_key(key);
    return request;
  }
  template <class Request>
  std::unique_ptr<Guard::CallState> Open(const std::string& name, const Request& request) {
    auto state =
        std::make_unique<Guard::CallState>(fakes::WithCertificate(name), from_, Describe(request));
    entered_ = guard_->Enter(state.get(), &request);
    return state;
  }
  // From its beginning to its end.
  template <class Request>
  kv::v1::Reason Ask(const std::string& name, const Request& request,
                     const absl::Status& end = {}) {
    const auto state = Open(name, request);
    return ReasonOf(entered_.ok() ? guard_->Leave(state.get(), end, nullptr) : entered_);
  }

  static constexpr kv::v1::Reason kServed = kv::v1::REASON_UNSPECIFIED;
  ManualScheduler clock_;
  MetricsRegistry metrics_;
  internal::v1::ClusterState state_;
  PublishedView view_;
  AuthorizedWrites writes_;
  std::map<AuditKind, std::vector<std::string>> lines_;
  Task after_sync_;  // of the last line
  Guard::Parts parts_{.clock = &clock_,
                      .view = &view_,
                      .authorized_writes = &writes_,
                      .metrics = &metrics_,
                      .audit = this};
  std::optional<Guard> guard_{std::in_place, parts_};
  CallOrigin from_ = CallOrigin::kClient;
  absl::Status entered_;
};

TEST_F(GuardTest, AReadIsJudgedAgainWhenItIsAnswered) {
  const auto read = Open("anna", Of<kv::v1::GetRequest>());
  ASSERT_TRUE(entered_.ok());
  Make(fakes::Revoking("anna", "k"));
  EXPECT_TRUE(Holds());
  EXPECT_EQ(ReasonOf(guard_->Leave(read.get(), absl::OkStatus(), nullptr)),
            kv::v1::REASON_NO_GRANT);
}

TEST_F(GuardTest, ARevocationHoldsWhenTheWritesThatItWouldRefuseHaveEnded) {
  const auto of_admin = Open("admin", Of<kv::v1::PutRequest>());
  const auto of_anna = Open("anna", Of<kv::v1::PutRequest>());
  Make(fakes::NewUser("ben"));
  EXPECT_TRUE(Holds());
  Make(fakes::Revoking("anna", "k"));
  EXPECT_FALSE(Holds());
  EXPECT_TRUE(guard_->Leave(of_anna.get(), absl::OkStatus(), nullptr).ok())
      << "done is told as done";
  EXPECT_TRUE(Holds());
}

TEST_F(GuardTest, RequiringNamesWaitsForWritesWithoutOneAndOtherChangesDoNot) {
  parts_.requires_tls = true;
  guard_.emplace(parts_);
  state_.clear_access();
  Publish();
  EXPECT_FALSE(guard_->IsIdle());
  auto nameless = Open("", Of<kv::v1::PutRequest>());
  Make(fakes::NewUser("ben"));
  EXPECT_TRUE(Holds());
  Make(fakes::RequiringNames());
  EXPECT_FALSE(Holds());
  nameless.reset();
  EXPECT_TRUE(Holds());
}

TEST_F(GuardTest, AStreamKeepsNoViewAndStaysRefused) {
  const auto watch = Open("anna", Of<kv::v1::WatchRequest>());
  ASSERT_TRUE(guard_->Leave(watch.get(), absl::OkStatus(), nullptr).ok());
  const std::weak_ptr<const ClusterView> before = view_.Get();
  Make(fakes::Revoking("anna", "k"));
  EXPECT_TRUE(before.expired());
  EXPECT_FALSE(guard_->Recheck(watch.get()).ok());
  EXPECT_FALSE(guard_->Recheck(watch.get()).ok());
}

TEST_F(GuardTest, WhileNamesAreWaivedRefusalsAreOnlyToldButUsersAreGuarded) {
  Waive();
  EXPECT_EQ(Ask("", Of<kv::v1::PutRequest>()), kServed);
  EXPECT_EQ(Ask("anna", Of<kv::v1::PutRequest>()), kServed);
  EXPECT_EQ(metrics_.Sum("quorate_requests_unenforced_total"), 1);
  EXPECT_THAT(lines_[AuditKind::kRefused], ElementsAre(HasSubstr(R"("outcome":"served")")));
  kv::v1::ChangeAccessRequest change;
  *change.mutable_change() = fakes::NewUser("planted");
  EXPECT_EQ(Ask("", change), kv::v1::REASON_NO_NAME);
  EXPECT_EQ(Ask("anna", change), kv::v1::REASON_NO_GRANT);
  EXPECT_EQ(Ask("admin", change), kServed);
}

TEST_F(GuardTest, AnotherAccountIsRefusedByTheNodeThatItReaches) {
  Waive();
  const auto caller = std::make_shared<internal::v1::Caller>();
  caller->set_other_account(true);
  const auto request = Of<kv::v1::GetRequest>();
  Guard::CallState state(caller, CallOrigin::kClient, Describe(request));
  EXPECT_THAT(std::string(guard_->Enter(&state, &request).message()), HasSubstr("--allow-account"));
  EXPECT_EQ(ReasonOf(guard_->CheckAccess(nullptr, *caller, Need())), kv::v1::REASON_NO_NAME);
}

TEST_F(GuardTest, AClosedNodeAsksItsClientsForNamesFromItsFirstMoment) {
  parts_.requires_auth = true;
  guard_.emplace(parts_);
  state_.clear_access();
  Publish();
  EXPECT_FALSE(guard_->IsIdle());
  EXPECT_EQ(Ask("", Of<kv::v1::GetRequest>()), kv::v1::REASON_NO_NAME);
  from_ = CallOrigin::kNode;
  EXPECT_EQ(Ask("", Of<kv::v1::GetRequest>()), kServed) << "the other node was open to it";
  from_ = CallOrigin::kClient;
  view_.Set(nullptr);
  EXPECT_EQ(Ask("", kv::v1::InitRequest()), kv::v1::REASON_NO_NAME);
  EXPECT_EQ(Ask("admin", kv::v1::InitRequest()), kServed);
  EXPECT_EQ(Ask("anna", Of<kv::v1::GetRequest>()), kv::v1::REASON_NOT_INITIALISED);
}

TEST_F(GuardTest, WhatIsPassedOnIsJudgedAndNeitherCountedNorLoggedTwice) {
  Make(fakes::Ruling("k", &Rule::set_operations_per_second, 1));
  Make(fakes::Ruling("k", &Rule::set_audit, kv::v1::AUDIT_ALL));
  from_ = CallOrigin::kNode;
  EXPECT_EQ(Ask("", Of<kv::v1::PutRequest>()), kv::v1::REASON_NO_NAME);
  EXPECT_EQ(Ask("anna", Of<kv::v1::PutRequest>()), kServed);
  EXPECT_EQ(Ask("anna", Of<kv::v1::PutRequest>()), kServed);
  EXPECT_TRUE(lines_.empty());
}

TEST_F(GuardTest, ReadsThatBeginTogetherAreHeldToTheQuotaOfBytesAndLogged) {
  Make(fakes::Ruling("k", &Rule::set_bytes_per_second, 1000));
  const auto first = Open("anna", Of<kv::v1::GetRequest>());
  const auto second = Open("anna", Of<kv::v1::GetRequest>());
  ASSERT_TRUE(entered_.ok());
  kv::v1::GetResponse answer;
  answer.set_value(std::string(5000, 'v'));
  EXPECT_TRUE(guard_->Leave(first.get(), absl::OkStatus(), &answer).ok());
  EXPECT_EQ(ReasonOf(guard_->Leave(second.get(), absl::OkStatus(), &answer)),
            kv::v1::REASON_QUOTA_EXCEEDED);
  EXPECT_EQ(Ask("anna", Of<kv::v1::PutRequest>()), kv::v1::REASON_QUOTA_EXCEEDED);
  EXPECT_THAT(lines_[AuditKind::kRefused],
              ElementsAre(HasSubstr("QUOTA_EXCEEDED"), HasSubstr("QUOTA_EXCEEDED")));
}

TEST_F(GuardTest, WhoIsRefusedUsesUpNoQuotaAndABatchCountsItsOperations) {
  Make(fakes::Ruling("k", &Rule::set_operations_per_second, 3));
  kv::v1::BatchRequest batch;
  batch.mutable_header()->set_keyspace("k");
  for (int i = 0; i < 3; ++i) {
    batch.add_operations()->mutable_get()->set_key("a");
  }
  EXPECT_EQ(Ask("", batch), kv::v1::REASON_NO_NAME);
  EXPECT_EQ(Ask("anna", batch), kServed);
  EXPECT_EQ(Ask("anna", Of<kv::v1::GetRequest>()), kv::v1::REASON_QUOTA_EXCEEDED);
}

TEST_F(GuardTest, AFullKeyspaceTakesAllThatDoesNotMakeItGrow) {
  Make(fakes::Ruling("k", &Rule::set_stored_bytes, 1));
  state_.add_full_keyspaces(5);
  Make(fakes::Ruling("k", &Rule::set_bytes_per_second, 1000));
  EXPECT_EQ(Ask("anna", Of<kv::v1::PutRequest>()), kv::v1::REASON_QUOTA_EXCEEDED);
  EXPECT_EQ(Ask("anna", Of<kv::v1::IncrementRequest>()), kv::v1::REASON_QUOTA_EXCEEDED);
  EXPECT_EQ(Ask("anna", Of<kv::v1::DeleteRequest>()), kServed);
  EXPECT_EQ(Ask("anna", Of<kv::v1::TouchRequest>()), kServed);
  kv::v1::BatchRequest batch;
  batch.mutable_header()->set_keyspace("k");
  batch.add_operations()->mutable_delete_()->set_key("a");
  EXPECT_EQ(Ask("anna", batch), kServed);
  batch.add_operations()->mutable_put()->set_key("a");
  EXPECT_EQ(Ask("anna", batch), kv::v1::REASON_QUOTA_EXCEEDED);
  Make(fakes::Ruling("k", &Rule::set_stored_bytes, 2));
  EXPECT_EQ(Ask("anna", batch), kServed);
}

TEST_F(GuardTest, TheAuditLogHasKeysAndOutcomesAndNoValues) {
  auto put = Of<kv::v1::PutRequest>("a\"\n\x01=1");
  put.set_value("secret");
  put.mutable_condition()->set_if_value("secret");
  (void)Ask("anna", put);
  EXPECT_TRUE(lines_.empty());
  Make(fakes::Ruling("k", &Rule::set_audit, kv::v1::AUDIT_WRITES));
  (void)Ask("anna", put);
  (void)Ask("anna", Of<kv::v1::GetRequest>());
  (void)Ask("anna", put, MakeError(kv::v1::REASON_NOT_LEADER, kv::v1::OUTCOME_NOT_DONE, ""));
  (void)Ask("anna", Of<kv::v1::DeleteRequest>("\xff"),
            MakeError(kv::v1::REASON_LEADER_LOST, kv::v1::OUTCOME_UNKNOWN, ""));
  kv::v1::BatchRequest batch;
  batch.mutable_header()->set_keyspace("k");
  batch.add_operations()->mutable_put()->set_key("b");
  batch.mutable_operations(0)->mutable_put()->set_value("secret");
  batch.add_operations()->mutable_delete_()->set_key(std::string(129, 'c'));
  kv::v1::BatchResponse results;
  results.add_results();
  PutStatus(MakeError(kv::v1::REASON_CONDITION_FALSE, kv::v1::OUTCOME_NOT_DONE, ""),
            results.add_results());
  (void)guard_->Leave(Open("anna", batch).get(), absl::OkStatus(), &results);
  EXPECT_THAT(
      lines_[AuditKind::kData],
      ElementsAre(
          R"({"time":"2023-11-14T23:13:20.000000Z","node":2,"user":"anna","from":"10.0.0.9:1",)"
          R"("call":"Put","keyspace":"k","key":"a\"\n\u0001=1","outcome":"done"})",
          HasSubstr(R"("key_b64":"/w==","outcome":"unknown","reason":"LEADER_LOST"})"),
          AllOf(HasSubstr(R"("operations":[{"op":"put","key":"b"},{"op":"delete","key":"cc)"),
                HasSubstr(R"("key_bytes":129}],"outcomes":["done","not-done"],"outcome":"mixed"})"),
                Not(HasSubstr("secret")))));
}

TEST_F(GuardTest, AdministrationIsAlwaysLoggedAndPaddingDoesNotHideIt) {
  kv::v1::DropKeyspaceRequest drop;
  drop.set_name("k");
  drop.GetReflection()->MutableUnknownFields(&drop)->AddLengthDelimited(99, std::string(9000, 'x'));
  (void)Ask("admin", drop);
  (void)Ask("admin", kv::v1::ListTasksRequest());
  EXPECT_THAT(lines_[AuditKind::kAdmin], ElementsAre(HasSubstr(R"("request":{"name":"k"})")));
}

TEST_F(GuardTest, AnAdminChangeIsAnsweredOnlyOnceItsLineIsSynced) {
  AgreeingAdmin inner;
  CallContext call;
  call.caller = fakes::WithCertificate("admin");
  kv::v1::DropKeyspaceRequest drop;
  drop.set_name("k");
  bool is_done = false;
  Guarded(&*guard_, &inner)->Call(call, drop, [&](const auto& answer) { is_done = answer.ok(); });
  EXPECT_THAT(lines_[AuditKind::kAdmin], ElementsAre(HasSubstr(R"("outcome":"done")")));
  ASSERT_FALSE(is_done);
  after_sync_();
  EXPECT_TRUE(is_done);
}

TEST_F(GuardTest, AFloodOfRefusalsIsCountedAndNotWritten) {
  for (int i = 0; i < 1000; ++i) {
    (void)Ask("\"x\n", Of<kv::v1::GetRequest>());
  }
  clock_.RunFor(std::chrono::seconds(1));
  (void)Ask("\"x\n", Of<kv::v1::GetRequest>());
  ASSERT_EQ(lines_[AuditKind::kRefused].size(), AuditTrail::kRefusalsPerSecond + 1);
  EXPECT_THAT(lines_[AuditKind::kRefused].back(),
              AllOf(HasSubstr(R"("claims":"\"x\n")"), HasSubstr(R"("left_out":900})")));
}

TEST_F(GuardTest, TheEndOfAFloodIsCountedWithoutAFurtherRefusal) {
  ManualLoop timers(&clock_);
  parts_.timers = &timers;
  guard_.emplace(parts_);
  for (int i = 0; i < 1000; ++i) {
    (void)Ask("a\x7f\u0085\u2028", Of<kv::v1::GetRequest>());
  }
  EXPECT_THAT(lines_[AuditKind::kRefused].back(), HasSubstr(R"("claims":"a\u007f\u0085\u2028")"));
  clock_.RunFor(std::chrono::seconds(2));
  EXPECT_THAT(lines_[AuditKind::kRefused].back(), HasSubstr(R"("node":2,"left_out":900})"));
}

// A GET, and a MULTI of an MSET and an unknown command.
internal::v1::ExecuteRequest ThreeRedisCommands() {
  internal::v1::ExecuteRequest request;
  request.mutable_header()->set_keyspace("k");
  request.set_access(internal::v1::REDIS_ACCESS_STORE);
  const auto fill = [](internal::v1::RedisCommand* command, const std::vector<std::string>& words) {
    command->mutable_arguments()->Assign(words.begin(), words.end());
    return command;
  };
  fill(request.add_commands(), {"GET", "a"})->set_database(3);
  internal::v1::RedisCommand* const exec = fill(request.add_commands(), {"EXEC"});
  fill(exec->add_queued(), {"MSET", "b", "secret", "\xff", "secret"});
  fill(exec->add_queued(), {"secret"});
  return request;
}

TEST_F(GuardTest, EachRedisCommandCountsAgainstTheRate) {
  Make(fakes::Ruling("k", &Rule::set_operations_per_second, 3));
  EXPECT_EQ(Ask("anna", ThreeRedisCommands()), kServed);
  EXPECT_EQ(Ask("anna", ThreeRedisCommands()), kv::v1::REASON_QUOTA_EXCEEDED);
}

TEST_F(GuardTest, RedisCommandsAreAuditedWithKeysAndWithoutValues) {
  auto request = ThreeRedisCommands();
  EXPECT_EQ(AuditDetailsOf(request),
            R"(,"commands":[{"op":"get","db":3,"keys":[{"key":"a"}]},)"
            R"({"op":"mset","db":0,"keys":[{"key":"b"},{"key_b64":"/w=="}]},)"
            R"({"op":"unknown","db":0,"keys":[]}])");
  for (int i = 0; i < 100'000; ++i) {
    request.mutable_commands(1)->mutable_queued(0)->add_arguments("x");
  }
  EXPECT_THAT(AuditDetailsOf(request),
              AllOf(HasSubstr(R"("truncated":true)"), testing::SizeIs(testing::Lt(30'000U))));
}

}  // namespace
}  // namespace quorate
