#ifndef SERVER_CLUSTER_STARTUP_BOOTSTRAP_PROBE_H_
#define SERVER_CLUSTER_STARTUP_BOOTSTRAP_PROBE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/membership_options.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Decides whether this node may bootstrap a cluster. It probes every --join address until each has
// replied that it belongs to no cluster and is not about to bootstrap one. If a host name resolves
// to several addresses, all are probed.
//
// If two nodes probe each other, the lower address wins. A probe announces the intent to bootstrap,
// so a probing node that gets one from a lower address gives up before it replies. A node that has
// already decided replies with its cluster id. A node with all its replies therefore knows that the
// others have given up or not begun. This holds between nodes that list each other in --join.
//
// A reply expires after a second and is requested again, so that it cannot go stale during the wait
// for another node.
//
// Owned by Membership; control loop only.
class BootstrapProbe {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  // `own_address` is the advertised peer address; it is left out of `join`.
  BootstrapProbe(const Runtime& runtime, PeerMessenger* messenger, std::string own_address,
                 const std::vector<std::string>& join, const MembershipTiming& timing,
                 uint64_t first_request_id);

  // Starts probing; requires !probing(). Calls `done` once by `until`, possibly before returning.
  // On OK the caller must bootstrap within the same task. With `force`, nodes that do not reply
  // within a second are presumed gone, but those that reply can still veto.
  void Ask(bool force, MonotonicTime until, Done done);
  [[nodiscard]] bool probing() const { return done_ != nullptr; }
  // Continues the current probe as if it had just been started with `force`.
  void Force();
  // Fails the current probe, if there is one.
  void GiveUp(const absl::Status& why) { Finish(why); }

  // Replies, after giving up our own probe if the sender has a lower address.
  void OnProbeRequest(const internal::v1::Envelope& envelope);
  void OnProbeResponse(const internal::v1::Envelope& envelope);

 private:
  struct Target {
    std::string address;
    uint64_t number = 0;
    MonotonicTime asked{};
    bool answered = false;
    bool missing = true;  // the previous request went unanswered too
  };

  // Resolves the --join names again and keeps one request per address.
  void RefreshTargets(MonotonicTime now);
  void Probe(uint64_t round);
  void Renew(Target* question, MonotonicTime now);
  void Finish(const absl::Status& status);
  [[nodiscard]] absl::Status Unanswered() const;

  Clock* const clock_;
  Executor* const control_;
  PeerMessenger* const messenger_;
  const std::string own_address_;
  std::vector<std::string> join_;
  const MembershipTiming timing_;

  uint64_t next_request_id_;
  std::vector<Target> targets_;               // one per address
  std::vector<std::string> unresolved_;       // names in `join_`
  std::optional<MonotonicTime> left_out_at_;  // with `force`, when to skip silent nodes
  MonotonicTime probed_;                      // when Probe last ran
  // Counts the calls of Ask, so that timers of an earlier one do nothing.
  uint64_t round_ = 0;
  MonotonicTime until_;
  Done done_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_BOOTSTRAP_PROBE_H_
