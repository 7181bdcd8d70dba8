// What kvctl's backup and restore need in order to run in the simulator.
#ifndef TESTS_SIM_CLUSTER_SIM_BACKUP_H_
#define TESTS_SIM_CLUSTER_SIM_BACKUP_H_

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "tests/sim/cluster/sim_client.h"
#include "tools/kvctl/admin/cluster_link.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/file_store.h"

namespace quorate::sim {

// A FileStore in memory, which can fail.
class MemoryStore final : public kvctl::FileStore {
 public:
  absl::Status Put(const std::string& path, const std::string& bytes) override {
    if (fails(path)) {
      return absl::UnavailableError("the store fails");
    }
    files[path] = bytes;
    written_bytes += bytes.size();
    return absl::OkStatus();
  }
  absl::StatusOr<std::string> Get(const std::string& path) override {
    if (!files.contains(path) || fails(path)) {
      return files.contains(path) ? absl::UnavailableError("the store fails")
                                  : absl::NotFoundError(path);
    }
    return files[path];
  }
  absl::StatusOr<std::set<std::string>> ListFolders() override {
    std::set<std::string> folders;
    for (const auto& [path, bytes] : files) {
      folders.insert(path.substr(0, path.find('/')));
    }
    return folders;
  }
  absl::StatusOr<kvctl::FileSizes> List(const std::string& folder,
                                        const kvctl::NameFilter& filter) override {
    kvctl::FileSizes sizes;
    for (const auto& [path, bytes] : files) {
      if (path.starts_with(folder) && filter.Matches(path.substr(folder.size() + 1))) {
        sizes[path.substr(folder.size() + 1)] = bytes.size();
      }
    }
    return sizes;
  }
  absl::Status Delete(const std::string& folder, const std::vector<std::string>& names) override {
    for (const std::string& name : names) {
      files.erase(kvctl::PathIn(folder, name));
    }
    return absl::OkStatus();
  }
  [[nodiscard]] std::string Locate(const std::string& path) const override { return path; }

  std::map<std::string, std::string> files;
  std::function<bool(const std::string& path)> fails = [](const auto& /*path*/) { return false; };
  size_t written_bytes = 0;
};

// Runs the simulation while the backup waits.
class SimLink final : public kvctl::ClusterLink {
 public:
  SimLink(SimScheduler* scheduler, SimClient* client, Options options)
      : ClusterLink(&client->core(), &client->clock(), std::move(options)), scheduler_(scheduler) {}

  void SleepUntil(MonotonicTime when) override {
    RunUntil([&] { return Now() >= when; });
  }

  // Runs between events, at least every few milliseconds.
  std::function<void()> meanwhile = [] {};

 private:
  void Await(const kvctl::ResultInbox& inbox) override {
    RunUntil([&inbox] { return !inbox.empty(); });
  }
  void RunUntil(const std::function<bool()>& done) {
    do {
      meanwhile();
    } while (!scheduler_->RunUntilTrue(done, std::chrono::milliseconds(5)));
  }

  SimScheduler* const scheduler_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_SIM_BACKUP_H_
