#include "server/replication/applying/cache_ledger.h"

#include <optional>
#include <utility>

#include "common/status_macros.h"
#include "server/replication/applying/command_keys.h"
#include "server/replication/applying/transaction_table.h"
#include "server/replication/cache_keeper.h"
#include "server/storage/data_store.h"

namespace quorate {
namespace {

// These are part of the state machine: a change needs a new feature level.
constexpr uint64_t kIdleGroupUs = 1'000'000;
constexpr uint64_t kSearchAheadUs = 2 * kIdleGroupUs;

}  // namespace

absl::Status CacheLedger::Begin(const internal::v1::Command& command, uint64_t age_us,
                                const TransactionTable& transactions) {
  search_before_us_ = command.elapsed_us() < kIdleGroupUs ? age_us + kSearchAheadUs : 0;
  for (const std::string_view key : KeysReadInCacheBy(command)) {
    RETURN_IF_ERROR(Load(key));
  }
  if (command.transaction().kind() == internal::v1::TransactionCommand::KIND_RESOLVE) {
    const auto prepared = transactions.Find(command.transaction().attempt());
    if (prepared != transactions.records().end()) {
      for (const internal::v1::BatchStep& step : prepared->second->batch().steps()) {
        RETURN_IF_ERROR(Load(KeyOfStep(step)));
      }
    }
  }
  for (const internal::v1::BatchStep& step : command.batch().steps()) {
    if (step.has_get() && parts_.keeper != nullptr) {
      parts_.keeper->OnLoggedRead(parts_.group, step.get(), records_[step.get()].bytes != 0);
    }
  }
  return absl::OkStatus();
}

absl::Status CacheLedger::Load(std::string_view key) {
  const auto [record, is_new] = records_.try_emplace(std::string(key));
  if (is_new) {
    ASSIGN_OR_RETURN(const auto read,
                     parts_.store.GetWithPending(parts_.replica, key, *parts_.batch, 0));
    if (const std::optional<StoredValue>& found = read) {
      record->second = {.bytes = key.size() + found->value_bytes, .due_us = found->expiry_us};
    }
  }
  return absl::OkStatus();
}

void CacheLedger::Count(std::string_view key, const NewValue* value) {
  status_.Update(Load(key));
  const Stored after = value == nullptr ? Stored()
                                        : Stored{.bytes = key.size() + value->value.size(),
                                                 .due_us = value->expiry_us};
  const Stored before = std::exchange(records_[std::string(key)], after);
  parts_.meta->set_cached_bytes(parts_.meta->cached_bytes() + after.bytes - before.bytes);
  parts_.meta->set_cached_keys(parts_.meta->cached_keys() + (after.bytes != 0 ? 1 : 0) -
                               (before.bytes != 0 ? 1 : 0));
  if (before.due_us != 0 && before.due_us != after.due_us) {
    parts_.batch->DeleteExpiryRow(parts_.replica, before.due_us, key);
  }
  if (parts_.keeper != nullptr && value != nullptr) {
    parts_.keeper->OnStored(
        parts_.group, {.key = key, .stamp = value->version.stamp(), .has_ttl = after.due_us != 0});
  } else if (parts_.keeper != nullptr) {
    parts_.keeper->OnRemoved(parts_.group, key);
  }
}

}  // namespace quorate
