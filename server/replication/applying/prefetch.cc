#include "server/replication/applying/prefetch.h"

#include <algorithm>
#include <atomic>
#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include "server/replication/applying/command_keys.h"
#include "server/replication/applying/expiry_index.h"

namespace quorate {
namespace {

using internal::v1::Command;

// An ExpireCommand is judged by this many of its keys. Checking all would double its cost.
constexpr size_t kExpirySampleRows = 16;
// Limits the entries that one prefetch decodes in search of keys.
constexpr size_t kEntriesMax = 4 * kPrefetchKeysMax;

// Returns the keys of the first rows that are due. An error is left for applying to find.
std::vector<std::string> KeysDue(const DataStore& data, ReplicaId replica,
                                 DataStore::ExpiryQuery query) {
  query.before_us = query.through_us + 1;
  std::vector<std::string> keys;
  if (query.from_us != 0) {
    ExpiryRows due = data.ReadExpiryRows(replica, query).value_or(ExpiryRows());
    for (ExpiryRows::Row& row : due.rows) {
      keys.push_back(std::move(row.key));
    }
  }
  return keys;
}

// One prefetch. Its tasks on the readers share it, and the host outlives them.
class Prefetch : public std::enable_shared_from_this<Prefetch> {
 public:
  Prefetch(HostContext* context, const ReplicaState& replica,
           absl::AnyInvocable<void(raft::LogIndex)> done)
      : context_(context),
        replica_(replica.replica()),
        is_cache_(replica.is_cache()),
        queue_(context->QueueOf(ReaderPool::Kind::kPrefetches, replica.group())),
        due_{.from_us = replica.meta().next_due_us(), .through_us = replica.meta().age_us()},
        done_(std::move(done)) {}

  // The first task: starts a read for each key that is not in memory.
  void Start(const std::vector<raft::Entry>& entries) {
    first_ = entries.front().index;
    Command scratch;
    for (const raft::Entry& entry : entries) {
      if (keys_ >= kPrefetchKeysMax) {
        StopBefore(entry.index);
        break;
      }
      if (const Command* const command = ReplicaState::Decode(entry, nullptr, &scratch)) {
        AddCommand(*command, entry.index);
      }
    }
    StopBefore(entries.back().index.Next());
    EndTask();
  }

 private:
  void AddCommand(const Command& command, raft::LogIndex index) {
    due_.through_us += command.elapsed_us();
    const bool any_due = HasExpired(due_.from_us, due_.through_us);
    for (const std::string_view key : is_cache_
                                          ? KeysReadInCacheBy(command)
                                          : KeysReadBy(command, /*with_plain_puts=*/any_due)) {
      AddKey(key, index);
    }
    if (command.has_expire()) {
      due_.rows_max = std::min(command.expire().rows_max(), ExpiryIndex::kRowsMax);
      for (const std::string& key : KeysDue(*context_->data, replica_, due_)) {
        AddKey(key, index);
      }
      keys_ = kPrefetchKeysMax;  // ends the prefetch, since the next one's rows depend on this one
    }
  }

  void AddKey(std::string_view key, raft::LogIndex index) {
    if (context_->data->IsInMemory(replica_, key, nullptr)) {
      return;
    }
    ++keys_;
    ++tasks_;
    context_->readers->Post(queue_, [self = shared_from_this(), key = std::string(key), index] {
      if (self->bytes_ < kPrefetchBytesMax) {
        self->bytes_ += self->context_->data->Prefetch(self->replica_, key);
      } else {
        self->StopBefore(index);
      }
      self->EndTask();
    });
  }

  void StopBefore(raft::LogIndex index) {
    const MutexLock lock(&mutex_);
    end_ = std::min(end_, index.value());
  }

  void EndTask() {
    if (--tasks_ != 0) {
      return;
    }
    const MutexLock lock(&mutex_);
    done_(std::max(first_, raft::LogIndex(end_ - 1)));
  }

  HostContext* const context_;
  const ReplicaId replica_;
  const bool is_cache_;
  const ReaderPool::Queue queue_;
  // Only the first task changes these three.
  DataStore::ExpiryQuery due_;
  raft::LogIndex first_;
  size_t keys_ = 0;

  std::atomic<size_t> tasks_{1};
  std::atomic<size_t> bytes_{0};
  Mutex mutex_;
  uint64_t end_ ABSL_GUARDED_BY(mutex_) = UINT64_MAX;  // the first entry that is not covered
  absl::AnyInvocable<void(raft::LogIndex)> done_;
};

}  // namespace

bool NeedsPrefetch(const DataStore& data, const ReplicaState& replica, const Command& command,
                   ApplyBatch* batch) {
  const auto is_cold = [&](std::string_view key) {
    return !data.IsInMemory(replica.replica(), key, batch);
  };
  if (!command.has_expire()) {
    return std::ranges::any_of(replica.is_cache()
                                   ? KeysReadInCacheBy(command)
                                   : KeysReadBy(command, replica.FindsOverdue(command)),
                               is_cold);
  }
  // The previous ExpireCommand has read the first of these rows, so they are usually cached.
  return std::ranges::any_of(KeysDue(data, replica.replica(),
                                     {.from_us = replica.meta().next_due_us(),
                                      .through_us = replica.AgeAt(command),
                                      .rows_max = kExpirySampleRows}),
                             is_cold);
}

void StartPrefetch(HostContext* context, const std::vector<ApplyWork>& work,
                   absl::AnyInvocable<void(raft::LogIndex)> done) {
  std::vector<raft::Entry> entries;
  for (auto share = work.begin(); share != work.end() && share->snapshot == nullptr; ++share) {
    const size_t count = std::min(share->entries.size(), kEntriesMax - entries.size());
    std::copy_n(share->entries.begin(), count, std::back_inserter(entries));
  }
  context->metrics.prefetches.Add();
  const ReplicaState& replica = *work.front().replica;
  context->readers->Post(context->QueueOf(ReaderPool::Kind::kPrefetches, replica.group()),
                         [prefetch = std::make_shared<Prefetch>(context, replica, std::move(done)),
                          entries = std::move(entries)] { prefetch->Start(entries); });
}

void StartJoin(HostContext* context, const ApplyWork& work,
               absl::AnyInvocable<void(std::unique_ptr<JoinedCommand>)> done) {
  context->readers->Post(
      context->QueueOf(ReaderPool::Kind::kPrefetches, work.replica->group()),
      [context, log = work.log, replica = work.replica->replica(), last = work.entries.front(),
       is_cache = work.replica->is_cache(), done = std::move(done)]() mutable {
        auto joined = std::make_unique<JoinedCommand>(JoinChunks(*log, last));
        size_t bytes = 0;
        for (const std::string_view key :
             is_cache ? KeysReadInCacheBy(joined->command)
                      : KeysReadBy(joined->command, /*with_plain_puts=*/false)) {
          bytes += bytes < kPrefetchBytesMax ? context->data->Prefetch(replica, key) : 0;
        }
        done(std::move(joined));
      });
}

}  // namespace quorate
