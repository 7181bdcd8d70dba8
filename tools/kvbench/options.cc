#include "tools/kvbench/options.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>

#include "common/api_limits.h"

namespace quorate::kvbench {
namespace {

constexpr int kExitUsage = 2;
constexpr size_t kClientsMax = 100'000;
constexpr size_t kKeysMax = 10'000'000;
constexpr size_t kValueBytesMax = size_t{16} << 20;

const std::map<std::string, TargetKind> kTargets = {
    {"quorate", TargetKind::kQuorate}, {"echo", TargetKind::kEcho}, {"etcd", TargetKind::kEtcd}};
const std::map<std::string, bool> kWatched = {{"all", false}, {"own", true}};
const std::map<std::string, bool> kOutputs = {{"text", false}, {"json", true}};
const std::map<std::string, int64_t> kMillisecondsOfUnit = {
    {"ms", 1}, {"s", 1000}, {"m", 60'000}, {"h", 3'600'000}, {"d", 86'400'000}};

// Seconds with a fraction, as they stand on the command line.
struct Seconds {
  double warm_up = 1;
  double duration = 5;
};

std::chrono::nanoseconds ToDuration(double seconds) {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(
      std::chrono::duration<double>(seconds));
}

void AddCommon(CLI::App* app, Options* options) {
  app->add_option("--target", options->target, "the kind of server to measure")
      ->transform(CLI::Transformer(kTargets))
      ->option_text("quorate|echo|etcd REQUIRED")
      ->required();
  app->add_option("--endpoints", options->endpoints, "host:port of the servers")
      ->delimiter(',')
      ->required();
  app->add_option("--keyspace", options->keyspace, "Quorate's keyspace")->capture_default_str();
  app->add_option("--cert", options->cert, "client certificate; needs --cacert")
      ->check(CLI::ExistingFile);
  app->add_option("--key", options->key, "private key for --cert")->check(CLI::ExistingFile);
  app->add_option("--cacert", options->cacert, "use TLS, and trust the CAs in this file")
      ->check(CLI::ExistingFile);
  app->add_option("--clients", options->clients, "requests in flight")
      ->check(CLI::Range(size_t{1}, kClientsMax))
      ->capture_default_str();
  app->add_option("--connections", options->connections, "connections to each server")
      ->check(CLI::Range(1, 64))
      ->capture_default_str();
  app->add_flag("--pipeline", options->pipeline,
                "Quorate: operations share a stream, as the client library sends them");
  app->add_flag("--passed", options->passed,
                "Quorate: send requests to a non-leader, which forwards them");
  app->add_flag("--random-values", options->random_values,
                "write random hex digits (2:1 compressible), not one repeated letter");
  app->add_option("--keys", options->keys, "number of distinct keys, 16 bytes each")
      ->check(CLI::Range(size_t{1}, kKeysMax))
      ->capture_default_str();
  app->add_option("--value-bytes", options->value_bytes, "length of each value")
      ->check(CLI::Range(size_t{0}, kValueBytesMax))
      ->capture_default_str();
  app->add_option_function<int64_t>(
         "--ttl", [options](int64_t ttl_ms) { options->ttl = std::chrono::milliseconds(ttl_ms); },
         "Quorate: each written key expires after this time, such as 500ms, 1s, 12h, 7d")
      ->transform(CLI::AsNumberWithUnit(kMillisecondsOfUnit, CLI::AsNumberWithUnit::UNIT_REQUIRED))
      ->check(CLI::Range(int64_t{1}, int64_t{kTtlMsMax}))
      ->option_text("DURATION");
  app->add_option("--seed", options->seed, "seed for the key order")->capture_default_str();
  app->add_option("--output", options->json, "one line of JSON, or text (the default)")
      ->transform(CLI::Transformer(kOutputs))
      ->option_text("text|json");
}

CLI::Option* AddOperation(CLI::App* app, Options* options, const std::vector<std::string>& names,
                          const std::string& help) {
  const auto set = [options](const std::string& name) {
    options->operation = static_cast<OperationKind>(std::ranges::find(kOperationNames, name) -
                                                    kOperationNames.begin());
  };
  return app->add_option_function<std::string>("--operation", set, help)
      ->check(CLI::IsMember(names));
}

void AddRun(CLI::App* app, Options* options, Seconds* seconds) {
  AddCommon(app, options);
  AddOperation(
      app, options, {kOperationNames.begin(), kOperationNames.end()},
      "what to measure: one operation with uniform keys, or a YCSB workload with zipfian keys")
      ->required();
  app->add_option("--warm-up", seconds->warm_up, "seconds to run before measuring")
      ->check(CLI::Range(0.0, 3600.0))
      ->capture_default_str();
  app->add_option("--seconds", seconds->duration, "seconds to measure")
      ->check(CLI::Range(0.01, 86'400.0))
      ->capture_default_str();
  app->add_option("--rate", options->rate,
                  "open loop: requests per second, at most --clients in flight; latency counts "
                  "from when each was due")
      ->check(CLI::Range(1.0, 1e8));
  app->add_option_function<uint32_t>(
      "--deadline-ms",
      [options](uint32_t ms) { options->deadline = std::chrono::milliseconds(ms); },
      "count an operation that takes longer as failed, and do not retry it");
  app->add_option("--server-pids", options->server_pids,
                  "local processes whose CPU time and memory are reported")
      ->delimiter(',');
  CLI::Option* const watchers =
      app->add_option("--watchers", options->watchers,
                      "Quorate: number of watches on the puts; needs a one-partition keyspace")
          ->check(CLI::Range(size_t{1}, kClientsMax));
  app->add_option("--watch", options->watch_own_key,
                  "each watches all keys (the default), or one of its own")
      ->transform(CLI::Transformer(kWatched))
      ->option_text("all|own")
      ->needs(watchers);
}

}  // namespace

std::optional<Options> ParseCommandLine(int argc, const char* const* argv, int* exit_code) {
  Options options;
  Seconds seconds;
  CLI::App app("Measures the throughput and latency of a key-value server.", "kvbench");
  app.require_subcommand(1);
  CLI::App* load = app.add_subcommand("load", "Writes every key once.");
  CLI::App* run = app.add_subcommand("run", "Reads or writes random keys and reports the speed.");
  CLI::App* echo = app.add_subcommand(
      "echo-server", "Runs the server for --target echo, which echoes requests, until SIGTERM.");
  AddCommon(load, &options);
  AddOperation(load, &options, {"put", "increment"},
               "put (the default), or increment for counters");
  AddRun(run, &options, &seconds);
  echo->add_option("--listen", options.listen, "host:port; port 0 takes a free one")
      ->capture_default_str();
  try {
    app.parse(argc, argv);
    const bool puts = options.operation == OperationKind::kPut;
    if (options.target != TargetKind::kQuorate &&
        (options.operation == OperationKind::kConditionalPut ||
         options.operation == OperationKind::kIncrement)) {
      throw CLI::ValidationError("--operation",
                                 "conditional-put and increment need --target quorate");
    }
    if (options.keys < 2 && (options.operation == OperationKind::kTransaction ||
                             options.operation == OperationKind::kTransfer)) {
      throw CLI::ValidationError("--keys", "transaction and transfer need at least 2");
    }
    if (options.ttl && !(puts && options.target == TargetKind::kQuorate)) {
      throw CLI::ValidationError("--ttl", "is for puts to --target quorate");
    }
    if (options.watchers != 0 && !(puts && options.target == TargetKind::kQuorate)) {
      throw CLI::ValidationError("--watchers", "is for puts to --target quorate");
    }
  } catch (const CLI::ParseError& error) {
    *exit_code = app.exit(error) == 0 ? 0 : kExitUsage;
    return std::nullopt;
  }
  options.command = load->parsed()   ? Command::kLoad
                    : echo->parsed() ? Command::kEchoServer
                                     : Command::kRun;
  options.warm_up = ToDuration(seconds.warm_up);
  options.duration = ToDuration(seconds.duration);
  return options;
}

}  // namespace quorate::kvbench
