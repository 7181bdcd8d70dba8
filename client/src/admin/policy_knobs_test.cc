#include "client/src/admin/policy_knobs.h"

#include <gtest/gtest.h>

#include <string>

namespace quorate::client {
namespace {

TEST(KeyspaceSettingsTest, EachFieldOfThePolicyHasARow) {
  const auto& fields = *kv::v1::KeyspacePolicy::descriptor();
  constexpr size_t kOtherFields = 3;  // two lists of regions, and lease_chosen
  ASSERT_EQ(KeyspaceSettings().size() + kOtherFields, static_cast<size_t>(fields.field_count()));
  for (int i = 0; i < fields.field_count(); ++i) {
    if (fields.field(i)->is_repeated() || fields.field(i)->name() == "lease_chosen") {
      continue;
    }
    const KeyspaceSetting& setting = KeyspaceSettingNamed(fields.field(i)->name());
    const bool all_clients_send_it =
        fields.field(i)->number() <= kv::v1::KeyspacePolicy::kConflictFieldNumber;
    EXPECT_NE(setting.IsOptional(), all_clients_send_it) << setting.name;
    EXPECT_TRUE(all_clients_send_it || setting.default_value == 0) << setting.name;
  }
}

TEST(KeyspaceSettingsTest, EachSettingSurvivesThePublicPolicy) {
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    kv::v1::KeyspacePolicy sent;
    setting.Set(1, &sent);
    kv::v1::KeyspacePolicy back;
    ToWire(PolicyOf(sent), &back);
    EXPECT_EQ(back.ShortDebugString(), sent.ShortDebugString());
  }
}

TEST(KeyspaceSettingsTest, AChoiceOfALaterVersionReadsAsTheDefault) {
  kv::v1::KeyspacePolicy sent;
  KeyspaceSettingNamed("durability").Set(kv::v1::Durability_ARRAYSIZE, &sent);
  EXPECT_EQ(PolicyOf(sent), Policy());
}

}  // namespace
}  // namespace quorate::client
