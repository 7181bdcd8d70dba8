#include "server/quorum/digest_tracker.h"

#include <algorithm>
#include <utility>

#include "server/replication/applying/record_digest.h"

namespace quorate {
namespace {

void SetPart(size_t part, std::string* bits) {
  bits->resize(RecordDigest::kParts / 8);
  (*bits)[part / 8] = static_cast<char>(static_cast<uint8_t>((*bits)[part / 8]) | 1u << part % 8);
}

}  // namespace

std::string DifferingParts(const std::vector<uint64_t>& a, const std::vector<uint64_t>& b) {
  std::string bits;
  for (size_t part = 0; part < std::min({a.size(), b.size(), RecordDigest::kParts}); ++part) {
    if (a[part] != b[part]) {
      SetPart(part, &bits);
    }
  }
  return bits;
}

void DigestTracker::Look(MonotonicTime now, const std::vector<uint64_t>& here,
                         const std::vector<uint64_t>& there) {
  const size_t parts = std::min({here.size(), there.size(), RecordDigest::kParts});
  for (size_t part = 0; !begun_ && part < parts; ++part) {
    if (here[part] != there[part]) {
      open_.push_back(static_cast<uint16_t>(part));
    }
  }
  begun_ = begun_.value_or(now);
  lasting_.clear();
  Differences latest{.seen = now};
  for (size_t i = 0; i < open_.size(); ++i) {
    const uint16_t part = open_[i];
    const uint64_t difference = here[part] ^ there[part];
    if (difference == 0) {
      continue;
    }
    // Equal parts are removed from `open_` and the earlier samples, which are compacted in place.
    const size_t kept = latest.of_open.size();
    bool lasts = now - *begun_ >= kHiddenMax;
    for (Differences& look : samples_) {
      look.of_open[kept] = look.of_open[i];
      lasts = lasts || (look.of_open[kept] == difference && now - look.seen >= kSettled);
    }
    open_[kept] = part;
    latest.of_open.push_back(difference);
    if (lasts) {
      SetPart(part, &lasting_);
    }
  }
  Keep(std::move(latest));
}

void DigestTracker::Keep(Differences latest) {
  open_.resize(latest.of_open.size());
  if (samples_.size() == kSamplesMax) {
    samples_.erase(samples_.begin());
  }
  for (Differences& look : samples_) {
    look.of_open.resize(open_.size());
    look.of_open.shrink_to_fit();
  }
  latest.of_open.shrink_to_fit();
  samples_.push_back(std::move(latest));
}

}  // namespace quorate
