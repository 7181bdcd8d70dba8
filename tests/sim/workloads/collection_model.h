#ifndef TESTS_SIM_WORKLOADS_COLLECTION_MODEL_H_
#define TESTS_SIM_WORKLOADS_COLLECTION_MODEL_H_

#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "common/random.h"

namespace quorate::sim {

// Two Redis collections of each type, whose keys begin with the type's letter. It draws commands
// from a seed, and says what they must answer. The commands depend only on the seed.
//
// A collection gets a ttl only under a name that the model does not follow, since nobody knows
// whether a write of unknown outcome came before it was due.
class CollectionModel {
 public:
  struct Step {
    std::string command;
    std::string reply;  // as in checkers/redis_request.h; empty: any integer
    bool is_ordered = true;
  };
  using Steps = std::vector<Step>;

  Steps Write(uint64_t seed);
  Steps Read(uint64_t seed);
  Steps ReadAll();

  // Takes the lines of all replies. Returns the first difference, or nothing.
  [[nodiscard]] static std::string Compare(const Steps& steps, std::span<const std::string> lines);

 private:
  struct Value {
    std::deque<std::string> items;            // of a list or stream, as in a reply
    std::map<std::string, uint64_t> members;  // with their values or scores
    uint64_t entries_added = 0;               // to a stream

    [[nodiscard]] size_t size() const { return items.size() + members.size(); }
    [[nodiscard]] bool Exists() const { return size() + entries_added > 0; }
  };

  void Add(const std::string& key, Random& random, Steps* steps);
  Step Remove(const std::string& key, Random& random);
  void Replace(const std::string& key, Random& random, Steps* steps);
  Step Rename(const std::string& key, const std::string& target);
  Step ReadWhole(const std::string& key);

  std::map<std::string, Value> values_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_COLLECTION_MODEL_H_
