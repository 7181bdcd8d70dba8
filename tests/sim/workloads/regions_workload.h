// The `regions` workload. Its operator keeps changing the regions and read replicas of the first
// keyspace, on which the other workloads' checkers judge. Two clients in each region use a keyspace
// with `local` quorums, and a sloppy one that is stored in two regions.
//
//   place L · copy L    the first keyspace, or the local one, gets its L-th list of regions
//   read K Q · write K Q V · delete K Q    in the local keyspace; Q is `local` or `each`
//   sloppy K            a write to the sloppy keyspace
//
// A `local` read must see the acknowledged writes of its region and all `each` writes, and an
// `each` read all writes. No node stands in outside the regions. RegionsJudge checks the rest.
#ifndef TESTS_SIM_WORKLOADS_REGIONS_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_REGIONS_WORKLOAD_H_

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/workloads/regions_judge.h"
#include "tests/sim/workloads/workload.h"

namespace quorate::sim {

[[nodiscard]] std::vector<Operation> DrawRegions(const WorkloadMix& mix, SeededRandom random);
absl::Status PrepareRegions(const WorkloadContext& context, kvctl::ClusterLink& link);

// Returns the change to the policy's regions and read replicas.
[[nodiscard]] kv::v1::RegionChange RegionChangeTo(const client::Policy& policy);

class RegionsWorkload final : public Workload {
 public:
  explicit RegionsWorkload(const WorkloadContext& context);

  absl::Status Begin(const Operation& operation) override;
  [[nodiscard]] bool Idle() const override { return under_way_ == 0; }
  void Settle() override;
  void Count(std::map<std::string, uint64_t>* counts) const override;

 private:
  using Newest = std::optional<client::Version>;
  struct Key {
    std::array<Newest, 3> in_region{};  // what a local read there must see
    Newest anywhere{};
    Newest deleted{};
    uint64_t deletes_unknown = 0;  // includes those under way
  };

  void ReadEverything() override;
  [[nodiscard]] std::vector<std::string> Judge() const override;

  template <class Request>
  void Change(const Request& request, Duration timeout);
  void Read(uint32_t user, const std::string& key, client::QuorumSize quorum, Duration timeout);
  void Write(uint32_t user, const std::string& key, const std::optional<std::string>& value,
             const client::WriteOptions& options);
  void WriteSloppily(uint32_t user, const std::string& key, Duration timeout);

  RegionsJudge judge_{context_.cluster};
  std::map<std::string, Key> keys_;
  std::set<std::string> values_read_;
  std::vector<std::string> values_refused_;
  uint64_t under_way_ = 0;
  std::map<std::string, uint64_t> counts_;
  // The n-th is in region n % 3. They come last, so that their calls end while the rest is there.
  std::vector<std::unique_ptr<SimClient>> users_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_REGIONS_WORKLOAD_H_
