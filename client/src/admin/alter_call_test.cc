#include "client/src/admin/alter_call.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>

#include <chrono>
#include <map>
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

using google::protobuf::FieldDescriptor;
using kv::v1::KeyspacePolicy;

// No field has its default, but for the lists of regions, which are no knobs.
KeyspacePolicy AllTurned() {
  KeyspacePolicy policy;
  const auto* const reflection = policy.GetReflection();
  for (int i = 0; i < policy.GetDescriptor()->field_count(); ++i) {
    const FieldDescriptor* const field = policy.GetDescriptor()->field(i);
    switch (field->cpp_type()) {
      case FieldDescriptor::CPPTYPE_ENUM:
        reflection->SetEnumValue(
            &policy, field,
            field->enum_type()->value(field->enum_type()->value_count() - 1)->number());
        break;
      case FieldDescriptor::CPPTYPE_UINT32:
        reflection->SetUInt32(&policy, field, static_cast<uint32_t>(1000 + i));
        break;
      case FieldDescriptor::CPPTYPE_UINT64:
        reflection->SetUInt64(&policy, field, static_cast<uint64_t>(1000 + i));
        break;
      case FieldDescriptor::CPPTYPE_BOOL:
        reflection->SetBool(&policy, field, true);
        break;
      default:
        EXPECT_TRUE(field->is_repeated()) << "what is another value of " << field->name() << "?";
    }
  }
  policy.set_read(kv::v1::READ_MODE_BOUNDED);  // with another one there is no bound
  policy.clear_lease_chosen();                 // nodes set it
  return policy;
}

std::set<std::string> Differing(const KeyspacePolicy& a, const KeyspacePolicy& b) {
  std::set<std::string> names;
  for (int i = 0; i < a.GetDescriptor()->field_count(); ++i) {
    const FieldDescriptor* const field = a.GetDescriptor()->field(i);
    KeyspacePolicy mixed = a;
    const auto* const reflection = mixed.GetReflection();
    if (field->cpp_type() == FieldDescriptor::CPPTYPE_ENUM) {
      reflection->SetEnumValue(&mixed, field, reflection->GetEnumValue(b, field));
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_BOOL) {
      reflection->SetBool(&mixed, field, reflection->GetBool(b, field));
    } else if (field->cpp_type() == FieldDescriptor::CPPTYPE_UINT64) {
      reflection->SetUInt64(&mixed, field, reflection->GetUInt64(b, field));
    } else if (!field->is_repeated()) {
      reflection->SetUInt32(&mixed, field, reflection->GetUInt32(b, field));
    }
    if (mixed.SerializeAsString() != a.SerializeAsString()) {
      names.insert(field->name());
    }
  }
  return names;
}

class AlterCallTest : public testing::Test {
 protected:
  AlterCallTest() {
    transport_.state = [this](const std::string&, const kv::v1::GetClusterStateRequest&) {
      return Behaviour<kv::v1::GetClusterStateResponse>{.answer = state_};
    };
    transport_.alter = [this](const std::string&, const kv::v1::AlterKeyspaceRequest& request) {
      sent_.push_back(request);
      Behaviour<kv::v1::AlterKeyspaceResponse> answer;
      if (request.policy_epoch() == state_.keyspaces(0).policy_epoch()) {
        *answer.answer->mutable_keyspace() = state_.keyspaces(0);
        answer.answer->set_changed(true);
      } else {
        answer.answer = MakeError(kv::v1::REASON_STALE_EPOCH, kv::v1::OUTCOME_NOT_DONE, "changed");
      }
      return answer;
    };
    state_.set_cluster_id("c1");
    state_.set_epoch(3);
    auto* const node = state_.add_nodes();
    node->set_node_id(1);
    node->set_address("n1");
    auto* const keyspace = state_.add_keyspaces();
    keyspace->set_name("orders");
    keyspace->set_policy_epoch(5);
    *keyspace->mutable_policy() = AllTurned();
    ClientCoreOptions options;
    options.endpoints = {"n1"};
    options.transport = &transport_;
    options.clock = &time_;
    options.executor = &loop_;
    core_ = std::make_unique<ClientCore>(options);
  }

  AlterKeyspaceResult Alter(const PolicyKnobs& knobs, const std::string& name = "orders") {
    std::optional<AlterKeyspaceResult> result;
    core_->AlterKnobs(name, knobs, {}, [&](AlterKeyspaceResult r) { result = std::move(r); });
    EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
    return result.value_or(AlterKeyspaceResult());
  }

  kv::v1::GetClusterStateResponse state_;
  std::vector<kv::v1::AlterKeyspaceRequest> sent_;
  ManualScheduler time_;
  ManualLoop loop_{&time_};
  TestTransport transport_{&time_};
  std::unique_ptr<ClientCore> core_;
};

// A field of KeyspacePolicy without a row is a knob that was forgotten: PolicyKnobs, Altered and
// the conversions need it, too.
TEST_F(AlterCallTest, WhatIsNotNamedStaysWhicheverKnobIs) {
  const std::map<std::string, PolicyKnobs> knobs = {
      {"replication", {.replication = Replication::kRaft}},
      {"replicas", {.replicas = 5}},
      {"partitions", {.partitions = 8}},
      {"routing", {.routing = Routing::kTag}},
      {"read", {.read = ReadMode::kSession}},
      {"durability", {.durability = Durability::kFsync}},
      {"value_bytes_max", {.value_bytes_max = 4096}},
      {"lease", {.lease = LeaseUse::kOn}},
      {"read_quorum", {.read_quorum = QuorumSize::kTwo}},
      {"write_quorum", {.write_quorum = QuorumSize::kTwo}},
      {"atomic", {.atomic = false}},
      {"staleness_bound_ms", {.staleness_bound_ms = 700}},
      {"on_partition", {.on_partition = OnPartition::kStrict}},
      {"conflict", {.conflict = Conflict::kLww}},
      {"scripts", {.scripts = ScriptUse::kOn}},
      {"evict", {.evict = Eviction::kLru}},
      {"budget_bytes", {.budget_bytes = 4096}},
      {"evict_only_ttl", {.evict_only_ttl = false}},
      {"ttl_ms", {.ttl = std::chrono::seconds(7)}},
      {"changes_ms", {.changes = std::chrono::seconds(8)}},
      {"split_above_bytes", {.split_above_bytes = 2 << 20}}};
  for (int i = 0; i < KeyspacePolicy::descriptor()->field_count(); ++i) {
    const std::string name = KeyspacePolicy::descriptor()->field(i)->name();
    if (KeyspacePolicy::descriptor()->field(i)->is_repeated() || name == "lease_chosen") {
      continue;
    }
    ASSERT_TRUE(knobs.contains(name)) << name;
    EXPECT_TRUE(Alter(knobs.at(name)).ok()) << name;
    std::set<std::string> expected = {name};
    if (name == "read") {
      expected.insert("staleness_bound_ms");  // a session has none
    }
    EXPECT_EQ(Differing(AllTurned(), sent_.back().policy()), expected) << name;
    EXPECT_EQ(sent_.back().policy_epoch(), 5u);
  }
}

// Oracle: a node keeps the ttl if a policy lacks the field.
TEST_F(AlterCallTest, ATtlIsRemovedBySendingZero) {
  EXPECT_TRUE(Alter({.ttl = kNeverExpires}).ok());
  EXPECT_TRUE(sent_.back().policy().has_ttl_ms());
  EXPECT_EQ(sent_.back().policy().ttl_ms(), 0u);
  state_.mutable_keyspaces(0)->mutable_policy()->clear_ttl_ms();
  EXPECT_TRUE(Alter({.atomic = false}).ok());
  EXPECT_FALSE(sent_.back().policy().has_ttl_ms());
  EXPECT_EQ(Alter({.ttl = std::chrono::seconds(-1)}).reason, Reason::kInvalidArgument);
}

TEST_F(AlterCallTest, ABoundStaysWhereTheModeIsNamedAgain) {
  EXPECT_TRUE(Alter({.read = ReadMode::kBounded}).ok());
  EXPECT_EQ(Differing(AllTurned(), sent_.back().policy()), std::set<std::string>());
}

// Method: while the first request is on its way somebody else alters another knob. Oracle: the
// second one leaves that as it is by then.
TEST_F(AlterCallTest, WhatOthersAlterMeanwhileStays) {
  const auto judge = transport_.alter;
  transport_.alter = [&](const std::string& address, const kv::v1::AlterKeyspaceRequest& request) {
    if (sent_.empty()) {
      state_.set_epoch(4);
      state_.mutable_keyspaces(0)->set_policy_epoch(6);
      state_.mutable_keyspaces(0)->mutable_policy()->clear_atomic();
    }
    return judge(address, request);
  };
  const AlterKeyspaceResult altered = Alter({.value_bytes_max = 4096});
  EXPECT_TRUE(altered.ok()) << altered.status;
  ASSERT_EQ(sent_.size(), 2u);
  EXPECT_EQ(sent_.back().policy_epoch(), 6u);
  EXPECT_EQ(Differing(AllTurned(), sent_.back().policy()),
            (std::set<std::string>{"atomic", "value_bytes_max"}));
  EXPECT_FALSE(altered.from.atomic);
}

// Knobs that are turned one after the other all count, before the first change is through too.
TEST_F(AlterCallTest, AChangeUnderWayIsWhatTheNextOneBeginsFrom) {
  auto* const change = state_.mutable_keyspaces(0)->mutable_change();
  *change->mutable_from() = AllTurned();
  *change->mutable_to() = AllTurned();
  change->mutable_to()->set_atomic(false);
  EXPECT_TRUE(Alter({.value_bytes_max = 4096}).ok());
  EXPECT_EQ(Differing(change->to(), sent_.back().policy()),
            (std::set<std::string>{"value_bytes_max"}));
}

TEST_F(AlterCallTest, AnAbsentKeyspaceIsToldSoonAndNothingIsSent) {
  const MonotonicTime begun = time_.Now();
  EXPECT_EQ(Alter({.atomic = false}, "others").reason, Reason::kKeyspaceNotFound);
  EXPECT_LT(time_.Now() - begun, std::chrono::milliseconds(200));
  EXPECT_TRUE(sent_.empty());
}

TEST_F(AlterCallTest, AWholePolicyThatWasMadeFromAnOlderOneIsRefusedAtOnce) {
  std::optional<AlterKeyspaceResult> result;
  core_->AlterKeyspace("orders", {}, 4, {}, [&](AlterKeyspaceResult r) { result = std::move(r); });
  EXPECT_TRUE(time_.RunUntil([&] { return result.has_value(); }));
  EXPECT_EQ(result->outcome, Outcome::kNotDone);
  EXPECT_EQ(sent_.size(), 1u) << "it stays out of date, whoever is asked";
}

}  // namespace
}  // namespace quorate::client
