#include "tools/kvctl/redis/key_names.h"

#include <random>

#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

constexpr std::string_view kTemporaryKeyPrefix = "kvctl-copy-in-progress:{";

}  // namespace

std::string TemporaryKeyFor(std::string_view key) {
  // The key cannot be the tag, as it may be empty, too long or contain a brace. The numbers below
  // 110,000 reach every slot.
  const uint32_t slot = RedisSlotOf(key);
  uint32_t tag = 0;
  while (RedisSlotOf(std::to_string(tag)) != slot) {
    ++tag;
  }
  std::random_device random;
  return fmt::format("{}{}}}:{:08x}{:08x}", kTemporaryKeyPrefix, tag, random(), random());
}

bool IsTemporaryKey(std::string_view key) { return key.starts_with(kTemporaryKeyPrefix); }

}  // namespace quorate::kvctl
