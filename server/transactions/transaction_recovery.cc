#include "server/transactions/transaction_recovery.h"

#include <algorithm>

namespace quorate {

using internal::v1::TransactionCommand;

TransactionRecovery::TransactionRecovery(const TransactionParts& parts)
    : parts_(parts),
      unfinished_(parts.metrics->GetGauge(
          {.name = "quorate_transactions_unfinished",
           .help = "Prepares and commit records in the partitions that this node leads."})),
      oldest_lock_(parts.metrics->GetGauge(
          {.name = "quorate_transaction_lock_age_seconds",
           .help = "Age of the oldest lock in the partitions that this node leads."})),
      recovered_(parts.metrics->GetCounter(
          {.name = "quorate_transactions_recovered_total",
           .help = "Prepares and commit records that were finished without their coordinator."})),
      scope_(parts.control) {}

internal::v1::StuckTransactions TransactionRecovery::Poll() {
  const MonotonicTime now = parts_.clock->Now();
  const std::map<Key, Seen> before = std::exchange(seen_, {});
  const std::map<GroupId, TransactionRecords> all = parts_.host->Transactions();
  internal::v1::StuckTransactions stuck;
  std::multimap<MonotonicTime, Key> due;  // by their last try, so that none starves another
  int64_t unfinished = 0;
  Duration oldest_lock{};
  for (const auto& [group, records] : all) {
    const bool leads = parts_.host->LedTerm(group) != 0;
    internal::v1::StuckTransactions::Partition* report = nullptr;
    for (const auto& [index, record] : records) {
      const Key key(group, index);
      const auto known = before.find(key);
      const Seen& seen = seen_[key] = known == before.end() ? Seen{.since = now} : known->second;
      const Duration age = leads ? now - seen.since : Duration::zero();
      unfinished += leads ? 1 : 0;
      oldest_lock = record->has_batch() ? std::max(oldest_lock, age) : oldest_lock;
      if (age >= kFinishAfter && !seen.running) {
        due.emplace(seen.tried, key);
      }
      if (age >= kStuckAfter && report == nullptr) {
        report = stuck.add_partitions();
        report->set_group_id(group.value());
        report->set_age_ms(static_cast<uint64_t>(age / std::chrono::milliseconds(1)));
        report->set_why(seen.why);
      }
      if (age >= kStuckAfter) {
        report->set_transactions(report->transactions() + 1);
      }
    }
  }
  unfinished_.Set(unfinished);
  oldest_lock_.Set(oldest_lock / std::chrono::seconds(1));
  for (auto next = due.begin(); next != due.end() && running_ < kRunningMax; ++next) {
    const Key& key = next->second;
    scope_.Spawn(Try(key, all.at(key.first).at(key.second)->transaction()));
  }
  return stuck;
}

Coroutine<> TransactionRecovery::Try(Key key, TransactionCommand record) {
  ++running_;
  seen_.at(key).running = true;
  const char* const what = record.kind() == TransactionCommand::KIND_COMMIT
                               ? "it is committed, and cannot be applied in "
                               : "its keys stay locked until its outcome is known; ";
  const absl::Status status = co_await Finish(key.first, std::move(record));
  --running_;
  recovered_.Add(status.ok() ? 1 : 0);
  if (const auto seen = seen_.find(key); seen != seen_.end()) {
    seen->second.running = false;
    seen->second.tried = parts_.clock->Now();
    seen->second.why = what + std::string(status.message());
  }
  co_return status;
}

Coroutine<> TransactionRecovery::Finish(GroupId group, TransactionCommand record) {
  TransactionKind end = TransactionCommand::KIND_RELEASE;
  if (record.kind() == TransactionCommand::KIND_COMMIT) {
    CO_TRY(ForEachIndex(
        static_cast<size_t>(record.writers_size()), PartitionClient::kParallelMax, [&](size_t i) {
          return parts_.partition_client->Finish(GroupId(record.writers(static_cast<int>(i))),
                                                 TransactionCommand::KIND_RESOLVE,
                                                 record.attempt());
        }));
  } else {
    CO_ASSIGN(const internal::v1::AppliedResult primary,
              parts_.partition_client->SendStep(GroupId(record.attempt().primary_group()),
                                                TransactionCommand::KIND_INQUIRE, record.attempt(),
                                                parts_.clock->Now() + PartitionClient::kTimeout));
    end = HasCommitRecord(primary) ? TransactionCommand::KIND_RESOLVE : end;
  }
  co_return co_await parts_.partition_client->Finish(group, end, record.attempt());
}

}  // namespace quorate
