#ifndef SERVER_REPLICATION_APPLYING_LEASE_GET_H_
#define SERVER_REPLICATION_APPLYING_LEASE_GET_H_

#include <optional>
#include <string_view>
#include <utility>

#include "server/replication/applying/request.h"
#include "server/replication/applying/transaction_table.h"
#include "server/replication/host_context.h"
#include "server/replication/lease_view.h"
#include "server/storage/data_store.h"

namespace quorate {

// Implements ReplicaHost::TryLeaseGet on the calling thread. That thread also carries all peer
// messages, so reads that need the disk, find damage or may meet a lock are left to the worker.
inline std::optional<ReadAnswer> LeaseGet(HostContext& context, GroupId group,
                                          std::string_view key) {
  const GroupSlot* const slot = context.directory.Find(group);
  if (slot == nullptr) {
    return std::nullopt;
  }
  bool may_have_intent = false;
  bool was_closed = false;
  auto read = ReadUnderLease(
      slot->lease, [&] { return context.Now(); },
      [&](const LeaseView& lease) {
        // Before the value: a resolve in between would leave no trace of the intent.
        const uint64_t filter = slot->intent_filter;
        may_have_intent = filter != 0 && (filter & TransactionTable::FilterBit(key)) != 0;
        was_closed = slot->closed;
        return ReadWithPosition(slot->applied,
                                [&] { return context.data->GetFromMemory(lease.replica, key); });
      });
  if (!read || !read->second.ok() || may_have_intent || was_closed) {
    return std::nullopt;
  }
  ReadAnswer answer = ReadAnswerOf(*std::move(read->second), kv::v1::SERVED_BY_LEADER_LEASE);
  if (HasExpired(answer.expiry_us, slot->expired_through_us)) {
    return std::nullopt;  // only the apply loop knows whether it is hidden yet
  }
  context.metrics.reads_by_lease.Add();
  if (slot->is_cache && !key.empty()) {
    context.caches->OnRead(group, key, answer.found);
  }
  answer.applied_index = read->first.index;
  answer.group = group;
  answer.ttl_ms = context.TtlMsIn(group, answer.expiry_us);
  answer.era = read->first.era;
  return answer;
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_LEASE_GET_H_
