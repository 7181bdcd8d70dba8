// The `keyspaces` workload: an operator changes a few keyspaces, the shops, with all that kvctl has
// for that, while clients write them. N chooses a shop, counted round and round.
//
//   put N, get N    a new key; one that was acknowledged a while ago
//   pay N           a transaction that puts an order there and counts its payment in the ledger
//   retry N         the N-th payment once more, with its request id
//   alter N, switch N, repartition N, cancel N, drop N, undrop N, purge N, backup N, backup-all N,
//   restore N, clone N      the operator's, client 1
//   list N, sweep N the operator's too: the library's blocking calls on many keys
//
// Each run draws some of the operator's commands. A shop must keep each acknowledged key until it
// is purged, and a restore or a clone must have those that were acknowledged before it was read. A
// payment counts once at most, and with its order. A backup of all leaves out no shop.
#ifndef TESTS_SIM_WORKLOADS_KEYSPACES_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_KEYSPACES_WORKLOAD_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "internal/v1/manifest.pb.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

class MemoryStore;

[[nodiscard]] std::vector<Operation> DrawKeyspaces(const WorkloadMix& mix, SeededRandom random);
// Creates the ledger and the first shops, and lets the cluster keep what is dropped.
absl::Status PrepareKeyspaces(const WorkloadContext& context, kvctl::ClusterLink& link);

class KeyspacesWorkload final : public Workload {
 public:
  explicit KeyspacesWorkload(const WorkloadContext& context);

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override { return under_way_ == 0; }
  void Count(std::map<std::string, uint64_t>* counts) const override;

  struct Stored {
    std::string key;
    MonotonicTime at;
  };
  struct Shop {
    std::string name;
    std::vector<Stored> keys{};  // acknowledged
    // A purge may have been applied, or the shop may never have been created.
    bool may_be_gone = false;
    bool is_gone = false;
    // The last drop may still be in force.
    bool may_be_dropped = false;
    // Its last backup, and how many keys that must have.
    std::shared_ptr<MemoryStore> backup{};
    std::string backup_name{};
    size_t keys_in_backup = 0;
  };
  // A new command of the operator is one row.
  struct Command {
    std::string_view name;
    uint64_t weight = 1;
    absl::Status (KeyspacesWorkload::*run)(kvctl::ClusterLink& link, Shop* shop) = nullptr;
  };
  [[nodiscard]] static const std::vector<Command>& Commands();

 private:
  struct Payment {
    Shop* shop = nullptr;
    std::optional<client::RequestId> id{};
    bool done = false;
  };

  void ReadEverything() override;

  [[nodiscard]] std::vector<Shop*> OpenShops();
  void Put(Shop* shop, Duration timeout);
  void Get(Shop* shop, Duration timeout);
  void Pay(size_t payment, Duration timeout);
  void Operate(const Command& command, Shop* shop);

  absl::Status Alter(kvctl::ClusterLink& link, Shop* shop);
  absl::Status Switch(kvctl::ClusterLink& link, Shop* shop);
  absl::Status Repartition(kvctl::ClusterLink& link, Shop* shop);
  absl::Status Cancel(kvctl::ClusterLink& link, Shop* shop);
  absl::Status Drop(kvctl::ClusterLink& link, Shop* shop);
  absl::Status Undrop(kvctl::ClusterLink& link, Shop* shop);
  absl::Status Purge(kvctl::ClusterLink& link, Shop* shop);
  absl::Status BackUp(kvctl::ClusterLink& link, Shop* shop);
  absl::Status BackUpAll(kvctl::ClusterLink& link, Shop* shop);
  absl::Status Restore(kvctl::ClusterLink& link, Shop* shop);
  absl::Status Clone(kvctl::ClusterLink& link, Shop* shop);
  // Reads the shop's keys all at once, and page by page.
  absl::Status List(kvctl::ClusterLink& link, Shop* shop);
  // Puts keys into the ledger, and deletes them by their prefix.
  absl::Status Sweep(kvctl::ClusterLink& link, Shop* shop);

  absl::Status Save(kvctl::ClusterLink& link, Shop* shop, std::vector<std::string> names);
  // Every keyspace that existed throughout must be saved, or be named as missing.
  void CheckNoneLeftOut(const internal::v1::Manifest& manifest, const ClusterView* before);
  // Adds a shop that has the first `keys` keys of `from` if `make` creates it.
  absl::Status AddShop(const Shop& from, size_t keys,
                       const std::function<absl::Status(const std::string& name)>& make);
  // Returns its records; unset if it is gone.
  std::optional<std::map<std::string, std::string>> ReadShop(kvctl::ClusterLink& link, Shop* shop);

  SeededRandom random_;
  std::deque<Shop> shops_;
  std::vector<Payment> payments_;
  std::map<std::string, bool> swept_;  // whether the ledger must have the key, or must not
  uint64_t keys_ = 0;
  uint64_t under_way_ = 0;
  bool operating_ = false;
  std::map<std::string, uint64_t> counts_;
  // Last, so that its calls end while the rest is there.
  std::unique_ptr<SimClient> client_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_KEYSPACES_WORKLOAD_H_
