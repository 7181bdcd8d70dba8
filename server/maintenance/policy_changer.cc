#include "server/maintenance/policy_changer.h"

#include <atomic>
#include <utility>
#include <vector>

#include "server/cluster/state/cluster_state_policy.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "server/maintenance/hinted_handoff.h"
#include "server/maintenance/repair_scheduler.h"
#include "server/runtime/log.h"
#include "server/storage/log_writer.h"

namespace quorate {
namespace {

constexpr Duration kPolicyTick = std::chrono::milliseconds(250);
constexpr Duration kAskTimeout = std::chrono::seconds(2);
constexpr Duration kProposalTimeout = std::chrono::seconds(2);

internal::v1::PolicyReport ReportOf(const kv::v1::Keyspace& keyspace) {
  internal::v1::PolicyReport report;
  report.set_keyspace_id(keyspace.keyspace_id());
  report.set_policy_epoch(keyspace.policy_epoch());
  return report;
}

const kv::v1::Keyspace* Changing(const ClusterView& view, uint64_t keyspace_id) {
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    if (keyspace.keyspace_id() == keyspace_id && keyspace.has_change()) {
      return &keyspace;
    }
  }
  return nullptr;
}

}  // namespace

void PolicyChanger::Start() { Tick(); }

void PolicyChanger::Tick() {
  if (const auto view = parts_.view->Get(); view != nullptr) {
    std::map<uint64_t, Step> before = std::exchange(steps_, {});
    for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
      if (!keyspace.has_change()) {
        continue;
      }
      Step& step = steps_[keyspace.keyspace_id()];
      if (const auto old = before.find(keyspace.keyspace_id());
          old != before.end() && old->second.policy_epoch == keyspace.policy_epoch()) {
        step = old->second;
      }
      step.policy_epoch = keyspace.policy_epoch();
      Work(*view, keyspace, &step);
      Advance(*view, keyspace);
    }
    std::erase_if(heard_, [this](const auto& heard) { return !steps_.contains(heard.first); });
  }
  parts_.control->PostAt(parts_.clock->Now() + kPolicyTick, [this] { Tick(); });
}

void PolicyChanger::Work(const ClusterView& view, const kv::v1::Keyspace& keyspace, Step* step) {
  if (!step->done && !step->asked) {
    if (keyspace.change().catching_up()) {
      if (!IsQuorum(keyspace) || parts_.repair->IsMadeEqual(keyspace)) {
        step->asked = true;
        SyncLog(keyspace.keyspace_id(), keyspace.policy_epoch(), /*ok=*/true);
      }
    } else if (!IsQuorum(keyspace)) {
      step->asked = true;
      AskReplicas(keyspace.keyspace_id(), keyspace.policy_epoch());
    } else if (!IsSloppy(keyspace.change().from()) ||
               parts_.hints->HasNone(keyspace.keyspace_id(), view.epoch())) {
      step->asked = true;
      FenceOwners(view, keyspace);
    }
  }
  if (step->done) {
    const internal::v1::PolicyReport report = ReportOf(keyspace);
    Hear(view.self(), report);
    internal::v1::Envelope envelope;
    *envelope.mutable_policy_report() = report;
    parts_.meta->Tell(std::move(envelope));
  }
}

// Their workers were given the new specs before the view was published, and answer in order:
// whoever has answered goes by the new policy.
void PolicyChanger::AskReplicas(uint64_t keyspace_id, uint64_t policy_epoch) {
  parts_.host->ListReplicas(
      /*checksum=*/false, [this, keyspace_id, policy_epoch](const auto& all) {
        SyncLog(keyspace_id, policy_epoch, all.ok());
      });
}

void PolicyChanger::SyncLog(uint64_t keyspace_id, uint64_t policy_epoch, bool ok) {
  parts_.log->Sync([this, keyspace_id, policy_epoch, ok](const absl::Status& synced) {
    parts_.control->Post([this, keyspace_id, policy_epoch, ok = ok && synced.ok()] {
      OnAsked(keyspace_id, policy_epoch, ok);
    });
  });
}

void PolicyChanger::FenceOwners(const ClusterView& view, const kv::v1::Keyspace& keyspace) {
  struct Open {
    // One is for the loop below: fences may be answered before all are sent.
    std::atomic<size_t> left{1};
    std::atomic<bool> ok{true};
  };
  const auto open = std::make_shared<Open>();
  const auto end = [this, open, id = keyspace.keyspace_id(), epoch = keyspace.policy_epoch()] {
    if (open->left.fetch_sub(1) == 1) {
      // Without SyncLog: a fence is synced whatever the keyspace's durability.
      parts_.control->Post([this, open, id, epoch] { OnAsked(id, epoch, open->ok); });
    }
  };
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    std::set<uint64_t> owners;
    for (const auto* replicas : {&placement.replicas(), &placement.coming()}) {
      for (const kv::v1::ReplicaRef& replica : *replicas) {
        if (NodeId(replica.node_id()) == view.self()) {
          owners.insert(replica.incarnation());
        }
      }
    }
    for (const uint64_t owner : owners) {
      internal::v1::Command command;
      command.mutable_fence()->set_placement_epoch(placement.epoch());
      open->left.fetch_add(1);
      parts_.host->Write(GroupOfOwner(ReplicaId(owner)), std::move(command),
                         {.deadline = parts_.clock->Now() + kAskTimeout},
                         [open, end](const absl::StatusOr<WriteAnswer>& written) {
                           if (!written.ok()) {
                             open->ok = false;
                           }
                           end();
                         });
    }
  }
  end();
}

void PolicyChanger::OnAsked(uint64_t keyspace_id, uint64_t policy_epoch, bool ok) {
  const auto step = steps_.find(keyspace_id);
  if (step != steps_.end() && step->second.policy_epoch == policy_epoch) {
    step->second.asked = false;
    step->second.done = ok;
  }
}

void PolicyChanger::OnEnvelope(internal::v1::Envelope envelope) {
  parts_.control->Post([this, envelope = std::move(envelope)] {
    Hear(NodeId(envelope.from_node()), envelope.policy_report());
  });
}

void PolicyChanger::Hear(NodeId from_node, const internal::v1::PolicyReport& report) {
  const auto step = steps_.find(report.keyspace_id());
  if (step == steps_.end() || step->second.policy_epoch != report.policy_epoch()) {
    return;  // of another step: it is told again while it counts
  }
  Heard& heard = heard_[report.keyspace_id()];
  if (heard.policy_epoch != report.policy_epoch()) {
    heard = {.policy_epoch = report.policy_epoch()};
  }
  heard.nodes.insert(from_node);
}

std::set<NodeId> PolicyChanger::Waiting(const ClusterView& view,
                                        const kv::v1::Keyspace& keyspace) const {
  std::set<NodeId> waiting = NodesOfChange(view.state(), keyspace);
  const auto heard = heard_.find(keyspace.keyspace_id());
  if (heard != heard_.end() && heard->second.policy_epoch == keyspace.policy_epoch()) {
    std::erase_if(waiting, [&heard](NodeId node) { return heard->second.nodes.contains(node); });
  }
  return waiting;
}

void PolicyChanger::Advance(const ClusterView& view, const kv::v1::Keyspace& keyspace) {
  if (proposing_ || !parts_.meta->IsLedHere() || !Waiting(view, keyspace).empty()) {
    return;
  }
  proposing_ = true;
  internal::v1::ClusterCommand command;
  command.mutable_advance_alter()->set_keyspace_id(keyspace.keyspace_id());
  command.mutable_advance_alter()->set_policy_epoch(keyspace.policy_epoch());
  parts_.meta->Propose(
      std::move(command), parts_.clock->Now() + kProposalTimeout,
      [this, name = keyspace.name(), epoch = keyspace.policy_epoch()](const absl::Status& status) {
        LogInfo("policy/advanced",
                {{"keyspace", name}, {"policy_epoch", epoch}, {"status", status.ToString()}});
        parts_.control->Post([this] { proposing_ = false; });
      });
}

void PolicyChanger::ListWaiting(uint64_t keyspace_id,
                                absl::AnyInvocable<void(std::set<NodeId>)> done) {
  parts_.control->Post([this, keyspace_id, done = std::move(done)]() mutable {
    const auto view = parts_.view->Get();
    const kv::v1::Keyspace* keyspace = view == nullptr ? nullptr : Changing(*view, keyspace_id);
    done(keyspace == nullptr ? std::set<NodeId>() : Waiting(*view, *keyspace));
  });
}

}  // namespace quorate
