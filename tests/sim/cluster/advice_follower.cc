#include "tests/sim/cluster/advice_follower.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "proto/keyspace_settings.h"
#include "tests/sim/cluster/node_repair.h"
#include "tools/kvctl/admin/cluster_survivor.h"
#include "tools/kvctl/admin/disaster_recovery.h"
#include "tools/kvctl/admin/health.h"
#include "tools/kvctl/admin/partition_survivor.h"

namespace quorate::sim {
namespace {

// Returns the word that follows `command` in `text`.
std::string ArgumentOf(std::string_view command, const std::string& text) {
  const size_t begin = text.find(command) + command.size();
  return text.substr(begin, text.find_first_of(" `", begin) - begin);
}

}  // namespace

absl::Status AdviceFollower::LookAndAct() {
  absl::Status status;
  terminal_->Run([&](kvctl::ClusterLink& link) {
    if (status = kvctl::AskForHealth(link, &nodes_).status; !status.ok()) {
      return;
    }
    for (const client::Node& node : nodes_.state.nodes) {
      if (IsReplaced(nodes_.state, node)) {
        options_.gone.insert(node.id);
      }
    }
    std::vector<Advice> all;
    for (const kvctl::Finding& finding : kvctl::FindingsOf(nodes_)) {
      if (finding.health != kvctl::Health::kHealthy) {
        all.push_back({.text = finding.text});
      }
    }
    std::string left = all.empty() ? "" : all.front().text;
    for (const client::ClusterTask& task : nodes_.tasks) {
      // This operator knows that no restore runs any more.
      if (task.stuck || task.kind == client::ClusterTaskKind::kRestore) {
        all.push_back({task.waits_for, task.keyspace, task.partition.value_or(0)});
      }
      // Tombstones are purged for ever.
      if (task.stuck || (left.empty() && task.kind != client::ClusterTaskKind::kPurge)) {
        left = fmt::format("the {} task of '{}' waits: {}", client::PrintedText(task.kind),
                           task.keyspace, task.waits_for);
      }
    }
    for (const Advice& advice : all) {
      if (Follow(link, advice)) {
        break;  // the rest was read before
      }
    }
    status = left.empty() ? absl::OkStatus() : absl::UnavailableError(left + last_refusal_);
  });
  return status;
}

bool AdviceFollower::Follow(kvctl::ClusterLink& link, const Advice& advice) {
  using Self = AdviceFollower;
  // Of several that a text names, the first here counts.
  constexpr std::array kRules = {
      Rule{"cluster recover --all", "recover_all", &Self::RecoverAll},
      Rule{"kvctl cluster recover", "recover_state", &Self::RecoverState},
      Rule{"kvctl partition recover", "recover_partition", &Self::RecoverPartition},
      Rule{"--accept-loss`", "purge", &Self::Purge},
      // This operator gives up unfinished restores, but wants each dropped keyspace back.
      Rule{"continues it, and `kvctl keyspace purge", "purge", &Self::Purge,
           /*needs_gone_nodes=*/false},
      Rule{"--cancel`", "cancel", &Self::CancelCopy},
      Rule{"kvctl node drain", "drain", &Self::Drain},
      Rule{"kvctl node remove", "remove", &Self::Remove},
      Rule{"its clock is", "set_clocks", &Self::SetClocks, /*needs_gone_nodes=*/false},
      // From the manual.
      Rule{"NO MAJORITY", "recover_all", &Self::RecoverAll},
      Rule{"NO REPLICA", "recover_all", &Self::RecoverAll},
      Rule{"TOO FEW OWNERS", "recover_all", &Self::RecoverAll},
      Rule{"answers at this address", "drain", &Self::Drain}};
  const auto* const rule = std::ranges::find_if(kRules, [&advice](const Rule& each) {
    return advice.text.find(each.words) != std::string::npos;
  });
  if (rule == kRules.end() || (rule->needs_gone_nodes && options_.gone.empty()) ||
      (!options_.recover_all && rule->follow == &Self::RecoverAll && rule != kRules.begin())) {
    return false;
  }
  const absl::Status followed = (this->*rule->follow)(link, advice);
  if (absl::IsAlreadyExists(followed)) {
    return false;  // it was done before
  }
  options_.trace(fmt::format("advice: {}; {}: {}", advice.text, rule->name, followed.ToString()));
  counts_[fmt::format("advice_{}", rule->name)] += followed.ok() ? 1 : 0;
  if (!followed.ok()) {
    last_refusal_ =
        fmt::format("; the advice to {} failed: {}", rule->name, std::string(followed.message()));
  }
  return followed.ok();
}

void AdviceFollower::NameLoss(std::string_view keyspace, bool everything) {
  named_losses_[std::string(RealName(keyspace))] |= everything;
}

absl::Status AdviceFollower::RecoverAll(kvctl::ClusterLink& link, const Advice& /*advice*/) {
  const kvctl::Recovery planned = kvctl::RecoverAll(link, nodes_, 0, /*dry_run=*/true);
  for (const kvctl::Loss& loss : planned.losses) {
    if (loss.extent != kvctl::Loss::Extent::kNothing) {
      NameLoss(loss.keyspace, loss.extent == kvctl::Loss::Extent::kEverything);
    }
  }
  const kvctl::Recovery done =
      planned.failure ? planned : kvctl::RecoverAll(link, nodes_, 0, /*dry_run=*/false);
  if (done.failure) {
    return done.failure->call ? done.failure->call->status
                              : absl::FailedPreconditionError(done.failure->message);
  }
  // It then says: give up their nodes, and repeat this.
  if (std::ranges::any_of(done.losses, &kvctl::Loss::stays_down)) {
    return Remove(link, {});
  }
  return done.may_have_changed ? absl::OkStatus() : absl::AlreadyExistsError("nothing is lost");
}

absl::Status AdviceFollower::RecoverState(kvctl::ClusterLink& link, const Advice& advice) {
  if (options_.recover_all) {
    return RecoverAll(link, advice);
  }
  const kvctl::Survivor survivor = kvctl::ChooseSurvivor(nodes_, 0);
  return survivor.node_id == 0
             ? absl::FailedPreconditionError(survivor.why_not)
             : kvctl::RecoverClusterAt(link, nodes_, survivor.node_id, /*dry_run=*/false).status;
}

absl::Status AdviceFollower::RecoverPartition(kvctl::ClusterLink& link, const Advice& advice) {
  const client::KeyspaceInfo* const keyspace = kvctl::FindKeyspace(nodes_.state, advice.keyspace);
  if (keyspace == nullptr || advice.partition >= keyspace->partitions.size()) {
    return absl::NotFoundError("kvctl knows no keyspace " + advice.keyspace);
  }
  const client::Partition& partition = keyspace->partitions[advice.partition];
  const kvctl::ReplicaStatuses answers =
      kvctl::AskReplicasAwake(link, kvctl::NodesThatAnswer(nodes_), *keyspace, {&partition, 1});
  const std::vector<kvctl::Contender> contenders = kvctl::ContendersOf(partition, answers);
  const kvctl::Contender* const best = kvctl::BestOf(partition, contenders, /*from=*/0);
  if (std::ranges::any_of(contenders, kvctl::Leads) || kvctl::HasMajority(partition, contenders)) {
    return absl::FailedPreconditionError("it has a majority");
  }
  if (best == nullptr) {
    return RecoverAll(link, advice);  // as the command then advises
  }
  NameLoss(advice.keyspace, /*everything=*/false);
  return link
      .Wait<client::RecoverPartitionResult>([&](auto done) {
        link.client().RecoverPartition({.keyspace = advice.keyspace,
                                        .partition = advice.partition,
                                        .from_node = best->ref.node_id,
                                        .incarnation = best->ref.incarnation,
                                        .accept_loss = true},
                                       link.admin_options(), std::move(done));
      })
      .status;
}

absl::Status AdviceFollower::Drain(kvctl::ClusterLink& link, const Advice& /*advice*/) {
  for (const client::Node& node : nodes_.state.nodes) {
    if (options_.gone.contains(node.id) && !node.drained && !node.removed) {
      return link
          .Wait<client::DrainNodeResult>([&](auto done) {
            link.client().DrainNode(node.id, /*undo=*/false, link.admin_options(), std::move(done));
          })
          .status;
    }
  }
  return absl::AlreadyExistsError("all are drained");
}

absl::Status AdviceFollower::Remove(kvctl::ClusterLink& link, const Advice& advice) {
  if (!advice.keyspace.empty()) {
    NameLoss(advice.keyspace, /*everything=*/false);
  }
  for (const client::Node& node : nodes_.state.nodes) {
    if (options_.gone.contains(node.id) && !node.removed) {
      const auto removed = link.Wait<client::DrainNodeResult>([&](auto done) {
        link.client().RemoveNode(node.id, link.admin_options(), std::move(done));
      });
      for (const client::PartitionName& last : removed.last_copies) {
        NameLoss(last.keyspace, /*everything=*/true);
      }
      return removed.status;
    }
  }
  return absl::AlreadyExistsError("all are removed");
}

absl::Status AdviceFollower::Purge(kvctl::ClusterLink& link, const Advice& advice) {
  kv::v1::PurgeKeyspaceRequest request;
  request.set_name(ArgumentOf("keyspace purge ", advice.text));
  request.set_accept_loss(advice.text.find("--accept-loss") != std::string::npos);
  if (RealName(request.name()) == request.name()) {
    violations_.push_back("the advice is to purge a keyspace that is not hidden: " + advice.text);
  }
  return link.Call(request).status();
}

absl::Status AdviceFollower::CancelCopy(kvctl::ClusterLink& link, const Advice& advice) {
  kv::v1::RepartitionKeyspaceRequest request;
  request.set_name(ArgumentOf("keyspace alter ", advice.text));
  request.set_cancel(true);
  return link.Call(request).status();
}

absl::Status AdviceFollower::SetClocks(kvctl::ClusterLink& /*link*/, const Advice& /*advice*/) {
  // To the one that is ahead, since versions that it has given must not come from the future.
  WallMicros latest = 0;
  for (uint32_t node = 1; node <= cluster_->size(); ++node) {
    latest = std::max(latest, cluster_->machine(node).clock().WallNow());
  }
  for (uint32_t node = 1; node <= cluster_->size(); ++node) {
    SimClock& clock = cluster_->machine(node).clock();
    clock.JumpWall(std::chrono::microseconds(latest - clock.WallNow()));
  }
  return absl::OkStatus();
}

}  // namespace quorate::sim
