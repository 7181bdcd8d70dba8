#include "server/cluster/startup/bootstrap_probe.h"

#include <algorithm>
#include <set>
#include <utility>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "proto/error_detail.h"
#include "server/cluster/state/cluster_state.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

using internal::v1::Envelope;

// Allows several attempts, and exceeds the round trip between nodes that can form a cluster.
constexpr Duration kProbeReplyLifetime = std::chrono::seconds(1);

absl::Status Refused(kv::v1::Reason reason, const std::string& message) {
  return MakeError(reason, kv::v1::OUTCOME_NOT_DONE, message);
}

}  // namespace

BootstrapProbe::BootstrapProbe(const Runtime& runtime, PeerMessenger* messenger,
                               std::string own_address, const std::vector<std::string>& join,
                               const MembershipTiming& timing, uint64_t first_request_id)
    : clock_(runtime.clock),
      control_(runtime.workers[0]),
      messenger_(messenger),
      own_address_(std::move(own_address)),
      timing_(timing),
      next_request_id_(first_request_id) {
  for (const std::string& address : join) {
    if (address != own_address_) {
      join_.push_back(address);
    }
  }
}

void BootstrapProbe::Ask(bool force, MonotonicTime until, Done done) {
  done_ = std::move(done);
  until_ = until;
  const MonotonicTime now = clock_->Now();
  probed_ = now;
  left_out_at_.reset();
  if (force) {
    left_out_at_ = now + std::min(kProbeReplyLifetime, (until - now) / 2);
  }
  targets_.clear();
  if (join_.empty()) {
    Finish(absl::OkStatus());
    return;
  }
  Probe(++round_);
}

void BootstrapProbe::Force() {
  left_out_at_ = std::min(left_out_at_.value_or(until_), clock_->Now() + kProbeReplyLifetime);
}

void BootstrapProbe::RefreshTargets(MonotonicTime now) {
  unresolved_.clear();
  std::set<std::string> addresses;
  for (const std::string& name : join_) {
    if (const auto resolved = messenger_->AddressesOf(name)) {
      addresses.insert(resolved->begin(), resolved->end());
    } else {
      unresolved_.push_back(name);
    }
  }
  // A name may have lost an address since.
  std::erase_if(targets_, [&](const Target& each) { return addresses.erase(each.address) == 0; });
  for (const std::string& address : addresses) {
    Renew(&targets_.emplace_back(Target{.address = address}), now);
  }
}

void BootstrapProbe::Renew(Target* question, MonotonicTime now) {
  question->number = ++next_request_id_;
  question->asked = now;
  question->answered = false;
}

void BootstrapProbe::Probe(uint64_t round) {
  if (!probing() || round != round_) {
    return;
  }
  const MonotonicTime now = clock_->Now();
  const Duration pause = now - std::exchange(probed_, now);
  if (left_out_at_ && pause > 2 * timing_.probe_interval) {
    *left_out_at_ += pause;  // this process stood still, and answers may wait to be read
  }
  if (left_out_at_ && now >= *left_out_at_) {
    Finish(absl::OkStatus());
    return;
  }
  if (now >= until_) {
    Finish(Unanswered());
    return;
  }
  RefreshTargets(now);
  for (Target& question : targets_) {
    if (now - question.asked >= kProbeReplyLifetime) {
      question.missing = !question.answered;
      Renew(&question, now);
    }
    if (!question.answered) {
      Envelope envelope;
      envelope.mutable_probe_request()->set_rpc_id(question.number);
      messenger_->SendTo(question.address, std::move(envelope));
    }
  }
  control_->PostAt(std::min(left_out_at_.value_or(until_), now + timing_.probe_interval),
                   [this, round] { Probe(round); });
}

absl::Status BootstrapProbe::Unanswered() const {
  std::vector<std::string> addresses = unresolved_;
  for (const Target& question : targets_) {
    if (question.missing && !question.answered) {
      addresses.push_back(question.address);
    }
  }
  return Refused(
      kv::v1::REASON_DEADLINE,
      fmt::format("no cluster was created: {} named by --join did not answer, and may belong to a "
                  "cluster; start what is missing, check that --join names peer ports "
                  "(--peer-listen) and not client ports, or use --force if it is gone for good",
                  fmt::join(addresses, ", ")));
}

void BootstrapProbe::OnProbeRequest(const Envelope& envelope) {
  // From itself, by another name of its own address: not a rival.
  const bool rival = envelope.disk_id() != messenger_->self().disk_id;
  if (probing() && rival && envelope.from_address() < own_address_) {
    Finish(Refused(kv::v1::REASON_NOT_INITIALISED,
                   fmt::format("the node at {} is being initialised at this moment; this node "
                               "will join it by itself",
                               envelope.from_address())));
  }
  Envelope answer;
  answer.mutable_probe_response()->set_rpc_id(envelope.probe_request().rpc_id());
  answer.mutable_probe_response()->set_initialising(probing());
  messenger_->Reply(envelope, std::move(answer));
}

void BootstrapProbe::OnProbeResponse(const Envelope& envelope) {
  const auto asked = std::find_if(targets_.begin(), targets_.end(), [&](const Target& each) {
    return each.number == envelope.probe_response().rpc_id();
  });
  if (!probing() || asked == targets_.end()) {
    return;
  }
  const bool itself = envelope.disk_id() == messenger_->self().disk_id;
  if (!itself && !envelope.cluster_id().empty()) {
    Finish(Refused(kv::v1::REASON_WRONG_CLUSTER,
                   fmt::format("the node at {} belongs to cluster {} already; this node will join "
                               "it by itself",
                               asked->address, HexId(envelope.cluster_id()))));
    return;
  }
  if (!itself && envelope.probe_response().initialising() &&
      envelope.from_address() < own_address_) {
    Finish(Refused(kv::v1::REASON_NOT_INITIALISED,
                   fmt::format("the node at {} is being initialised at this moment; this node "
                               "will join it by itself",
                               asked->address)));
    return;
  }
  asked->answered = true;
  if (unresolved_.empty() && std::all_of(targets_.begin(), targets_.end(),
                                         [](const Target& each) { return each.answered; })) {
    Finish(absl::OkStatus());
  }
}

void BootstrapProbe::Finish(const absl::Status& status) {
  if (!probing()) {
    return;
  }
  targets_.clear();
  Done done = std::move(done_);
  done_ = nullptr;
  done(status);
}

}  // namespace quorate
