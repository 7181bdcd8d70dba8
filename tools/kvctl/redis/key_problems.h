#ifndef TOOLS_KVCTL_REDIS_KEY_PROBLEMS_H_
#define TOOLS_KVCTL_REDIS_KEY_PROBLEMS_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace quorate::kvctl {

// The keys that were skipped, or that differ. Beyond a limit they are only counted.
struct KeyProblems {
  static constexpr size_t kListedMax = 10'000;
  static constexpr size_t kListedKeyBytesMax = 8192;

  // Returns false if the key is listed already.
  bool Add(uint32_t database, const std::string& key, const std::string& what) {
    if (key.size() > kListedKeyBytesMax ||
        (listed.size() == kListedMax && !listed.contains({database, key}))) {
      ++unlisted;
      return true;
    }
    return listed.insert_or_assign({database, key}, what).second;
  }
  [[nodiscard]] uint64_t size() const { return listed.size() + unlisted; }

  std::map<std::pair<uint32_t, std::string>, std::string> listed;  // by database and key
  uint64_t unlisted = 0;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_KEY_PROBLEMS_H_
