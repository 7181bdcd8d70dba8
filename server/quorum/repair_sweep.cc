#include "server/quorum/repair_sweep.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "server/quorum/owner_client.h"
#include "server/replication/applying/record_digest.h"

namespace quorate {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;

// Others wait for this one. A digest that takes longer, the first in a life, is complete when it is
// asked for again.
constexpr Duration kAnswerTimeout = std::chrono::seconds(2);
constexpr size_t kMendingMax = 32;

}  // namespace

std::shared_ptr<RepairSweep> RepairSweep::Start(const Tools& tools, QuorumPartition pair,
                                                std::shared_ptr<DigestTracker> watch,
                                                std::function<void(const Result&)> done) {
  std::shared_ptr<RepairSweep> sweep(
      new RepairSweep(tools, std::move(pair), std::move(watch), std::move(done)));
  tools.host->Digest(GroupOfOwner(sweep->pair_.owners[0].replica),
                     {.deadline = tools.context->clock->Now() + kAnswerTimeout},
                     [sweep](absl::StatusOr<DigestAnswer> digest) {
                       sweep->OnControl([sweep, digest = std::move(digest)]() mutable {
                         sweep->OnOwnDigest(std::move(digest));
                       });
                     });
  return sweep;
}

uint32_t RepairSweep::percent() const {
  const uint64_t of = std::max<uint64_t>(digest_.records, 1);
  return static_cast<uint32_t>(std::min(looked_at_, of) * 100 / of);
}

void RepairSweep::OnControl(absl::AnyInvocable<void()> call) {
  // From the control loop, too: an answer that comes at once must not end the sweep before Start
  // has returned it.
  tools_.context->control->Post(std::move(call));
}

void RepairSweep::Spend(uint64_t bytes) {
  result_.bytes += bytes;
  rate_.Spend(bytes, tools_.context->clock->Now());
}

void RepairSweep::AskOther(OwnerRequest request, Take take) {
  const QuorumPartition::Owner& other = pair_.owners[1];
  request.set_owner(other.replica.value());
  request.set_group_id(pair_.group);
  request.set_placement_epoch(pair_.placement_epoch);
  Spend(request.ByteSizeLong());
  tools_.context->owners->Ask(
      other.node, std::move(request), tools_.context->clock->Now() + kAnswerTimeout,
      [self = shared_from_this(), take](absl::StatusOr<OwnerAnswer> answer) {
        self->OnControl([self, take, answer = std::move(answer)]() mutable {
          if (!answer.ok()) {
            self->Finish(answer.status());
          } else if (answer->code() != 0) {
            self->Finish(
                absl::Status(static_cast<absl::StatusCode>(answer->code()), answer->message()));
          } else {
            self->Spend(answer->ByteSizeLong());
            ((*self).*take)(*std::move(answer));
          }
        });
      });
}

void RepairSweep::OnOwnDigest(absl::StatusOr<DigestAnswer> digest) {
  if (!digest.ok()) {
    Finish(digest.status());
    return;
  }
  digest_ = *std::move(digest);
  OwnerRequest request;
  request.mutable_digest();
  AskOther(std::move(request), &RepairSweep::OnOtherDigest);
}

void RepairSweep::OnOtherDigest(OwnerAnswer answer) {
  const std::vector<uint64_t> other(answer.parts().begin(), answer.parts().end());
  if (other.size() != digest_.parts.size()) {
    Finish(absl::InternalError("the other owner's digest has another number of parts"));
    return;
  }
  if (watch_ == nullptr) {
    parts_ = DifferingParts(digest_.parts, other);
    result_.equal = parts_.empty();
  } else {
    watch_->Look(tools_.context->clock->Now(), digest_.parts, other);
    parts_ = watch_->lasting();
    result_.equal = watch_->AllEqual();
  }
  if (parts_.empty()) {
    Finish(absl::OkStatus());
    return;
  }
  result_.searched = true;
  NextRange();
}

void RepairSweep::NextRange() {
  ReadRecords(tools_.host, pair_.owners[0].replica,
              {.begin = begin_, .end = "", .parts = parts_, .purged = PurgedByVersion()},
              tools_.context->clock->Now() + kAnswerTimeout,
              [self = shared_from_this()](absl::StatusOr<RecordRange> range) {
                self->OnControl([self, range = std::move(range)]() mutable {
                  self->OnOwnRecords(std::move(range));
                });
              });
}

void RepairSweep::OnOwnRecords(absl::StatusOr<RecordRange> range) {
  if (!range.ok()) {
    Finish(range.status());
    return;
  }
  range_ = *std::move(range);
  looked_at_ += range_.looked_at;
  OwnerRequest request;
  internal::v1::OwnerCompare& compare = *request.mutable_compare();
  compare.set_begin(begin_);
  // No further than was looked here: what follows there would seem to be missing here.
  compare.set_end(range_.next);
  compare.set_parts(parts_);
  compare.set_purged(PurgedByVersion());
  for (const RecordRange::Record& record : range_.records) {
    compare.add_fingerprints(record.fingerprint);
  }
  AskOther(std::move(request), &RepairSweep::OnCompared);
}

void RepairSweep::OnCompared(OwnerAnswer answer) {
  differing_.assign(std::make_move_iterator(answer.mutable_keys()->begin()),
                    std::make_move_iterator(answer.mutable_keys()->end()));
  for (const uint32_t position : answer.unmatched()) {
    if (position >= range_.records.size()) {
      continue;
    }
    std::string& key = range_.records[position].key;
    // Of keys behind the place where it stopped the other one has said nothing.
    if (answer.next().empty() || key < answer.next()) {
      differing_.push_back(std::move(key));
    }
  }
  // A key with two versions is in both.
  std::sort(differing_.begin(), differing_.end());
  differing_.erase(std::unique(differing_.begin(), differing_.end()), differing_.end());
  begin_ = answer.next().empty() ? std::move(range_.next) : std::move(*answer.mutable_next());
  MendMore();
}

void RepairSweep::MendMore() {
  while (mending_ < kMendingMax && !differing_.empty() && mend_error_.ok()) {
    ++mending_;
    tools_.coordinator->Read(
        pair_, std::move(differing_.back()), tools_.context->clock->Now() + kAnswerTimeout,
        [self = shared_from_this()](absl::StatusOr<QuorumRead> read) {
          self->OnControl([self, read = std::move(read)] { self->OnMended(read); });
        });
    differing_.pop_back();
  }
  // After an error, too: each of them comes back here, and the sweep ends once.
  if (mending_ > 0) {
    return;
  }
  if (!mend_error_.ok() || begin_.empty()) {
    Finish(mend_error_);
    return;
  }
  tools_.context->control->PostAt(rate_.free_at(),
                                  [self = shared_from_this()] { self->NextRange(); });
}

void RepairSweep::OnMended(const absl::StatusOr<QuorumRead>& read) {
  --mending_;
  if (read.ok()) {
    ++result_.keys;
    Spend(read->value.size());
  } else {
    mend_error_ = read.status();
  }
  MendMore();
}

void RepairSweep::Finish(absl::Status status) {
  result_.status = std::move(status);
  done_(result_);
}

}  // namespace quorate
