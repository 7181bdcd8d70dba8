#include "server/service/guard/guard.h"

#include <algorithm>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/access.h"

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
  const auto view = parts_.view->Get();
  return !parts_.closed && !parts_.requires_tls && view != nullptr && !view->state().has_access();
}

absl::Status Guard::Judge(const ClusterView* view, const internal::v1::Caller& caller,
                          const Need& need) const {
  const kv::v1::Access& access = AccessIn(view);
  return access.names_required() || parts_.closed || need.always ? Authorize(access, caller, need)
                                                                 : absl::OkStatus();
}

bool Guard::IsEnforced(const Passage& passage) const {
  return AccessIn(passage.view_.get()).names_required() || passage.call_.need.always ||
         (parts_.closed && passage.from_ == ComesFrom::kClient);
}

absl::Status Guard::JudgeCaller(Passage* passage, const google::protobuf::Message* request) {
  const kv::v1::Access& access = AccessIn(passage->view_.get());
  const bool is_enforced = IsEnforced(*passage);
  // An unenforced rejection is logged once, not each time that a stream is rechecked.
  const bool is_rehearsed =
      !access.users().empty() && passage->from_ == ComesFrom::kClient && !passage->entered_;
  if (!is_enforced && !is_rehearsed) {
    return absl::OkStatus();
  }
  absl::Status status = Authorize(access, passage->caller(), passage->call_.need);
  if (status.ok()) {
    return status;
  }
  // Skip the details of an unauthenticated request, which may be megabytes long.
  if (request != nullptr && absl::IsPermissionDenied(status) && passage->call_.operations == 1) {
    passage->details_ = AuditDetailsOf(*request);
  }
  Log(AuditKind::kRefused, *passage, status);
  unenforced_.Add(is_enforced ? 0 : 1);
  return is_enforced ? status : absl::OkStatus();
}

absl::Status Guard::Enter(Passage* passage, const google::protobuf::Message* request) {
  const CallDescription& call = passage->call_;
  passage->view_ = parts_.view->Get();
  // Otherwise the call would be authorized without a state, and served by one that arrives later.
  if (passage->view_ == nullptr && call.needs_cluster()) {
    auto served = parts_.view->Served();
    if (!served.ok()) {
      return served.status();
    }
    passage->view_ = *std::move(served);
  }
  absl::Status status = JudgeCaller(passage, request);
  passage->entered_ = true;
  if (status.ok() && call.changes() && !call.changes_access() &&
      (parts_.requires_tls || IsEnforced(*passage))) {
    passage->place_.emplace(parts_.authorized_writes, &passage->caller(), &call.need,
                            parts_.closed && passage->from_ == ComesFrom::kClient);
    status = JudgeByNewest(passage);
  }
  if (!status.ok() || passage->from_ == ComesFrom::kNode || request == nullptr) {
    return status;
  }
  if (call.is_for_keys() && passage->view_->keyspace(call.need.keyspace) != nullptr) {
    const kv::v1::KeyspaceRule rule = RuleFor(passage->view_->access(), call.need.keyspace);
    if (rule.audit() >= (call.changes() ? kv::v1::AUDIT_WRITES : kv::v1::AUDIT_ALL)) {
      passage->audited_ = AuditKind::kData;
    }
    status = TakeQuotas(passage, rule, *request);
  } else if (!call.is_for_keys() && call.changes()) {
    passage->audited_ = AuditKind::kAdmin;
  }
  if (status.ok() && passage->audited_) {
    passage->details_ = AuditDetailsOf(*request);
  }
  if (!status.ok()) {  // by a quota
    Log(AuditKind::kRefused, *passage, status);
  }
  return status;
}

absl::Status Guard::TakeQuotas(Passage* passage, const kv::v1::KeyspaceRule& rule,
                               const google::protobuf::Message& request) {
  const CallDescription& call = passage->call_;
  const std::string& name = call.need.keyspace;
  const auto& full = passage->view_->state().full_keyspaces();
  if (call.permission == Permission::kStore && rule.has_stored_bytes() &&
      std::binary_search(full.begin(), full.end(), passage->view_->keyspace(name)->keyspace_id())) {
    return QuotaExceeded(
        "stored_bytes", Duration::zero(),
        fmt::format("{} has reached its quota of {} bytes: delete keys, or raise the quota", name,
                    rule.stored_bytes()));
  }
  if (!rule.has_operations_per_second() && !rule.has_bytes_per_second()) {
    return absl::OkStatus();
  }
  passage->counts_bytes_ = rule.has_bytes_per_second();
  return rates_.Take(
      name, rule,
      {.operations = call.operations, .bytes = passage->counts_bytes_ ? request.ByteSizeLong() : 0},
      parts_.clock->Now());
}

absl::Status Guard::CountAnswer(Passage* passage, const google::protobuf::Message& answer) {
  const std::string& keyspace = passage->call_.need.keyspace;
  const MonotonicTime now = parts_.clock->Now();
  absl::Status status =
      passage->call_.changes() ? absl::OkStatus() : rates_.CheckAnswer(keyspace, now);
  if (status.ok()) {
    rates_.AddBytes(keyspace, answer.ByteSizeLong(), now);
  } else {
    Log(AuditKind::kRefused, *passage, status);
  }
  return status;
}

absl::Status Guard::JudgeEarly(Passage* passage, const google::protobuf::Message* request) {
  passage->view_ = parts_.view->Get();
  return passage->view_ != nullptr && IsEnforced(*passage) ? JudgeCaller(passage, request)
                                                           : absl::OkStatus();
}

absl::Status Guard::JudgeByNewest(Passage* passage) {
  auto view = parts_.view->Get();
  if (view == passage->view_) {
    return absl::OkStatus();
  }
  passage->view_ = std::move(view);
  return JudgeCaller(passage, nullptr);
}

absl::Status Guard::JudgeAgain(Passage* passage) {
  absl::Status status = JudgeByNewest(passage);
  passage->view_ = nullptr;
  return status;
}

absl::Status Guard::Leave(Passage* passage, const absl::Status& end,
                          const google::protobuf::Message* answer) {
  passage->place_.reset();
  absl::Status refused = passage->call_.changes() ? absl::OkStatus() : JudgeByNewest(passage);
  if (refused.ok() && passage->counts_bytes_ && answer != nullptr) {
    refused = CountAnswer(passage, *answer);
  }
  if (refused.ok() && IsRefusalOfCaller(end)) {  // for example, after forwarding
    Log(AuditKind::kRefused, *passage, end);
  } else if (refused.ok() && passage->audited_ && (end.ok() || !IsSentElsewhere(end))) {
    Log(*passage->audited_, *passage, end, answer);
  }
  passage->view_ = nullptr;
  return refused;
}

void Guard::Log(AuditKind kind, const Passage& passage, const absl::Status& status,
                const google::protobuf::Message* answer) {
  if (passage.from_ == ComesFrom::kClient) {
    trail_.Write(kind, {.view = passage.view_.get(),
                        .caller = passage.caller(),
                        .call = passage.call_,
                        .details = passage.details_,
                        .status = status,
                        .answer = answer,
                        .served = !passage.entered_ && !IsEnforced(passage)});
  }
}

}  // namespace quorate
