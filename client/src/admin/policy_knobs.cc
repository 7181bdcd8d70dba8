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

std::vector<RegionCount> RegionsOf(const RegionCounts& wire) {
  std::vector<RegionCount> regions;
  for (const kv::v1::RegionCount& region : wire) {
    regions.push_back({region.name(), region.replicas()});
  }
  return regions;
}

RegionCounts WireOf(const std::vector<RegionCount>& regions) {
  RegionCounts wire;
  for (const RegionCount& region : regions) {
    kv::v1::RegionCount& added = *wire.Add();
    // Text that is not UTF-8 would make the request unreadable. The node refuses this name instead.
    added.set_name(IsRegionWord(region.name) ? region.name : "?");
    added.set_replicas(region.replicas);
  }
  return wire;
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
  return Altered(
      {.regions = RegionsOf(wire.regions()), .read_replicas = RegionsOf(wire.read_replicas())},
      knobs);
}

void ToWire(const Policy& policy, kv::v1::KeyspacePolicy* wire) {
  ForEachPolicyMember([&](std::string_view name, auto member, auto) {
    if (const auto value = SettingValueOf(policy.*member)) {
      KeyspaceSettingNamed(name).Set(*value, wire);
    }
  });
  *wire->mutable_regions() = WireOf(policy.regions);
  *wire->mutable_read_replicas() = WireOf(policy.read_replicas);
}

uint32_t ReplicasOf(const Policy& policy) {
  if (policy.replicas != 0) {
    return policy.replicas;
  }
  return policy.regions.empty() ? kReplicasDefault
                                : static_cast<uint32_t>(SumOf(WireOf(policy.regions)));
}

uint32_t OwnersIn(QuorumSize size, const Policy& policy) {
  if (size >= QuorumSize::kLocal) {
    return RegionalOwnersIn(static_cast<kv::v1::QuorumSize>(size), WireOf(policy.regions));
  }
  const uint32_t replicas = ReplicasOf(policy);
  if (size == QuorumSize::kDefault || size == QuorumSize::kQuorum) {
    return replicas / 2 + 1;
  }
  return size == QuorumSize::kAll ? replicas : static_cast<uint32_t>(size);
}

std::string RegionsText(const std::vector<RegionCount>& regions) {
  return quorate::RegionsText(WireOf(regions));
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
