// Intervals and timeouts of the cluster layer.
#ifndef SERVER_CLUSTER_MEMBERSHIP_OPTIONS_H_
#define SERVER_CLUSTER_MEMBERSHIP_OPTIONS_H_

#include <chrono>

#include "server/runtime/runtime.h"

namespace quorate {

struct MembershipTiming {
  // The interval between heartbeats to every known node, and between join attempts.
  Duration heartbeat_interval = std::chrono::milliseconds(500);
  // A node that is silent for this long counts as dead. It spans several heartbeats, to tolerate a
  // lost packet or a short pause.
  Duration dead_after = std::chrono::seconds(3);
  // Messages go through a third node once their receiver has heard no direct heartbeat for this
  // long. It is below `dead_after`, so that the two never take each other for dead. Zero: never.
  Duration relay_after = std::chrono::milliseconds(1400);
  // Followers of quiet groups start elections when the leader's node is silent for this long. It is
  // two missed heartbeats, about an election timeout, so quiet groups fail over as fast as busy
  // ones.
  Duration quiet_silence_max = std::chrono::milliseconds(1100);
  // Work that waits for a node, such as a move to it, is abandoned after this much silence.
  Duration gone_after = std::chrono::minutes(1);
  // The interval between probes of an unresponsive address during init.
  Duration probe_interval = std::chrono::milliseconds(200);
  // The interval between attempts to commit the meta group's first entry.
  Duration founding_interval = std::chrono::milliseconds(50);
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_MEMBERSHIP_OPTIONS_H_
