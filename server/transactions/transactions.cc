#include "server/transactions/transactions.h"

#include <chrono>

#include "proto/error_detail.h"

namespace quorate {
namespace {

using internal::v1::ForwardedRequest;
using internal::v1::ForwardedResponse;

constexpr Duration kTransactionPollInterval = std::chrono::milliseconds(250);
// A leader repeats its report at each poll.
constexpr Duration kStuckReportLifetime = std::chrono::seconds(2);

}  // namespace

Transactions::Transactions(const TransactionParts& parts, const Membership* membership,
                           uint64_t nonce)
    : parts_(parts), coordinator_(parts, nonce), recovery_(parts), eraser_(parts, membership) {}

void Transactions::Start(Executor* loop, const Clock* clock) {
  poller_.Start(loop, clock, kTransactionPollInterval, [this] { Poll(); });
}

void Transactions::Poll() {
  const MonotonicTime now = parts_.clock->Now();
  if (parts_.view->Served().ok()) {
    ForwardedRequest report;
    *report.mutable_stuck() = recovery_.Poll();
    if (!report.stuck().partitions().empty()) {
      parts_.partition_client->TellMetaLeader(std::move(report));
    }
    eraser_.Poll();
  }
  std::erase_if(reports_,
                [now](const auto& each) { return now - each.second.heard > kStuckReportLifetime; });
}

void Transactions::Serve(const ForwardedRequest& request, MonotonicTime deadline,
                         Callback<ForwardedResponse> done) {
  if (request.has_mark_deciding()) {
    internal::v1::ClusterCommand command;
    *command.mutable_mark_deciding() = request.mark_deciding();
    parts_.meta->Propose(std::move(command), deadline,
                         [](const absl::Status& /*seen in the state*/) {});
    done(ForwardedResponse());
    return;
  }
  if (request.has_stuck()) {
    parts_.control->Post([this, stuck = request.stuck()] {
      for (const auto& partition : stuck.partitions()) {
        reports_[partition.group_id()] = {.stuck = partition, .heard = parts_.clock->Now()};
      }
    });
    done(ForwardedResponse());
    return;
  }
  if (request.step().command().transaction().kind() !=
      internal::v1::TransactionCommand::KIND_INQUIRE) {
    Log(request.step(), deadline, std::move(done));
    return;
  }
  // If the attempt has stopped deciding, its commit precedes the inquiry in the log or is never
  // logged. If this node is not its coordinator, the inquiry is logged in a later term, and the
  // same holds for any commit that counts. So no record means that it is aborted.
  parts_.control->Post([this, step = request.step(), deadline, done = std::move(done)]() mutable {
    if (coordinator_.Decides(step.command().transaction().attempt())) {
      done(MakeError(kv::v1::REASON_CONFLICT, kv::v1::OUTCOME_NOT_DONE,
                     "its coordinator still waits for a partition"));
    } else {
      Log(step, deadline, std::move(done));
    }
  });
}

void Transactions::Log(const internal::v1::TransactionStep& step, MonotonicTime deadline,
                       Callback<ForwardedResponse> done) {
  parts_.host->Write(GroupId(step.group_id()), step.command(), {.deadline = deadline},
                     [done = std::move(done)](absl::StatusOr<WriteAnswer> written) mutable {
                       if (!written.ok()) {
                         done(written.status());
                         return;
                       }
                       ForwardedResponse answer;
                       *answer.mutable_step() = std::move(written->result);
                       done(std::move(answer));
                     });
}

std::vector<kv::v1::Task> Transactions::Tasks() const {
  std::vector<kv::v1::Task> tasks = eraser_.Tasks();
  const auto view = parts_.view->Get();
  for (const auto& [group, report] : reports_) {
    const GroupPlace place = view->group(group);
    if (place.keyspace == nullptr) {
      continue;
    }
    kv::v1::Task& task = tasks.emplace_back();
    task.set_kind(kv::v1::TASK_KIND_TRANSACTION);
    task.set_keyspace(std::string(RealName(place.keyspace->name())));
    task.set_partition(place.placement->partition());
    task.set_left(report.stuck.transactions());
    task.set_unit("stuck");
    task.set_age_ms(report.stuck.age_ms());
    task.set_idle_ms(report.stuck.age_ms());
    task.set_stuck(true);
    task.set_waits_for(report.stuck.why());
  }
  return tasks;
}

}  // namespace quorate
