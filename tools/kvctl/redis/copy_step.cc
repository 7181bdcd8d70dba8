#include "tools/kvctl/redis/copy_step.h"

#include <xxhash.h>

#include <cstdlib>
#include <iterator>
#include <utility>

#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

bool AddsUnorderedMember(const std::string& name) {
  return name == "HSET" || name == "SADD" || name == "ZADD";
}

}  // namespace

size_t CopyPieceSize(std::span<const CopyStep> steps) {
  size_t bytes = 0;
  for (size_t count = 0; count < steps.size(); ++count) {
    for (const std::string& word : steps[count].words) {
      bytes += sizeof(std::string) + word.size();
    }
    if (count == kCopyPieceStepsMax || (count > 0 && bytes > kCopyPieceBytesMax)) {
      return count;
    }
  }
  return steps.size();
}

void AppendCopyCommands(std::span<CopyStep> steps, const std::string& key,
                        std::vector<RedisCommand>* commands) {
  for (size_t i = 0; i < steps.size(); ++i) {
    RedisCommand& words = steps[i].words;
    if (i > 0 && (AddsUnorderedMember(words[0]) || words[0] == "RPUSH")) {
      std::move(words.begin() + 1, words.end(), std::back_inserter(commands->back()));
    } else {
      words.insert(words.begin() + (words[0] == "XGROUP" ? 2 : 1), key);
      commands->push_back(std::move(words));
    }
  }
}

void CopyDigest::Add(CopyStep step) {
  RedisCommand& words = step.words;
  if (words[0] == "ZADD") {  // servers format scores differently, and adding 0 turns -0 into 0
    words[1] = fmt::to_string(std::strtod(words[1].c_str(), nullptr) + 0.0);
  } else if (words[0] == "XCLAIM") {
    words.pop_back();  // the idle time
  }
  uint64_t& digest = step.is_of_groups ? groups : value;
  uint64_t hash = AddsUnorderedMember(words[0]) ? 0 : digest;
  for (const std::string& word : words) {
    hash = XXH64(word.data(), word.size(), hash);
  }
  digest += hash;
}

}  // namespace quorate::kvctl
