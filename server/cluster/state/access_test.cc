#include "server/cluster/state/access.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/cluster/state/authorize.h"
#include "server/cluster/state/cluster_delta.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/drawn_changes.h"
#include "server/cluster/state/test_access.h"

namespace quorate {
namespace {

class AccessTest : public testing::Test {
 protected:
  using Rule = kv::v1::KeyspaceRule;

  [[nodiscard]] internal::v1::ClusterCommand CommandFor(const kv::v1::AccessChange& change) const {
    internal::v1::ClusterCommand command;
    command.mutable_change_access()->set_change(change.SerializeAsString());
    command.mutable_change_access()->set_access_epoch(AccessOf(state_).epoch());
    return command;
  }
  void Make(const kv::v1::AccessChange& change) {
    const absl::Status status = ApplyClusterCommand(&state_, CommandFor(change));
    ASSERT_TRUE(status.ok()) << status;
  }
  // Which leaves the state as it was.
  std::string RefusalOf(const kv::v1::AccessChange& change) {
    const std::string before = state_.SerializeAsString();
    const absl::Status status = ApplyClusterCommand(&state_, CommandFor(change));
    EXPECT_EQ(ReasonOf(status), kv::v1::REASON_INVALID_FIELD) << change.DebugString();
    EXPECT_EQ(state_.SerializeAsString(), before);
    return std::string(status.message());
  }
  [[nodiscard]] kv::v1::Reason Verdict(const internal::v1::Caller& caller, kv::v1::Right right,
                                       const std::string& keyspace) const {
    return ReasonOf(Authorize(AccessOf(state_), caller, {.right = right, .keyspace = keyspace}));
  }
  [[nodiscard]] bool May(const std::string& name, kv::v1::Right right,
                         const std::string& keyspace) const {
    return Verdict(*fakes::WithCertificate(name), right, keyspace) == kv::v1::REASON_UNSPECIFIED;
  }

  fakes::DrawnChanges changes_{1, kFeatureLevelKnown};
  internal::v1::ClusterState state_ = changes_.state();
};

TEST_F(AccessTest, ARightIncludesTheLowerOnesOnWhatItsPatternMatchesAndNothingElse) {
  Make(fakes::NewUser("anna"));
  Make(fakes::Granting("anna", kv::v1::RIGHT_WRITE, "shop-*"));
  Make(fakes::Granting("anna", kv::v1::RIGHT_READ, "stock"));
  Make(fakes::Granting("anna", kv::v1::RIGHT_ADMIN, "own*"));
  EXPECT_TRUE(May("anna", kv::v1::RIGHT_READ, "shop-"));
  EXPECT_TRUE(May("anna", kv::v1::RIGHT_WRITE, "shop-a"));
  EXPECT_FALSE(May("anna", kv::v1::RIGHT_ADMIN, "shop-a"));
  EXPECT_FALSE(May("anna", kv::v1::RIGHT_WRITE, "stock"));
  for (const char* other : {"shop", "stocks", "Stock", "a-shop-", "", "*"}) {
    EXPECT_FALSE(May("anna", kv::v1::RIGHT_READ, other)) << other;
  }
  Make(fakes::Granting("anna", kv::v1::RIGHT_READ, "shop-*"));
  EXPECT_FALSE(May("anna", kv::v1::RIGHT_WRITE, "shop-a")) << "a grant takes its pattern's place";
  Make(fakes::Revoking("anna", "shop-*"));
  EXPECT_FALSE(May("anna", kv::v1::RIGHT_READ, "shop-a"));
  Make(fakes::Granting("anna", kv::v1::RIGHT_ADMIN, "*"));
  EXPECT_TRUE(May("anna", kv::v1::RIGHT_ADMIN, ""));
}

TEST_F(AccessTest, OnlyAKnownTokenOrTheCertificateOfAUserProvesAName) {
  const std::string hash(32, 'h');
  Make(fakes::NewUser("anna", hash));
  Make(fakes::NewUser("ben", std::string(32, 'b')));
  const auto verdict = [this](const internal::v1::Caller& caller) {
    return Verdict(caller, kv::v1::RIGHT_UNSPECIFIED, "");
  };
  EXPECT_TRUE(May("admin", kv::v1::RIGHT_ADMIN, ""));
  for (const std::string& name : {std::string(), std::string("node"), std::string("Admin"),
                                  std::string("carl"), std::string("admin\0x", 7)}) {
    EXPECT_EQ(verdict(*fakes::WithCertificate(name)), kv::v1::REASON_NO_NAME) << name;
  }
  internal::v1::Caller caller = *fakes::WithCertificate("admin");
  caller.set_has_token(true);
  caller.set_token_hash(hash);
  for (const char* user : {"", "admin", "ben"}) {
    caller.set_token_user(user);
    EXPECT_EQ(verdict(caller), kv::v1::REASON_NO_NAME) << user;
  }
  caller.set_token_user("anna");
  EXPECT_EQ(verdict(caller), kv::v1::REASON_UNSPECIFIED);
  EXPECT_EQ(Verdict(caller, kv::v1::RIGHT_READ, "k"), kv::v1::REASON_NO_GRANT);
  caller.set_plaintext(true);
  EXPECT_EQ(verdict(caller), kv::v1::REASON_NO_NAME);
  caller.set_plaintext(false);
  kv::v1::AccessChange drop;
  drop.mutable_drop_token()->set_user("anna");
  drop.mutable_drop_token()->set_hash("hhhh");
  Make(drop);
  EXPECT_EQ(verdict(caller), kv::v1::REASON_NO_NAME);
  EXPECT_TRUE(May("anna", kv::v1::RIGHT_UNSPECIFIED, ""));
  drop.set_drop_user("anna");
  Make(drop);
  EXPECT_FALSE(May("anna", kv::v1::RIGHT_UNSPECIFIED, ""));
}

TEST_F(AccessTest, WhatIsMalformedOrTooMuchIsRefusedAndRepeatsChangeNothing) {
  for (const char* name : {"", "admin", "node", "=cmd", "a b", "a\n", "-a"}) {
    RefusalOf(fakes::NewUser(name));
  }
  RefusalOf(fakes::NewUser("anna", "short"));
  RefusalOf(fakes::Granting("anna", kv::v1::RIGHT_READ, "k"));
  RefusalOf({});
  Make(fakes::NewUser("anna", std::string(32, 'h')));
  const uint64_t epoch = state_.epoch();
  Make(fakes::NewUser("anna", std::string(32, 'h')));
  EXPECT_EQ(state_.epoch(), epoch);
  EXPECT_THAT(RefusalOf(fakes::NewUser("anna", std::string(32, 'x'))),
              testing::HasSubstr("exists"));
  for (const char* pattern : {"", "**", "*a", "a b", "a?"}) {
    RefusalOf(fakes::Granting("anna", kv::v1::RIGHT_READ, pattern));
  }
  for (int i = 0; i < kGrantsOfUserMax; ++i) {
    Make(fakes::Granting("anna", kv::v1::RIGHT_READ, std::to_string(i)));
  }
  RefusalOf(fakes::Granting("anna", kv::v1::RIGHT_READ, "more"));
  Make(fakes::Granting("anna", kv::v1::RIGHT_WRITE, "7"));
  kv::v1::Access large = AccessOf(state_);
  large.add_users()->set_name("z" + std::string(kAccessBytesMax, 'z'));
  state_.set_access(large.SerializeAsString());
  EXPECT_THAT(RefusalOf(fakes::NewUser("ben")), testing::HasSubstr("drop some"));
  Make(fakes::Revoking("anna", "7"));
}

TEST_F(AccessTest, MalformedBytesGrantNothing) {
  internal::v1::ClusterCommand command = CommandFor(fakes::NewUser("anna"));
  command.mutable_change_access()->mutable_change()->push_back('\xff');
  EXPECT_FALSE(ApplyClusterCommand(&state_, command).ok());
  Make(fakes::NewUser("anna"));
  state_.mutable_access()->push_back('\xff');
  EXPECT_TRUE(AccessOf(state_).names_required());
  EXPECT_EQ(AccessOf(state_).users_size(), 0);
}

TEST_F(AccessTest, AChangeThatWasJudgedByAnEarlierAccessIsPlannedAgain) {
  const internal::v1::ClusterCommand late = CommandFor(fakes::NewUser("late"));
  Make(fakes::NewUser("anna"));
  EXPECT_TRUE(absl::IsAborted(ApplyClusterCommand(&state_, late)));
  EXPECT_EQ(FindUser(AccessOf(state_), "late"), nullptr);
}

TEST_F(AccessTest, NamesAreRequiredOnlyOfNodesThatRequireTls) {
  EXPECT_THAT(RefusalOf(fakes::RequiringNames()), testing::HasSubstr("node 1"));
  for (internal::v1::NodeRecord& record : *state_.mutable_nodes()) {
    record.mutable_node()->set_requires_tls(true);
  }
  Make(fakes::RequiringNames());
  internal::v1::ClusterCommand start;
  internal::v1::NodeRecord& record = *start.mutable_upsert_node()->mutable_node() = state_.nodes(0);
  record.set_boot(record.boot() + 1);
  record.mutable_node()->set_requires_tls(false);
  EXPECT_EQ(ReasonOf(ApplyClusterCommand(&state_, start)), kv::v1::REASON_INVALID_FIELD);
  record.mutable_node()->set_requires_tls(true);
  EXPECT_TRUE(ApplyClusterCommand(&state_, start).ok());
}

TEST_F(AccessTest, OfEachQuotaTheLongestPatternHoldsAndOfTheAuditTheHighest) {
  Make(fakes::Ruling("team-a", &Rule::set_operations_per_second, 4));
  Make(fakes::Ruling("team-a*", &Rule::set_operations_per_second, 3));
  Make(fakes::Ruling("*", &Rule::set_operations_per_second, 1));
  Make(fakes::Ruling("team*", &Rule::set_operations_per_second, 2));
  Make(fakes::Ruling("*", &Rule::set_stored_bytes, 9));
  Make(fakes::Ruling("team*", &Rule::set_audit, kv::v1::AUDIT_ALL));
  Make(fakes::Ruling("team-a", &Rule::set_audit, kv::v1::AUDIT_WRITES));
  uint64_t expected = 0;
  for (const char* keyspace : {"x", "team-b", "team-ab", "team-a"}) {
    const Rule rule = RuleFor(AccessOf(state_), keyspace);
    EXPECT_EQ(rule.operations_per_second(), ++expected);
    EXPECT_EQ(rule.stored_bytes(), 9u);
    EXPECT_EQ(rule.audit(), expected == 1 ? kv::v1::AUDIT_UNSPECIFIED : kv::v1::AUDIT_ALL);
  }
  Make(fakes::Ruling("team-a*", &Rule::set_operations_per_second, 0));
  EXPECT_EQ(RuleFor(AccessOf(state_), "team-ab").operations_per_second(), 2u);
  EXPECT_EQ(AccessOf(state_).rules_size(), 3);
}

TEST_F(AccessTest, OtherChangesTravelWithoutItAndKeepIt) {
  internal::v1::ClusterState copy = state_;
  internal::v1::ClusterCommand full;
  full.mutable_set_full_keyspaces()->add_keyspace_ids(7);
  for (const internal::v1::ClusterCommand& command : {CommandFor(fakes::NewUser("anna")), full}) {
    ASSERT_TRUE(ApplyClusterCommand(&state_, command).ok());
    const internal::v1::ClusterDelta delta = DeltaOf(command, state_).value();
    EXPECT_EQ(delta.head().has_access(), command.has_change_access());
    ASSERT_TRUE(ApplyDelta(&copy, delta));
    EXPECT_EQ(copy.SerializeAsString(), state_.SerializeAsString());
  }
}

}  // namespace
}  // namespace quorate
