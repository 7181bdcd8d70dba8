#include "server/replication/applying/in_place_get.h"

#include <algorithm>
#include <utility>

#include "server/replication/applying/request.h"
#include "server/replication/applying/transaction_table.h"
#include "server/replication/lease_view.h"
#include "server/storage/data_store.h"

namespace quorate {
namespace {

// The caller must then check that the replica was not removed meanwhile.
std::optional<ReadAnswer> ReadInPlace(const HostContext& context, const GroupSlot& slot,
                                      ReplicaId replica, std::string_view key) {
  const uint64_t overdue_through_us = context.OverdueThrough(slot);
  auto [position, read] = ReadWithPosition(slot.applied, [&]() -> std::optional<ReadAnswer> {
    // After the position, so that the filter covers it. Before the value: a resolve in between
    // would leave no trace of the intent.
    const uint64_t filter = slot.intent_filter;
    if (slot.closed || (filter != 0 && (filter & TransactionTable::FilterBit(key)) != 0)) {
      return std::nullopt;
    }
    auto stored =
        key.empty() ? std::optional<StoredValue>() : context.data->GetFromMemory(replica, key);
    return stored.ok() ? std::optional(ReadAnswerOf(*std::move(stored), {})) : std::nullopt;
  });
  // Only the apply loop knows whether an overdue record is hidden yet.
  if (!read ||
      HasExpired(read->expiry_us, std::max(overdue_through_us, slot.expired_through_us.load()))) {
    return std::nullopt;
  }
  read->applied_index = position.index;
  read->era = position.era;
  read->group = slot.group;
  read->replica = replica;
  read->ttl_ms = context.TtlMsIn(slot.group, read->expiry_us);
  return std::move(read);
}

void NoteServed(const HostContext& context, const GroupSlot& slot, std::string_view key,
                kv::v1::ServedBy served_by, ReadAnswer* answer) {
  answer->served_by = served_by;
  if (slot.is_cache && !key.empty()) {
    context.caches->OnRead(slot.group, key, answer->found);
  }
}

}  // namespace

std::optional<ReadAnswer> LeaseGet(HostContext& context, GroupId group, std::string_view key) {
  const GroupSlot* const slot = context.directory.Find(group);
  if (slot == nullptr) {
    return std::nullopt;
  }
  auto answer =
      ReadUnderLease(
          slot->lease, [&] { return context.Now(); },
          [&](const LeaseView& lease) { return ReadInPlace(context, *slot, lease.replica, key); })
          .value_or(std::nullopt);
  if (answer) {
    context.metrics.reads_by_lease.Add();
    NoteServed(context, *slot, key, kv::v1::SERVED_BY_LEADER_LEASE, &*answer);
  }
  return answer;
}

std::optional<ReadAnswer> GetWithPass(HostContext& context, GroupId group, std::string_view key,
                                      const ReadPass& pass, kv::v1::ServedBy served_by) {
  const GroupSlot& slot = *context.directory.Find(group);
  auto answer = ReadInPlace(context, slot, pass.standing->replica, key);
  if (!answer || answer->applied_index < pass.index.value() ||
      slot.standing.load() != pass.standing) {
    return std::nullopt;
  }
  if (!key.empty()) {
    context.metrics.CountRead(served_by);
  }
  NoteServed(context, slot, key, served_by, &*answer);
  return answer;
}

}  // namespace quorate
