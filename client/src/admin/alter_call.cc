#include "client/src/admin/alter_call.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "client/src/admin/policy_knobs.h"
#include "client/src/calls/call.h"
#include "client/src/calls/write_validation.h"
#include "client/src/convert.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

// Nodes that lag behind do not know of a keyspace that was just created.
constexpr int kLookupsMax = 3;
// Give up after this many WRONG_CLUSTER replies.
constexpr int kWrongClusterRepliesMax = 3;

// The router must not learn of them.
HiddenKinds TakeHidden(kv::v1::GetClusterStateResponse* state) {
  HiddenKinds hidden;
  auto& keyspaces = *state->mutable_keyspaces();
  for (const kv::v1::Keyspace& keyspace : keyspaces) {
    if (IsHidden(keyspace)) {
      hidden.emplace(keyspace.name(), KindOf(keyspace));
    }
  }
  keyspaces.erase(std::remove_if(keyspaces.begin(), keyspaces.end(), IsHidden), keyspaces.end());
  return hidden;
}

// Reads the cluster state from one node after another until one is still of this cluster.
class StateCall final : public std::enable_shared_from_this<StateCall> {
 public:
  StateCall(std::shared_ptr<CoreParts> parts, std::string keyspace, MonotonicTime deadline,
            Handler<ClusterStateResult> handler, HiddenKinds* hidden)
      : parts_(std::move(parts)),
        keyspace_(std::move(keyspace)),
        deadline_(deadline),
        handler_(std::move(handler)),
        hidden_(hidden),
        turn_(parts_->Turn()) {}

  void Ask() {
    kv::v1::GetClusterStateRequest request;
    request.set_named_only(!keyspace_.empty());
    request.set_with_hidden(hidden_ != nullptr);
    if (IsKeyspaceName(keyspace_)) {
      request.add_keyspaces(keyspace_);
    }
    OperationSpec spec;
    spec.deadline = deadline_;
    spec.turn = turn_++;
    StartCall(parts_, std::move(spec), std::move(request),
              [self = shared_from_this(), began = parts_->clock->Now()](
                  const OperationResult& ended, kv::v1::GetClusterStateResponse response) {
                self->OnAnswer(ended, std::move(response), self->parts_->clock->Now() - began);
              });
  }

 private:
  void OnAnswer(const OperationResult& ended, kv::v1::GetClusterStateResponse response,
                Duration took) {
    auto result = ResultOf<ClusterStateResult>(ended);
    if (!result.ok()) {
      handler_(std::move(result));
      return;
    }
    result.state = StateOf(response);
    if (hidden_ != nullptr) {
      *hidden_ = TakeHidden(&response);
    }
    Refresher::Query query{.took = took, .deadline = deadline_};
    if (IsKeyspaceName(keyspace_)) {
      query.keyspaces.insert(keyspace_);
    }
    parts_->refresher->Take(
        std::move(response), std::move(query),
        [self = shared_from_this(), result = std::move(result)](
            const absl::Status& status) mutable { self->OnTaken(std::move(result), status); });
  }

  void OnTaken(ClusterStateResult result, const absl::Status& status) {
    // Before there is a first state, it is the endpoints that do not agree.
    if (ReasonOf(status) == kv::v1::REASON_WRONG_CLUSTER && parts_->router->epoch() != 0 &&
        ++wrong_cluster_replies_ < kWrongClusterRepliesMax) {
      Ask();
      return;
    }
    handler_(status.ok() ? std::move(result) : Refused<ClusterStateResult>(status));
  }

  const std::shared_ptr<CoreParts> parts_;
  const std::string keyspace_;
  const MonotonicTime deadline_;
  Handler<ClusterStateResult> handler_;
  HiddenKinds* const hidden_;
  uint64_t turn_;
  int wrong_cluster_replies_ = 0;
};

}  // namespace

void ReadClusterState(std::shared_ptr<CoreParts> parts, const std::string& keyspace,
                      MonotonicTime deadline, Handler<ClusterStateResult> handler,
                      HiddenKinds* hidden) {
  std::make_shared<StateCall>(std::move(parts), keyspace, deadline, std::move(handler), hidden)
      ->Ask();
}

void SendAlteration(std::shared_ptr<CoreParts> parts, const Alteration& alteration,
                    Handler<AlterKeyspaceResult> handler) {
  if (auto status = CheckPolicyTimes(alteration.policy); !status.ok()) {
    handler(Refused<AlterKeyspaceResult>(status));
    return;
  }
  kv::v1::AlterKeyspaceRequest request;
  request.set_name(alteration.name);
  ToWire(alteration.policy, request.mutable_policy());
  request.set_policy_epoch(alteration.policy_epoch);
  request.set_dry_run(alteration.dry_run);
  OperationSpec spec;
  spec.scope = Scope::kMeta;
  spec.deadline = alteration.deadline;
  spec.write = !alteration.dry_run;
  spec.planned = alteration.policy_epoch != 0;
  StartCall(std::move(parts), std::move(spec), std::move(request),
            [handler = std::move(handler)](const OperationResult& ended,
                                           const kv::v1::AlterKeyspaceResponse& response) mutable {
              auto result = ResultOf<AlterKeyspaceResult>(ended);
              result.keyspace = KeyspaceOf(response.keyspace());
              result.changed = response.changed();
              handler(std::move(result));
            });
}

void AlterCall::Read() {
  ReadClusterState(
      parts_, spec_.name, spec_.deadline,
      [self = shared_from_this()](const ClusterStateResult& read) { self->OnState(read); });
}

void AlterCall::OnState(const ClusterStateResult& read) {
  if (!read.ok()) {
    AlterKeyspaceResult failed;
    static_cast<Result&>(failed) = read;
    handler_(std::move(failed));
    return;
  }
  const auto& all = read.state.keyspaces;
  const auto found = std::find_if(
      all.begin(), all.end(), [this](const KeyspaceInfo& each) { return each.name == spec_.name; });
  if (found == all.end()) {
    auto absent = Refused<AlterKeyspaceResult>(
        MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE,
                  fmt::format("no keyspace is named {}", spec_.name)));
    if (++lookups_ < kLookupsMax) {
      ReadLater(std::move(absent));
    } else {
      handler_(std::move(absent));
    }
    return;
  }
  from_ = found->change ? found->change->from : found->policy;
  // Apply the settings to the target of a running change. Applied to the old policy, they could
  // revert that change.
  SendAlteration(parts_,
                 {.name = spec_.name,
                  .policy = Altered(TargetPolicy(*found), spec_.knobs),
                  .policy_epoch = found->policy_epoch,
                  .dry_run = spec_.dry_run,
                  .deadline = spec_.deadline},
                 [self = shared_from_this()](AlterKeyspaceResult result) {
                   self->OnAltered(std::move(result));
                 });
}

void AlterCall::OnAltered(AlterKeyspaceResult result) {
  if (ReasonOf(result.status) == kv::v1::REASON_STALE_EPOCH) {
    ReadLater(std::move(result));
    return;
  }
  // Taking a ttl back begins another change than the one that was read.
  result.from = result.keyspace.change ? result.keyspace.change->from : from_;
  handler_(std::move(result));
}

void AlterCall::ReadLater(AlterKeyspaceResult otherwise) {
  const MonotonicTime again = parts_->clock->Now() + parts_->JitteredBackoff(++round_);
  const auto read = [self = shared_from_this()](const absl::Status&) {
    self->Read();  // this reports a closed client
  };
  if (again >= spec_.deadline || parts_->wait_list->Park(again, read) == 0) {
    handler_(std::move(otherwise));
  }
}

}  // namespace quorate::client
