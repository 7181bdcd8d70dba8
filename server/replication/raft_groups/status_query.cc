#include "server/replication/raft_groups/status_query.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <tuple>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/storage/data_store.h"

namespace quorate {
namespace {

using Statuses = std::vector<std::pair<kv::v1::ReplicaStatus, std::shared_ptr<ReplicaState>>>;

absl::Status ShuttingDown() {
  return MakeError(kv::v1::REASON_SHUTTING_DOWN, kv::v1::OUTCOME_NOT_DONE, "the node is stopping");
}

// Accumulates the statuses until every worker has reported.
struct Collection {
  Mutex mutex;
  Statuses statuses ABSL_GUARDED_BY(mutex);
  size_t missing ABSL_GUARDED_BY(mutex) = 0;
};

bool InOrder(const kv::v1::ReplicaStatus& a, const kv::v1::ReplicaStatus& b) {
  return std::forward_as_tuple(a.keyspace(), a.partition(), a.group_id()) <
         std::forward_as_tuple(b.keyspace(), b.partition(), b.group_id());
}

void ReadPart(HostContext& context, StatusSums* sums) {
  kv::v1::ReplicaStatus& status = sums->statuses[sums->unread.back()];
  const ReplicaId replica(status.incarnation());
  const absl::Status read = context.data->AddToChecksum(sums->snapshot, replica, &sums->progress);
  if (!read.ok()) {
    context.damaged.AddIfDamage(GroupId(status.group_id()), {.replica = replica}, read);
    status.set_fault(std::string(read.message()));
  } else if (!sums->progress.complete) {
    return;
  } else {
    status.set_checksum(sums->progress.sum.hash);
    status.set_records(sums->progress.sum.keys);
    status.set_checksum_index(status.applied_index());
  }
  sums->unread.pop_back();
  sums->progress = {};
}

// Background loop.
void ChecksumNextPart(const std::shared_ptr<HostContext>& context,
                      const std::shared_ptr<Applier>& applier,
                      const std::shared_ptr<StatusQuery>& query) {
  StatusSums& sums = *query->sums;
  if (!sums.unread.empty() && context->Now() >= query->options().deadline) {
    const std::string message = fmt::format(
        "the deadline passed with {} of {} replicas left to checksum; allow more "
        "time, or ask for one keyspace",
        sums.unread.size(), sums.statuses.size());
    query->sums.reset();
    query->Answer(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE, message));
    return;
  }
  if (!sums.unread.empty()) {
    ReadPart(*context, &sums);
  }
  if (!sums.unread.empty()) {
    applier->PostBackground([=] { ChecksumNextPart(context, applier, query); });
    return;
  }
  StatusQuery::Answers statuses = std::move(sums.statuses);
  query->sums.reset();
  query->Answer(std::move(statuses));
}

// Apply loop.
void Complete(const std::shared_ptr<HostContext>& context, const std::shared_ptr<Applier>& applier,
              Statuses collected, const std::shared_ptr<StatusQuery>& query) {
  const StatusQuery::Options& options = query->options();
  StatusQuery::Answers statuses;
  for (auto& [status, state] : collected) {
    if (!options.keyspace.empty() && status.keyspace() != options.keyspace) {
      continue;
    }
    if (state != nullptr) {
      status.set_applied_index(state->meta().applied_index());
      status.set_applied_hash(state->meta().applied_hash());
      // The worker was asked first, and more has been applied since.
      status.set_commit_index(std::max(status.commit_index(), status.applied_index()));
      status.set_last_index(std::max(status.last_index(), status.applied_index()));
    }
    statuses.push_back(std::move(status));
  }
  std::sort(statuses.begin(), statuses.end(), InOrder);
  if (!options.checksum) {
    query->Answer(std::move(statuses));
    return;
  }
  std::vector<size_t> unread;
  for (size_t i = statuses.size(); i-- > 0;) {
    if (statuses[i].fault().empty()) {
      unread.push_back(i);
    }
  }
  query->sums.emplace(StatusSums{.snapshot = context->data->Snapshot(),
                                 .statuses = std::move(statuses),
                                 .unread = std::move(unread)});
  applier->PostBackground([=] { ChecksumNextPart(context, applier, query); });
}

}  // namespace

void StatusQuery::Answer(absl::StatusOr<Answers> answers) {
  if (!answered_.exchange(true)) {
    done_(std::move(answers));
  }
}

std::shared_ptr<StatusQuery> OpenQueries::Open(StatusQuery::Options options,
                                               Callback<StatusQuery::Answers> done) {
  auto query = std::make_shared<StatusQuery>(std::move(options), std::move(done));
  {
    MutexLock lock(&mutex_);
    std::erase_if(open_, [](const auto& old) { return old->answered(); });
    if (!closed_) {
      open_.push_back(query);
      return query;
    }
  }
  query->Answer(ShuttingDown());
  return nullptr;
}

void OpenQueries::Close() {
  std::vector<std::shared_ptr<StatusQuery>> open;
  {
    MutexLock lock(&mutex_);
    closed_ = true;
    open.swap(open_);
  }
  for (const auto& query : open) {
    query->sums.reset();
    query->Answer(ShuttingDown());
  }
}

void CollectStatus(const std::shared_ptr<HostContext>& context,
                   const std::shared_ptr<Applier>& applier,
                   const std::vector<std::shared_ptr<Worker>>& workers,
                   std::shared_ptr<StatusQuery> query) {
  auto collection = std::make_shared<Collection>();
  {
    MutexLock lock(&collection->mutex);
    collection->missing = workers.size();
  }
  for (const auto& worker : workers) {
    worker->Enqueue(Worker::Control([=](Worker& on) {
      Statuses all;
      {
        MutexLock lock(&collection->mutex);
        on.AppendStatus(&collection->statuses);
        if (--collection->missing > 0) {
          return;
        }
        all.swap(collection->statuses);
      }
      applier->Post([=, all = std::move(all)]() mutable {
        Complete(context, applier, std::move(all), query);
      });
    }));
  }
}

}  // namespace quorate
