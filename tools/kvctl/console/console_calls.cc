#include "tools/kvctl/console/console_calls.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/src/admin/policy_knobs.h"
#include "common/encoding.h"
#include "common/mutex.h"
#include "tools/kvctl/admin/health.h"
#include "tools/kvctl/admin/keyspace_sizes.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/admin/task_rows.h"
#include "tools/kvctl/console/console_settings.h"
#include "tools/kvctl/console/redis_browser.h"
#include "tools/kvctl/console/shown_value.h"
#include "tools/kvctl/measure/reports.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {
namespace {

constexpr std::chrono::milliseconds kStatusesReusedFor(900);
constexpr std::chrono::milliseconds kLeaderHandoverTime(300);
constexpr uint32_t kConsoleSamplesMax = 12'000;
constexpr size_t kConsoleTopRows = 10;
constexpr size_t kPreviewLength = 80;

Json PartitionsJson(const NodeStatuses& answers, const client::KeyspaceInfo& keyspace) {
  // A leader that is cut off has not heard of its successor, whose term is higher.
  std::map<uint64_t, std::pair<uint64_t, uint64_t>> leaders;
  for (const auto& [node, listed] : answers.replicas) {
    for (const client::ReplicaStatus& replica : listed.replicas) {
      if (replica.role == client::ReplicaRole::kLeader) {
        leaders[replica.group_id] =
            std::max(leaders[replica.group_id], std::pair(replica.term, node));
      }
    }
  }
  Json all = Json::array();
  for (const client::Partition& partition : keyspace.partitions) {
    all.push_back({{"replicas", NodesOf(partition.replicas)},
                   {"coming", NodesOf(partition.coming)},
                   {"leader", leaders[partition.group_id].second}});
  }
  return all;
}

// Returns what only the page of one node shows. The lists are empty if it does not answer.
Json NodeDetailsJson(const NodeStatuses& answers, uint64_t node_id) {
  Json json = {{"peers", Json::array()}, {"replicas", Json::array()}};
  const client::NodeStatus* const status = answers.StatusOf(node_id);
  if (status == nullptr) {
    return json;
  }
  for (const client::PeerView& peer : status->peers) {
    json["peers"].push_back(
        {{"id", peer.node_id}, {"alive", peer.alive}, {"relay", peer.relay_node}});
  }
  for (const client::ReplicaStatus& replica : answers.replicas.at(node_id).replicas) {
    json["replicas"].push_back({{"keyspace", replica.keyspace},
                                {"partition", replica.partition},
                                {"leads", replica.role == client::ReplicaRole::kLeader},
                                {"fault", replica.fault}});
  }
  return json;
}

Json ConsoleStatusJson(const NodeStatuses& answers, const NodeStatuses& before) {
  Json json = StatusJson(answers, &before);
  json["headline"] = HealthLine(answers, HealthOf(FindingsOf(answers)));
  for (size_t i = 0; i < answers.statuses.size(); ++i) {
    Json& node = json["nodes"][i];
    node["state"] = StateText(answers, i);
    node["uptime"] = DurationText(answers.statuses[i].node.uptime_ms);
    node["unheard"] = Json::array();
    for (const client::PeerView& peer : answers.statuses[i].node.peers) {
      if (!peer.alive && answers.StatusOf(peer.node_id) != nullptr) {
        node["unheard"].push_back(peer.node_id);
      }
    }
  }
  const std::vector<client::KeyspaceInfo> keyspaces = answers.VisibleKeyspaces();
  for (size_t i = 0; i < keyspaces.size(); ++i) {
    const client::KeyspaceInfo& keyspace = keyspaces[i];
    json["keyspaces"][i].update(GuaranteesJson(keyspace));
    json["keyspaces"][i]["backups"] = keyspace.backups;
    json["keyspaces"][i]["changing"] = keyspace.change.has_value();
  }
  json["tasks"] = Json::array();
  for (const client::ClusterTask& task : answers.tasks) {
    const bool waits = WaitsToReplace(task, answers.tasks);
    const std::string progress = task.unit.empty() ? TaskName(task) : TaskProgress(task);
    json["tasks"].push_back({{"text", waits ? AbsenceText(task) : progress},
                             {"waits", waits},
                             {"waits_for", task.waits_for},
                             {"stuck", task.stuck}});
  }
  return json;
}

bool IsUnavailable(const NodeStatuses& answers) {
  return HealthOf(FindingsOf(answers)) == Health::kUnavailable;
}

// Keeps the last two rounds of questions to all nodes, for rates and so that tabs can share them.
// Thread-safe.
class ClusterPoller {
 public:
  // The last round and the one before it.
  using Rounds =
      std::pair<std::shared_ptr<const NodeStatuses>, std::shared_ptr<const NodeStatuses>>;
  client::Result Poll(Context& context, Rounds* rounds) {
    const MutexLock lock(&mutex_);
    if (std::chrono::steady_clock::now() - ended_ > kStatusesReusedFor) {
      ClusterLink link = LinkOf(context);
      auto answers = std::make_shared<NodeStatuses>();
      result_ = AskForHealth(link, answers.get());
      // While balancing hands a partition over, no node says that it leads. That is no outage.
      if (result_.ok() && IsUnavailable(*answers) && !IsUnavailable(*rounds_.first)) {
        std::this_thread::sleep_for(kLeaderHandoverTime);
        result_ = AskForHealth(link, answers.get());
      }
      if (result_.ok()) {
        rounds_ = Rounds(std::move(answers), rounds_.first);
      }
      ended_ = std::chrono::steady_clock::now();
    }
    *rounds = rounds_;
    return result_;
  }

 private:
  Mutex mutex_;
  Rounds rounds_ ABSL_GUARDED_BY(mutex_){std::make_shared<NodeStatuses>(), nullptr};
  client::Result result_ ABSL_GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point ended_ ABSL_GUARDED_BY(mutex_);
};

Json AnswerCluster(Context& context, ClusterPoller* poller, const Json& request) {
  ClusterPoller::Rounds rounds;
  if (const client::Result polled = poller->Poll(context, &rounds); !polled.ok()) {
    return ErrorJson(polled);
  }
  const NodeStatuses& answers = *rounds.first;
  Json json = ConsoleStatusJson(answers, *rounds.second);
  const client::KeyspaceInfo* const chosen =
      FindKeyspace(answers.state, request.value("keyspace", ""));
  json["partitions"] = chosen == nullptr ? Json::array() : PartitionsJson(answers, *chosen);
  json["node"] = NodeDetailsJson(answers, request.value("node", uint64_t{0}));
  const auto load_of = [&](const std::string& keyspace) {
    kv::v1::GetLoadRequest load;
    load.set_keyspace(keyspace);
    load.set_totals_only(keyspace.empty());
    return LoadJson(AskLoad(context, context.client(), NodesThatAnswer(answers), load),
                    kConsoleTopRows, /*base64=*/true);
  };
  const bool is_detailed = chosen != nullptr && request.value("details", false);
  const Json totals = load_of("");  // the charts of the other views go on
  json["totals"] = totals["keyspaces"];
  json["load"] = is_detailed ? load_of(chosen->name) : totals;
  for (Json& row : json["load"]["keys"]) {
    row["key"] = Printable(FromBase64(row["key_b64"].get<std::string>()).value_or(""));
  }
  json["settings_form"] = is_detailed ? SettingsForm(client::TargetPolicy(*chosen)) : Json::array();
  return json;
}

Json AnswerSizes(Context& context, const Json& request) {
  const std::string name = request.at("keyspace");
  ClusterLink link = LinkOf(context);
  NodeStatuses answers;
  if (const client::Result asked = AskNodes(link, &answers); !asked.ok()) {
    return ErrorJson(asked);
  }
  const KeyspaceSizes sizes = AskSizes(context, answers, name);
  if (!sizes.ok()) {
    return ErrorJson(sizes);
  }
  Json all = Json::array();
  for (const KeyspaceSize& each : sizes.keyspaces) {
    all.push_back({{"name", each.name},
                   {"keys", each.sum.keys},
                   {"bytes", each.sum.bytes},
                   {"exact", each.sum.exact},
                   {"whole", each.partitions_missing == 0}});
    if (each.budget_bytes != 0) {
      all.back()["cache"] = {{"budget_bytes", each.budget_bytes},
                             {"hits", each.sum.hits},
                             {"misses", each.sum.misses},
                             {"evictions", each.sum.evictions}};
    }
  }
  return {{"keyspaces", std::move(all)}};
}

Json AnswerTuning(Context& context, const Json& request) {
  const SamplesResult result = AskSamples(
      context, context.client(), request.at("keyspace"),
      std::chrono::milliseconds(request.at("window_ms").get<uint32_t>()), kConsoleSamplesMax);
  if (!result.ok()) {
    return ErrorJson(result);
  }
  const TuningGoals goals{.stale_probability = request.at("stale_probability"),
                          .after_ms = request.at("after_ms")};
  const Tuning tuning = Tune(result.samples, goals);
  Json json = TuningJson(result.samples, goals, tuning);
  for (size_t i = 0; i < tuning.candidates.size(); ++i) {
    for (const Json& setting : SettingsForm(tuning.candidates[i].policy)) {
      if (setting["value"] != "") {
        json["settings"][i]["values"][setting["name"].get<std::string>()] = setting["value"];
      }
    }
  }
  return {{"staleness", StalenessJson(result.samples)}, {"tuning", std::move(json)}};
}

// `entry` is a ScanEntry or a GetResult.
Json EntryJson(const std::string& key, const auto& entry, size_t length) {
  Json values = Json::array({ShownValue(entry.value, length)});
  for (const std::string& sibling : entry.siblings) {
    values.push_back(ShownValue(sibling, length));
  }
  return {{"key", Printable(key)},
          {"key_b64", ToBase64(key)},
          {"version", entry.version.ToHex()},
          {"ttl", TimeLeftText(entry.ttl)},
          {"values", std::move(values)}};
}

Json AnswerScan(Context& context, const Json& request) {
  const client::Keyspace keyspace =
      context.client()->keyspace(request.at("keyspace").get<std::string>());
  client::ScanPage page;
  page.next_page_token = FromBase64(request.value("page_token", "")).value_or("?");
  Json entries = Json::array();
  for (uint64_t scans = 0; scans < kScansOfAPageMax && entries.size() < kRowsOfAPage; ++scans) {
    page = keyspace.Scan({.prefix = request.value("prefix", "")},
                         {.timeout = context.options().timeout,
                          .limit = kRowsOfAPage - entries.size(),
                          .page_token = page.next_page_token});
    if (!page.ok()) {
      return ErrorJson(page);
    }
    for (const client::ScanEntry& entry : page.entries) {
      entries.push_back(EntryJson(entry.key, entry, kPreviewLength));
    }
    if (page.next_page_token.empty()) {
      break;
    }
  }
  return {{"entries", std::move(entries)},
          {"next_page_token", ToBase64(page.next_page_token)},
          {"receipt", ReceiptText(page.receipt, page.attempts)}};
}

Json AnswerGet(Context& context, const Json& request) {
  const std::string key = FromBase64(request.at("key_b64").get<std::string>()).value_or("");
  const client::GetResult got = context.client()
                                    ->keyspace(request.at("keyspace").get<std::string>())
                                    .Get(key, {.timeout = context.options().timeout});
  if (!got.ok()) {
    return ErrorJson(got);
  }
  Json json = EntryJson(key, got, kValueLengthShown);
  json["receipt"] = ReceiptText(got.receipt, got.attempts);
  return json;
}

}  // namespace

ConsoleCalls ConsoleCallsOf(Context* context) {
  const auto with_context = [context](Json (*answer)(Context&, const Json&)) {
    return [context, answer](const Json& request) { return answer(*context, request); };
  };
  ConsoleCalls calls = {
      {"cluster",
       [context, poller = std::make_shared<ClusterPoller>()](const Json& request) {
         return AnswerCluster(*context, poller.get(), request);
       }},
      {"tuning", with_context(AnswerTuning)},
      {"sizes", with_context(AnswerSizes)},
      {"scan", with_context(AnswerScan)},
      {"get", with_context(AnswerGet)},
      {"alter", with_context(AnswerAlter)}};
  calls.merge(RedisBrowserCalls(context));
  return calls;
}

}  // namespace quorate::kvctl
