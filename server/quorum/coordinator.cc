#include "server/quorum/coordinator.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/mutex.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/exchange/request_sampler.h"
#include "server/quorum/owner_client.h"
#include "server/quorum/owner_round.h"
#include "server/quorum/page_read.h"
#include "server/quorum/quorum_partition.h"
#include "server/quorum/sibling_write.h"
#include "server/quorum/verdict.h"
#include "server/replication/expiry_time.h"

namespace quorate {
namespace {

using internal::v1::OwnerRequest;

constexpr Duration kReadRepairTimeout = std::chrono::seconds(1);

OwnerRequest ReadOf(const std::string& key, bool version_only) {
  OwnerRequest request;
  request.mutable_read()->set_key(key);
  request.mutable_read()->set_version_only(version_only);
  return request;
}

bool IsThere(const OwnerReply& reply, uint64_t now_us) {
  return reply.answer && !reply.version.IsNone() && !reply.answer->deleted() &&
         !HasExpired(reply.answer->expiry_us(), now_us);
}

// One running read. Its rounds keep it alive.
class ReadOperation : public std::enable_shared_from_this<ReadOperation> {
 public:
  ReadOperation(const QuorumContext* context, QuorumPartition partition, std::string key,
                MonotonicTime deadline, Callback<QuorumRead> done)
      : context_(context),
        partition_(std::move(partition)),
        deadline_(deadline),
        done_(std::move(done)) {
    found_.key = std::move(key);
  }

  void Start() {
    const size_t needed = partition_.read_quorum;
    if (const size_t alive = CountAlive(*context_, partition_); alive < needed) {
      done_(TooFewAlive(partition_, alive, needed, /*write=*/false));
      return;
    }
    has_asked_clocks_ = false;
    OwnerRound::Run(
        context_, partition_,
        {.request = ReadOf(found_.key, /*version_only=*/false),
         .needed = needed,
         .ask_all = partition_.in_each_region,
         .deadline = deadline_,
         .enough =
             [needed](const OwnerReplies& replies) { return CountAnswers(replies) >= needed; }},
        [self = shared_from_this()](const OwnerReplies& replies, bool enough) {
          self->OnRead(replies, enough);
        });
  }

 private:
  void OnRead(const OwnerReplies& replies, bool enough) {
    if (!enough) {
      if (Renew(*context_, &partition_)) {
        Start();
      } else {
        done_(TooFewAnswered(partition_, replies, partition_.read_quorum, {}));
      }
      return;
    }
    answer_.served_by = NodesWith(replies, Version(), partition_.region);
    if (partition_.siblings) {
      if (absl::Status status = Unite(replies); !status.ok()) {
        done_(std::move(status));
        return;
      }
    } else {
      const OwnerReply& newest = *Newest(replies);
      answer_.version = newest.version;
      const uint64_t now_us = WallMicrosOf(*context_);
      answer_.found = IsThere(newest, now_us);
      answer_.ttl_ms = answer_.found ? TtlMsLeft(newest.answer->expiry_us(), now_us) : 0;
      found_.expiry_us = newest.answer->expiry_us();
      found_.deleted = newest.answer->deleted();
      found_.value = newest.answer->value();
    }
    Settle(replies);
  }

  // Gives owners what they lack of the record that was found, and answers.
  void Settle(const OwnerReplies& replies) {
    // Only a record without values needs to be looked into.
    const uint64_t stamp =
        LatestStampIn(answer_.version.view(), found_.value, partition_.siblings && found_.deleted);
    if (IsPurgeable({.stamp = stamp, .deleted = found_.deleted, .expiry_us = found_.expiry_us},
                    partition_.purged)) {
      answer_.found = answer_.found && !partition_.settles_expiry;
      Answer();  // the tombstone is about to go everywhere
      return;
    }
    if (partition_.settles_expiry && found_.expiry_us != 0 && !found_.deleted &&
        !SettleExpiry(replies)) {
      return;
    }
    const size_t with = CountWith(replies, answer_.version);
    if (partition_.atomic && !answer_.version.IsNone() && with < partition_.write_quorum) {
      WriteBack();
      return;
    }
    // This comes first because Answer moves the value away.
    ReadRepair(replies);
    Answer();
  }

  // Turns a value that most owners' clocks find expired into its tombstone, which no owner has yet.
  // Returns false if it asks more owners first.
  bool SettleExpiry(const OwnerReplies& replies) {
    const ExpiryVerdict verdict = JudgeExpiry(replies);
    const bool may_be_due =
        !answer_.found || std::ranges::any_of(replies, [this](const OwnerReply& reply) {
          return reply.answer && std::cmp_greater_equal(reply.answer->wall_us(), found_.expiry_us);
        });
    if (verdict == ExpiryVerdict::kOpen && may_be_due && !has_asked_clocks_) {
      AskClocks();
      return false;
    }
    answer_.found = verdict != ExpiryVerdict::kExpired;
    answer_.ttl_ms =
        answer_.found ? TtlMsLeft(found_.expiry_us, ReadMicrosOf(*context_, partition_)) : 0;
    if (!answer_.found) {
      answer_.version = ExpiredVersionOf(answer_.version);
      found_.deleted = true;
      found_.value.clear();
    }
    return true;
  }

  // Reads again, from all owners. If their clocks still disagree, the value lives.
  void AskClocks() {
    has_asked_clocks_ = true;
    const size_t owners = QuorumPartition::CountLeast(
        partition_.owners, [](const QuorumPartition::Owner& /*owner*/) { return true; });
    const size_t needed = std::max(partition_.read_quorum, (owners / 2) + 1);
    const size_t alive = CountAlive(*context_, partition_);
    const MonotonicTime now = context_->clock->Now();
    OwnerRound::Run(
        context_, partition_,
        {.request = ReadOf(found_.key, /*version_only=*/false),
         .needed = needed,
         .ask_all = true,
         .deadline = now + ((deadline_ - now) / 2),  // a silent owner must not use up the time
         .enough =
             [needed, alive](const OwnerReplies& replies) {
               const size_t answers = CountAnswers(replies);
               return answers >= needed &&
                      (answers >= alive || JudgeExpiry(replies) != ExpiryVerdict::kOpen);
             }},
        [self = shared_from_this(), needed](const OwnerReplies& replies, bool /*enough*/) {
          self->OnRead(replies, CountAnswers(replies) >= needed);
        });
  }

  // Merges the siblings of all answers into one record.
  absl::Status Unite(const OwnerReplies& replies) {
    united_ = SiblingSet();
    for (const OwnerReply& reply : replies) {
      if (reply.answer) {
        ASSIGN_OR_RETURN(auto set, SiblingSet::FromRecord(reply.answer->value()));
        united_.Unite(set);
      }
    }
    answer_.version = united_.seen().empty() ? Version() : united_.VersionIn(partition_.era);
    answer_.found = !united_.values().empty();
    found_.value = united_.ToRecord();
    found_.deleted = !answer_.found;
    found_.siblings = true;
    return absl::OkStatus();
  }

  void WriteBack() {
    const size_t needed = partition_.write_quorum;
    OwnerRound::Run(context_, partition_,
                    {.request = MergeOf(found_, answer_.version),
                     .needed = needed,
                     .ask_all = true,
                     .deadline = deadline_,
                     .enough =
                         [version = answer_.version, needed](const OwnerReplies& replies) {
                           return CountWith(replies, version) >= needed;
                         }},
                    [self = shared_from_this(), needed](const OwnerReplies& replies, bool enough) {
                      if (enough) {
                        self->Answer();
                      } else if (Renew(*self->context_, &self->partition_)) {
                        self->Start();
                      } else {
                        self->done_(TooFewAnswered(self->partition_, replies, needed, {}));
                      }
                    });
  }

  // There is no retry: a later read repairs any owner that is missed.
  void ReadRepair(const OwnerReplies& replies) const {
    OwnerRequest request = MergeOf(found_, answer_.version);
    request.set_group_id(partition_.group);
    request.set_placement_epoch(partition_.placement_epoch);
    for (const OwnerReply& reply : replies) {
      // A stand-in holds only hints, so it needs no repair.
      if (reply.answer && !reply.stands_in_for && reply.version < answer_.version) {
        request.set_owner(reply.owner.replica.value());
        context_->owners->Ask(reply.owner.node, request,
                              context_->clock->Now() + kReadRepairTimeout, [](const auto&) {});
      }
    }
  }

  void Answer() {
    if (partition_.siblings) {
      answer_.seen = united_.seen();
      answer_.siblings = united_.DistinctValues();
      found_.value.clear();
      if (answer_.found) {
        found_.value = std::move(answer_.siblings.front());
        answer_.siblings.erase(answer_.siblings.begin());
      }
    }
    answer_.value = std::move(found_.value);
    answer_.expiry_us = found_.expiry_us;
    answer_.linearizable =
        partition_.linearizable && (partition_.settles_expiry || found_.expiry_us == 0);
    answer_.up_to_date = partition_.up_to_date;
    done_(std::move(answer_));
  }

  const QuorumContext* const context_;
  QuorumPartition partition_;
  const MonotonicTime deadline_;
  Callback<QuorumRead> done_;
  QuorumValue found_;
  SiblingSet united_;
  QuorumRead answer_;
  bool has_asked_clocks_ = false;
};

// Reads the unsettled keys of a page in order, which writes their records back. After `until` it
// begins no more reads, and the page ends early. Its reads keep it alive.
class PageSettling : public std::enable_shared_from_this<PageSettling> {
 public:
  struct Times {
    MonotonicTime until;
    MonotonicTime deadline;
  };

  PageSettling(const QuorumContext* context, UnsettledPage page, Times times,
               Callback<PageAnswer> done)
      : context_(context),
        times_(times),
        page_(std::move(page)),
        begun_(FirstReads()),
        done_(std::move(done)) {}

  void Start() {
    for (size_t index = 0; index < FirstReads(); ++index) {
      Read(index);
    }
  }

 private:
  static constexpr size_t kReadsAtOnce = 32;

  [[nodiscard]] size_t FirstReads() const { return std::min(kReadsAtOnce, page_.keys.size()); }

  void Read(size_t index) {
    std::make_shared<ReadOperation>(
        context_, page_.partition, page_.keys[index], times_.deadline,
        [self = shared_from_this(), index](absl::StatusOr<QuorumRead> read) {
          if (const auto next = self->Take(self->page_.keys[index], std::move(read))) {
            self->Read(*next);
          }
        })
        ->Start();
  }

  // Returns the index of the key to read next, if any.
  std::optional<size_t> Take(const std::string& key, absl::StatusOr<QuorumRead> read) {
    std::optional<Callback<PageAnswer>> done;
    {
      const MutexLock lock(&mutex_);
      if (!done_) {
        return std::nullopt;
      }
      if (read.ok()) {
        Replace(key, &*read);
        ++settled_;
        if (begun_ < page_.keys.size() && context_->clock->Now() < times_.until) {
          return begun_++;
        }
        if (settled_ < begun_) {
          return std::nullopt;
        }
        if (begun_ < page_.keys.size()) {
          EndPageAt(page_.keys[begun_ - 1], page_.order, &page_.answer);
        }
      }
      done.swap(done_);
    }
    read.ok() ? (*done)(std::move(page_.answer)) : (*done)(read.status());
    return std::nullopt;
  }

  // The read may have asked other owners than the page, and so have missed a delete on only a few.
  void Replace(const std::string& key, QuorumRead* read) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    std::vector<kv::v1::ScanEntry>& entries = page_.answer.entries;
    auto entry = std::ranges::lower_bound(
        entries, std::string_view(key), page_.order,
        [](const kv::v1::ScanEntry& each) { return std::string_view(each.key()); });
    if (entry == entries.end() || entry->key() != key) {
      entry = entries.emplace(entry);
      entry->set_key(key);
    }
    if (!read->found) {
      entries.erase(entry);
      return;
    }
    if (!page_.keys_only) {
      entry->set_value(std::move(read->value));
    }
    entry->set_version(read->version.ToBytes());
    entry->set_ttl_ms(read->ttl_ms);
    entry->set_expiry_us(read->expiry_us);
  }

  const QuorumContext* const context_;
  const Times times_;
  Mutex mutex_;
  UnsettledPage page_;  // only `answer` changes: under the mutex, until `done_` is taken
  size_t begun_ ABSL_GUARDED_BY(mutex_);
  size_t settled_ ABSL_GUARDED_BY(mutex_) = 0;
  std::optional<Callback<PageAnswer>> done_ ABSL_GUARDED_BY(mutex_);
};

absl::Status HintsMayBeLeft(const QuorumPartition& partition, NodeId node, bool seems_dead) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(kv::v1::REASON_TOO_FEW_OWNERS);
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  detail.set_known_beforehand(seems_dead);
  return MakeError(
      detail, fmt::format("keyspace {}, partition {}: node {} {}, so some writes may be only at "
                          "stand-ins",
                          partition.keyspace, partition.partition, node.value(),
                          seems_dead ? "cannot be reached" : "has not shown that it has no hints"));
}

// Succeeds if no node has a hint in the query's range. A hint goes only once all owners have it, so
// owners that are read afterwards have every write that was acknowledged before.
void CheckNoHints(const QuorumContext& context, const QuorumPartition& partition, PageQuery query,
                  MonotonicTime deadline, absl::AnyInvocable<void(absl::Status)> done) {
  struct Check {
    const QuorumPartition partition;
    absl::AnyInvocable<void(absl::Status)> done;
    std::atomic<size_t> open = partition.hint_holders.size();
    std::atomic<bool> has_failed = false;
  };
  for (const NodeId node : partition.hint_holders) {
    if (!context.owners->SeemsAlive(node)) {
      done(HintsMayBeLeft(partition, node, /*seems_dead=*/true));
      return;
    }
  }
  query.limit = 1;
  query.keys_only = true;
  query.reading_max = Duration::zero();
  const auto check = std::make_shared<Check>(partition, std::move(done));
  for (const NodeId node : partition.hint_holders) {
    context.owners->AskPage(
        partition, {.replica = ReplicaId(), .node = node, .stands_in = true}, query, deadline,
        [check, node](const absl::StatusOr<PageAnswer>& hints) {
          if (hints.ok() && hints->entries.empty() && !hints->more) {
            if (--check->open == 0) {
              check->done(absl::OkStatus());
            }
          } else if (!check->has_failed.exchange(true)) {
            check->done(HintsMayBeLeft(check->partition, node, /*seems_dead=*/false));
          }
        });
  }
}

// One running write. Its rounds keep it alive.
class WriteOperation : public std::enable_shared_from_this<WriteOperation> {
 public:
  WriteOperation(const QuorumContext* context, std::shared_ptr<HybridClock> stamps,
                 QuorumPartition partition, QuorumValue value, MonotonicTime deadline,
                 Callback<QuorumWrite> done)
      : context_(context),
        stamps_(std::move(stamps)),
        partition_(std::move(partition)),
        value_(std::move(value)),
        deadline_(deadline),
        done_(std::move(done)) {}

  void Start() {
    // Atomic: two rounds, and the first is not begun where the second cannot succeed.
    const size_t needed = partition_.atomic
                              ? std::max(partition_.read_quorum, partition_.write_quorum)
                              : partition_.write_quorum;
    if (const size_t alive = CountAlive(*context_, partition_); alive < needed) {
      done_(TooFewAlive(partition_, alive, needed, /*write=*/true));
    } else if (partition_.atomic) {
      AskVersions();
    } else {
      // Above what its writer had read, whichever clock that came from.
      Send(value_.follows ? value_.follows->stamp() : 0);
    }
  }

 private:
  void AskVersions() {
    const size_t needed = partition_.read_quorum;
    OwnerRound::Run(
        context_, partition_,
        {.request = ReadOf(value_.key, /*version_only=*/true),
         .needed = needed,
         .deadline = deadline_,
         .enough =
             [needed](const OwnerReplies& replies) { return CountAnswers(replies) >= needed; }},
        [self = shared_from_this()](const OwnerReplies& replies, bool enough) {
          if (!enough) {
            if (Renew(*self->context_, &self->partition_)) {
              self->Start();
            } else {
              self->Fail(replies, self->partition_.read_quorum, Sent::kNothing);
            }
            return;
          }
          self->OnVersions(replies);
        });
  }

  // A deletion reports what a get would find. Its tombstone takes the place of the write-back.
  void OnVersions(const OwnerReplies& replies) {
    const OwnerReply& newest = *Newest(replies);
    const uint64_t stamp = newest.version.stamp();
    const uint64_t expiry_us = newest.answer->expiry_us();
    if (!value_.deleted || !partition_.settles_expiry || expiry_us == 0 ||
        newest.answer->deleted()) {
      answer_.existed = IsThere(newest, WallMicrosOf(*context_));
    } else if (JudgeExpiry(replies) == ExpiryVerdict::kLives &&
               !IsPurgeable({.stamp = stamp, .deleted = false, .expiry_us = expiry_us},
                            partition_.purged)) {
      answer_.existed = true;
    } else {
      SettleAndSend(stamp);
      return;
    }
    Send(stamp);
  }

  // Lets a read decide whether the value has expired.
  void SettleAndSend(uint64_t seen) {
    std::make_shared<ReadOperation>(
        context_, partition_, value_.key, deadline_,
        [self = shared_from_this(), seen](const absl::StatusOr<QuorumRead>& read) {
          if (!read.ok()) {
            self->done_(read.status());
            return;
          }
          self->answer_.existed = read->found;
          self->Send(std::max(seen, read->version.stamp()));
        })
        ->Start();
  }

  [[nodiscard]] uint64_t TtlMs() const {
    return value_.deleted ? 0 : value_.ttl_ms.value_or(partition_.ttl_ms);
  }

  void Send(uint64_t seen) {
    ttl_ms_ = TtlMs();
    sent_wall_us_ = WallMicrosOf(*context_);
    sent_at_ = context_->clock->Now();
    value_.expiry_us = ExpiryAfter(ttl_ms_, sent_wall_us_);
    const IssuedStamp given = stamps_->Next(partition_.self, std::max(seen, partition_.floor));
    earlier_ =
        std::exchange(answer_.version, Version::Make(partition_.era, given.stamp, given.tie));
    fresh_ = given.fresh;
    above_earlier_ = partition_.atomic || answer_.restamped;
    SendStamped();
  }

  void SendStamped() {
    const Version version = answer_.version;
    const size_t needed = partition_.write_quorum;
    const bool newer_counts = above_earlier_;
    OwnerRequest request = MergeOf(value_, version);
    if (!earlier_.IsNone()) {
      request.mutable_merge()->set_earlier(earlier_.ToBytes());
    }
    request.set_fresh_stamp(fresh_);
    if (ttl_ms_ != 0) {
      // Not read again: the clock may have been set right since the expiry was taken from it.
      request.set_wall_us(static_cast<int64_t>(sent_wall_us_) +
                          (context_->clock->Now() - sent_at_) / std::chrono::microseconds(1));
    }
    const auto confirms_time = [&](const QuorumPartition::Owner& owner) {
      return context_->owners->ConfirmsTime(owner.node, static_cast<WallMicros>(request.wall_us()));
    };
    const bool needs_clock_check =
        ttl_ms_ != 0 && (needed > 1 || std::ranges::none_of(partition_.owners, confirms_time));
    OwnerRound::Run(context_, partition_,
                    {.request = std::move(request),
                     .needed = needed,
                     .ask_all = true,
                     .self_last = needs_clock_check || (fresh_ && !stamps_->IsProven()),
                     .deadline = deadline_,
                     .enough =
                         [version, needed, newer_counts](const OwnerReplies& replies) {
                           return JudgeWrite(replies, version, needed, newer_counts) !=
                                  WriteVerdict::kWait;
                         }},
                    [self = shared_from_this()](const OwnerReplies& replies, bool enough) {
                      self->OnMerged(replies, enough);
                    });
  }

  // The newest record that a deletion replaced shows whether the key existed, unless it is the same
  // deletion under an earlier stamp. An owner that does not report it, such as one running an older
  // release, may have had the key. An atomic deletion has read the key beforehand.
  void NoteReplaced(const OwnerReplies& replies) {
    if (partition_.atomic) {
      return;
    }
    bool have_all_told = true;
    for (const OwnerReply& reply : replies) {
      if (!reply.answer || !reply.answer->has_replaced()) {
        have_all_told = have_all_told && !reply.answer;
        continue;
      }
      const internal::v1::ReplacedRecord& replaced = reply.answer->replaced();
      const Version version = Version::FromBytes(replaced.version()).value_or(Version());
      if (!version.IsNone() && version >= replaced_ && version != earlier_) {
        replaced_ = version;
        has_replaced_value_ =
            !replaced.deleted() && !HasExpired(replaced.expiry_us(), WallMicrosOf(*context_));
      }
    }
    answer_.existed = has_replaced_value_ || !have_all_told;
  }

  void OnMerged(const OwnerReplies& replies, bool enough) {
    NoteReplaced(replies);
    const bool taken_elsewhere =
        std::any_of(replies.begin(), replies.end(), [this](const OwnerReply& reply) {
          return reply.answer && reply.owner.node != partition_.self;
        });
    if (fresh_ && taken_elsewhere) {
      stamps_->Prove();
    }
    if (!enough) {
      const uint32_t era = partition_.era;
      may_be_stored_ = may_be_stored_ || MayBeStored(replies);
      // A write that may be stored keeps its version under a new placement. With a higher one it
      // could reappear after being overwritten.
      const bool renewed = Renew(*context_, &partition_) && partition_.era == era;
      // A restamped write may have been read under its first version, so it is not atomic.
      if (renewed && (!partition_.atomic || (above_earlier_ && !answer_.restamped)) &&
          answer_.version.stamp() > partition_.floor && (may_be_stored_ || ttl_ms_ == TtlMs())) {
        SendStamped();  // the same version: whoever has it already does not store it twice
      } else if (renewed && !may_be_stored_) {
        Start();  // a version from before may be below others, or what was purged
      } else {
        Fail(replies, partition_.write_quorum, Sent::kValue);
      }
      return;
    }
    if (JudgeWrite(replies, answer_.version, partition_.write_quorum, above_earlier_) ==
        WriteVerdict::kRestamp) {
      answer_.restamped = true;
      may_be_stored_ = true;  // under the first version, whatever becomes of the second
      Send(Newest(replies)->version.stamp());
      return;
    }
    SendToOtherRegions(*context_, partition_, value_, answer_.version);
    answer_.stored_by = NodesWith(replies, answer_.version, partition_.region);
    answer_.linearizable = partition_.linearizable;
    done_(std::move(answer_));
  }

  enum class Sent : uint8_t { kNothing, kValue };
  void Fail(const OwnerReplies& replies, size_t needed, Sent sent) {
    const bool may_be_stored = may_be_stored_ || (sent == Sent::kValue && MayBeStored(replies));
    done_(TooFewAnswered(partition_, replies, needed,
                         {.write = true, .may_be_stored = may_be_stored}));
  }

  const QuorumContext* const context_;
  const std::shared_ptr<HybridClock> stamps_;
  QuorumPartition partition_;
  QuorumValue value_;
  const MonotonicTime deadline_;
  Callback<QuorumWrite> done_;
  QuorumWrite answer_;
  Version earlier_;     // before the present one; none: it is the first
  bool fresh_ = false;  // the version's stamp (IssuedStamp)
  // Its version is above those of all writes that were acknowledged before.
  bool above_earlier_ = false;
  // The current version's ttl, and when it was issued by each clock.
  uint64_t ttl_ms_ = 0;
  uint64_t sent_wall_us_ = 0;
  MonotonicTime sent_at_;
  Version replaced_;  // the newest that an owner has named
  bool has_replaced_value_ = false;
  // An earlier round may have stored the write.
  bool may_be_stored_ = false;
};

void ReadSettledPage(const QuorumContext* context, QuorumPartition partition, PageQuery query,
                     MonotonicTime deadline, Callback<PageAnswer> done) {
  const bool may_end_early = query.reading_max > Duration::zero();
  const PageSettling::Times times{
      .until = may_end_early ? context->clock->Now() + query.reading_max : deadline,
      .deadline = deadline};
  PageRead::Run(context, std::move(partition), std::move(query), deadline, std::move(done),
                [context, times](UnsettledPage page, Callback<PageAnswer> settled) {
                  std::make_shared<PageSettling>(context, std::move(page), times,
                                                 std::move(settled))
                      ->Start();
                });
}

}  // namespace

void Coordinator::Read(const QuorumPartition& partition, std::string key, MonotonicTime deadline,
                       Callback<QuorumRead> done) {
  std::make_shared<ReadOperation>(context_, partition, std::move(key), deadline, std::move(done))
      ->Start();
}

void Coordinator::ReadPage(QuorumPartition partition, PageQuery query, MonotonicTime deadline,
                           Callback<PageAnswer> done) {
  if (partition.hint_holders.empty()) {
    ReadSettledPage(context_, std::move(partition), std::move(query), deadline, std::move(done));
    return;
  }
  (void)Renew(*context_, &partition);  // stand-ins refuse an older placement
  CheckNoHints(*context_, partition, query, deadline,
               [context = context_, partition, query, deadline,
                done = std::move(done)](absl::Status checked) mutable {
                 checked.ok() ? ReadSettledPage(context, std::move(partition), std::move(query),
                                                deadline, std::move(done))
                              : done(std::move(checked));
               });
}

void Coordinator::Write(QuorumPartition partition, QuorumValue value, MonotonicTime deadline,
                        Callback<QuorumWrite> done) {
  if (absl::Status room =
          value.deleted ? absl::OkStatus() : CheckOwnersHaveRoom(*context_, partition);
      !room.ok()) {
    done(std::move(room));
    return;
  }
  if (partition.atomic && !partition.settles_expiry && value.ttl_ms.value_or(0) != 0) {
    done(MakeError(kv::v1::REASON_NOT_AVAILABLE_YET, kv::v1::OUTCOME_NOT_DONE,
                   "an atomic keyspace takes no ttl until all nodes are upgraded"));
    return;
  }
  RequestSampler* const sampler = context_->sampler;
  partition.sample = sampler == nullptr ? 0
                                        : sampler->DrawWrite(partition.keyspace, partition.group,
                                                             partition.region);
  if (partition.sample != 0) {
    done = [sampler, id = partition.sample,
            reply = std::move(done)](absl::StatusOr<QuorumWrite> written) mutable {
      sampler->EndWrite(id, written.ok());
      reply(std::move(written));
    };
  }
  if (partition.siblings) {
    WriteSibling(partition, std::move(value), deadline, std::move(done));
    return;
  }
  std::make_shared<WriteOperation>(context_, stamps_, std::move(partition), std::move(value),
                                   deadline, std::move(done))
      ->Start();
}

void Coordinator::WriteSibling(const QuorumPartition& partition, QuorumValue value,
                               MonotonicTime deadline, Callback<QuorumWrite> done) {
  if (!value.deleted || value.known) {
    SiblingWrite::Run(context_, partition, std::move(value),
                      stamps_->Next(partition.self, /*seen=*/0), deadline, std::move(done));
    return;
  }
  // Meant for whatever there is.
  const std::string key = value.key;
  Read(partition, key, deadline,
       [context = context_, stamps = stamps_, partition, value = std::move(value), deadline,
        done = std::move(done)](absl::StatusOr<QuorumRead> read) mutable {
         if (!read.ok()) {
           done(read.status());
           return;
         }
         if (read->version.IsNone()) {
           done(QuorumWrite{.existed = false, .stored_by = read->served_by});
           return;
         }
         // The tombstone may be that of an attempt which reached too few owners, so write again.
         if (!read->found) {
           done = [reply = std::move(done)](absl::StatusOr<QuorumWrite> written) mutable {
             if (written.ok()) {
               written->existed = false;
             }
             reply(std::move(written));
           };
         }
         value.known = std::move(read->seen);
         SiblingWrite::Run(context, partition, std::move(value),
                           stamps->Next(partition.self, /*seen=*/0), deadline, std::move(done));
       });
}

}  // namespace quorate
