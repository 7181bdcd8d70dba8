// A throw-away cluster of real kvd processes on this machine.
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

// Main thread only. The destructor stops the nodes, which takes up to some seconds, and removes
// the folder.
class DemoCluster {
 public:
  // `keep`: the folder stays.
  DemoCluster(std::string kvd, bool keep) : kvd_(std::move(kvd)), keep_(keep) {}
  ~DemoCluster();
  DemoCluster(const DemoCluster&) = delete;
  DemoCluster& operator=(const DemoCluster&) = delete;

  // Makes the folder, starts the nodes on free loopback ports. They answer some time later.
  // `secure`: they require TLS, with an authority in the folder.
  absl::Status Start(uint32_t count, bool secure);

  [[nodiscard]] const std::string& folder() const { return folder_; }
  [[nodiscard]] const std::vector<DemoNode>& nodes() const { return nodes_; }
  [[nodiscard]] std::vector<std::string> endpoints() const;
  // Of the user admin; none without TLS.
  [[nodiscard]] const client::Credentials& credentials() const { return credentials_; }

  // OK while all run; else says which ended, and the last line of its log.
  absl::Status CheckAlive();
  // Ends all of them, by force those that take too long.
  void Stop();

 private:
  // Returns the flags that tell a node of them.
  absl::StatusOr<std::vector<std::string>> MakeCertificates();

  const std::string kvd_;
  const bool keep_;
  std::string folder_;
  client::Credentials credentials_;
  std::vector<DemoNode> nodes_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DEMO_DEMO_CLUSTER_H_
