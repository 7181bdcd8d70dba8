// The results of replica reads and writes, and the parameters of a page read.
#ifndef SERVER_REPLICATION_REPLICA_ANSWERS_H_
#define SERVER_REPLICATION_REPLICA_ANSWERS_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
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

class DataSnapshot;

struct ReadAnswer {
  bool found = false;
  // Has 16 bytes if the key was found or has a tombstone (quorum keyspaces). Otherwise it is empty.
  std::string version;
  std::string value;
  kv::v1::ServedBy served_by = kv::v1::SERVED_BY_UNSPECIFIED;
  // The read reflects the log of `group` in `era` at least up to `applied_index`.
  // `partition_version` is the last version that the partition assigned. Gets in place omit it.
  uint64_t applied_index = 0;
  GroupId group{};
  uint32_t era = 0;
  Version partition_version{};
  uint64_t expiry_us = 0;  // as it is stored
  uint64_t ttl_ms = 0;     // as in kv.v1.GetResponse; quorum owners leave it 0
  // A transaction has prepared a write of the key, and may have committed it. Only reads that need
  // not be linearizable are answered then.
  bool has_intent = false;
  ReplicaId replica{};  // the local replica that was read
};

// A local replica's data at one moment. It must not outlive the store.
struct ReplicaView {
  std::shared_ptr<const DataSnapshot> data{};
  ReplicaId replica{};
  // The group time. It may lag a little, but no record that is due later has been hidden.
  uint64_t now_us = 0;
};

struct WriteAnswer {
  internal::v1::AppliedResult result;
  bool repeated = false;  // the answer comes from the deduplication table
  // The partition's last version after this entry, even if the write was rejected.
  Version partition_version{};
  // The position of the command's log entry. For a retry, it is the retry's own entry.
  uint64_t applied_index = 0;
  GroupId group{};
  uint32_t era = 0;
  // For an EffectsCommand: the group time is exactly the local time since this, until the term
  // ends.
  MonotonicTime time_zero{};
};

// A replica's unfinished transactions, by the log index of their prepare or commit.
using TransactionRecords =
    std::map<uint64_t, std::shared_ptr<const internal::v1::TransactionRecord>>;

struct PageQuery {
  std::string begin;
  std::string end;       // empty: to the end
  uint64_t limit = 0;    // entries, at least 1
  size_t bytes_max = 0;  // keys and values; at least one entry is returned
  bool keys_only = false;
  // If not zero, the page may end early, even without entries, after reading for this long or
  // skipping many keys. See PageAnswer::through.
  Duration reading_max{};
  // If set, any replica that has applied this index may serve the page. Else it is linearizable.
  std::optional<uint64_t> applied_from{};
  // The caller sets this flag to cancel the read. If it is null, only the deadline cancels.
  std::shared_ptr<const std::atomic<bool>> given_up{};
  // A watch's page includes expired records that are not removed yet, and sets PageAnswer::stamp.
  bool for_watch = false;
  KeyOrder order{};
};

struct PageAnswer {
  std::vector<kv::v1::ScanEntry> entries;
  // The ascending positions of the tombstones in `entries`. Only quorum owners have them.
  std::vector<uint32_t> deleted{};
  bool more = false;
  // If `more` is set, the last key scanned. Empty means the last entry's key.
  std::string through{};
  // The page reflects the log of `group` in `era` at least up to this index. It is zero if the page
  // spans partitions.
  uint64_t applied_index = 0;
  GroupId group{};
  uint32_t era = 0;
  // With PageQuery::for_watch, the partition's last stamp in the snapshot that was read.
  uint64_t stamp = 0;
  // As ReplicaRead::age, for non-linearizable and quorum pages. The host does not set it.
  std::optional<Duration> age{};
  // In quorum keyspaces, the nodes of the owners that the page is based on. Owners do not set it.
  std::set<NodeId> owners{};
  // Likewise, the nodes that stood in for owners.
  std::set<NodeId> stand_ins{};
  std::string region{};  // kv.v1.ConsistencyReceipt.region

  // If `more` is set, returns the key after which the next page starts. Empty if it is unknown.
  [[nodiscard]] std::string_view LastScannedKey() const {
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
