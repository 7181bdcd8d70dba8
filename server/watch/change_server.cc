#include "server/watch/change_server.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/exchange/replica_reader.h"
#include "server/replication/replica_host.h"
#include "server/watch/change_page.h"

namespace quorate {
namespace {

using internal::v1::ChangesRequest;
using internal::v1::ChangesResponse;
using internal::v1::WatchCursor;

// How often a polled replica proves that it is up to date, and the timeout of each proof.
constexpr Duration kProofInterval = std::chrono::seconds(2);
// On an exhausted disk, a replica that is behind will not catch up, so its watches should leave
// soon.
constexpr Duration kExhaustedProofInterval = std::chrono::milliseconds(500);
constexpr Duration kKeysReadingMax = std::chrono::milliseconds(100);
constexpr uint64_t kKeysInPageMax = 1024;
// Limits the reads of kept changes at a time, so that they leave most readers to gets.
constexpr size_t kHistoryReadsMax = 4;

GroupId GroupOfPoll(const ChangePoll& poll) { return GroupId(poll.request.group_id()); }

// Returns a response with no events and an unchanged cursor.
ChangesResponse StayingAt(const ChangesRequest& request, bool more) {
  ChangesResponse response = EndedAs(ChangesResponse::RESULT_SERVED);
  *response.mutable_cursor() = request.cursor();
  response.set_more(more);
  return response;
}

}  // namespace

ChangeServer::ChangeServer(Parts parts, const WatchLimits& limits)
    : parts_(std::move(parts)), limits_(limits) {
  parts_.feed->Listen([this, loop = parts_.loop] { loop.Post([this] { OnFeedAdvanced(); }); });
}

void ChangeServer::Serve(ChangesRequest request, absl::AnyInvocable<void(ChangesResponse)> reply) {
  // Those that are served already are not crowded out by newcomers, whose polls outlast them.
  const bool is_newcomer = request.manner() == ChangesRequest::MANNER_PROBE;
  if (weight_ + WeightOf(request) > limits_.polls_max + (is_newcomer ? 0 : limits_.polls_max / 2)) {
    reply(EndedAs(ChangesResponse::RESULT_NOT_SERVED, "too many watches wait at its replicas"));
    return;
  }
  weight_ += WeightOf(request);
  const MonotonicTime now = parts_.clock->Now();
  const auto [partition, is_new] = partitions_.try_emplace(GroupId(request.group_id()));
  if (is_new) {
    parts_.feed->Want(partition->first);
  }
  ++partition->second.polls;
  ticker_.StartAt(&parts_.loop, now + kWatchTick, [this] { return Tick(); });
  Step(std::make_unique<ChangePoll>(ChangePoll{
      .request = std::move(request), .reply = std::move(reply), .until = now + kWatchWait}));
}

void ChangeServer::Step(OwnedPoll poll) {
  const std::optional<FeedHead> found = parts_.feed->HeadOf(GroupOfPoll(*poll));
  const FeedHead head = found.value_or(FeedHead());
  WatchCursor& cursor = *poll->request.mutable_cursor();
  const bool from_now = cursor.phase() == WatchCursor::PHASE_NOW;
  const bool begins = from_now || cursor.phase() == WatchCursor::PHASE_FIRST_PAGE;
  const bool outdated = !found || head.era < std::max(poll->request.era(), cursor.era());
  const bool behind = head.era == cursor.era() && head.stamp < cursor.stamp();
  // A fetching watcher knows that it is behind. Others would mistake old changes for the latest.
  const bool doubted = poll->request.manner() != ChangesRequest::MANNER_FETCH &&
                       partitions_.at(GroupOfPoll(*poll)).doubted;
  if (!poll->proven && (begins || outdated || behind || doubted)) {
    AwaitProof(std::move(poll));
  } else if (outdated) {
    Refuse(std::move(poll), "its replica is of an earlier history of the partition");
  } else if (begins && head.fenced && !poll->request.follows_cutover()) {
    Refuse(std::move(poll), "the keyspace is getting new partitions");
  } else if (begins) {
    cursor.set_phase(from_now ? WatchCursor::PHASE_CHANGES : WatchCursor::PHASE_PAGES);
    cursor.set_era(head.era);
    cursor.set_stamp(head.stamp);
    ChangesResponse begun = StayingAt(poll->request, /*more=*/!from_now);
    Answer(std::move(poll), std::move(begun));
  } else if (behind || head.era != cursor.era()) {
    Answer(std::move(poll),
           EndedAs(behind ? ChangesResponse::RESULT_AHEAD : ChangesResponse::RESULT_GAP));
  } else if (cursor.phase() == WatchCursor::PHASE_PAGES) {
    ReadKeys(std::move(poll));
  } else {
    ReadChanges(std::move(poll), head);
  }
}

// ---- Proofs.

bool ChangeServer::IsDiskExhausted() const {
  return parts_.space != nullptr && parts_.space->state().level == DiskLevel::kExhausted;
}

Duration ChangeServer::ProofInterval() const {
  return IsDiskExhausted() ? kExhaustedProofInterval : kProofInterval;
}

void ChangeServer::AwaitProof(OwnedPoll poll) {
  const GroupId group = GroupOfPoll(*poll);
  Partition& partition = partitions_.at(group);
  partition.to_prove.push_back(std::move(poll));
  Prove(group, &partition);
}

void ChangeServer::Prove(GroupId group, Partition* partition) {
  if (std::exchange(partition->asking, true)) {
    return;
  }
  partition->proving = std::exchange(partition->to_prove, {});
  parts_.reader->GetBounded(
      group, "", Duration::zero(), {.deadline = parts_.clock->Now() + ProofInterval()},
      [this, loop = parts_.loop, group](const absl::StatusOr<ReplicaRead>& read) {
        loop.Post([this, group, proof = read.status()] { OnProof(group, proof); });
      });
}

void ChangeServer::OnProof(GroupId group, const absl::Status& proof) {
  constexpr std::string_view kUnproven =
      "its replica cannot confirm that it is up to date: it hears no leader, or is far behind";
  const MonotonicTime now = parts_.clock->Now();
  Partition& partition = partitions_.at(group);
  std::vector<OwnedPoll> polls = std::exchange(partition.proving, {});
  partition.asking = false;
  partition.next_proof = proof.ok() ? now + ProofInterval() : now;
  const MonotonicTime since = partition.failing_since.value_or(now);
  partition.failing_since = proof.ok() ? std::nullopt : std::optional(since);
  partition.doubted = !proof.ok() && (now - since >= kWatchGracePeriod || IsDiskExhausted());
  if (partition.doubted) {
    for (OwnedPoll& poll : partition.waiting.TakeIf([](const ChangePoll&) { return true; })) {
      polls.push_back(std::move(poll));
    }
  }
  // If no changes are kept, a refused watcher would wait for this replica before it is reset.
  const bool gives_up =
      IsDiskExhausted() && !parts_.feed->HeadOf(group).value_or(FeedHead()).history_after;
  for (OwnedPoll& poll : polls) {
    poll->proven = proof.ok();
    if (proof.ok()) {
      Step(std::move(poll));
    } else if (gives_up && !poll->request.messages() &&
               poll->request.cursor().phase() == WatchCursor::PHASE_CHANGES) {
      Answer(std::move(poll), EndedAs(ChangesResponse::RESULT_GAP));
    } else {
      Refuse(std::move(poll), kUnproven);
    }
  }
  if (!partition.to_prove.empty()) {
    Prove(group, &partition);
  }
}

// ---- Reading.

void ChangeServer::ReadKeys(OwnedPoll poll) {
  const ChangesRequest& request = poll->request;
  if (request.manner() != ChangesRequest::MANNER_FETCH) {
    ChangesResponse unread = StayingAt(request, /*more=*/true);
    Answer(std::move(poll), std::move(unread));
    return;
  }
  PageQuery query{.begin = std::max(request.begin(), request.cursor().next_key()),
                  .end = request.end(),
                  .limit = kKeysInPageMax,
                  .bytes_max = request.bytes_max(),
                  .keys_only = request.keys_only(),
                  .reading_max = kKeysReadingMax,
                  .applied_from = 0,
                  .for_watch = true};
  const GroupId group = GroupOfPoll(*poll);
  const CallOptions options{.deadline = poll->until};
  parts_.host->ReadPage(
      group, std::move(query), options,
      [this, loop = parts_.loop, poll = std::move(poll)](absl::StatusOr<PageAnswer> keys) mutable {
        loop.Post([this, poll = std::move(poll), keys = std::move(keys)]() mutable {
          OnKeys(std::move(poll), std::move(keys));
        });
      });
}

void ChangeServer::OnKeys(OwnedPoll poll, absl::StatusOr<PageAnswer> keys) {
  if (!keys.ok()) {
    Refuse(std::move(poll), std::string(keys.status().message()));
    return;
  }
  WatchCursor& cursor = *poll->request.mutable_cursor();
  const FeedHead head = parts_.feed->HeadOf(GroupOfPoll(*poll)).value_or(FeedHead());
  if (keys->era != cursor.era() || head.era != cursor.era() || keys->stamp < cursor.stamp()) {
    Refuse(std::move(poll), "its replica was replaced");
    return;
  }
  if (HasNoKeyYet(poll->request)) {
    cursor.set_stamp(keys->stamp);
  }
  poll->keys = *std::move(keys);
  ReadChanges(std::move(poll), head);
}

void ChangeServer::ReadChanges(OwnedPoll poll, const FeedHead& head) {
  const ChangesRequest& request = poll->request;
  const uint64_t after = request.cursor().stamp();
  const std::optional<PageAnswer>& keys = poll->keys;
  // The store is a moment ahead of the feed.
  const uint64_t through = keys ? std::min(keys->stamp, head.stamp) : head.stamp;
  ChangePage page(&request);
  if ((request.messages() && !head.has_effects) ||
      parts_.feed->Read(GroupOfPoll(*poll), head.era, after, through,
                        [&page](const ChangeFeed::Row& row) { return page.Add(*row); })) {
    ChangesResponse changes = std::move(page).Through(through);
    // This needs no proof, so a replica that has moved away can lead up to where the new ones
    // begin.
    if (request.messages() && request.manner() == ChangesRequest::MANNER_PROBE && through > after) {
      changes.set_more(true);
    }
    OnChanges(std::move(poll), std::move(changes));
  } else if (request.messages() || head.history_after.value_or(UINT64_MAX) > after) {
    Answer(std::move(poll), EndedAs(ChangesResponse::RESULT_GAP));
  } else if (request.manner() != ChangesRequest::MANNER_FETCH) {
    ChangesResponse unread = StayingAt(request, /*more=*/true);
    Answer(std::move(poll), std::move(unread));
  } else {
    history_reads_.push_back(
        {.poll = std::move(poll), .replica = head.replica, .through_stamp = through});
    ReadNextHistory();
  }
}

void ChangeServer::ReadNextHistory() {
  while (histories_in_progress_ < kHistoryReadsMax && !history_reads_.empty()) {
    HistoryRead read = std::move(history_reads_.front());
    history_reads_.pop_front();
    if (parts_.clock->Now() > read.poll->until) {
      Refuse(std::move(read.poll), "its disk is busy");
      continue;
    }
    ++histories_in_progress_;
    parts_.host->ReadChanges(
        [this, loop = parts_.loop, data = parts_.data, read = std::move(read)]() mutable {
          ChangesResponse changes =
              ReadHistory(*data, read.replica, read.poll->request, read.through_stamp);
          loop.Post([this, poll = std::move(read.poll), changes = std::move(changes)]() mutable {
            --histories_in_progress_;
            OnChanges(std::move(poll), std::move(changes));
            ReadNextHistory();
          });
        });
  }
}

void ChangeServer::OnChanges(OwnedPoll poll, ChangesResponse changes) {
  const bool served = changes.result() == ChangesResponse::RESULT_SERVED;
  if (std::optional<PageAnswer>& keys = poll->keys; served && keys) {
    AddCurrentState(poll->request, *std::move(keys), &changes);
  } else if (served && !changes.more() && changes.events().empty()) {
    *poll->request.mutable_cursor() = changes.cursor();
    if (poll->request.manner() == ChangesRequest::MANNER_WAIT) {
      Partition& partition = partitions_.at(GroupOfPoll(*poll));
      poll->proven = false;
      partition.waiting.Add(std::move(poll));
      return;
    }
    if (poll->request.manner() == ChangesRequest::MANNER_PROBE && !poll->proven) {
      AwaitProof(std::move(poll));
      return;
    }
  }
  Answer(std::move(poll), std::move(changes));
}

// ---- Answers, and time.

void ChangeServer::Answer(OwnedPoll poll, ChangesResponse response) {
  Partition& partition = partitions_.at(GroupOfPoll(*poll));
  --partition.polls;
  partition.last_answer = parts_.clock->Now();
  weight_ -= WeightOf(poll->request);
  poll->reply(std::move(response));
}

void ChangeServer::Refuse(OwnedPoll poll, std::string_view why) {
  Answer(std::move(poll), EndedAs(ChangesResponse::RESULT_NOT_SERVED, why));
}

void ChangeServer::OnFeedAdvanced() {
  for (const GroupId group : parts_.feed->TakeUpdatedGroups()) {
    if (const auto found = partitions_.find(group); found != partitions_.end()) {
      const uint64_t stamp = parts_.feed->HeadOf(group).value_or(FeedHead()).stamp;
      for (OwnedPoll& poll : found->second.waiting.TakeAffected(*parts_.feed, group)) {
        Step(std::move(poll));
      }
      parts_.feed->MarkSeen(group, stamp);
    }
  }
}

PeriodicTask::NextRun ChangeServer::Tick() {
  const MonotonicTime now = parts_.clock->Now();
  for (auto each = partitions_.begin(); each != partitions_.end();) {
    Partition& partition = each->second;
    if (partition.polls == 0 && !partition.asking &&
        now - partition.last_answer >= limits_.feed_lingers) {
      parts_.feed->Drop(each->first);
      each = partitions_.erase(each);
      continue;
    }
    const bool in_use = !partition.waiting.empty() || now - partition.last_answer < kProofInterval;
    if (in_use && now >= partition.next_proof) {
      Prove(each->first, &partition);
    }
    for (OwnedPoll& poll :
         partition.waiting.TakeIf([now](const ChangePoll& one) { return one.until <= now; })) {
      ChangesResponse nothing = StayingAt(poll->request, /*more=*/false);
      Answer(std::move(poll), std::move(nothing));
    }
    ++each;
  }
  return partitions_.empty() ? std::nullopt : std::optional(now + kWatchTick);
}

}  // namespace quorate
