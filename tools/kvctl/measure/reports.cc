#include "tools/kvctl/measure/reports.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <tuple>
#include <utility>

#include "common/encoding.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/output/record.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

constexpr std::array<double, 17> kCurveTimesMs = {0,  0.1, 0.2, 0.5, 1,    2,    5,    10,   20,
                                                  50, 100, 200, 500, 1000, 2000, 5000, 10000};

Json Rounded(double value) {
  return std::isfinite(value) ? Json(std::round(value * 1000) / 1000) : Json();
}

Json PercentilesJson(const Distribution& values) {
  return values.empty() ? Json()
                        : Json{{"p50", Rounded(values.Percentile(0.5))},
                               {"p99", Rounded(values.Percentile(0.99))},
                               {"max", Rounded(values.Percentile(1))}};
}

Json WindowJson(const Samples& samples) {
  const auto window_ms = static_cast<uint64_t>(samples.span.count());
  std::string summary =
      samples.writes.empty()
          ? "no data: no write was sampled under the present settings"
          : fmt::format("{} and {} sampled in the last {}", Counted(samples.writes.size(), "write"),
                        Counted(samples.reads.size(), "get"), DurationText(window_ms + 999));
  if (!samples.silent.empty()) {
    summary += fmt::format("; no answer from node {}", fmt::join(samples.silent, ", "));
  }
  if (samples.failures > 0) {
    summary += fmt::format("; {:.1f} requests a second fail now, which the figures leave out",
                           samples.failures);
  }
  summary += samples.keyspace.change ? "; its settings are changing" : "";
  return {{"keyspace", samples.keyspace.name}, {"window_ms", window_ms},
          {"writes", samples.writes.size()},   {"reads", samples.reads.size()},
          {"silent", samples.silent},          {"summary", summary}};
}

// Node 0 stands for all.
Json ReplicasJson(const Samples& samples) {
  std::map<uint64_t, std::pair<Distribution, Distribution>> by_node;
  for (const kv::v1::RequestSample& write : samples.writes) {
    for (const kv::v1::ReplicaSample& replica : write.replicas()) {
      const double late_us =
          std::max(replica.visible_us(), write.latency_us()) - write.latency_us();
      for (const uint64_t node : replica.extra() ? std::vector<uint64_t>()
                                                 : std::vector<uint64_t>{0, replica.node_id()}) {
        auto& [delay, lag] = by_node[node];
        delay.Add(replica.has_visible_us() ? late_us / 1000 : kNever, write.weight());
        if (replica.has_lag_entries()) {
          lag.Add(static_cast<double>(replica.lag_entries()), write.weight());
        }
      }
    }
  }
  Json all = Json::array();
  for (const auto& [node, figures] : by_node) {
    all.push_back({{"node", node == 0 ? Json() : Json(node)},
                   {"samples", figures.first.size()},
                   {"delay_ms", PercentilesJson(figures.first)},
                   {"lag_entries", PercentilesJson(figures.second)}});
  }
  return all;
}

Json LatencyJson(const Behaviour::Latency& latency) {
  const bool is_known = latency.basis != Basis::kNoData;
  return {{"basis", NameOf(latency.basis)},
          {"p50_ms", Rounded(is_known ? latency.p50 : kNever)},
          {"p99_ms", Rounded(is_known ? latency.p99 : kNever)}};
}

Json FiguresJson(const TunedSetting& setting) {
  const bool is_known = setting.stale_basis != Basis::kNoData;
  return {{"read", LatencyJson(setting.read)},
          {"write", LatencyJson(setting.write)},
          {"stale",
           {{"basis", NameOf(setting.stale_basis)},
            {"probability", is_known ? Json(setting.stale_probability) : Json()},
            {"below", setting.stale_is_limit}}}};
}

Json CurveJson(const Behaviour& behaviour) {
  Json curve = Json::array();
  for (size_t i = 0; behaviour.basis != Basis::kNoData && i < kCurveTimesMs.size(); ++i) {
    const double time = kCurveTimesMs.at(i);
    curve.push_back({{"after_ms", time},
                     {"lower", 1 - behaviour.wait_max.FractionAbove(time)},
                     {"estimate", 1 - behaviour.wait.FractionAbove(time)},
                     {"upper", 1 - behaviour.wait_min.FractionAbove(time)}});
  }
  return curve;
}

std::string AdviceOf(const Samples& samples, const Tuning& tuning, const TuningGoals& goals) {
  if (samples.writes.empty()) {
    return "Nothing can be advised without writes.";
  }
  if (!tuning.choice) {
    const bool lacks_samples =
        std::ranges::any_of(tuning.candidates, [&](const TunedSetting& each) {
          return each.stale_is_limit && each.stale_probability > goals.stale_probability;
        });
    return fmt::format("No setting is shown to meet the goals.{}{}",
                       lacks_samples && goals.stale_probability > 0
                           ? " Some are rarely stale, but there are too few samples to show it."
                           : "",
                       samples.keyspace.policy.on_partition == client::OnPartition::kSloppy
                           ? " With --on-partition sloppy, none guarantees fresh reads."
                           : "");
  }
  if (*tuning.choice == 0) {
    return "The present setting meets the goals, and no change is advised.";
  }
  const bool drops_fsync =
      tuning.candidates[*tuning.choice].policy.durability != samples.keyspace.policy.durability;
  return drops_fsync ? "The advised setting meets the goals only if no other keyspace keeps these "
                       "nodes waiting for fsync."
                     : "The advised setting meets the goals.";
}

// A key that was cut short may end in part of a character.
std::string WholeCharactersOf(const kv::v1::KeyLoad& key) {
  for (size_t cut = 0; key.truncated() && cut < std::min<size_t>(4, key.key().size()); ++cut) {
    if (std::string head = key.key().substr(0, key.key().size() - cut); IsUtf8(head)) {
      return head;
    }
  }
  return key.key();
}

Json RatesJson(const kv::v1::Rates& rates, double total) {
  return {{"reads_per_second", Rounded(rates.reads())},
          {"writes_per_second", Rounded(rates.writes())},
          {"share", Rounded(TotalOf(rates) / total)}};
}

Json BucketsJson(const google::protobuf::Map<uint32_t, double>& buckets) {
  Distribution latencies;
  for (const auto& [micros, rate] : buckets) {
    latencies.Add(micros / 1000.0, rate);
  }
  return PercentilesJson(latencies);
}

// Keys or whole partitions, each with its keyspace.
using LoadParts = std::vector<std::pair<const kv::v1::KeyspaceLoad*, kv::v1::KeyLoad>>;

// Returns the `limit` rows with the highest rates, each after `fill(part, row)`.
Json Busiest(LoadParts parts, size_t limit, auto fill) {
  std::ranges::sort(parts, {}, [](const auto& each) {
    return std::tuple(-TotalOf(each.second.rates()), each.first, each.second.partition(),
                      each.second.hash());
  });
  parts.resize(std::min(limit, parts.size()));
  Json rows = Json::array();
  for (const auto& [keyspace, part] : parts) {
    Json& row =
        rows.emplace_back(Json{{"keyspace", keyspace->name()}, {"partition", part.partition()}});
    fill(part, row);
    row.update(RatesJson(part.rates(), TotalOf(keyspace->rates())));
  }
  return rows;
}

}  // namespace

Json StalenessJson(const Samples& samples) {
  const Behaviour behaviour = Replay(samples, samples.keyspace.policy);
  Json json = WindowJson(samples);
  json["basis"] = NameOf(behaviour.basis);
  json["curve"] = CurveJson(behaviour);
  json["resolution"] = ResolutionOf(samples);
  json["replicas"] = ReplicasJson(samples);
  for (const Samples& region : ByRegion(samples)) {
    const Behaviour there = Replay(region, samples.keyspace.policy);
    const auto wait = [&there](double fraction) {
      return Rounded(there.basis == Basis::kNoData ? kNever
                     : there.wait.empty() ? 0
                                          : std::max(0.0, there.wait.Percentile(fraction)));
    };
    json["regions"].push_back({{"region", region.region},
                               {"basis", NameOf(there.basis)},
                               {"wait_ms", {{"p50", wait(0.5)}, {"p99", wait(0.99)}}},
                               {"curve", CurveJson(there)}});
  }
  return json;
}

Json TuningJson(const Samples& samples, const TuningGoals& goals, const Tuning& tuning) {
  Json json = WindowJson(samples);
  json["goals"] = {{"p99_ms", Rounded(goals.p99_ms)},
                   {"stale_probability", goals.stale_probability},
                   {"after_ms", goals.after_ms}};
  Json& settings = json["settings"] = Json::array();
  for (const TunedSetting& each : tuning.candidates) {
    Json setting = {{"flags", each.flags},
                    {"present", settings.empty()},
                    {"chosen", tuning.choice == settings.size()},
                    {"meets_goals", each.meets_goals},
                    {"pacelc", client::Explain(each.policy).pacelc}};
    setting.update(FiguresJson(each));
    setting.update({{"gained", each.change.gained}, {"lost", each.change.lost}});
    for (const TunedSetting& there : each.regions) {
      setting["regions"].emplace_back(Json{{"region", there.region}}).update(FiguresJson(there));
    }
    settings.push_back(std::move(setting));
  }
  json["advice"] = AdviceOf(samples, tuning, goals);
  json["command"] = tuning.choice.value_or(0) == 0
                        ? Json()
                        : Json(fmt::format("kvctl keyspace alter {} {}", samples.keyspace.name,
                                           tuning.candidates[tuning.choice.value_or(0)].flags));
  return json;
}

Json LoadJson(const LoadResult& load, size_t limit, bool base64) {
  double total = 0;
  LoadParts partitions;
  LoadParts keys;
  for (const kv::v1::KeyspaceLoad& keyspace : load.keyspaces) {
    total += TotalOf(keyspace.rates());
    for (const auto& [number, rates] : std::map<uint32_t, kv::v1::Rates>(
             keyspace.partitions().begin(), keyspace.partitions().end())) {
      kv::v1::KeyLoad& whole = partitions.emplace_back(&keyspace, kv::v1::KeyLoad()).second;
      whole.set_partition(number);
      *whole.mutable_rates() = rates;
    }
    for (const kv::v1::KeyLoad& key : keyspace.keys()) {
      keys.emplace_back(&keyspace, key);
    }
  }
  Json keyspaces = Json::array();
  for (const kv::v1::KeyspaceLoad& keyspace : load.keyspaces) {
    Json& row = keyspaces.emplace_back(Json{{"keyspace", keyspace.name()}});
    row.update(RatesJson(keyspace.rates(), total));
    row.update({{"failures_per_second", Rounded(keyspace.failures())},
                {"shed_per_second", Rounded(keyspace.shed())},
                {"read_ms", BucketsJson(keyspace.read_latencies())},
                {"write_ms", BucketsJson(keyspace.write_latencies())},
                {"keys_withheld", keyspace.keys_withheld()}});
  }
  return {{"keyspaces", std::move(keyspaces)},
          {"partitions", Busiest(std::move(partitions), limit, [](const auto&, Json&) {})},
          {"keys", Busiest(std::move(keys), limit,
                           [base64](const kv::v1::KeyLoad& key, Json& row) {
                             SetBytes(row, "key", WholeCharactersOf(key), base64);
                             row["truncated"] = key.truncated();
                           })},
          {"silent", load.silent}};
}

std::string TimeText(const Json& milliseconds, const std::string& otherwise) {
  if (milliseconds.is_null()) {
    return otherwise;
  }
  const double time = milliseconds;
  return time == 0      ? "0"
         : time < 9.95  ? fmt::format("{:.{}f} ms", time, time < 0.995 ? 2 : 1)
         : time < 999.5 ? fmt::format("{:.0f} ms", time)
                        : fmt::format("{:.1f} s", time / 1000);
}

std::string StaleText(const Json& stale) {
  if (stale["basis"] == NameOf(Basis::kGuaranteed) || stale["probability"].is_null()) {
    return stale["probability"].is_null() ? "-" : "never";
  }
  return fmt::format("{}{}{}", stale["basis"] == NameOf(Basis::kPredicted) ? "~" : "",
                     stale["below"] ? "<" : "", PercentText(stale["probability"]));
}

std::string PercentText(double fraction) {
  if (fraction <= 0 || fraction >= 1) {
    return fraction <= 0 ? "0 %" : "100 %";
  }
  const double percent = std::clamp(100 * fraction, 0.01, 99.99);
  return fmt::format("{:.{}f} %", percent, percent < 1 || percent > 99 ? 2 : 1);
}

}  // namespace quorate::kvctl
