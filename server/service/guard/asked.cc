#include "server/service/guard/asked.h"

#include <algorithm>

#include "server/cluster/state/keyspace_policy.h"
#include "server/service/batch_plan.h"

namespace quorate {
namespace {

using kv::v1::RIGHT_ADMIN;
using kv::v1::RIGHT_READ;
using kv::v1::RIGHT_WRITE;

Asked OnKeyspace(std::string_view call, Asked::Kind kind, kv::v1::Right right,
                 const std::string& keyspace) {
  // What is too long to be a name stays so.
  return {.call = call,
          .kind = kind,
          .need = {.right = right, .keyspace = keyspace.substr(0, kKeyspaceNameBytesMax + 1)}};
}

Asked Reading(std::string_view call, const std::string& keyspace) {
  return OnKeyspace(call, Asked::Kind::kRead, RIGHT_READ, keyspace);
}

Asked Writing(std::string_view call, const std::string& keyspace) {
  return OnKeyspace(call, Asked::Kind::kWrite, RIGHT_WRITE, keyspace);
}

Asked Storing(std::string_view call, const std::string& keyspace) {
  Asked asked = Writing(call, keyspace);
  asked.stores = true;
  return asked;
}

Asked OfKeyspaceAdmin(std::string_view call, const std::string& keyspace) {
  return OnKeyspace(call, Asked::Kind::kChange, RIGHT_ADMIN, keyspace);
}

Asked OfClusterAdmin(std::string_view call) { return OfKeyspaceAdmin(call, ""); }

}  // namespace

Asked AskedBy(const kv::v1::GetRequest& request) {
  return Reading("Get", request.header().keyspace());
}

Asked AskedBy(const kv::v1::ScanRequest& request) {
  return Reading("Scan", request.header().keyspace());
}

Asked AskedBy(const kv::v1::WatchRequest& request) {
  return Reading("Watch", request.header().keyspace());
}

Asked AskedBy(const kv::v1::PutRequest& request) {
  return Storing("Put", request.header().keyspace());
}

Asked AskedBy(const kv::v1::IncrementRequest& request) {
  return Storing("Increment", request.header().keyspace());
}

Asked AskedBy(const kv::v1::DeleteRequest& request) {
  return Writing("Delete", request.header().keyspace());
}

Asked AskedBy(const kv::v1::TouchRequest& request) {
  return Writing("Touch", request.header().keyspace());
}

Asked AskedBy(const kv::v1::BatchRequest& request) {
  const auto& all = request.operations();
  const auto kind = std::any_of(all.begin(), all.end(), IsWrite) ? Writing : Reading;
  Asked asked = kind("Batch", request.header().keyspace());
  asked.operations = static_cast<uint32_t>(std::clamp(all.size(), 1, kBatchOperationsMax));
  asked.stores = std::any_of(all.begin(), all.end(), [](const kv::v1::BatchOperation& each) {
    return each.has_put() || each.has_increment();
  });
  return asked;
}

Asked AskedBy(const kv::v1::ListConflictsRequest& request) {
  return Reading("ListConflicts", request.keyspace());
}

Asked AskedBy(const kv::v1::ListReplicasRequest& request) {
  return request.checksum() || request.sizes() ? Reading("ListReplicas", request.keyspace())
                                               : Asked{.call = "ListReplicas"};
}

Asked AskedBy(const kv::v1::GetClusterStateRequest& /*request*/) {
  return {.call = "GetClusterState"};
}

Asked AskedBy(const kv::v1::GetRepairStatusRequest& /*request*/) {
  return {.call = "GetRepairStatus"};
}

Asked AskedBy(const kv::v1::ListTasksRequest& /*request*/) { return {.call = "ListTasks"}; }

Asked AskedBy(const kv::v1::ExplainPartitionRequest& /*request*/) {
  return {.call = "ExplainPartition"};
}

Asked AskedBy(const kv::v1::GetAccessRequest& /*request*/) { return {.call = "GetAccess"}; }

Asked AskedBy(const kv::v1::GetNodeStatusRequest& request) {
  return {.call = "GetNodeStatus",
          .kind = Asked::Kind::kLookAtNode,
          .need = request.settings() ? Need{.right = RIGHT_ADMIN} : Need()};
}

Asked AskedForMetrics() { return {.call = "/metrics", .kind = Asked::Kind::kLookAtNode}; }

Asked AskedBy(const kv::v1::CreateKeyspaceRequest& request) {
  return OfKeyspaceAdmin("CreateKeyspace", request.name());
}

Asked AskedBy(const kv::v1::AlterKeyspaceRequest& request) {
  return OfKeyspaceAdmin("AlterKeyspace", request.name());
}

Asked AskedBy(const kv::v1::DropKeyspaceRequest& request) {
  return OfKeyspaceAdmin("DropKeyspace", request.name());
}

Asked AskedBy(const kv::v1::RunRepairRequest& request) {
  return OfKeyspaceAdmin("RunRepair", request.keyspace());
}

Asked AskedBy(const kv::v1::MovePartitionRequest& /*request*/) {
  return OfClusterAdmin("MovePartition");
}

Asked AskedBy(const kv::v1::RecoverPartitionRequest& /*request*/) {
  return OfClusterAdmin("RecoverPartition");
}

Asked AskedBy(const kv::v1::TransferLeaderRequest& /*request*/) {
  return OfClusterAdmin("TransferLeader");
}

Asked AskedBy(const kv::v1::DrainNodeRequest& /*request*/) { return OfClusterAdmin("DrainNode"); }

Asked AskedBy(const kv::v1::RecoverClusterRequest& /*request*/) {
  return OfClusterAdmin("RecoverCluster");
}

Asked AskedBy(const kv::v1::InitRequest& /*request*/) {
  return OnKeyspace("Init", Asked::Kind::kFound, RIGHT_ADMIN, "");
}

Asked AskedBy(const kv::v1::ChangeAccessRequest& request) {
  // Else anybody could leave a user behind before names are required, or lock the others out.
  return {.call = "ChangeAccess",
          .kind = Asked::Kind::kChangeAccess,
          .need = {.right = RIGHT_ADMIN, .always = !request.change().has_set_rule()}};
}

}  // namespace quorate
