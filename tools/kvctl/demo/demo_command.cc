#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/access/access_change.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/fan_out.h"
#include "tools/kvctl/demo/demo_cluster.h"
#include "tools/kvctl/demo/lab.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/process/child_process.h"

namespace quorate::kvctl {
namespace {

struct DemoFlags {
  std::optional<uint32_t> nodes{};
  bool console = false;
  bool regions = false;
  uint32_t port = 0;
  bool secure = false;
  bool insecure = false;
  bool keep = false;
  std::vector<std::string> program;  // with its arguments; empty: wait for a signal
};

using SteadyClock = std::chrono::steady_clock;

constexpr const char* kKeyspace = "demo";
constexpr uint32_t kNodesDefault = 3;
// In three zones, so that one zone can be cut off and still have a stand-in.
constexpr uint32_t kLabNodesDefault = 6;
constexpr std::chrono::seconds kReadyTime(180);
constexpr std::chrono::seconds kRequestTime(60);
// A node that is still starting must not keep the others from being asked again.
constexpr std::chrono::seconds kStatusTime(3);
constexpr std::chrono::milliseconds kInterval(50);

// Sample data that spans several partitions.
constexpr std::array<std::pair<const char*, const char*>, 8> kRecords = {{
    {"greeting", "hello"},
    {"cart{anna}/1", "2 apples"},
    {"cart{anna}/2", "1 pear"},
    {"cart{ben}/1", "7 plums"},
    {"stock/apple", "40"},
    {"stock/pear", "25"},
    {"stock/plum", "90"},
    {"stock/quince", "3"},
}};

// The signals that end the demo, blocked so that they are waited for instead of handled.
class Signals {
 public:
  Signals() {
    sigemptyset(&set_);
    for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
      sigaddset(&set_, number);
    }
    sigprocmask(SIG_BLOCK, &set_, &before_);
  }
  ~Signals() { sigprocmask(SIG_SETMASK, &before_, nullptr); }
  Signals(const Signals&) = delete;
  Signals& operator=(const Signals&) = delete;

  // Waits for one; 0: none came within `time`.
  [[nodiscard]] int Wait(std::chrono::milliseconds time) const {
    const timespec limit = {time.count() / 1000, (time.count() % 1000) * 1000000};
    return std::max(0, sigtimedwait(&set_, nullptr, &limit));
  }

 private:
  sigset_t set_{};
  sigset_t before_{};
};

// One run of the command.
class Demo {
 public:
  Demo(Context& context, const DemoFlags& flags)
      : context_(context),
        flags_(flags),
        count_(flags.nodes.value_or(flags.regions   ? kDemoNodesMax
                                    : flags.console ? kLabNodesDefault
                                                    : kNodesDefault)),
        cluster_(FindKvd(), flags.keep) {}

  absl::Status RunSteps();

 private:
  absl::Status WaitForNodes(bool ready);
  absl::Status StartNodes();
  absl::Status Initialise();
  absl::Status Load();
  [[nodiscard]] std::string RedisUrl() const;
  [[nodiscard]] std::string RedisCliLine() const;
  void Print();
  absl::Status RunProgram();
  absl::Status WaitForTheEnd();

  static absl::Status AsRefused(const absl::Status& status) {
    return status.ok() ? status
                       : CommandError(kExitRefused, "refused", std::string(status.message()));
  }
  void Say(const std::string& what) {
    if (!context_.json()) {
      fmt::print(stderr, "{}\n", what);
    }
  }

  Context& context_;
  const DemoFlags& flags_;
  const uint32_t count_;
  const Signals signals_;  // before the client's threads, which are to have them blocked too
  DemoCluster cluster_;
  std::unique_ptr<Lab> lab_;  // null without --console and --regions
  std::unique_ptr<client::Client> client_;
};

// Until each node answers, or is ready, too.
absl::Status Demo::WaitForNodes(bool ready) {
  const auto end = SteadyClock::now() + kReadyTime;
  const auto& nodes = cluster_.nodes();
  while (true) {
    auto answers = FanOut<client::NodeStatusResult>(nodes.size(), [&](size_t i, auto handler) {
      client_->NodeStatusAsync(nodes[i].address, {.timeout = kStatusTime}, std::move(handler));
    });
    const auto good = std::count_if(answers.begin(), answers.end(), [ready](const auto& answer) {
      return answer.ok() && (!ready || answer.node.ready);
    });
    if (static_cast<size_t>(good) == nodes.size()) {
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(AsRefused(cluster_.CheckAlive()));
    if (SteadyClock::now() > end) {
      return CommandError(
          kExitRefused, "refused",
          fmt::format("{} of {} nodes came up within {} s; --keep leaves their logs", good,
                      nodes.size(), kReadyTime.count()));
    }
    if (const int number = signals_.Wait(kInterval); number != 0) {
      return ExitWith(128 + number);
    }
  }
}

// The lab starts only its first node here, because its nodes must join in order.
absl::Status Demo::StartNodes() {
  absl::Status status = cluster_.Prepare(flags_.secure);
  // A program is told the port, and may want the usual one for a Redis of its own.
  if (flags_.program.empty() && !context_.json()) {
    cluster_.PreferRedisPort();
  }
  if (status.ok() && (flags_.console || flags_.regions)) {
    lab_ = std::make_unique<Lab>(&cluster_, flags_.regions);
    status = lab_->AddNode();
  }
  std::vector<std::string> node_flags;
  if (count_ < 3) {
    node_flags = {"--default-replicas", "1"};
  }
  if (flags_.insecure) {
    node_flags.emplace_back("--insecure");
  }
  for (std::vector<std::string> seeds; status.ok() && lab_ == nullptr && seeds.size() < count_;) {
    status = cluster_.AddNode(seeds, node_flags);
    seeds.push_back(status.ok() ? cluster_.nodes().back().peer_address : "");
  }
  auto connected = status.ok() ? client::Client::Connect({.endpoints = cluster_.endpoints()},
                                                         cluster_.credentials())
                               : status;
  RETURN_IF_ERROR(AsRefused(connected.status()));
  client_ = *std::move(connected);
  return WaitForNodes(/*ready=*/false);
}

absl::Status Demo::Initialise() {
  const auto init =
      client_->Init(cluster_.nodes()[0].address, /*force=*/false, {.timeout = kRequestTime});
  RETURN_IF_ERROR(context_.Check(init));
  RETURN_IF_ERROR(WaitForNodes(/*ready=*/true));
  while (cluster_.nodes().size() < count_) {
    RETURN_IF_ERROR(AsRefused(lab_->AddNode()));
    RETURN_IF_ERROR(WaitForNodes(/*ready=*/true));
  }
  return absl::OkStatus();
}

absl::Status Demo::Load() {
  if (flags_.secure) {
    const auto required = client_->ChangeAccess(client::RequireNames(), {.timeout = kRequestTime});
    RETURN_IF_ERROR(context_.Check(required));
  }
  const auto created = client_->CreateKeyspace(kKeyspace, {}, {.timeout = kRequestTime});
  RETURN_IF_ERROR(context_.Check(created));
  RETURN_IF_ERROR(context_.Check(client_->CreateKeyspace(
      "redis", {.routing = client::Routing::kRedis, .scripts = client::ScriptUse::kOn},
      {.timeout = kRequestTime})));
  client::WriteOptions options;
  options.timeout = kRequestTime;
  const client::Keyspace keyspace = client_->keyspace(kKeyspace);
  for (const auto& [key, value] : kRecords) {
    RETURN_IF_ERROR(context_.Check(keyspace.Put(key, value, options)));
  }
  return lab_ == nullptr ? absl::OkStatus() : AsRefused(lab_->CreateKeyspaces(client_.get()));
}

std::string Demo::RedisUrl() const {
  return fmt::format("redis{}://127.0.0.1:{}", flags_.secure ? "s" : "",
                     cluster_.nodes()[0].resp_port);
}

std::string Demo::RedisCliLine() const {
  const client::Credentials& admin = cluster_.credentials();
  return fmt::format("redis-cli -p {}{} incr visits", cluster_.nodes()[0].resp_port,
                     flags_.secure ? fmt::format(" --tls --cacert {} --cert {} --key {}",
                                                 admin.ca_file, admin.cert_file, admin.key_file)
                                   : "");
}

void Demo::Print() {
  const auto variables = VariablesFor(cluster_.endpoints(), cluster_.credentials());
  RowList rows({"node", "address", "metrics", "pid", "log", "redis"});
  for (size_t i = 0; i < cluster_.nodes().size(); ++i) {
    const DemoNode& node = cluster_.nodes()[i];
    const std::string metrics =
        fmt::format("http{}://{}/metrics", flags_.secure ? "s" : "", node.http_address);
    rows.Add({{"address", node.address},
              {"peer_address", node.peer_address},
              {"http_address", node.http_address},
              {"metrics", metrics},
              {"pid", node.process.pid()},
              {"data_dir", node.data_dir},
              {"log", node.log},
              {"resp_address", fmt::format("127.0.0.1:{}", node.resp_port), "redis"},
              TableOnly("node", fmt::to_string(i + 1))});
  }
  Json json = {{"folder", cluster_.directory()}, {"endpoints", cluster_.endpoints()},
               {"environment", variables},       {"keyspace", kKeyspace},
               {"records", kRecords.size()},     {"nodes", rows.json()}};
  json["redis_url"] = RedisUrl();
  if (flags_.console) {
    json["console"] = lab_->url();
  }
  context_.Print(rows.table(), json);
  std::fflush(stdout);  // a program that reads this waits for it
  std::string exports;
  for (const auto& [name, value] : variables) {
    exports += fmt::format("  export {}={}\n", name, value);
  }
  Say(
      fmt::format("\nTalk to it from another terminal:\n"
                  "{}"
                  "  kvctl status\n"
                  "  kvctl get {} greeting\n"
                  "  kvctl scan {}\n"
                  "  {}\n"
                  "Kill a node by its pid and go on: nothing that was acknowledged is lost.\n"
                  "Ctrl-C stops all nodes and {} {}.",
                  exports, kKeyspace, kKeyspace, RedisCliLine(), flags_.keep ? "keeps" : "removes",
                  cluster_.directory()));
  if (flags_.regions) {
    Say(fmt::format(
        "\nNodes 1, 4 and 7 are in eu, 2, 5 and 8 in us ({} ms away), and the others in ap ({} "
        "ms).\n"
        "kvctl keyspace describe shows what users, orders and carts cost in each region.",
        PeerLinks::kNearRoundTrip.count(), PeerLinks::kFarRoundTrip.count()));
  }
  if (flags_.console) {
    Say("\nOpen the lab in a browser:\n  " + lab_->url());
  }
}

absl::Status Demo::RunProgram() {
  auto variables = VariablesOfProgram(cluster_.endpoints(), cluster_.credentials());
  variables["QUORATE_REDIS_URL"] = RedisUrl();
  ASSIGN_OR_RETURN(
      auto program,
      AsUsage(ChildProcess::Start(
          {.command = flags_.program, .environment = variables, .dropped = "", .log_file = ""})));
  while (true) {
    if (const auto code = program.ExitCode()) {
      return ExitWith(*code);
    }
    // The terminal sends Ctrl-C to the program too. Other signals must be forwarded.
    const int number = signals_.Wait(kInterval);
    if (number == SIGTERM || number == SIGHUP) {
      program.Signal(number);
    }
  }
}

absl::Status Demo::WaitForTheEnd() {
  std::string reported;
  int number = 0;
  while (number == 0) {
    number = signals_.Wait(flags_.console ? Lab::kTickInterval : std::chrono::milliseconds(500));
    if (flags_.console) {
      lab_->Tick();  // its page shows which nodes have ended
      continue;
    }
    const absl::Status alive = cluster_.CheckAlive();
    if (std::string message(alive.message()); message != reported) {
      reported = std::move(message);
      Say(reported);
    }
  }
  Say(flags_.keep ? fmt::format("\nstopping; the nodes' data stays in {}", cluster_.directory())
                  : "\nstopping");
  return absl::OkStatus();
}

absl::Status Demo::RunSteps() {
  if (flags_.console && (count_ < 3 || !flags_.program.empty())) {
    return UsageError("--console needs at least three nodes, and runs no program");
  }
  Say(fmt::format("starting {} node{} …", count_, count_ == 1 ? "" : "s"));
  RETURN_IF_ERROR(StartNodes());
  Say("making them one cluster …");
  RETURN_IF_ERROR(Initialise());
  Say(fmt::format("creating the keyspace {} and loading {} records …", kKeyspace, kRecords.size()));
  RETURN_IF_ERROR(Load());
  client_.reset();
  if (!flags_.program.empty()) {
    return RunProgram();
  }
  if (flags_.console) {
    RETURN_IF_ERROR(AsRefused(lab_->Open(context_.options(), static_cast<uint16_t>(flags_.port))));
  }
  Print();
  return WaitForTheEnd();
}

absl::Status RunDemo(Context& context, const DemoFlags& flags) {
  // Report first: a pending signal may end the process once the demo is destroyed.
  Demo demo(context, flags);
  return ExitWith(context.Report(demo.RunSteps()));
}

}  // namespace

void AddDemoCommand(Command& root) {
  auto& flags = root.NewFlags<DemoFlags>();
  Command& demo = root.Add("demo", "Run a temporary local cluster until Ctrl-C", RunDemo, flags);
  demo.offline = true;
  demo.Flag("--nodes N", &flags.nodes, "number of kvd processes; 6 with --console")
      .Range(1, kDemoNodesMax)
      .Default("3");
  demo.Flag("--console", &flags.console, "serve a web console with a lab for network faults")
      .NoEnvironment();
  demo.Flag("--regions", &flags.regions, "run nine nodes in three regions, with delayed links")
      .Excludes({"--nodes"})
      .NoEnvironment();
  demo.Flag("--port PORT", &flags.port, "the console's port; default: a free one")
      .Range(1, 65535)
      .Needs("--console")
      .NoEnvironment();
  demo.Flag("--secure", &flags.secure, "require TLS and authentication, with a new CA");
  demo.Flag("--insecure", &flags.insecure, "serve every account on this machine")
      .Excludes({"--secure", "--console", "--regions"})
      .NoEnvironment();
  demo.Flag("--keep", &flags.keep, "keep the data and logs afterwards");
  demo.Argument("[PROGRAM]", &flags.program,
                "run this with KVCTL_ENDPOINTS set, then stop; its own flags go after --")
      .Values(1, 256);
  demo.examples = {
      {"kvctl demo", "run three nodes with sample data"},
      {"kvctl demo --console", "cut off and kill nodes in a browser, and see who answers"},
      {"kvctl demo --regions --console", "see what distance costs, and cut off a region"},
      {"kvctl demo --nodes 1 -- ./my-tests --fast",
       "run my-tests against one node, and exit with its code"}};
}

}  // namespace quorate::kvctl
