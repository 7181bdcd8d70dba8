#ifndef TOOLS_KVCTL_DEMO_LAB_H_
#define TOOLS_KVCTL_DEMO_LAB_H_

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/mutex.h"
#include "tools/kvctl/cli/context.h"
#include "tools/kvctl/console/console_server.h"
#include "tools/kvctl/demo/demo_cluster.h"
#include "tools/kvctl/demo/lab_clients.h"
#include "tools/kvctl/demo/peer_links.h"

namespace quorate::kvctl {

// What `kvctl demo --console` adds to a demo: links that can be broken, a keyspace of each PACELC
// class under load, and a console with buttons. `--regions` uses its links too. The buttons only
// record what is wanted, because the main thread must start the processes. All methods are for that
// thread.
class Lab {
 public:
  static constexpr std::chrono::milliseconds kTickInterval{10};

  // `cluster` must outlive it.
  Lab(DemoCluster* cluster, bool has_regions)
      : cluster_(cluster), has_regions_(has_regions), links_(has_regions) {}

  // Starts one more node. The earlier ones must have joined, or the ids would not match the links.
  absl::Status AddNode();
  absl::Status CreateKeyspaces(client::Client* client) const;
  // Starts the load and the console.
  absl::Status Open(GlobalOptions options, uint16_t port);
  // Sends the load and does what the buttons ask for. Call it once in kTickInterval.
  void Tick();

  [[nodiscard]] std::string url() const { return server_->url() + "/lab"; }

 private:
  struct NodeState {
    bool wanted = true;
    bool killed = false;  // its present process was sent SIGKILL
  };
  // The page defines the experiments. Each begins on a healed cluster, whatever ran before.
  struct Experiment {
    std::string name{};  // empty: there is none
    std::string fault{};
    std::vector<size_t> nodes{};  // their ids
    bool begun = false;
  };

  // These run on the console's threads.
  Json Answer(const Json& request);
  [[nodiscard]] absl::Status Act(const Json& request);
  [[nodiscard]] absl::Status ActOnNode(const std::string& action, size_t id)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Heal() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // `nodes` are those of the console's call `cluster`.
  void BeginExperimentIfHealed(const Json& nodes);

  DemoCluster* const cluster_;
  const bool has_regions_;
  PeerLinks links_;
  Mutex mutex_;
  // It has one more than the cluster while a node waits to be added.
  std::vector<NodeState> nodes_ ABSL_GUARDED_BY(mutex_);
  std::string trouble_ ABSL_GUARDED_BY(mutex_);
  Experiment experiment_ ABSL_GUARDED_BY(mutex_);
  // When a fault last began or ended.
  std::chrono::steady_clock::time_point changed_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<Context> context_;
  std::unique_ptr<LabClients> clients_;
  std::unique_ptr<ConsoleServer> server_;  // last, since its calls use the others
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DEMO_LAB_H_
