#include "server/quorum/hint_store.h"

#include <utility>

#include "server/cluster/state/replica_specs.h"
#include "server/quorum/hint_records.h"
#include "server/quorum/owner.h"

namespace quorate {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;

}  // namespace

HintStore::HintStore(const Parts& parts, uint64_t bytes_max)
    : parts_(parts),
      bytes_max_(bytes_max),
      taken_(parts.metrics->GetCounter({.name = "quorate_hints_taken_total",
                                        .help = "Hints accepted for unreachable replicas."})) {}

void HintStore::Serve(OwnerRequest request, MonotonicTime deadline,
                      absl::AnyInvocable<void(OwnerAnswer)> done) {
  const uint64_t group = request.group_id();
  const uint64_t epoch = request.placement_epoch();
  const auto view = parts_.view->Get();
  if (!TakesHints(view.get(), group, epoch)) {
    done(RefusedFor(absl::StatusCode::kUnavailable, "it takes no hints for the partition"));
    return;
  }
  const bool writes = request.has_merge();
  if (writes) {
    if (!Reserve(request.merge().key().size() + request.merge().value().size())) {
      done(RefusedFor(absl::StatusCode::kResourceExhausted, "its hint store is full"));
      return;
    }
    taken_.Add();
    request.mutable_merge()->set_key(HintRecordOf(group, request.merge().key()));
  } else if (request.has_read()) {
    request.mutable_read()->set_key(HintRecordOf(group, request.read().key()));
  } else {
    done(RefusedFor(absl::StatusCode::kInvalidArgument, "a stand-in serves only reads and writes"));
    return;
  }
  request.set_owner(HintOwnerOf(view->self()).value());
  request.set_placement_epoch(0);  // meaningless here, since hints span many partitions
  // If the process paused after the check above, the keyspace may have left `sloppy`, and the hint
  // would be ignored. The same applies to a probe that waits for the write.
  ServeOwner(parts_.host, parts_.clock, std::move(request), deadline,
             [this, group, epoch, writes, done = std::move(done)](OwnerAnswer answer) mutable {
               if (writes) {
                 newest_hint_ = Progress::kStored;
               }
               if (!TakesHints(parts_.view->Get().get(), group, epoch)) {
                 answer = RefusedFor(absl::StatusCode::kUnavailable, "it takes no hints any more");
                 answer.set_unknown(true);
               }
               done(std::move(answer));
             },
             {.merges = &merges_});
}

void HintStore::BeginScan() {
  Progress stored = Progress::kStored;
  newest_hint_.compare_exchange_strong(stored, Progress::kScanning);
}

void HintStore::Settle(uint64_t before, uint64_t found) {
  bytes_.fetch_add(found - before);
  Progress scanning = Progress::kScanning;
  newest_hint_.compare_exchange_strong(scanning, Progress::kScanned);
}

bool HintStore::Reserve(uint64_t bytes) {
  uint64_t kept = bytes_.load();
  do {
    if (kept + bytes > bytes_max_) {
      return false;
    }
  } while (!bytes_.compare_exchange_weak(kept, kept + bytes));
  return true;
}

}  // namespace quorate
