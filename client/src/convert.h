// Pure conversions between protobuf messages and the public types.
#ifndef CLIENT_SRC_CONVERT_H_
#define CLIENT_SRC_CONVERT_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/src/calls/write_validation.h"
#include "kv/v1/admin.pb.h"
#include "kv/v1/errors.pb.h"
#include "kv/v1/key_value.pb.h"
#include "kv/v1/placement.pb.h"
#include "quorate/batch.h"
#include "quorate/cluster.h"
#include "quorate/options.h"
#include "quorate/result.h"

namespace quorate::client {

// Returns nullopt unless there are exactly 16 bytes.
std::optional<Version> VersionOf(std::string_view bytes);
// Returns nullopt for 0, which means no expiry.
std::optional<std::chrono::milliseconds> TtlOf(uint64_t ttl_ms);
std::optional<std::string> CurrentValueOf(const kv::v1::ErrorDetail& detail);
Receipt ReceiptOf(const kv::v1::ConsistencyReceipt& receipt);
ScanEntry EntryOf(kv::v1::ScanEntry&& entry);
Node NodeOf(const kv::v1::Node& node);
KeyspaceInfo KeyspaceOf(const kv::v1::Keyspace& keyspace);
ClusterSettings SettingsOf(const kv::v1::ClusterSettings& settings);
ClusterState StateOf(const kv::v1::GetClusterStateResponse& state);
NodeStatus NodeStatusOf(const kv::v1::GetNodeStatusResponse& status);
Partition PartitionOf(const kv::v1::PartitionPlacement& placement);
ReplicaStatus ReplicaOf(const kv::v1::ReplicaStatus& replica);
RepairProgress ProgressOf(const kv::v1::RepairProgress& progress);
LostValue LostValueOf(const kv::v1::LostValue& lost);
ClusterTask TaskOf(const kv::v1::Task& task);

void ToWire(const RequestId& id, kv::v1::RequestId* wire);
void ToWire(const Condition& condition, kv::v1::Condition* wire);
void ToWire(const BatchOperation& operation, kv::v1::BatchOperation* wire);

// These set the field of any message that has it, if there is a value. `ttl` must be validated.
template <class Wire>
void SetCondition(const Condition& condition, Wire* wire) {
  if (IsConditional(condition)) {
    ToWire(condition, wire->mutable_condition());
  }
}
template <class Wire>
void SetTtl(std::optional<std::chrono::milliseconds> ttl, Wire* wire) {
  if (ttl) {
    wire->set_ttl_ms(static_cast<uint64_t>(ttl->count()));
  }
}

}  // namespace quorate::client

#endif  // CLIENT_SRC_CONVERT_H_
