#include "server/quorum/sibling_write.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/quorum/owner.h"
#include "server/quorum/owner_client.h"
#include "server/quorum/owner_round.h"
#include "server/replication/no_space.h"
#include "server/storage/byte_codec.h"

namespace quorate {

void SiblingWrite::Run(const QuorumContext* context, QuorumPartition partition, QuorumValue value,
                       const IssuedStamp& name, MonotonicTime deadline,
                       Callback<QuorumWrite> done) {
  const std::shared_ptr<SiblingWrite> write(new SiblingWrite(
      context, std::move(partition), std::move(value), name, deadline, std::move(done)));
  write->Start();
}

SiblingWrite::SiblingWrite(const QuorumContext* context, QuorumPartition partition,
                           QuorumValue value, const IssuedStamp& name, MonotonicTime deadline,
                           Callback<QuorumWrite> done)
    : context_(context),
      partition_(std::move(partition)),
      value_(std::move(value)),
      deadline_(deadline),
      done_(std::move(done)) {
  AppendBigEndian<8>(name_.mutable_client_id(), partition_.self.value());
  AppendBigEndian<8>(name_.mutable_client_id(), name.tie);
  name_.set_sequence(name.stamp);
  // This lets an owner tell whether it may have forgotten the write (deduplication_table.h).
  name_.set_cluster_time_us(StampToMicros(name.stamp));
}

void SiblingWrite::Start() {
  if (const size_t alive = CountAlive(*context_, partition_); alive < partition_.write_quorum) {
    done_(TooFewAlive(partition_, alive, partition_.write_quorum, /*write=*/true));
    return;
  }
  places_ = partition_.owners;
  // Only one owner may place the write, so a silent one would block it until the deadline.
  std::erase_if(places_, [this](const QuorumPartition::Owner& owner) {
    return !context_->owners->SeemsAlive(owner.node);
  });
  context_->owners->round_trips().SortNearestFirst(places_, &QuorumPartition::Owner::node);
  // This node goes first, because a local request cannot be lost.
  const auto self = std::find_if(
      places_.begin(), places_.end(),
      [this](const QuorumPartition::Owner& owner) { return owner.node == partition_.self; });
  if (self != places_.end()) {
    std::rotate(places_.begin(), self, self + 1);
  }
  next_place_ = 0;
  full_places_ = 0;
  Place();
}

void SiblingWrite::Later(void (SiblingWrite::*call)()) {
  const MonotonicTime when = context_->clock->Now() + kPause;
  if (when >= deadline_) {
    Fail({}, maybe_placed_);
    return;
  }
  context_->control->PostAt(when, [self = shared_from_this(), call] { ((*self).*call)(); });
}

void SiblingWrite::Place() {
  if (next_place_ == places_.size()) {
    Later(&SiblingWrite::Start);
    return;
  }
  place_ = places_[next_place_++];
  Ask();
}

void SiblingWrite::Ask() {
  internal::v1::OwnerRequest request;
  request.set_owner(place_.replica.value());
  request.set_group_id(partition_.group);
  request.set_placement_epoch(partition_.placement_epoch);
  *request.mutable_request_id() = name_;
  internal::v1::SiblingWriteCommand& write = *request.mutable_sibling_write();
  write.set_key(value_.key);
  write.set_value(value_.value);
  write.set_deleted(value_.deleted);
  write.set_era(partition_.era);
  write.set_above(partition_.floor);
  write.set_first_asked(!maybe_placed_);
  if (value_.known) {
    StoreSeen(*value_.known, write.mutable_seen());
  }
  const Duration timeout = kAnswerTimeout + context_->owners->round_trips().To(place_.node);
  context_->owners->Ask(
      place_.node, std::move(request), std::min(deadline_, context_->clock->Now() + timeout),
      [self = shared_from_this()](absl::StatusOr<internal::v1::OwnerAnswer> answer) {
        self->OnPlaced(std::move(answer));
      });
}

void SiblingWrite::OnPlaced(absl::StatusOr<internal::v1::OwnerAnswer> answer) {
  if (answer.ok() && answer->code() == 0 && !answer->version().empty()) {
    record_ = {.key = value_.key, .value = std::move(*answer->mutable_value()), .siblings = true};
    const auto set = SiblingSet::FromRecord(record_.value);
    record_.deleted = set.ok() && set->values().empty();
    answer_.version = Version::FromBytes(answer->version()).value_or(Version());
    Spread();
    return;
  }
  if (answer.ok() && answer->message() == kTooManySiblings) {
    if (maybe_placed_) {  // the first request may still be in flight
      Fail({}, /*may_be_stored=*/true);
      return;
    }
    done_(MakeError(kv::v1::REASON_TOO_MANY_SIBLINGS, kv::v1::OUTCOME_NOT_DONE,
                    "the key has too many concurrent values: read it, then write one merged value "
                    "with the context from that read"));
    return;
  }
  maybe_placed_ = maybe_placed_ || !answer.ok() || answer->code() == 0 || answer->unknown();
  refusal_ =
      answer.ok() ? std::move(*answer->mutable_message()) : std::string(answer.status().message());
  // REQUEST_ID_EXPIRED: it may have placed the write and not remember it.
  const bool forgotten =
      answer.ok() && answer->code() == static_cast<int>(absl::StatusCode::kAborted);
  const bool renewed = Renew(*context_, &partition_);
  if (forgotten || partition_.gone) {
    Fail({}, /*may_be_stored=*/forgotten || maybe_placed_);
  } else if (maybe_placed_) {
    Later(&SiblingWrite::Ask);
  } else if (renewed) {
    Start();
  } else if (answer->out() && ++full_places_ == places_.size()) {
    done_(NoSpaceError(place_.node, /*is_lasting=*/true, /*takes_deletes=*/!value_.deleted));
  } else {
    Place();
  }
}

void SiblingWrite::Spread() {
  const size_t needed = partition_.write_quorum;
  OwnerRound::Run(context_, partition_,
                  {.request = MergeOf(record_, answer_.version),
                   .needed = needed,
                   .ask_all = true,
                   .deadline = deadline_,
                   .enough =
                       [version = answer_.version, needed](const OwnerReplies& replies) {
                         return CountWith(replies, version) >= needed;
                       }},
                  [self = shared_from_this()](const OwnerReplies& replies, bool enough) {
                    self->OnSpread(replies, enough);
                  });
}

void SiblingWrite::OnSpread(const OwnerReplies& replies, bool enough) {
  if (enough) {
    SendToOtherRegions(*context_, partition_, record_, answer_.version);
    answer_.stored_by = NodesWith(replies, answer_.version, partition_.region);
    done_(std::move(answer_));
  } else if (const uint64_t floor = partition_.floor;
             Renew(*context_, &partition_) && partition_.floor == floor) {
    Spread();
  } else {  // the record may hold what was purged since
    Fail(replies, /*may_be_stored=*/true);
  }
}

void SiblingWrite::Fail(const OwnerReplies& replies, bool may_be_stored) {
  absl::Status status = TooFewAnswered(partition_, replies, partition_.write_quorum,
                                       {.write = true, .may_be_stored = may_be_stored});
  if (replies.empty() && !refusal_.empty() && !partition_.gone) {
    status = MakeError(kv::v1::REASON_TOO_FEW_OWNERS,
                       may_be_stored ? kv::v1::OUTCOME_UNKNOWN : kv::v1::OUTCOME_NOT_DONE,
                       fmt::format("{}; {}", std::string(status.message()), refusal_));
  }
  done_(std::move(status));
}

}  // namespace quorate
