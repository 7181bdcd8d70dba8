#ifndef TOOLS_KVCTL_DEMO_DEMO_CLUSTER_H_
#define TOOLS_KVCTL_DEMO_DEMO_CLUSTER_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "quorate/credentials.h"
#include "tools/kvctl/process/child_process.h"

namespace quorate::kvctl {

// The kvd beside the running kvctl, else the one in PATH.
std::string FindKvd();

struct DemoNode {
  std::string address;
  std::string http_address;
  std::string peer_address;
  std::string data_dir;
  std::string log;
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

  // Creates the directory and starts the nodes on free loopback ports, without waiting for them.
  // With `secure` they require TLS, using a CA in that directory.
  absl::Status Start(uint32_t count, bool secure);

  [[nodiscard]] const std::string& directory() const { return directory_; }
  [[nodiscard]] const std::vector<DemoNode>& nodes() const { return nodes_; }
  [[nodiscard]] std::vector<std::string> endpoints() const;
  // Returns admin's credentials, which are empty without TLS.
  [[nodiscard]] const client::Credentials& credentials() const { return credentials_; }

  // Fails if a node has exited, naming it and the last line of its log.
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
  std::vector<DemoNode> nodes_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DEMO_DEMO_CLUSTER_H_
