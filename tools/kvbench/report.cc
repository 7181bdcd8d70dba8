#include "tools/kvbench/report.h"

#include <chrono>
#include <nlohmann/json.hpp>

#include "fmt/format.h"

namespace quorate::kvbench {
namespace {

double Micros(std::chrono::nanoseconds time) { return static_cast<double>(time.count()) / 1000; }

std::string NameOf(TargetKind target) {
  switch (target) {
    case TargetKind::kQuorate:
      return "quorate";
    case TargetKind::kEcho:
      return "echo";
    case TargetKind::kEtcd:
      return "etcd";
  }
  return "";
}

std::string NameOf(const Options& options) {
  if (options.command == Command::kLoad) {
    return "load";
  }
  return std::string(kOperationNames.at(static_cast<size_t>(options.operation)));
}

double RateOf(const Measurements& measured) {
  const auto count = static_cast<double>(measured.latencies.count());
  return measured.seconds > 0 ? count / measured.seconds : 0;
}

// Microseconds an operation.
double EachOf(double seconds, const Measurements& measured) {
  const auto count = static_cast<double>(measured.latencies.count());
  return count > 0 ? seconds * 1e6 / count : 0;
}

double EventRateOf(const Measurements& measured) {
  const auto count = static_cast<double>(measured.watched.delays.count());
  return measured.seconds > 0 ? count / measured.seconds : 0;
}

double Mebibytes(int64_t bytes) { return static_cast<double>(bytes) / (1 << 20); }

nlohmann::ordered_json WatchersAsJson(const Options& options, const Measurements& measured) {
  const WatchMeasurements& watched = measured.watched;
  return {
      {"watchers", options.watchers},
      {"watch", options.watch_own_key ? "own" : "all"},
      {"events", watched.delays.count()},
      {"events_early", watched.events_early},
      {"event_rate", EventRateOf(measured)},
      {"event_p50_us", Micros(watched.delays.Percentile(50))},
      {"event_p99_us", Micros(watched.delays.Percentile(99))},
      {"resets", watched.resets},
      {"server_memory_growth_bytes", watched.server_memory_growth_bytes},
  };
}

std::string WatchersAsText(const Options& options, const Measurements& measured) {
  const WatchMeasurements& watched = measured.watched;
  std::string text = fmt::format(
      "\n  {} watchers: {:.0f} events a second, {} resets\n"
      "  from acknowledgement to event: p50 {:.0f} us, p99 {:.0f} us; {} of {} came before it and "
      "count as 0",
      options.watchers, EventRateOf(measured), watched.resets,
      Micros(watched.delays.Percentile(50)), Micros(watched.delays.Percentile(99)),
      watched.events_early, watched.delays.count());
  if (!options.server_pids.empty()) {
    text += fmt::format(
        "\n  memory of the servers: {:.0f} MiB at the end, {:+.0f} MiB while the watches began",
        Mebibytes(measured.server_memory_bytes), Mebibytes(watched.server_memory_growth_bytes));
  }
  return text;
}

}  // namespace

std::string ToJson(const Options& options, const Measurements& measured) {
  const LatencyHistogram& latencies = measured.latencies;
  nlohmann::ordered_json json = {
      {"target", NameOf(options.target)},
      {"operation", NameOf(options)},
      {"clients", options.clients},
      {"connections", options.connections},
      {"value_bytes", options.value_bytes},
      {"seconds", measured.seconds},
      {"operations", latencies.count()},
      {"failures", measured.failures},
      {"attempts_again", measured.attempts_again},
      {"first_error", measured.first_error},
      {"rate", RateOf(measured)},
      {"mean_us", Micros(latencies.mean())},
      {"p50_us", Micros(latencies.Percentile(50))},
      {"p90_us", Micros(latencies.Percentile(90))},
      {"p99_us", Micros(latencies.Percentile(99))},
      {"p999_us", Micros(latencies.Percentile(99.9))},
      {"max_us", Micros(latencies.max())},
      {"client_cpu_us", EachOf(measured.client_cpu_seconds, measured)},
      {"server_cpu_us", EachOf(measured.server_cpu_seconds, measured)},
      {"server_memory_bytes", measured.server_memory_bytes},
  };
  if (options.rate > 0) {
    json["rate_offered"] = options.rate;
  }
  if (options.watchers != 0) {
    json.update(WatchersAsJson(options, measured));
  }
  // An error's text may hold any bytes.
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

std::string ToText(const Options& options, const Measurements& measured) {
  const LatencyHistogram& latencies = measured.latencies;
  std::string text = fmt::format(
      "{} {}: {} in flight, {} bytes, {:.1f} s\n"
      "  {:.0f} a second, {} done, {} failed, {} attempts repeated\n"
      "  p50 {:.0f} us, p90 {:.0f} us, p99 {:.0f} us, p99.9 {:.0f} us, max {:.0f} us\n"
      "  processor time each: client {:.1f} us",
      NameOf(options.target), NameOf(options), options.clients, options.value_bytes,
      measured.seconds, RateOf(measured), latencies.count(), measured.failures,
      measured.attempts_again, Micros(latencies.Percentile(50)), Micros(latencies.Percentile(90)),
      Micros(latencies.Percentile(99)), Micros(latencies.Percentile(99.9)), Micros(latencies.max()),
      EachOf(measured.client_cpu_seconds, measured));
  if (!options.server_pids.empty()) {
    text += fmt::format(", servers {:.1f} us", EachOf(measured.server_cpu_seconds, measured));
  }
  if (options.rate > 0) {
    text += fmt::format("\n  {:.0f} a second were offered", options.rate);
  }
  if (options.watchers != 0) {
    text += WatchersAsText(options, measured);
  }
  if (!measured.first_error.empty()) {
    text += "\n  first error: " + measured.first_error;
  }
  return text + "\n";
}

}  // namespace quorate::kvbench
