#include "server/replication/applying/page_reader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/runtime/log.h"
#include "server/storage/data_store.h"

namespace quorate {
namespace {

constexpr uint32_t kPageDelayMs = 50;
// The pause between purges of abandoned requests. Each scans the whole queue, on the apply loop.
constexpr Duration kPurgePause = std::chrono::milliseconds(10);
// Once the oldest request has waited this long, the newest is served first. Otherwise every page
// would be read just after its deadline.
constexpr Duration kLongWait = std::chrono::milliseconds(300);
// For a page that may end early: the longest turn, and the least time left for which another turn
// is worth starting.
constexpr Duration kTurnMax = std::chrono::milliseconds(100);
constexpr Duration kTurnMin = std::chrono::milliseconds(10);

const Refusal kPageUnwanted{.reason = kv::v1::REASON_DEADLINE,
                            .message = "the request for the page was cancelled or timed out"};
const Refusal kReplicaGone{.reason = kv::v1::REASON_WRONG_NODE,
                           .message = "the replica here was removed"};
const Refusal kTooManyPages{.reason = kv::v1::REASON_QUEUE_FULL,
                            .message = "too many page reads are queued on this node",
                            .retry_delay_ms = kPageDelayMs};

void EndWork(PageReader::Work work, const Refusal& why) {
  work.read->Refuse(why);
  FinishLate(work.group, work.replica, std::move(work.read), *work.worker);
}

PageAnswer AnswerOfPage(const HostContext& context, DataPage page, GroupId group,
                        const LogPosition& position) {
  PageAnswer answer;
  answer.more = page.more;
  answer.through = std::move(page.through);
  answer.applied_index = position.index;
  answer.group = group;
  answer.era = position.era;
  answer.entries.reserve(page.entries.size());
  for (DataPage::Entry& from : page.entries) {
    if (from.stored.deleted) {
      answer.deleted.push_back(static_cast<uint32_t>(answer.entries.size()));
    }
    auto& entry = answer.entries.emplace_back();
    entry.set_key(std::move(from.key));
    entry.set_value(std::move(from.stored.value));
    entry.set_version(from.stored.version.ToBytes());
    entry.set_ttl_ms(context.TtlMsIn(group, from.stored.expiry_us));
    entry.set_expiry_us(IsGroupOfOwner(group) ? from.stored.expiry_us : 0);
  }
  return answer;
}

}  // namespace

void RefuseUnreadable(HostContext& context, ReplicaId replica, const absl::Status& why,
                      ReadRequest* read) {
  context.NoteUnreadable(read->group(), replica, why);
  read->Refuse({.reason = kv::v1::REASON_CORRUPT, .message = std::string(why.message())});
}

void PageReader::Add(Work work) {
  work.since = context_->Now();
  std::vector<Work> unwanted;
  bool full = false;
  bool begin = false;
  {
    const MutexLock lock(&mutex_);
    if (waiting_.size() >= kWaitingMax && work.since >= next_purge_) {
      next_purge_ = work.since + kPurgePause;
      unwanted =
          RemoveUnwanted([now = work.since](const Work& each) { return each.read->IsWanted(now); });
    }
    full = waiting_.size() >= kWaitingMax;
    if (!full) {
      waiting_.push_back(work);
      begin = tasks_ < tasks_max_;
      tasks_ += begin ? 1 : 0;
    }
  }
  for (Work& each : unwanted) {
    EndWork(std::move(each), kPageUnwanted);
  }
  if (full) {
    EndWork(std::move(work), kTooManyPages);
  } else if (begin) {
    PostNext();
  }
}

void PageReader::PostNext() {
  context_->readers->Post({.kind = ReaderPool::Kind::kPages}, [this] { RunNext(); });
}

std::vector<PageReader::Work> PageReader::RemoveUnwanted(const Wanted& wanted) {
  std::vector<Work> unwanted;
  std::deque<Work> left;
  for (Work& work : waiting_) {
    if (wanted(work)) {
      left.push_back(std::move(work));
    } else {
      unwanted.push_back(std::move(work));
    }
  }
  waiting_ = std::move(left);
  return unwanted;
}

void PageReader::Forget(ReplicaId replica) {
  std::vector<Work> forgotten;
  {
    const MutexLock lock(&mutex_);
    std::erase_if(turns_, [replica](const auto& turn) { return turn.second == replica; });
    forgotten = RemoveUnwanted([replica](const Work& work) { return work.replica != replica; });
  }
  for (Work& work : forgotten) {
    EndWork(std::move(work), kReplicaGone);
  }
}

void PageReader::Close() {
  std::deque<Work> dropped;
  const MutexLock lock(&mutex_);
  dropped.swap(waiting_);
}

std::optional<PageReader::Work> PageReader::TakeNext(std::vector<Work>* unwanted) {
  const MonotonicTime now = context_->Now();
  const MutexLock lock(&mutex_);
  while (!waiting_.empty()) {
    // Drop an abandoned request at the front first, since it may hold a snapshot.
    const bool newest =
        now - waiting_.front().since > kLongWait && waiting_.front().read->IsWanted(now);
    Work work = std::move(newest ? waiting_.back() : waiting_.front());
    newest ? waiting_.pop_back() : waiting_.pop_front();
    if (work.read->IsWanted(now)) {
      work.turn = ++last_turn_;
      turns_.emplace(work.turn, work.replica);
      return work;
    }
    unwanted->push_back(std::move(work));
  }
  --tasks_;
  return std::nullopt;
}

void PageReader::RunNext() {
  std::vector<Work> unwanted;
  std::optional<Work> next = TakeNext(&unwanted);
  for (Work& work : unwanted) {
    EndWork(std::move(work), kPageUnwanted);
  }
  if (next) {
    const uint64_t turn = next->turn;
    EndTurn(turn, Read(*std::move(next)));
    PostNext();
  }
}

bool PageReader::IsForgotten(uint64_t turn) {
  const MutexLock lock(&mutex_);
  return !turns_.contains(turn);
}

void PageReader::EndTurn(uint64_t turn, std::optional<Work> rest) {
  const MonotonicTime now = context_->Now();
  {
    const MutexLock lock(&mutex_);
    if (turns_.erase(turn) != 0 && rest) {
      // When the newest is served first, let one other request go before this one.
      const bool newest = !waiting_.empty() && now - waiting_.front().since > kLongWait;
      // TakeNext checks the age of the front request, which must not hide older ones behind it.
      rest->since = newest ? waiting_.front().since : now;
      waiting_.insert(waiting_.end() - (newest ? 1 : 0), *std::move(rest));
      return;
    }
  }
  if (rest) {
    EndWork(*std::move(rest), kReplicaGone);
  }
}

absl::Status PageReader::OpenSnapshot(Work* work) const {
  const PageQuery& query = work->read->page()->query;
  const MonotonicTime now = context_->Now();
  work->opened = true;
  if (work->data == nullptr) {
    work->data = std::make_shared<const DataSnapshot>(context_->data->Snapshot());
  }
  const std::optional<KeyLock>& lock = work->ends_before;
  work->begin = lock && query.order.reverse ? lock->key + '\0' : query.begin;
  work->end = lock && !query.order.reverse ? lock->key : query.end;
  work->until = now + std::min(query.reading_max, (work->read->deadline() - now) / 2);
  if (IsGroupOfOwner(work->group)) {
    return absl::OkStatus();  // owners hide no records and serve no watches
  }
  const auto meta = context_->data->ReadMeta(*work->data, work->replica);
  if (meta.ok()) {
    // A watch keeps a record until it gets the event of its removal.
    work->expired_through_us = query.for_watch ? 0 : meta->expired_through_us();
    work->stamp = meta->last_stamp();
  }
  return meta.status();
}

std::optional<PageReader::Work> PageReader::Read(Work work) {
  const PageQuery& query = work.read->page()->query;
  const absl::Status opened = work.opened ? absl::OkStatus() : OpenSnapshot(&work);
  // A removal starts after Forget, so the snapshot is whole if that has not been called by now.
  if (IsForgotten(work.turn)) {
    EndWork(std::move(work), kReplicaGone);
    return std::nullopt;
  }
  DataPageRequest request{.begin = work.begin,
                          .end = work.end,
                          .limit = query.limit,
                          .bytes_max = query.bytes_max,
                          .keys_only = query.keys_only,
                          .order = query.order};
  if (query.reading_max > Duration::zero()) {
    const MonotonicTime until = std::min(context_->Now() + kTurnMax, work.until);
    request.is_time_up = [this, until] { return context_->Now() >= until; };
  }
  request.expired_through_us = work.expired_through_us;
  auto page = opened.ok() ? context_->data->ReadPage(*work.data, work.replica, request) : opened;
  if (page.ok() && page->more && page->entries.empty() &&
      context_->Now() + kTurnMin <= work.until) {
    query.order.ResumeAfterKey(page->through, &work);
    return work;
  }
  if (page.ok() && !page->more && work.ends_before) {
    if (page->entries.empty()) {
      FinishLate(work.group, work.replica, std::move(work.read), *work.worker, work.ends_before);
      return std::nullopt;
    }
    page->more = true;
  }
  if (!page.ok()) {
    RefuseUnreadable(*context_, work.replica, page.status(), work.read.get());
  } else if (std::ranges::any_of(page->entries, [&work](const DataPage::Entry& each) {
               return HasExpired(each.stored.expiry_us, work.overdue_through_us);
             })) {
    work.read->Refuse(ExpiryNotLogged());
  } else {
    context_->metrics.pages.Add();
    PageAnswer answer = AnswerOfPage(*context_, *std::move(page), work.group, work.position);
    answer.stamp = work.stamp;
    work.read->Answer(std::move(answer));
  }
  FinishLate(work.group, work.replica, std::move(work.read), *work.worker);
  return std::nullopt;
}

}  // namespace quorate
