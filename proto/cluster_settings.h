// The settings of a new cluster, and which of a cluster's differ from them.
#ifndef PROTO_CLUSTER_SETTINGS_H_
#define PROTO_CLUSTER_SETTINGS_H_

#include "kv/v1/placement.pb.h"

namespace quorate {

[[nodiscard]] inline kv::v1::ClusterSettings FirstSettings() {
  kv::v1::ClusterSettings settings;
  settings.set_balance(true);
  settings.set_replace_after_ms(300'000);  // longer than a reboot takes
  settings.set_keep_dropped_ms(86'400'000);
  return settings;
}

// Returns those that are set, and not as in a new cluster.
[[nodiscard]] inline kv::v1::ClusterSettings ChosenSettings(kv::v1::ClusterSettings settings) {
  const kv::v1::ClusterSettings first = FirstSettings();
  if (settings.balance() == first.balance()) {
    settings.clear_balance();
  }
  if (settings.replace_after_ms() == first.replace_after_ms()) {
    settings.clear_replace_after_ms();
  }
  if (settings.keep_dropped_ms() == first.keep_dropped_ms()) {
    settings.clear_keep_dropped_ms();
  }
  settings.DiscardUnknownFields();
  return settings;
}

}  // namespace quorate

#endif  // PROTO_CLUSTER_SETTINGS_H_
