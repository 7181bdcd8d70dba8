#ifndef TOOLS_KVCTL_DEMO_DEMO_CLUSTER_H_
#define TOOLS_KVCTL_DEMO_DEMO_CLUSTER_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "quorate/credentials.h"
#include "tools/kvctl/process/child_process.h"

namespace quorate::kvctl {

inline constexpr size_t kDemoNodesMax = 9;

struct LoopbackSocket {
  int fd = -1;
  uint16_t port = 0;
};
// Binds a new socket, which the caller must close, to `port`, or to a free one if that is 0. The
// result's port is 0 if this fails.
LoopbackSocket BindLoopback(uint16_t port = 0);

// The kvd beside the running kvctl, else the one in PATH.
std::string FindKvd();

struct DemoNode {
  std::string address;
  std::string http_address;
  std::string peer_address;
  uint16_t peer_port = 0;
  uint16_t resp_port = 0;
  std::string data_dir;
  std::string log;
  std::vector<std::string> command;
  ChildProcess process;
};

// A temporary cluster of local kvd processes. The destructor stops them, which may take seconds,
// and removes their directory unless `keep` is set. Main thread only.
class DemoCluster {
 public:
  DemoCluster(std::string kvd, bool keep) : kvd_(std::move(kvd)), keep_(keep) {}
  ~DemoCluster();
  DemoCluster(const DemoCluster&) = delete;
  DemoCluster& operator=(const DemoCluster&) = delete;

  // Creates the directory. With `secure` the nodes require TLS, using a CA in that directory.
  absl::Status Prepare(bool secure);
  // Makes the first node serve Redis clients on port 6379, if that is free.
  void PreferRedisPort();
  // Starts a node on free loopback ports, without waiting for it. `seeds` are for its --join.
  absl::Status AddNode(std::vector<std::string> seeds, const std::vector<std::string>& flags = {});
  // Starts a node again that has exited. Nodes count from 0.
  absl::Status Restart(size_t number);
  [[nodiscard]] ChildProcess& process(size_t number) { return nodes_.at(number).process; }

  [[nodiscard]] const std::string& directory() const { return directory_; }
  [[nodiscard]] const std::vector<DemoNode>& nodes() const { return nodes_; }
  [[nodiscard]] std::vector<std::string> endpoints() const;
  // Returns admin's credentials, which are empty without TLS.
  [[nodiscard]] const client::Credentials& credentials() const { return credentials_; }

  // These fail if that node, or any, has exited. They name it and the last line of its log.
  absl::Status EndOf(size_t number);
  absl::Status CheckAlive();
  // Stops all nodes, and kills those that take too long.
  void Stop();

 private:
  // Returns the kvd flags that name the new files.
  absl::StatusOr<std::vector<std::string>> MakeCertificates();

  const std::string kvd_;
  const bool keep_;
  std::string directory_;
  client::Credentials credentials_;
  std::vector<std::string> tls_flags_;
  std::set<uint16_t> ports_;  // all that nodes were given
  int redis_port_lock_ = -1;  // a socket
  bool has_redis_port_ = false;
  std::vector<DemoNode> nodes_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DEMO_DEMO_CLUSTER_H_
