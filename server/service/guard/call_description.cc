#include "server/service/guard/call_description.h"

#include <algorithm>

#include "server/cluster/state/keyspace_policy.h"
#include "server/service/batch_plan.h"

namespace quorate {
namespace {

using kv::v1::RIGHT_ADMIN;
using kv::v1::RIGHT_READ;
using kv::v1::RIGHT_WRITE;

CallDescription OnKeyspace(std::string_view call, CallDescription::Kind kind, kv::v1::Right right,
                           const std::string& keyspace) {
  // What is too long to be a name stays so.
  return {.call = call,
          .kind = kind,
          .need = {.right = right, .keyspace = keyspace.substr(0, kKeyspaceNameBytesMax + 1)}};
}

CallDescription Reading(std::string_view call, const std::string& keyspace) {
  return OnKeyspace(call, CallDescription::Kind::kRead, RIGHT_READ, keyspace);
}

CallDescription Writing(std::string_view call, const std::string& keyspace) {
  return OnKeyspace(call, CallDescription::Kind::kWrite, RIGHT_WRITE, keyspace);
}

CallDescription Storing(std::string_view call, const std::string& keyspace) {
  CallDescription asked = Writing(call, keyspace);
  asked.stores = true;
  return asked;
}

CallDescription OfKeyspaceAdmin(std::string_view call, const std::string& keyspace) {
  return OnKeyspace(call, CallDescription::Kind::kChange, RIGHT_ADMIN, keyspace);
}

CallDescription OfClusterAdmin(std::string_view call) { return OfKeyspaceAdmin(call, ""); }

}  // namespace

CallDescription Describe(const kv::v1::GetRequest& request) {
  return Reading("Get", request.header().keyspace());
}

CallDescription Describe(const kv::v1::ScanRequest& request) {
  return Reading("Scan", request.header().keyspace());
}

CallDescription Describe(const kv::v1::WatchRequest& request) {
  return Reading("Watch", request.header().keyspace());
}

CallDescription Describe(const kv::v1::PutRequest& request) {
  return Storing("Put", request.header().keyspace());
}

CallDescription Describe(const kv::v1::IncrementRequest& request) {
  return Storing("Increment", request.header().keyspace());
}

CallDescription Describe(const kv::v1::DeleteRequest& request) {
  return Writing("Delete", request.header().keyspace());
}

CallDescription Describe(const kv::v1::TouchRequest& request) {
  return Writing("Touch", request.header().keyspace());
}

CallDescription Describe(const kv::v1::BatchRequest& request) {
  const auto& all = request.operations();
  const auto kind = std::any_of(all.begin(), all.end(), IsWrite) ? Writing : Reading;
  CallDescription asked = kind("Batch", request.header().keyspace());
  asked.operations = static_cast<uint32_t>(std::clamp(all.size(), 1, kBatchOperationsMax));
  asked.stores = std::any_of(all.begin(), all.end(), [](const kv::v1::BatchOperation& each) {
    return each.has_put() || each.has_increment();
  });
  return asked;
}

CallDescription Describe(const kv::v1::ListConflictsRequest& request) {
  return Reading("ListConflicts", request.keyspace());
}

CallDescription Describe(const kv::v1::ListReplicasRequest& request) {
  return request.checksum() || request.sizes() ? Reading("ListReplicas", request.keyspace())
                                               : CallDescription{.call = "ListReplicas"};
}

CallDescription Describe(const kv::v1::GetClusterStateRequest& /*request*/) {
  return {.call = "GetClusterState"};
}

CallDescription Describe(const kv::v1::GetRepairStatusRequest& /*request*/) {
  return {.call = "GetRepairStatus"};
}

CallDescription Describe(const kv::v1::ListTasksRequest& /*request*/) {
  return {.call = "ListTasks"};
}

CallDescription Describe(const kv::v1::ExplainPartitionRequest& /*request*/) {
  return {.call = "ExplainPartition"};
}

CallDescription Describe(const kv::v1::GetAccessRequest& /*request*/) {
  return {.call = "GetAccess"};
}

CallDescription Describe(const kv::v1::GetNodeStatusRequest& request) {
  return {.call = "GetNodeStatus",
          .kind = CallDescription::Kind::kLookAtNode,
          .need = request.settings() ? Need{.right = RIGHT_ADMIN} : Need()};
}

CallDescription AskedForMetrics() {
  return {.call = "/metrics", .kind = CallDescription::Kind::kLookAtNode};
}

CallDescription Describe(const kv::v1::CreateKeyspaceRequest& request) {
  return OfKeyspaceAdmin("CreateKeyspace", request.name());
}

CallDescription Describe(const kv::v1::AlterKeyspaceRequest& request) {
  return OfKeyspaceAdmin("AlterKeyspace", request.name());
}

CallDescription Describe(const kv::v1::DropKeyspaceRequest& request) {
  return OfKeyspaceAdmin("DropKeyspace", request.name());
}

CallDescription Describe(const kv::v1::RunRepairRequest& request) {
  return OfKeyspaceAdmin("RunRepair", request.keyspace());
}

CallDescription Describe(const kv::v1::MovePartitionRequest& /*request*/) {
  return OfClusterAdmin("MovePartition");
}

CallDescription Describe(const kv::v1::RecoverPartitionRequest& /*request*/) {
  return OfClusterAdmin("RecoverPartition");
}

CallDescription Describe(const kv::v1::TransferLeaderRequest& /*request*/) {
  return OfClusterAdmin("TransferLeader");
}

CallDescription Describe(const kv::v1::DrainNodeRequest& /*request*/) {
  return OfClusterAdmin("DrainNode");
}

CallDescription Describe(const kv::v1::RecoverClusterRequest& /*request*/) {
  return OfClusterAdmin("RecoverCluster");
}

CallDescription Describe(const kv::v1::InitRequest& /*request*/) {
  return OnKeyspace("Init", CallDescription::Kind::kFound, RIGHT_ADMIN, "");
}

CallDescription Describe(const kv::v1::ChangeAccessRequest& request) {
  // Else anybody could leave a user behind before names are required, or lock the others out.
  return {.call = "ChangeAccess",
          .kind = CallDescription::Kind::kChangeAccess,
          .need = {.right = RIGHT_ADMIN, .always = !request.change().has_set_rule()}};
}

}  // namespace quorate
