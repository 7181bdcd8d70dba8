#include <algorithm>
#include <chrono>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "client/src/admin/admin_call.h"
#include "client/src/transport/node_error.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/wait_loop.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/fan_out.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {
namespace {

struct RepairFlags {
  std::string keyspace;  // empty: all quorum keyspaces
  bool wait = false;
};

constexpr std::chrono::milliseconds kRepairPollInterval(500);

// `statuses` is parallel to `nodes`.
struct Answers {
  std::vector<client::Node> nodes;
  std::vector<client::RepairStatusResult> statuses;
  client::Result failure;  // of a node that did not answer
};

// Returns the failure of the first node that has one. `results` is parallel to `nodes`.
template <class R>
client::Result FirstFailure(const std::vector<client::Node>& nodes, const std::vector<R>& results) {
  for (size_t i = 0; i < results.size(); ++i) {
    if (client::Result failure = results[i]; !failure.ok()) {
      failure.status = client::ErrorAtNode(nodes[i].address, failure.status);
      return failure;
    }
  }
  return {};
}

Answers AskAllNodes(Context& context, client::Client* client, const std::string& keyspace) {
  Answers answers;
  const auto state = client->GetClusterState(context.admin_options());
  if (!state.ok()) {
    answers.failure = state;
    return answers;
  }
  answers.nodes = state.state.nodes;
  // One that was drained may be gone.
  std::erase_if(answers.nodes, [](const client::Node& node) { return node.drained; });
  answers.statuses =
      FanOut<client::RepairStatusResult>(answers.nodes.size(), [&](size_t i, auto handler) {
        client->RepairStatusAsync(answers.nodes[i].address, keyspace, context.admin_options(),
                                  std::move(handler));
      });
  answers.failure = FirstFailure(answers.nodes, answers.statuses);
  return answers;
}

std::string StateOf(const client::RepairProgress& progress) {
  if (progress.running) {
    return fmt::format("comparing, {} %", progress.percent);
  }
  if (!progress.failure.empty()) {
    return "failed: " + progress.failure;
  }
  return progress.due ? "due" : "equal";
}

std::string Ago(const client::RepairProgress& progress) {
  if (!progress.equal_since) {
    return "not yet";
  }
  return fmt::format(
      "{} s ago", std::chrono::duration_cast<std::chrono::seconds>(*progress.equal_since).count());
}

std::string RepairedColumn(const Context& context) {
  return context.is_for_people() ? "keys repaired" : "keys mended";
}

std::vector<RowField> ComparisonRow(const Context& context, uint64_t node,
                                    const client::RepairProgress& progress) {
  return {{"keyspace", progress.keyspace},
          {"partition", progress.partition},
          {"node", node},
          {"peer_node", progress.peer_node},
          {"running", progress.running},
          {"due", progress.due},
          {"equal_since_ms", progress.equal_since ? Json(progress.equal_since->count()) : Json(),
           "last equal", Ago(progress)},
          {"percent", progress.percent},
          {"keys_mended", progress.keys_mended, RepairedColumn(context)},
          {"bytes", progress.bytes},
          {"failure", progress.failure},
          TableOnly("nodes", fmt::format("{} with {}", node, progress.peer_node)),
          TableOnly("state", StateOf(progress))};
}

void PrintAnswers(Context& context, const Answers& answers) {
  std::vector<std::pair<uint64_t /*node*/, const client::RepairProgress*>> all;
  for (size_t i = 0; i < answers.statuses.size(); ++i) {
    for (const client::RepairProgress& progress : answers.statuses[i].progress) {
      all.emplace_back(answers.nodes[i].id, &progress);
    }
  }
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::tie(a.second->keyspace, a.second->partition, a.first, a.second->peer_node) <
           std::tie(b.second->keyspace, b.second->partition, b.first, b.second->peer_node);
  });
  RowList rows(
      {"keyspace", "partition", "nodes", "state", "last equal", RepairedColumn(context), "bytes"});
  for (const auto& [node, progress] : all) {
    rows.Add(ComparisonRow(context, node, *progress));
  }
  context.PrintRows(rows, "comparisons");
}

struct Sum {
  size_t comparisons = 0;
  size_t open = 0;
  uint64_t keys = 0;
  std::string failure;  // of one of them
};

// A comparison whose owners were equal within `recent` is complete, although each later write
// makes it due again.
Sum SumOf(const Answers& answers, std::chrono::nanoseconds recent = {}) {
  Sum sum;
  for (const client::RepairStatusResult& status : answers.statuses) {
    for (const client::RepairProgress& progress : status.progress) {
      ++sum.comparisons;
      const bool was_equal = progress.equal_since && *progress.equal_since < recent;
      sum.open += (progress.due || progress.running) && !was_equal ? 1 : 0;
      sum.keys += progress.keys_mended;
      sum.failure = sum.failure.empty() ? progress.failure : sum.failure;
    }
  }
  return sum;
}

absl::Status RunRepairStatus(Context& context, client::Client* client, const RepairFlags& flags) {
  const Answers answers = AskAllNodes(context, client, flags.keyspace);
  RETURN_IF_ERROR(context.Check(answers.failure));
  PrintAnswers(context, answers);
  return absl::OkStatus();
}

// Polls until no comparison is open, and updates `sum`.
absl::Status AwaitRepair(Context& context, client::Client* client, const std::string& keyspace,
                         Sum* sum) {
  const auto known = [sum] {
    return sum->open == 0 ? WaitState::Ended() : WaitState::Pending([sum] {
      return fmt::format("{} of {} comparisons are open{}", sum->open, sum->comparisons,
                         sum->failure.empty() ? "" : "; one is tried again: " + sum->failure);
    });
  };
  const auto begun = std::chrono::steady_clock::now();
  const auto look = [&] {
    const auto waited = std::chrono::steady_clock::now() - begun;
    const Answers answers = AskAllNodes(context, client, keyspace);
    if (!answers.failure.ok()) {
      return WaitState::Unseen(answers.failure);
    }
    *sum = SumOf(answers, waited);
    return known();
  };
  return WaitUntilEnded(context, known(), look, kRepairPollInterval);
}

absl::Status RunRepairRun(Context& context, client::Client* client, const RepairFlags& flags) {
  Answers answers = AskAllNodes(context, client, flags.keyspace);
  RETURN_IF_ERROR(context.Check(answers.failure));
  const uint64_t repaired_before = SumOf(answers).keys;
  kv::v1::RunRepairRequest request;
  request.set_keyspace(flags.keyspace);
  const auto begun = FanOut<client::AdminResult<kv::v1::RunRepairRequest>>(
      answers.nodes.size(), [&](size_t i, auto handler) {
        client::CallAdmin(*client, answers.nodes[i].address, request, context.admin_options(),
                          std::move(handler));
      });
  if (std::ranges::any_of(
          begun, [](const auto& each) { return each.outcome != client::Outcome::kNotDone; })) {
    context.NoteApplied("kvctl repair status shows the comparisons that have begun");
  }
  RETURN_IF_ERROR(context.Check(FirstFailure(answers.nodes, begun)));
  Sum sum = SumOf(answers);
  sum.open = sum.comparisons;
  if (flags.wait) {
    RETURN_IF_ERROR(AwaitRepair(context, client, flags.keyspace, &sum));
  }
  // A node that restarted meanwhile counts from 0 again.
  const uint64_t repaired = sum.keys - std::min(sum.keys, repaired_before);
  context.PrintRow({"comparisons", "still open", RepairedColumn(context)},
                   {{"comparisons", sum.comparisons},
                    {"open", sum.open, "still open"},
                    {"keys_mended", repaired, RepairedColumn(context)}});
  return absl::OkStatus();
}

}  // namespace

void AddRepairCommand(Command& root) {
  auto& flags = root.NewFlags<RepairFlags>();
  Command& repair = root.Add("repair", "Compare and repair the replicas of a quorum keyspace");
  Command& run = repair.Add("run", "Start a repair now", RunRepairRun, flags);
  run.Argument("[KEYSPACE]", &flags.keyspace, "default: all quorum keyspaces");
  run.Flag("--wait", &flags.wait, "wait until all replicas have all earlier writes");
  run.examples = {
      {"kvctl repair run carts --wait", "bring all replicas up to date after an outage"}};

  Command& status = repair.Add("status", "Show the progress of repairs", RunRepairStatus, flags);
  status.Argument("[KEYSPACE]", &flags.keyspace, "default: all quorum keyspaces");
  status.examples = {{"kvctl repair status carts", "show when the replicas were last equal"}};
}

}  // namespace quorate::kvctl
