// What the golden folders hold: written by write_golden_store, expected by golden_store_test.
#ifndef TESTS_FORMATS_GOLDEN_CONTENT_H_
#define TESTS_FORMATS_GOLDEN_CONTENT_H_

#include <google/protobuf/text_format.h>

#include <memory>
#include <string>
#include <vector>

#include "raft/check.h"
#include "server/storage/log_append.h"
#include "server/storage/node_records.h"
#include "server/storage/version.h"

namespace quorate::golden {

inline constexpr GroupId kGroup{3};
inline constexpr ReplicaId kReplica{7};
inline constexpr Version kVersion = Version::Make(2, 0x0001020304050607u, 9);
inline constexpr raft::HardState kHardState{
    .term = raft::Term(2), .voted_for = ReplicaId(8), .commit = raft::LogIndex(2)};
inline const std::string kClusterState("cluster\0state", 13);

// From v3 on the cluster state is a row: this base and these deltas, which make kStateAfterRow. In
// protobuf's text form.
inline constexpr const char* kRowBase = R"(
    format: 1 epoch: 4 nodes { node { node_id: 1 feature_level: 10 } boot: 1 }
    keyspaces { keyspace_id: 1 name: "dropped" }
    keyspaces { keyspace_id: 2 name: "kept" partitions { epoch: 1 } partitions { partition: 1 } }
    descent { first_epoch: 2 origin: 11 })";
inline constexpr const char* kRowDeltas[] = {
    R"(from_epoch: 4 head { format: 1 epoch: 5 descent { first_epoch: 2 origin: 11 } }
       nodes { node { node_id: 1 feature_level: 10 } boot: 2 } dropped_keyspaces: 1)",
    R"(from_epoch: 5 head { format: 1 epoch: 6 descent { first_epoch: 6 origin: 12 } }
       keyspaces { keyspace_id: 2 name: "kept" partitions { partition: 1 epoch: 2 } })"};
inline constexpr const char* kStateAfterRow = R"(
    format: 1 epoch: 6 nodes { node { node_id: 1 feature_level: 10 } boot: 2 }
    keyspaces { keyspace_id: 2 name: "kept" partitions { epoch: 1 } partitions { partition: 1 epoch: 2 } }
    descent { first_epoch: 2 origin: 11 } descent { first_epoch: 6 origin: 12 })";

template <class Message>
std::string Encoded(const char* text) {
  Message message;
  QUORATE_CHECK(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message.SerializeAsString();
}

inline NodeIdentity Identity() {
  return {.cluster_id = std::string(16, '\x11'),
          .node_id = NodeId(5),
          .disk_id = std::string(16, '\x22'),
          .boot = 4,
          .nonce = 0x0123456789abcdefu,
          .clean_stop = true};
}

// What the log ends up with: a command, an overwritten place, a no-op.
inline std::vector<raft::Entry> Entries() {
  const auto text = [](const char* bytes) { return std::make_shared<const std::string>(bytes); };
  return {{.term = raft::Term(1),
           .index = raft::LogIndex(1),
           .kind = raft::EntryKind::kCommand,
           .payload = text("first")},
          {.term = raft::Term(2),
           .index = raft::LogIndex(2),
           .kind = raft::EntryKind::kConfig,
           .payload = text("second")},
          {.term = raft::Term(2),
           .index = raft::LogIndex(3),
           .kind = raft::EntryKind::kNoop,
           .payload = nullptr}};
}

}  // namespace quorate::golden

#endif  // TESTS_FORMATS_GOLDEN_CONTENT_H_
