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

bool InOrder(const kv::v1::ReplicaStatus& a, const kv::v1::ReplicaStatus& b) {
  return std::forward_as_tuple(a.keyspace(), a.partition(), a.group_id()) <
         std::forward_as_tuple(b.keyspace(), b.partition(), b.group_id());
}

void ReadPart(HostContext& context, StatusProgress* progress) {
  const StatusProgress::Unread& next = progress->unread.back();
  kv::v1::ReplicaStatus& status = progress->statuses[next.position];
  const ReplicaId replica(status.incarnation());
  const absl::Status read =
      context.data->AddToChecksum(*next.snapshot, replica, &progress->checksum);
  if (!read.ok()) {
    context.damaged.AddIfDamage(GroupId(status.group_id()), {.replica = replica}, read);
    status.set_fault(std::string(read.message()));
  } else if (!progress->checksum.complete) {
    return;
  } else {
    status.set_checksum(progress->checksum.sum.hash);
    status.set_records(progress->checksum.sum.keys);
    status.set_checksum_index(status.applied_index());
  }
  progress->unread.pop_back();
  progress->checksum = {};
}

// Computes the checksums on the background loop, if any are wanted, and then answers.
void Complete(const std::shared_ptr<HostContext>& context, Applier* applier,
              const std::shared_ptr<StatusQuery>& query) {
  if (query->progress.unread.empty()) {
    StatusQuery::Answers statuses = std::move(query->progress.statuses);
    std::sort(statuses.begin(), statuses.end(), InOrder);
    query->Answer(std::move(statuses));
    return;
  }
  applier->PostBackground([=] {
    StatusProgress& progress = query->progress;
    if (context->Now() < query->options().deadline) {
      ReadPart(*context, &progress);
      Complete(context, applier, query);
      return;
    }
    const std::string message = fmt::format(
        "the deadline passed with {} of {} replicas left to checksum; allow more "
        "time, or ask for one keyspace",
        progress.unread.size(), progress.statuses.size());
    progress = {};
    query->Answer(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE, message));
  });
}

// Runs on the apply loop of these replicas.
void AddApplied(HostContext& context, Statuses collected, StatusQuery* query) {
  const StatusQuery::Options& options = query->options();
  StatusProgress& progress = query->progress;
  const auto snapshot =
      options.checksum ? std::make_shared<const DataSnapshot>(context.data->Snapshot()) : nullptr;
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
    if (options.checksum && status.fault().empty()) {
      progress.unread.push_back({.position = progress.statuses.size(), .snapshot = snapshot});
    }
    progress.statuses.push_back(std::move(status));
  }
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
    query->progress = {};
    query->Answer(ShuttingDown());
  }
}

void CollectStatus(const std::shared_ptr<HostContext>& context,
                   std::vector<std::shared_ptr<Worker>> workers,
                   std::shared_ptr<StatusQuery> query) {
  const std::shared_ptr<Worker> next = std::move(workers.back());
  workers.pop_back();
  next->Enqueue(Worker::Control([context, workers = std::move(workers),
                                 query = std::move(query)](Worker& on) {
    Statuses collected;
    on.AppendStatus(&collected);
    Applier* const applier = &on.applier();
    applier->Post([=, collected = std::move(collected)]() mutable {
      AddApplied(*context, std::move(collected), query.get());
      workers.empty() ? Complete(context, applier, query) : CollectStatus(context, workers, query);
    });
  }));
}

}  // namespace quorate
