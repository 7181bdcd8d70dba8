#include "server/replication/applying/request_digest.h"

#include <string_view>

#include "proto/feature_level.h"
#include "xxhash.h"

namespace quorate {
namespace {

// Digests are 1 to this.
constexpr uint64_t kRequestDigestMax = UINT32_MAX;

uint32_t NarrowDigest(uint64_t hash) {
  return static_cast<uint32_t>((hash % kRequestDigestMax) + 1);
}

uint64_t HashAfter(uint64_t seed, std::string_view bytes) {
  return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

uint64_t HashAfter(uint64_t seed, const kv::v1::Condition& condition) {
  if (condition.test_case() == kv::v1::Condition::TEST_NOT_SET) {
    return seed;
  }
  return HashAfter(seed + static_cast<uint64_t>(condition.test_case()),
                   condition.has_if_version() ? condition.if_version() : condition.if_value());
}

// Takes a Command or a BatchStep. Returns 0 if its body is no write of one key.
template <class Write>
uint64_t HashOfKeyWrite(const Write& write) {
  if (write.has_put()) {
    const internal::v1::PutCommand& put = write.put();
    return HashAfter(HashAfter(HashAfter(1, put.key()), put.value()), put.condition());
  }
  if (write.has_delete_()) {
    return HashAfter(HashAfter(2, write.delete_().key()), write.delete_().condition());
  }
  if (write.has_increment()) {
    const internal::v1::IncrementCommand& increment = write.increment();
    return HashAfter(HashAfter(3, increment.key()) + static_cast<uint64_t>(increment.delta()), "+");
  }
  return write.has_touch() ? HashAfter(HashAfter(4, write.touch().key()), write.touch().condition())
                           : 0;
}

uint64_t HashOfBatchStep(const internal::v1::BatchStep& step) {
  if (step.has_check()) {
    return HashAfter(HashAfter(5, step.check().key()), step.check().condition());
  }
  return step.has_get() ? HashAfter(6, step.get()) : HashOfKeyWrite(step);
}

}  // namespace

void SetRequestDigests(uint32_t feature_level, internal::v1::Command* command) {
  if (feature_level < kRequestDigestsFrom || !command->has_request_id()) {
    return;
  }
  if (!command->has_batch()) {
    command->set_request_digest(NarrowDigest(HashOfKeyWrite(*command)));
  } else if (command->batch().atomic()) {
    command->set_request_digest(AddToDigest(0, command->batch()));
  } else {
    for (internal::v1::BatchStep& step : *command->mutable_batch()->mutable_steps()) {
      step.set_request_digest(NarrowDigest(HashOfBatchStep(step)));
    }
  }
}

uint32_t AddToDigest(uint32_t digest, const internal::v1::BatchCommand& batch) {
  // This is a sum modulo kRequestDigestMax, so the order of the steps does not matter.
  for (const internal::v1::BatchStep& step : batch.steps()) {
    const uint64_t hash = HashAfter(HashOfBatchStep(step) + step.position(), "@");
    digest = NarrowDigest(uint64_t{digest} + (hash % kRequestDigestMax));
  }
  return digest;
}

}  // namespace quorate
