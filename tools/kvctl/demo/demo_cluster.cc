#include "tools/kvctl/demo/demo_cluster.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <thread>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/access/cert_directory.h"

namespace quorate::kvctl {
namespace {

constexpr std::chrono::seconds kStopTime(30);
constexpr std::chrono::milliseconds kStopInterval(20);
constexpr int kPortAttemptsMax = 100;
constexpr uint16_t kRedisPort = 6379;

// Returns a port that was free a moment ago and is not in `taken`, and adds it. 0: there is none.
uint16_t TakeFreePort(std::set<uint16_t>* taken) {
  for (int attempt = 0; attempt < kPortAttemptsMax; ++attempt) {
    const LoopbackSocket bound = BindLoopback();
    close(bound.fd);
    if (bound.port == 0 || taken->insert(bound.port).second) {
      return bound.port;
    }
  }
  return 0;
}

absl::StatusOr<ChildProcess> StartKvd(const std::vector<std::string>& command,
                                      const std::string& log) {
  return ChildProcess::Start(
      {.command = command, .environment = {}, .dropped = "KVD_", .log_file = log});
}

std::string LastLine(const std::string& path) {
  std::ifstream file(path);
  std::string line;
  std::string last;
  while (std::getline(file, line)) {
    last = line;
  }
  return last;
}

}  // namespace

LoopbackSocket BindLoopback(uint16_t port) {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int reuse = port == 0 ? 0 : 1;  // or connections that have just closed would hold the port
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof(reuse));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof(address);
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  const bool bound = bind(fd, generic, size) == 0 && getsockname(fd, generic, &size) == 0;
  return {.fd = fd, .port = bound ? ntohs(address.sin_port) : uint16_t{0}};
}

std::string FindKvd() {
  std::error_code error;
  const auto self = std::filesystem::read_symlink("/proc/self/exe", error);
  const std::string beside = (self.parent_path() / "kvd").string();
  return !error && access(beside.c_str(), X_OK) == 0 ? beside : "kvd";
}

DemoCluster::~DemoCluster() {
  Stop();
  if (redis_port_lock_ >= 0) {
    close(redis_port_lock_);
  }
  if (!keep_ && !directory_.empty()) {
    std::error_code error;
    std::filesystem::remove_all(directory_, error);
  }
}

absl::StatusOr<std::vector<std::string>> DemoCluster::MakeCertificates() {
  const CertDirectory certs(directory_ + "/certs");
  absl::Status status = certs.MakeAuthority(std::chrono::days(365));
  status.Update(certs.MakeNode({.name = kNodeName}, {}));
  status.Update(certs.MakeUser({.name = "admin"}));
  if (!status.ok()) {
    return status;
  }
  const TlsPaths user = certs.PathsOf("admin");
  credentials_ = {.ca_file = user.ca, .cert_file = user.cert, .key_file = user.key};
  const TlsPaths node = certs.PathsOf(kNodeName);
  return std::vector<std::string>{"--tls-ca", node.ca,     "--tls-cert",
                                  node.cert,  "--tls-key", node.key};
}

absl::Status DemoCluster::Prepare(bool secure) {
  std::error_code error;
  directory_ = (std::filesystem::temp_directory_path(error) / "kvctl-demo-XXXXXX").string();
  if (mkdtemp(directory_.data()) == nullptr) {
    const std::string wanted = std::move(directory_);
    directory_.clear();
    return absl::InternalError(fmt::format("cannot create the directory {}", wanted));
  }
  const auto tls_flags = secure ? MakeCertificates() : std::vector<std::string>();
  tls_flags_ = tls_flags.value_or(std::vector<std::string>());
  return tls_flags.status();
}

void DemoCluster::PreferRedisPort() {
  // The port looks free while another demo's node starts or is down, so demos also hold this name.
  const sockaddr_un name{.sun_family = AF_UNIX, .sun_path = "\0kvctl-demo-redis-port"};
  redis_port_lock_ = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (bind(redis_port_lock_, reinterpret_cast<const sockaddr*>(&name), sizeof(name)) == 0) {
    const LoopbackSocket probe = BindLoopback(kRedisPort);
    close(probe.fd);
    has_redis_port_ = probe.port != 0;
  }
}

absl::Status DemoCluster::AddNode(std::vector<std::string> seeds,
                                  const std::vector<std::string>& flags) {
  const std::array ports = {TakeFreePort(&ports_), TakeFreePort(&ports_), TakeFreePort(&ports_),
                            has_redis_port_ && nodes_.empty() ? kRedisPort : TakeFreePort(&ports_)};
  if (std::ranges::count(ports, 0) > 0) {
    return absl::InternalError("this machine has no free ports on 127.0.0.1");
  }
  const auto address = [&](size_t i) { return fmt::format("127.0.0.1:{}", ports.at(i)); };
  seeds.push_back(address(2));
  const std::string data_dir = fmt::format("{}/node-{}", directory_, nodes_.size() + 1);
  std::vector<std::string> command = {kvd_,
                                      "--data-dir",
                                      data_dir,
                                      "--listen",
                                      address(0),
                                      "--http",
                                      address(1),
                                      "--peer-listen",
                                      address(2),
                                      "--resp",
                                      address(3),
                                      "--join",
                                      fmt::to_string(fmt::join(seeds, ",")),
                                      "--ballast-bytes-max",
                                      "0",
                                      "--cache-bytes",
                                      "32MiB",
                                      "--cores",
                                      "2"};
  command.insert(command.end(), tls_flags_.begin(), tls_flags_.end());
  command.insert(command.end(), flags.begin(), flags.end());
  const auto process = StartKvd(command, data_dir + ".log");
  if (process.ok()) {
    nodes_.push_back({.address = address(0),
                      .http_address = address(1),
                      .peer_address = address(2),
                      .peer_port = ports[2],
                      .resp_port = ports[3],
                      .data_dir = data_dir,
                      .log = data_dir + ".log",
                      .command = std::move(command),
                      .process = *process});
  }
  return process.status();
}

absl::Status DemoCluster::Restart(size_t number) {
  DemoNode& node = nodes_.at(number);
  const auto process = StartKvd(node.command, node.log);
  node.process = process.value_or(node.process);
  return process.status();
}

std::vector<std::string> DemoCluster::endpoints() const {
  std::vector<std::string> endpoints;
  for (const DemoNode& node : nodes_) {
    endpoints.push_back(node.address);
  }
  return endpoints;
}

absl::Status DemoCluster::EndOf(size_t number) {
  const auto code = process(number).ExitCode();
  return code ? absl::AbortedError(fmt::format("node {} ended with code {}: {}", number + 1, *code,
                                               LastLine(nodes_[number].log)))
              : absl::OkStatus();
}

absl::Status DemoCluster::CheckAlive() {
  absl::Status status;
  for (size_t i = 0; i < nodes_.size(); ++i) {
    status.Update(EndOf(i));
  }
  return status;
}

void DemoCluster::Stop() {
  for (const DemoNode& node : nodes_) {
    node.process.Signal(SIGTERM);
  }
  const auto end = std::chrono::steady_clock::now() + kStopTime;
  const auto all_ended = [this] {
    return std::all_of(nodes_.begin(), nodes_.end(),
                       [](DemoNode& node) { return node.process.ExitCode().has_value(); });
  };
  bool forced = false;
  while (!all_ended()) {
    if (!forced && std::chrono::steady_clock::now() > end) {
      forced = true;
      for (const DemoNode& node : nodes_) {
        node.process.Signal(SIGKILL);
      }
    }
    std::this_thread::sleep_for(kStopInterval);
  }
  nodes_.clear();
}

}  // namespace quorate::kvctl
