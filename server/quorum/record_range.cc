#include "server/quorum/record_range.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/step_pump.h"
#include "server/replication/applying/record_digest.h"
#include "server/replication/expiry_time.h"
#include "server/storage/version.h"

namespace quorate {
namespace {

constexpr size_t kRecordsMax = 4096;
// Bounds the scan when few records belong to the requested parts.
constexpr uint64_t kScannedMax = 65536;
constexpr uint64_t kPageEntries = 4096;
constexpr size_t kPageBytes = size_t{1} << 20;
// Bounds the pages that large values cut short, because the caller waits only two seconds.
constexpr int kEarlyPagesMax = 2;

bool IsSet(const std::string& bits, size_t part) {
  return part / 8 < bits.size() && ((static_cast<uint8_t>(bits[part / 8]) >> (part % 8)) & 1) != 0;
}

// Keeps itself alive until it is done; one page at a time.
class RangeRead : public std::enable_shared_from_this<RangeRead> {
 public:
  RangeRead(ReplicaHost* host, ReplicaId owner, RecordQuery query, MonotonicTime deadline,
            Callback<RecordRange> done)
      : host_(host),
        owner_(owner),
        query_(std::move(query)),
        deadline_(deadline),
        done_(std::move(done)) {}

  void Next() {
    host_->ReadPage(GroupOfOwner(owner_),
                    {.begin = query_.begin,
                     .end = query_.end,
                     .limit = kPageEntries,
                     .bytes_max = kPageBytes,
                     .keys_only = true},
                    {.deadline = deadline_},
                    [self = shared_from_this()](absl::StatusOr<PageAnswer> page) {
                      self->OnPage(std::move(page));
                    });
  }

 private:
  void OnPage(absl::StatusOr<PageAnswer> page) {
    if (!page.ok()) {
      done_(page.status());
      return;
    }
    for (size_t i = 0; i < page->entries.size(); ++i) {
      const kv::v1::ScanEntry& entry = page->entries[i];
      const auto version = Version::FromBytes(entry.version());
      const bool deleted =
          std::binary_search(page->deleted.begin(), page->deleted.end(), static_cast<uint32_t>(i));
      if (!version || !IsSet(query_.parts, RecordDigest::PartOf(entry.key())) ||
          IsPurgeable(
              {.stamp = version->stamp(), .deleted = deleted, .expiry_us = entry.expiry_us()},
              query_.purged)) {
        continue;
      }
      range_.records.push_back(
          {.key = entry.key(), .fingerprint = RecordDigest::Fingerprint(entry.key(), *version)});
    }
    range_.scanned += page->entries.size();
    if (!page->more || page->entries.empty()) {
      done_(std::move(range_));
      return;
    }
    query_.begin = page->entries.back().key() + '\0';
    early_pages_ += page->entries.size() < kPageEntries ? 1 : 0;
    if (range_.records.size() >= kRecordsMax || range_.scanned >= kScannedMax ||
        early_pages_ >= kEarlyPagesMax) {
      range_.next = std::move(query_.begin);
      done_(std::move(range_));
      return;
    }
    // The host may answer at once: pages read inside one another would use up the stack.
    StepPump::Run([self = shared_from_this()] { self->Next(); });
  }

  ReplicaHost* const host_;
  const ReplicaId owner_;
  RecordQuery query_;  // what is left of it
  const MonotonicTime deadline_;
  Callback<RecordRange> done_;
  RecordRange range_;
  int early_pages_ = 0;
};

}  // namespace

void ReadRecords(ReplicaHost* host, ReplicaId owner, RecordQuery query, MonotonicTime deadline,
                 Callback<RecordRange> done) {
  std::make_shared<RangeRead>(host, owner, std::move(query), deadline, std::move(done))->Next();
}

internal::v1::OwnerAnswer CompareRecords(RecordRange here,
                                         const internal::v1::OwnerCompare& there) {
  std::vector<std::pair<uint64_t, uint32_t /*position*/>> theirs;
  theirs.reserve(static_cast<size_t>(there.fingerprints_size()));
  for (const uint64_t fingerprint : there.fingerprints()) {
    theirs.emplace_back(fingerprint, static_cast<uint32_t>(theirs.size()));
  }
  std::sort(theirs.begin(), theirs.end());
  std::vector<bool> matched(theirs.size());
  internal::v1::OwnerAnswer answer;
  for (RecordRange::Record& record : here.records) {
    const auto found =
        std::lower_bound(theirs.begin(), theirs.end(), std::pair(record.fingerprint, uint32_t{0}));
    if (found != theirs.end() && found->first == record.fingerprint) {
      matched[found->second] = true;
    } else {
      answer.add_keys(std::move(record.key));
    }
  }
  for (uint32_t position = 0; position < matched.size(); ++position) {
    if (!matched[position]) {
      answer.add_unmatched(position);
    }
  }
  answer.set_next(std::move(here.next));
  return answer;
}

}  // namespace quorate
