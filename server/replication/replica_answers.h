// What replicas answer, and how pages are asked for.
#ifndef SERVER_REPLICATION_REPLICA_ANSWERS_H_
#define SERVER_REPLICATION_REPLICA_ANSWERS_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "internal/v1/command.pb.h"
#include "kv/v1/key_value.pb.h"
#include "raft/types.h"
#include "server/runtime/runtime.h"
#include "server/storage/key_order.h"
#include "server/storage/version.h"

namespace quorate {

struct ReadAnswer {
  bool found = false;
  // 16 bytes when found, and where the key has a tombstone (quorum keyspaces); else empty.
  std::string version;
  std::string value;
  kv::v1::ServedBy served_by = kv::v1::SERVED_BY_UNSPECIFIED;
  // Of the whole partition as it was read: so much of this group's log is in it at least, in this
  // era; and the last version that was given, which TryLeaseGet does not tell.
  uint64_t applied_index = 0;
  GroupId group{};
  uint32_t era = 0;
  Version partition_version{};
  uint64_t expiry_us = 0;  // as it is stored
  uint64_t ttl_ms = 0;     // kv.v1.GetResponse's; owners of quorum partitions do not tell it
};

struct WriteAnswer {
  internal::v1::AppliedResult result;
  bool repeated = false;  // the first answer to an earlier arrival of the same id
  // The partition's last version once this was applied, refused writes too.
  Version partition_version{};
  // The command's own entry in this group's log, in this era; of a repeat that of now.
  uint64_t applied_index = 0;
  GroupId group{};
  uint32_t era = 0;
};

struct PageQuery {
  std::string begin;
  std::string end;       // empty: to the end
  uint64_t limit = 0;    // entries, at least 1
  size_t bytes_max = 0;  // keys and values; at least one entry is returned
  bool keys_only = false;
  // It may end where this long was read, or a lot had to be, without being full and even without an
  // entry: PageAnswer::through. Zero: it may not.
  Duration reading_max{};
  // Nobody need confirm it: any replica serves it that has applied its log up to there. Unset:
  // linearizable.
  std::optional<uint64_t> applied_from{};
  // Set by whoever asked once nobody waits for the page any more: it need not be read. Null: the
  // deadline alone tells.
  std::shared_ptr<const std::atomic<bool>> given_up{};
  // The page is for a watch, so it also has the expired records that are not removed yet.
  bool tells_stamp = false;
  KeyOrder order{};
};

struct PageAnswer {
  std::vector<kv::v1::ScanEntry> entries;
  // Positions of those that are tombstones (owners of quorum keyspaces), ascending.
  std::vector<uint32_t> deleted{};
  bool more = false;
  // With `more`: all keys up to this one were looked at. Empty: up to the last entry.
  std::string through{};
  // It has all that was applied up to there, of this group's log and in this era. Zero: it is of
  // several partitions, or the other node's version does not tell.
  uint64_t applied_index = 0;
  GroupId group{};
  uint32_t era = 0;
  // With PageQuery::tells_stamp: the partition's last stamp at the very moment that it shows.
  uint64_t stamp = 0;
  // Of pages that any replica may serve, and of quorum keyspaces: as ReplicaRead::age. The host
  // does not tell it.
  std::optional<Duration> age{};
  // Quorum keyspaces: nodes of the owners that it rests on. Owners do not tell it.
  std::set<NodeId> owners{};
  // And of those that stood in for others.
  std::set<NodeId> stand_ins{};

  // Of a page that has more: what follows begins behind this key. Empty: it tells nothing.
  [[nodiscard]] std::string_view LastLookedAt() const {
    return through.empty() && !entries.empty() ? std::string_view(entries.back().key())
                                               : std::string_view(through);
  }
};

struct DigestAnswer {
  std::vector<uint64_t> parts;
  uint64_t records = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_REPLICA_ANSWERS_H_
