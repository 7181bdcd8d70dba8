#ifndef SERVER_REDIS_EXECUTION_ORPHAN_FINDER_H_
#define SERVER_REDIS_EXECUTION_ORPHAN_FINDER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/redis/execution/execution.h"

namespace quorate::redis {

// Lists the pages and owner records of one replica's collections that have lost their header. Such
// a collection never changes again, so a list from any snapshot without the header is complete.
//
// A PageSweeper owns it, and calls it from one thread at a time. NextBatch waits for the disk.
class OrphanFinder {
 public:
  // Further suspects are left to the walk.
  static constexpr size_t kSuspectsMax = 65536;
  static constexpr size_t kBatchKeysMax = 1000;
  static constexpr size_t kWalkedOwnersMax = 1000;

  OrphanFinder(const ExecutionParts* parts, const ReplicaSpec& spec)
      : parts_(*parts), replica_(spec.self), needs_load_(spec.needs_load) {}

  // Returns stored keys to delete, each owner after its last page. `ids` are new suspects, and with
  // `walks` so are the next owners. `term` is the one in which the replica leads.
  absl::StatusOr<std::vector<std::string>> NextBatch(uint64_t term, std::vector<std::string> ids,
                                                     bool walks);
  // Says that the last batch may not have been deleted.
  void TakeBack();

  [[nodiscard]] bool has_suspects() const { return !suspects_.empty(); }
  // The walk does not rest while it finds orphans.
  [[nodiscard]] bool is_finding() const { return has_found_ && !walk_from_.empty(); }

 private:
  struct Suspect {
    std::string from{};  // the pages before it are tombstones by now
    bool is_from_walk = false;
  };
  using Suspects = std::map<std::string, Suspect>;  // by collection id
  struct Search;

  [[nodiscard]] bool MaySweep(const internal::v1::ReplicaMeta& meta) const;
  absl::Status Walk(const Search& search, uint64_t applied_index);
  absl::StatusOr<bool> IsOrphan(const std::string& id, Search* search) const;
  // Returns whether it has finished with the suspect.
  absl::StatusOr<bool> Examine(const std::string& id, Suspect* suspect, Search* search);

  const ExecutionParts& parts_;
  const ReplicaId replica_;
  const bool needs_load_;
  uint64_t term_ = 0;
  Suspects suspects_;
  Suspects in_batch_;       // as they were before it
  std::string walk_from_;   // empty between laps
  uint64_t lap_index_ = 0;  // the applied index when the last lap began
  bool has_found_ = false;  // among the owners that were walked last
  MonotonicTime rests_until_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_ORPHAN_FINDER_H_
