#include "server/replication/applying/key_reads.h"

#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "server/replication/applying/page_reader.h"
#include "server/replication/applying/replica_state.h"

namespace quorate {
namespace {

// One request, with the state of its replica at the moment of the read.
class KeyRead {
 public:
  KeyRead(HostContext* context, const ReplicaState& replica, ReadRequest* request)
      : context_(context),
        request_(request),
        keys_(request->keys()),
        replica_(replica.replica()),
        position_(replica.Position()),
        last_version_(replica.LastVersion()),
        expired_through_us_(replica.meta().expired_through_us()),
        overdue_through_us_(request->applied_from ? 0
                                                  : context->OverdueThrough(
                                                        *context->directory.Find(replica.group()))),
        is_cache_(replica.is_cache()) {}

  // Notes which keys are locked. Returns the intent that a linearizable read must wait for: its
  // transaction may have committed, and be visible in other partitions.
  std::optional<KeyLock> MeetLocks(const TransactionTable& transactions) {
    for (const std::string& key : transactions.HasLocks() ? keys_ : keys_.first(0)) {
      auto intent = transactions.LockOn(key, TransactionTable::Locks::kExclusive);
      if (intent && !request_->applied_from) {
        return intent;
      }
      has_intent_ = has_intent_ || intent.has_value();
      locked_.push_back(transactions.IsLocked(key));
    }
    return std::nullopt;
  }

  // Reads keys until one is not in memory. With a snapshot, the first may come from the disk.
  // Returns whether the request has ended.
  bool Advance(const DataSnapshot* snapshot) {
    bool room = true;
    for (bool first = true; room && answers_.size() < keys_.size(); first = false) {
      if (request_->ended()) {
        return true;
      }
      const std::string& key = keys_[answers_.size()];
      if (snapshot != nullptr && !first && !context_->data->IsInMemory(replica_, key, nullptr)) {
        return false;
      }
      auto stored = key.empty()           ? std::optional<StoredValue>()
                    : snapshot != nullptr ? context_->data->Get(*snapshot, replica_, key)
                                          : context_->data->GetFromMemory(replica_, key);
      if (snapshot == nullptr && absl::IsUnavailable(stored.status())) {
        return false;
      }
      if (!stored.ok()) {
        RefuseUnreadable(*context_, replica_, stored.status(), request_);
        return true;
      }
      room = Add(key, *std::move(stored));
    }
    if (request_->ended()) {
      return true;
    }
    if (request_->get() != nullptr) {
      request_->Answer(std::move(answers_.front()));
    } else {
      request_->Answer(std::move(answers_));
    }
    return true;
  }

  // Returns a task for the next miss. It posts another for the rest, so that a long multi-get does
  // not keep a reader from other keyspaces.
  static Task TaskOf(KeyRead read, ReaderPool::Queue queue,
                     std::shared_ptr<const DataSnapshot> snapshot,
                     std::shared_ptr<ReadRequest> request, std::shared_ptr<AppliedSink> worker) {
    return [read = std::move(read), queue, snapshot = std::move(snapshot),
            request = std::move(request), worker = std::move(worker)]() mutable {
      if (read.Advance(snapshot.get())) {
        FinishLate(request->group(), read.replica_, request, *worker);
        return;
      }
      ReaderPool& readers = *read.context_->readers;
      readers.PostRest(queue, TaskOf(std::move(read), queue, snapshot, request, worker));
    };
  }

 private:
  // Returns false, and adds nothing, if the answer is full or the request had to be refused.
  bool Add(const std::string& key, std::optional<StoredValue> stored) {
    if (!key.empty() && !request_->sampled()) {
      context_->metrics.CountRead(request_->served_by);
    }
    const bool is_locked = !locked_.empty() && locked_[answers_.size()];
    if (stored && HasExpired(stored->expiry_us, expired_through_us_) && !is_locked) {
      stored.reset();
    }
    if (stored && HasExpired(stored->expiry_us, overdue_through_us_) && !is_locked) {
      request_->Refuse(ExpiryNotLogged());
      return false;
    }
    ReadAnswer answer = ReadAnswerOf(std::move(stored), request_->served_by);
    bytes_ += answer.value.size();
    if (!answers_.empty() && bytes_ > request_->get_many()->bytes_max) {
      return false;
    }
    if (is_cache_ && !key.empty() && !request_->sampled()) {
      context_->caches->OnRead(request_->group(), key, answer.found);
    }
    answer.applied_index = position_.index;
    answer.era = position_.era;
    answer.group = request_->group();
    answer.partition_version = last_version_;
    answer.has_intent = has_intent_;
    answer.replica = replica_;
    answer.ttl_ms = context_->TtlMsIn(answer.group, answer.expiry_us);
    answers_.push_back(std::move(answer));
    return true;
  }

  HostContext* context_;
  ReadRequest* request_;
  std::span<const std::string> keys_;  // in the request
  ReplicaId replica_;
  LogPosition position_;
  Version last_version_;
  uint64_t expired_through_us_;
  uint64_t overdue_through_us_;
  bool is_cache_;
  std::vector<bool> locked_;  // for each key; empty if the replica has no locks
  bool has_intent_ = false;
  std::vector<ReadAnswer> answers_;  // of the first keys
  size_t bytes_ = 0;
};

}  // namespace

const std::shared_ptr<const DataSnapshot>& KeyReads::Snapshot() {
  if (snapshot_ == nullptr) {
    snapshot_ = std::make_shared<const DataSnapshot>(context_->data->Snapshot());
  }
  return snapshot_;
}

void KeyReads::Serve(ApplyWork& work, std::shared_ptr<ReadRequest>* read) {
  KeyRead key_read(context_, *work.replica, read->get());
  if (auto intent = key_read.MeetLocks(work.replica->transactions())) {
    work.blocked.push_back({.request = *read, .lock = *std::move(intent)});
    return;
  }
  // This is atomic without a snapshot, since only this loop changes the replica's data.
  if (key_read.Advance(/*snapshot=*/nullptr)) {
    return;
  }
  const ReaderPool::Queue queue = context_->QueueOf(ReaderPool::Kind::kGets, work.replica->group());
  if (!context_->readers->HasRoom(queue)) {
    (*read)->Refuse(TooManyReads(/*retry_delay_ms=*/50));
    return;
  }
  context_->metrics.reads_from_disk.Add();
  context_->readers->Post(queue, KeyRead::TaskOf(std::move(key_read), queue, Snapshot(),
                                                 std::move(*read), work.worker));
}

}  // namespace quorate
