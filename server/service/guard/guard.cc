#include "server/service/guard/guard.h"

#include <algorithm>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/access.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/cluster_state_hidden.h"

namespace quorate {
namespace {

const kv::v1::Access& AccessIn(const ClusterView* view) {
  return view == nullptr ? kv::v1::Access::default_instance() : view->access();
}

bool IsRefusalOfCaller(const absl::Status& status) {
  return absl::IsUnauthenticated(status) || absl::IsPermissionDenied(status);
}

// The caller will retry at another node, which audits the result.
bool IsSentElsewhere(const absl::Status& status) {
  const kv::v1::Reason reason = ReasonOf(status);
  return OutcomeOf(status) == kv::v1::OUTCOME_NOT_DONE &&
         (reason == kv::v1::REASON_NOT_LEADER || reason == kv::v1::REASON_NO_LEADER ||
          reason == kv::v1::REASON_WRONG_NODE || reason == kv::v1::REASON_STALE_EPOCH);
}

}  // namespace

Guard::Guard(const Parts& parts)
    : parts_(parts),
      unenforced_(
          parts.metrics->GetCounter({.name = "quorate_requests_unenforced_total",
                                     .help = "Requests that were served, and would be refused if "
                                             "authentication were enabled; counted "
                                             "once there is a user."})),
      trail_(parts.clock, parts.audit, parts.timers) {}

bool Guard::IsIdle() const {
  const auto view = parts_.view->Newest();
  return !parts_.requires_auth && !parts_.requires_tls && view != nullptr &&
         !view->state().has_access();
}

absl::Status Guard::CheckAccess(const ClusterView* view, const internal::v1::Caller& caller,
                                const Need& need) const {
  return AuthorizeIfChecked(AccessIn(view), caller, need, parts_.requires_auth);
}

absl::Status Guard::CheckCluster(std::string_view named) const {
  constexpr size_t kIdDigitsMin = 16;
  ASSIGN_OR_RETURN(const auto view, parts_.view->ForRouting());
  // The message lacks this node's id, because the caller may not be authenticated yet.
  return named.size() >= kIdDigitsMin && HexId(view->state().cluster_id()).starts_with(named)
             ? absl::OkStatus()
             : MakeError(kv::v1::REASON_WRONG_CLUSTER, kv::v1::OUTCOME_NOT_DONE,
                         "this node belongs to another cluster than the request is meant for");
}

bool Guard::NeedsName(const CallState& state) const {
  return state.from_ == CallOrigin::kClient &&
         (parts_.requires_auth || IsAlwaysChecked(state.caller()));
}

bool Guard::IsEnforced(const CallState& state) const {
  return AccessIn(state.view_.get()).names_required() || state.call_.need.always ||
         NeedsName(state);
}

absl::Status Guard::CheckCaller(CallState* state, const google::protobuf::Message* request) {
  const kv::v1::Access& access = AccessIn(state->view_.get());
  const bool is_enforced = IsEnforced(*state);
  // An unenforced rejection is logged once, not each time that a stream is rechecked.
  const bool is_audit_only =
      !access.users().empty() && state->from_ == CallOrigin::kClient && !state->entered_;
  if (!is_enforced && !is_audit_only) {
    return absl::OkStatus();
  }
  absl::Status status = Authorize(access, state->caller(), state->call_.need);
  if (status.ok()) {
    return status;
  }
  // Skip the details of an unauthenticated request, which may be megabytes long.
  if (request != nullptr && absl::IsPermissionDenied(status) && state->call_.operations == 1) {
    state->details_ = AuditDetailsOf(*request);
  }
  Log(AuditKind::kRefused, *state, status);
  unenforced_.Add(is_enforced ? 0 : 1);
  return is_enforced ? status : absl::OkStatus();
}

absl::Status Guard::Enter(CallState* state, const google::protobuf::Message* request) {
  const CallDescription& call = state->call_;
  state->view_ = parts_.view->Newest();
  // Otherwise the call would be authorized without a state, and served by one that arrives later.
  if (state->view_ == nullptr && call.needs_cluster()) {
    ASSIGN_OR_RETURN(state->view_, parts_.view->Current());
  }
  absl::Status status = CheckCaller(state, request);
  state->entered_ = true;
  if (status.ok() && call.is_final() && !call.changes_access() &&
      (parts_.requires_tls || IsEnforced(*state))) {
    state->registration_.emplace(parts_.authorized_writes, &state->caller(), &call.need,
                                 NeedsName(*state));
    status = CheckAgainstLatest(state);
  }
  if (!status.ok() || state->from_ == CallOrigin::kNode || request == nullptr) {
    return status;
  }
  if (call.is_for_keys() && state->view_->keyspace(call.need.keyspace) != nullptr) {
    const kv::v1::KeyspaceRule rule = RuleFor(state->view_->access(), call.need.keyspace);
    if (rule.audit() >= (call.changes() ? kv::v1::AUDIT_WRITES : kv::v1::AUDIT_ALL)) {
      state->audited_ = AuditKind::kData;
    }
    status = TakeQuotas(state, rule, *request);
  } else if (!call.is_for_keys() && call.changes()) {
    state->audited_ = AuditKind::kAdmin;
  }
  if (status.ok() && state->audited_) {
    state->details_ = AuditDetailsOf(*request);
  }
  if (!status.ok()) {  // by a quota
    Log(AuditKind::kRefused, *state, status);
  }
  return status;
}

absl::Status Guard::TakeQuotas(CallState* state, const kv::v1::KeyspaceRule& rule,
                               const google::protobuf::Message& request) {
  const CallDescription& call = state->call_;
  const std::string& name = call.need.keyspace;
  const auto& full = state->view_->state().full_keyspaces();
  if (call.permission == Permission::kStore && rule.has_stored_bytes() &&
      std::binary_search(full.begin(), full.end(), state->view_->keyspace(name)->keyspace_id())) {
    return QuotaExceeded(
        "stored_bytes", Duration::zero(),
        fmt::format("{} has reached its quota of {} bytes: delete keys, or raise the quota{}", name,
                    rule.stored_bytes(), AdviceToPurge(KeptForUsers(state->view_->state(), name))));
  }
  if (!rule.has_operations_per_second() && !rule.has_bytes_per_second()) {
    return absl::OkStatus();
  }
  state->counts_bytes_ = rule.has_bytes_per_second();
  return rates_.Take(
      name, rule,
      {.operations = call.operations, .bytes = state->counts_bytes_ ? request.ByteSizeLong() : 0},
      parts_.clock->Now());
}

absl::Status Guard::CountAnswer(CallState* state, const google::protobuf::Message& answer) {
  const std::string& keyspace = state->call_.need.keyspace;
  const MonotonicTime now = parts_.clock->Now();
  absl::Status status =
      state->call_.is_final() ? absl::OkStatus() : rates_.CheckAnswer(keyspace, now);
  if (status.ok()) {
    rates_.AddBytes(keyspace, answer.ByteSizeLong(), now);
  } else {
    Log(AuditKind::kRefused, *state, status);
  }
  return status;
}

absl::Status Guard::Precheck(CallState* state, const google::protobuf::Message* request) {
  state->view_ = parts_.view->Newest();
  return state->view_ != nullptr && IsEnforced(*state) ? CheckCaller(state, request)
                                                       : absl::OkStatus();
}

absl::Status Guard::CheckAgainstLatest(CallState* state) {
  auto view = parts_.view->Newest();
  if (view == state->view_) {
    return absl::OkStatus();
  }
  state->view_ = std::move(view);
  return CheckCaller(state, nullptr);
}

absl::Status Guard::Recheck(CallState* state) {
  absl::Status status = CheckAgainstLatest(state);
  state->view_ = nullptr;
  return status;
}

absl::Status Guard::Leave(CallState* state, const absl::Status& end,
                          const google::protobuf::Message* answer) {
  state->registration_.reset();
  absl::Status refused = state->call_.is_final() ? absl::OkStatus() : CheckAgainstLatest(state);
  if (refused.ok() && state->counts_bytes_ && answer != nullptr) {
    refused = CountAnswer(state, *answer);
  }
  if (refused.ok() && IsRefusalOfCaller(end)) {  // for example, after forwarding
    Log(AuditKind::kRefused, *state, end);
  } else if (refused.ok() && state->audited_ && (end.ok() || !IsSentElsewhere(end))) {
    Log(*state->audited_, *state, end, answer);
  }
  state->view_ = nullptr;
  return refused;
}

void Guard::LeaveDone(CallState* state, Task answer) {
  state->registration_.reset();
  Log(AuditKind::kAdmin, *state, absl::OkStatus(), /*answer=*/nullptr, std::move(answer));
  state->view_ = nullptr;
}

void Guard::Log(AuditKind kind, const CallState& state, const absl::Status& status,
                const google::protobuf::Message* answer, Task then) {
  if (state.from_ == CallOrigin::kClient) {
    trail_.Write(kind,
                 {.view = state.view_.get(),
                  .caller = state.caller(),
                  .call = state.call_,
                  .details = state.details_,
                  .status = status,
                  .answer = answer,
                  .served = !state.entered_ && !IsEnforced(state)},
                 std::move(then));
  }
}

}  // namespace quorate
