#include "client/src/admin/policy_knobs.h"

#include <gtest/gtest.h>

#include <string>

namespace quorate::client {
namespace {

TEST(KeyspaceSettingsTest, EachFieldOfThePolicyHasARow) {
  const auto& fields = *kv::v1::KeyspacePolicy::descriptor();
  constexpr size_t kListsOfRegions = 2;
  ASSERT_EQ(KeyspaceSettings().size() + kListsOfRegions, static_cast<size_t>(fields.field_count()));
  for (int i = 0; i < fields.field_count(); ++i) {
    if (fields.field(i)->is_repeated()) {
      continue;
    }
    const KeyspaceSetting& setting = KeyspaceSettingNamed(fields.field(i)->name());
    const bool is_in_first_release =
        fields.field(i)->number() <= kv::v1::KeyspacePolicy::kConflictFieldNumber;
    EXPECT_EQ(setting.feature_level == 0, is_in_first_release) << setting.name;
    EXPECT_TRUE(is_in_first_release ||
                (fields.field(i)->has_presence() && setting.default_value == 0))
        << setting.name;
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
