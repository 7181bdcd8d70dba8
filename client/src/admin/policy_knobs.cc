#include "client/src/admin/policy_knobs.h"

#include <chrono>
#include <optional>

namespace quorate::client {
namespace {

template <class T>
std::optional<uint64_t> SettingValueOf(const T& member) {
  if constexpr (requires { member.has_value(); }) {
    return member ? SettingValueOf(*member) : std::nullopt;
  } else if constexpr (requires { member.count(); }) {
    return static_cast<uint64_t>(member.count());
  } else {
    return static_cast<uint64_t>(member);
  }
}

}  // namespace

void SetKnob(std::string_view name, uint64_t value, PolicyKnobs* knobs) {
  ForEachPolicyMember(
      [&]<class T>(std::string_view each, auto, std::optional<T> PolicyKnobs::* knob) {
        if (each == name) {
          knobs->*knob = static_cast<T>(value);
        }
      });
}

Policy PolicyOf(const kv::v1::KeyspacePolicy& wire) {
  PolicyKnobs knobs;
  for (const KeyspaceSetting& setting : KeyspaceSettings()) {
    const uint64_t value = setting.Get(wire);
    if (const size_t choices = setting.Choices().size();
        value != 0 && (choices == 0 || value <= choices)) {
      SetKnob(setting.name, value, &knobs);
    }
  }
  return Altered({}, knobs);
}

void ToWire(const Policy& policy, kv::v1::KeyspacePolicy* wire) {
  ForEachPolicyMember([&](std::string_view name, auto member, auto) {
    if (const auto value = SettingValueOf(policy.*member)) {
      KeyspaceSettingNamed(name).Set(*value, wire);
    }
  });
}

Policy Altered(const Policy& policy, const PolicyKnobs& knobs) {
  Policy altered = policy;
  ForEachPolicyMember([&](std::string_view, auto member, auto knob) {
    if (const auto& value = knobs.*knob) {
      altered.*member = *value;
    }
  });
  // The old bound ends with the read mode that it was for.
  if (altered.read != ReadMode::kBounded && !knobs.staleness_bound_ms) {
    altered.staleness_bound_ms = 0;
  }
  return altered;
}

}  // namespace quorate::client
