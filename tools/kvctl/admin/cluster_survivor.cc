#include "tools/kvctl/admin/cluster_survivor.h"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

// Returns 0 if no node claims to lead.
uint64_t NodeThatLeadsMeta(const NodeStatuses& answers) {
  for (const client::NodeStatusResult& answer : answers.statuses) {
    if (answer.ok() && answer.node.leads_meta) {
      return answer.node.node_id;
    }
  }
  return 0;
}

// Returns the nodes that do not answer or whose stores have failed, if the others are no majority.
std::vector<uint64_t> LostVoters(const NodeStatuses& answers, const client::Partition& group) {
  // While voters change the group may need a majority of both.
  for (const auto* voters : {&group.replicas, &group.coming}) {
    std::vector<uint64_t> lost;
    for (const client::ReplicaRef& voter : *voters) {
      const client::NodeStatus* const status = answers.StatusOf(voter.node_id);
      if (status == nullptr || status->store_failed) {
        lost.push_back(voter.node_id);
      }
    }
    if (!lost.empty() && 2 * lost.size() >= voters->size()) {
      std::sort(lost.begin(), lost.end());
      return lost;
    }
  }
  return {};
}

// Maps each node to those that refuse its cluster state. Removed nodes are ignored.
std::map<uint64_t, std::set<uint64_t>> RefusedBy(const NodeStatuses& answers) {
  std::map<uint64_t, std::set<uint64_t>> refused;
  for (const client::NodeStatusResult& answer : answers.statuses) {
    for (const client::PeerView& peer : answer.node.peers) {
      if (answer.ok() && peer.other_history) {
        refused[peer.node_id].insert(answer.node.node_id);
      }
    }
  }
  for (const client::Node& node : answers.state.nodes) {
    if (node.removed) {
      refused.erase(node.id);
    }
  }
  return refused;
}

std::vector<std::string> OtherHistoryNotes(const NodeStatuses& answers) {
  std::vector<std::string> notes;
  for (const auto& [node_id, others] : RefusedBy(answers)) {
    notes.push_back(
        fmt::format("OTHER HISTORY: the cluster state of node {} does not fit that of node {}",
                    node_id, fmt::join(others, ", ")));
  }
  return notes;
}

std::string WhoHoldsWhat(const NodeStatuses& answers) {
  std::string text = "\n";
  for (const std::string& note : OtherHistoryNotes(answers)) {
    text += Wrapped(note);
  }
  text.pop_back();
  for (const client::NodeStatusResult& answer : answers.statuses) {
    if (answer.ok()) {
      text += fmt::format("\nnode {} holds line {}, epoch {}", answer.node.node_id,
                          answer.node.line, answer.node.epoch);
    }
  }
  return text;
}

// Refuses a node that could not store the recovered state.
Survivor UnlessFailed(const client::NodeStatus& node) {
  if (!node.store_failed) {
    return {.node_id = node.node_id};
  }
  return {.code = kExitRefused,
          .reason = "STORE_FAILED",
          .why_not = fmt::format("the store of node {} has failed: fix its disk and restart it, or "
                                 "name another node to recover from with --node",
                                 node.node_id)};
}

}  // namespace

std::string WhyNoMetaMajority(const NodeStatuses& answers) {
  const std::vector<uint64_t> lost = LostVoters(answers, answers.state.meta);
  if (lost.empty() || NodeThatLeadsMeta(answers) != 0) {
    return "";
  }
  return fmt::format(
      "the cluster state cannot be changed: its voters have no majority without node {}. Bring "
      "them back, or where they are gone for good see kvctl cluster recover",
      fmt::join(lost, ", "));
}

std::string WhyAFailedStoreComesFirst(const NodeStatuses& answers, const client::Partition& group) {
  for (const uint64_t node : LostVoters(answers, group)) {
    if (answers.StatusOf(node) != nullptr) {
      return fmt::format(
          "the store of node {} has failed, and a majority needs it: fix its disk and restart it. "
          "If its data is lost for good, stop it and repeat this a few seconds later",
          node);
    }
  }
  return "";
}

std::vector<std::string> ClusterStateNotes(const NodeStatuses& answers) {
  std::vector<std::string> notes = OtherHistoryNotes(answers);
  if (std::string why = WhyNoMetaMajority(answers); !why.empty()) {
    notes.push_back(std::move(why));
  }
  return notes;
}

Survivor ChooseSurvivor(const NodeStatuses& answers, uint64_t requested) {
  // With diverged histories the leader may be on the wrong one, so the named node decides.
  if (const uint64_t leader = NodeThatLeadsMeta(answers);
      leader != 0 && RefusedBy(answers).empty()) {
    return {.code = kExitRefused,
            .reason = "NOT_LOST",
            .why_not = fmt::format("node {} leads the meta group: it has a majority", leader)};
  }
  if (requested != 0 && answers.StatusOf(requested) == nullptr) {
    return {.code = kExitUnreachable,
            .reason = "unreachable",
            .why_not =
                fmt::format("node {} does not answer, was removed, or does not exist", requested)};
  }
  if (requested != 0) {
    return UnlessFailed(*answers.StatusOf(requested));
  }
  // Epochs of two histories say nothing of which is the better one.
  if (!RefusedBy(answers).empty()) {
    return {.code = kExitRefused,
            .reason = "OTHER_HISTORY",
            .why_not =
                "the nodes hold different histories: --node names one that holds the "
                "history to recover from" +
                WhoHoldsWhat(answers)};
  }
  if (std::string why = WhyAFailedStoreComesFirst(answers, answers.state.meta); !why.empty()) {
    return {.code = kExitRefused, .reason = "STORE_FAILED", .why_not = std::move(why)};
  }
  if (LostVoters(answers, answers.state.meta).empty()) {
    return {.code = kExitRefused,
            .reason = "NOT_LOST",
            .why_not =
                "a majority of the meta group's voters answers: they will elect a leader; "
                "if they never do, --node names the node to recover from"};
  }
  const auto rank = [](const client::NodeStatus& status) {
    return std::tuple(status.line, status.epoch, !status.store_failed, status.ready);
  };
  const client::NodeStatus* best = nullptr;
  for (const client::NodeStatusResult& answer : answers.statuses) {
    if (answer.ok() && (best == nullptr || rank(answer.node) > rank(*best))) {
      best = &answer.node;
    }
  }
  if (best == nullptr) {
    return {.code = kExitUnreachable,
            .reason = "unreachable",
            .why_not = "no node answers at the address that it announces"};
  }
  return UnlessFailed(*best);
}

client::RecoverClusterResult RecoverClusterAt(ClusterLink& link, const NodeStatuses& answers,
                                              uint64_t survivor, bool dry_run) {
  return link.Wait<client::RecoverClusterResult>([&](auto done) {
    link.client().RecoverCluster(
        std::ranges::find(answers.state.nodes, survivor, &client::Node::id)->address,
        {.node_id = survivor, .line = answers.StatusOf(survivor)->line, .accept_loss = !dry_run},
        link.admin_options(dry_run), std::move(done));
  });
}

}  // namespace quorate::kvctl
