#include "server/exchange/replica_reader.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/backoff.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/exchange/read_index_exchange.h"

namespace quorate {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration kReadIndexTimeout = milliseconds(500);
// The time allowed for entries up to the read index to arrive and be applied here.
constexpr Duration kCatchUpTime = milliseconds(1000);
// A session read retries after these pauses while no leader answers.
constexpr Backoff kSessionBackoff{.first = milliseconds(50), .max = seconds(1)};

int64_t Millis(Duration duration) { return std::chrono::ceil<milliseconds>(duration).count(); }

absl::Status TooStale(const std::string& message) {
  return MakeError(kv::v1::REASON_TOO_STALE, kv::v1::OUTCOME_NOT_DONE, message);
}

}  // namespace

// ---- Reads.

Duration ReplicaReader::AgeAt(MonotonicTime arrived, MonotonicTime asked) const {
  if (asked >= arrived) {
    return Duration::zero();
  }
  const std::chrono::duration<double, Duration::period> age = arrived - asked;
  return std::chrono::ceil<Duration>(age * (1 + parts_.clock_drift_max));
}

std::optional<Duration> ReplicaReader::AgeOf(GroupId group, MonotonicTime arrived,
                                             uint64_t applied_index) {
  const auto proof = ProofOf(group);
  // The proof may be newer than the answer. It covers only states that have reached its index.
  return proof && proof->index <= applied_index ? std::optional(AgeAt(arrived, proof->asked))
                                                : std::nullopt;
}

ReplicaRead ReplicaReader::WithAge(GroupId group, MonotonicTime arrived, ReadAnswer answer) {
  const std::optional<Duration> age = AgeOf(group, arrived, answer.applied_index);
  return {.answer = std::move(answer), .age = age};
}

void ReplicaReader::GetAny(GroupId group, std::string key, CallOptions options,
                           Callback<ReplicaRead> done) {
  parts_.host->GetApplied(group, std::move(key), 0, options,
                          [this, group, arrived = parts_.clock->Now(),
                           done = std::move(done)](absl::StatusOr<ReadAnswer> answer) mutable {
                            answer.ok() ? done(WithAge(group, arrived, *std::move(answer)))
                                        : done(answer.status());
                          });
}

absl::Status ReplicaReader::TooOld(GroupId group, MonotonicTime arrived, Duration bound,
                                   const absl::Status& why) {
  std::string last = "it has had no confirmation since the node started";
  if (const auto proof = ProofOf(group)) {
    last = fmt::format("it was last confirmed up to date {} ms ago",
                       Millis(AgeAt(std::max(arrived, parts_.clock->Now()), proof->asked)));
  }
  return TooStale(fmt::format(
      "this replica cannot confirm that it is at most {} ms behind: {} ({}); ask another node, or "
      "read with a longer bound or mode any",
      Millis(bound), last, std::string(why.message())));
}

void ReplicaReader::AwaitBound(GroupId group, Duration bound, MonotonicTime arrived,
                               MonotonicTime deadline, Callback<Proof> done) {
  const std::chrono::duration<double, Duration::period> wide = bound;
  const auto shrunk = std::chrono::floor<Duration>(wide / (1 + parts_.clock_drift_max));
  AwaitProof(group, arrived - shrunk, deadline,
             [this, group, bound, arrived,
              done = std::move(done)](const absl::StatusOr<Proof>& proof) mutable {
               proof.ok() ? done(*proof) : done(TooOld(group, arrived, bound, proof.status()));
             });
  RenewEarly(group, shrunk);
}

void ReplicaReader::RenewEarly(GroupId group, Duration bound) {
  if (parts_.round_trips->Longest() == Duration::zero() &&
      parts_.round_trips->To(parts_.host->LeaderOf(group)) == Duration::zero()) {
    return;
  }
  {
    const MutexLock lock(&mutex_);
    Partition& partition = partitions_[group];
    if (!partition.proof || parts_.clock->Now() - partition.proof->asked < bound / 2 ||
        std::exchange(partition.asking, true)) {
      return;
    }
  }
  Ask(group);
}

void ReplicaReader::ReadPage(GroupId group, PageQuery query, std::optional<Duration> bound,
                             CallOptions options, Callback<PageAnswer> done) {
  const MonotonicTime arrived = parts_.clock->Now();
  if (!bound) {
    query.applied_from = 0;
    parts_.host->ReadPage(
        group, std::move(query), options,
        [this, group, arrived, done = std::move(done)](absl::StatusOr<PageAnswer> page) mutable {
          if (page.ok()) {
            page->age = AgeOf(group, arrived, page->applied_index);
          }
          done(std::move(page));
        });
    return;
  }
  AwaitBound(group, *bound, arrived, options.deadline,
             [this, group, query = std::move(query), options, arrived,
              done = std::move(done)](const absl::StatusOr<Proof>& proof) mutable {
               if (!proof.ok()) {
                 done(proof.status());
                 return;
               }
               query.applied_from = proof->index;
               parts_.host->ReadPage(group, std::move(query), options,
                                     [age = AgeAt(arrived, proof->asked), done = std::move(done)](
                                         absl::StatusOr<PageAnswer> page) mutable {
                                       if (page.ok()) {
                                         page->age = age;
                                       }
                                       done(std::move(page));
                                     });
             });
}

void ReplicaReader::GetBounded(GroupId group, std::string key, Duration bound, CallOptions options,
                               Callback<ReplicaRead> done) {
  const MonotonicTime arrived = parts_.clock->Now();
  AwaitBound(group, bound, arrived, options.deadline,
             [this, group, key = std::move(key), options, arrived,
              done = std::move(done)](const absl::StatusOr<Proof>& proof) mutable {
               if (!proof.ok()) {
                 done(proof.status());
                 return;
               }
               // The index was applied, but the replica may have been replaced since.
               parts_.host->GetApplied(
                   group, std::move(key), proof->index, options,
                   [age = AgeAt(arrived, proof->asked),
                    done = std::move(done)](absl::StatusOr<ReadAnswer> answer) mutable {
                     answer.ok() ? done(ReplicaRead{.answer = *std::move(answer), .age = age})
                                 : done(answer.status());
                   });
             });
}

// ---- Sessions.

struct ReplicaReader::SinceRead {
  GroupId group;
  std::string key;
  Version seen;
  CallOptions options;
  MonotonicTime arrived;
  Callback<ReplicaRead> done;
  int retries = 0;
};

void ReplicaReader::GetSince(GroupId group, std::string key, Version seen, CallOptions options,
                             Callback<ReplicaRead> done) {
  Step(std::make_shared<SinceRead>(SinceRead{.group = group,
                                             .key = std::move(key),
                                             .seen = seen,
                                             .options = options,
                                             .arrived = parts_.clock->Now(),
                                             .done = std::move(done)}),
       0);
}

void ReplicaReader::Step(const std::shared_ptr<SinceRead>& read, uint64_t from_index) {
  parts_.host->GetApplied(read->group, read->key, from_index, read->options,
                          [this, read, from_index](absl::StatusOr<ReadAnswer> answer) {
                            if (!answer.ok()) {
                              read->done(answer.status());
                            } else if (answer->partition_version >= read->seen) {
                              read->done(WithAge(read->group, read->arrived, *std::move(answer)));
                            } else if (from_index == 0) {
                              CatchUp(read);
                            } else {
                              // Its group was recovered, say, and this node has not heard of it.
                              StepLater(read, absl::UnavailableError("its leader is behind too"));
                            }
                          });
}

void ReplicaReader::CatchUp(const std::shared_ptr<SinceRead>& read) {
  AwaitProof(read->group, parts_.clock->Now(), read->options.deadline,
             [this, read](absl::StatusOr<Proof> proof) {
               proof.ok() ? Step(read, proof->index) : StepLater(read, proof.status());
             });
}

void ReplicaReader::StepLater(const std::shared_ptr<SinceRead>& read, const absl::Status& why) {
  const MonotonicTime next = parts_.clock->Now() + kSessionBackoff.Delay(read->retries++);
  if (next < read->options.deadline) {
    parts_.control->PostAt(next, [this, read] { Step(read, 0); });
    return;
  }
  read->done(
      TooStale(fmt::format("this replica is behind what the session has seen, and did not catch up "
                           "in time ({}); ask another node",
                           std::string(why.message()))));
}

// ---- Proofs.

std::optional<ReplicaReader::Proof> ReplicaReader::ProofOf(GroupId group) {
  const MutexLock lock(&mutex_);
  const auto found = partitions_.find(group);
  return found == partitions_.end() ? std::nullopt : found->second.proof;
}

void ReplicaReader::AwaitProof(GroupId group, MonotonicTime youngest, MonotonicTime deadline,
                               Callback<Proof> done) {
  if (const std::optional<Proof> proof = ProofOf(group); proof && proof->asked >= youngest) {
    done(*proof);
    return;
  }
  const std::optional<uint64_t> number = waiting_.Open(deadline, std::move(done));
  if (!number) {
    return;
  }
  bool ask = false;
  {
    const MutexLock lock(&mutex_);
    Partition& partition = partitions_[group];
    partition.waiters.push_back({.since = parts_.clock->Now(),
                                 .youngest = youngest,
                                 .deadline = deadline,
                                 .number = *number});
    ask = !std::exchange(partition.asking, true);
    ForgetRemoved();
  }
  // The lock is released because the request fails at once if no leader is known.
  if (ask) {
    Ask(group);
  }
}

void ReplicaReader::ForgetRemoved() {
  if (partitions_.size() < forget_at_) {
    return;
  }
  std::set<GroupId> here;
  for (const ReplicaStats& replica : parts_.host->Stats().replicas) {
    here.insert(replica.group);
  }
  std::erase_if(partitions_, [&here](const auto& each) {
    return !each.second.asking && !here.contains(each.first);
  });
  forget_at_ = std::max(forget_at_, 2 * partitions_.size());
}

void ReplicaReader::Ask(GroupId group) {
  // Before anything is sent: what is acknowledged from here on may be missing.
  const MonotonicTime asked = parts_.clock->Now();
  const NodeId leader = parts_.host->LeaderOf(group);
  if (leader.IsZero()) {
    OnFailed(group, asked, absl::UnavailableError("it knows no leader"));
    return;
  }
  // The answer takes a round trip, and perhaps one from the leader to a majority.
  parts_.indexes->Ask(leader, group, asked + kReadIndexTimeout + 2 * parts_.round_trips->Longest(),
                      [this, group, asked, leader](absl::StatusOr<uint64_t> index) {
                        if (index.ok()) {
                          OnIndex(group, {.asked = asked, .index = *index});
                          return;
                        }
                        OnFailed(group, asked,
                                 absl::UnavailableError(fmt::format(
                                     "node {}, the last known leader: {}", leader.value(),
                                     std::string(index.status().message()))));
                      });
}

void ReplicaReader::OnIndex(GroupId group, const Proof& proof) {
  parts_.host->GetApplied(group, "", proof.index, {.deadline = parts_.clock->Now() + kCatchUpTime},
                          [this, group, proof](const absl::StatusOr<ReadAnswer>& applied) {
                            applied.ok() ? OnProven(group, proof)
                                         : OnFailed(group, proof.asked, applied.status());
                          });
}

std::vector<ReplicaReader::Waiter> ReplicaReader::TakeWaiters(
    Partition* partition, const std::function<bool(const Waiter&)>& ends) const {
  const MonotonicTime now = parts_.clock->Now();
  std::vector<Waiter> taken;
  std::vector<Waiter> left;
  for (const Waiter& waiter : partition->waiters) {
    (waiter.deadline <= now || ends(waiter) ? taken : left).push_back(waiter);
  }
  partition->waiters = std::move(left);
  return taken;
}

void ReplicaReader::OnProven(GroupId group, const Proof& proof) {
  std::vector<Waiter> served;
  bool ask = false;
  {
    const MutexLock lock(&mutex_);
    Partition& partition = partitions_[group];
    // Only one request is open at a time, so no newer proof exists.
    partition.proof = proof;
    served = TakeWaiters(&partition,
                         [&](const Waiter& waiter) { return waiter.youngest <= proof.asked; });
    // The remaining waiters arrived too late for this request.
    ask = partition.asking = !partition.waiters.empty();
  }
  for (const Waiter& waiter : served) {
    waiting_.End(waiter.number, proof);
  }
  if (ask) {
    Ask(group);
  }
}

void ReplicaReader::OnFailed(GroupId group, MonotonicTime asked, const absl::Status& why) {
  std::vector<Waiter> failed;
  bool ask = false;
  {
    const MutexLock lock(&mutex_);
    Partition& partition = partitions_[group];
    // Fail all that were waiting when it was sent, whatever age they accept. Otherwise a request
    // that fails at once would be retried in a tight loop.
    failed = TakeWaiters(&partition, [&](const Waiter& waiter) { return waiter.since <= asked; });
    // The others get a new request.
    ask = partition.asking = !partition.waiters.empty();
  }
  for (const Waiter& waiter : failed) {
    waiting_.End(waiter.number, why);
  }
  if (ask) {
    Ask(group);
  }
}

}  // namespace quorate
