#include "tests/sim/workloads/sim_terminal.h"

#include <chrono>
#include <utility>

#include "tests/sim/cluster/sim_backup.h"

namespace quorate::sim {

void SimTerminal::RunQueued() {
  const Command command = std::move(queue_.front());
  queue_.pop_front();
  Run(command);
}

void SimTerminal::Run(const Command& command) {
  constexpr char kTerminalName[] = "terminal";
  SimClient* const client =
      clients_
          .emplace_back(std::make_unique<SimClient>(scheduler_, network_, cluster_, kTerminalName,
                                                    cluster_->Addresses(),
                                                    scheduler_->RandomFor(kTerminalName).Next()))
          .get();
  SimLink link(scheduler_, client,
               {.first_timeout = client::kDefaultTimeout, .timeout = client::kDefaultTimeout});
  running_ = true;
  command(link);
  running_ = false;
  client->core().Close();
}

absl::Status CreateReplicated(kvctl::ClusterLink& link, const SimCluster& cluster,
                              const std::string& name, client::Policy policy) {
  policy.replicas = cluster.founders() >= 3 ? 3 : 1;
  return link
      .Wait<client::CreateKeyspaceResult>([&](auto done) {
        link.client().CreateKeyspace(name, policy, link.admin_options(), std::move(done));
      })
      .status;
}

absl::StatusOr<std::map<std::string, std::string>> ReadWholeKeyspace(kvctl::ClusterLink& link,
                                                                     const std::string& name) {
  std::map<std::string, std::string> records;
  client::ScanOptions options;
  do {
    auto page = link.Wait<client::ScanPage>(
        [&](auto done) { link.client().Scan(name, {}, options, std::move(done)); });
    if (!page.ok()) {
      return page.status;
    }
    for (client::ScanEntry& entry : page.entries) {
      records[entry.key] = std::move(entry.value);
    }
    options.page_token = std::move(page.next_page_token);
  } while (!options.page_token.empty());
  return records;
}

}  // namespace quorate::sim
