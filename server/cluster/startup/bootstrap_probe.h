// Decides whether this node may found a cluster.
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

// Asks every address of --join "what cluster are you in?" until each has answered that it belongs
// to none and is not about to found one itself. Of two that ask each other the one with the lower
// address goes on:
//
//   the question itself says "I am about to": a node that is asking and is asked by a lower
//   address gives up, before it answers. A node that has decided answers with its cluster's id. So
//   whoever gets the last answer it needs knows that everyone who answered has either given up or
//   not begun.
//
// An answer counts for a second and is asked for again then, so that nobody is believed to belong
// to no cluster who did long ago, while somebody else was waited for.
//
// A name that resolves to several addresses stands for all of them.
//
// That holds between nodes that name each other in --join. Owned by Membership; control loop only.
class BootstrapProbe {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;

  // `own_address` is the advertised peer address; it is left out of `join`.
  BootstrapProbe(const Runtime& runtime, PeerMessenger* messenger, std::string own_address,
                 const std::vector<std::string>& join, const MembershipTiming& timing,
                 uint64_t first_question);

  // `done` is called once, by `until`, maybe before this returns: OK to found now, in the same
  // task; or why not. Not while probing(). `force`: who does not answer within a second is left
  // out, since it is gone for good; whoever does may refuse all the same.
  void Ask(bool force, MonotonicTime until, Done done);
  [[nodiscard]] bool probing() const { return done_ != nullptr; }
  // A question under way goes on as if it had been asked with `force` just now.
  void Force();
  // Ends a question under way with this error.
  void GiveUp(const absl::Status& why) { Finish(why); }

  // Answers, and gives up to a lower address.
  void OnProbeRequest(const internal::v1::Envelope& envelope);
  void OnProbeResponse(const internal::v1::Envelope& envelope);

 private:
  struct Question {
    std::string address;
    uint64_t number = 0;
    MonotonicTime asked{};
    bool answered = false;
    bool missing = true;  // gave no answer to the one before either
  };

  // Adds a question for each node that the names of --join stand for by now.
  void AddQuestions(MonotonicTime now);
  void Probe(uint64_t round);
  void Renew(Question* question, MonotonicTime now);
  void Finish(const absl::Status& status);
  [[nodiscard]] absl::Status Unanswered() const;

  Clock* const clock_;
  Executor* const control_;
  PeerMessenger* const messenger_;
  const std::string own_address_;
  std::vector<std::string> join_;
  const MembershipTiming timing_;

  uint64_t next_question_;
  std::vector<Question> questions_;           // one an address
  std::vector<std::string> unresolved_;       // of `join_`
  std::optional<MonotonicTime> left_out_at_;  // with `force`: then whoever is silent is
  MonotonicTime probed_;                      // last
  // Counts the calls of Ask, so that timers of an earlier one do nothing.
  uint64_t round_ = 0;
  MonotonicTime until_;
  Done done_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_BOOTSTRAP_PROBE_H_
