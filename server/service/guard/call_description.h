// The table of all calls: what each is, and what it needs of its caller. A call without a line here
// does not compile; docs/operating/security.md has the same for people. Pure.
#ifndef SERVER_SERVICE_GUARD_CALL_DESCRIPTION_H_
#define SERVER_SERVICE_GUARD_CALL_DESCRIPTION_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/v1/admin.pb.h"
#include "kv/v1/key_value.pb.h"
#include "server/cluster/state/authorize.h"

namespace quorate {

struct CallDescription {
  enum class Kind : uint8_t {
    kLookAtNode,  // also before the node is of a cluster
    kLook,        // at the cluster, and at no key or value
    kRead,
    kWrite,
    kFound,   // a cluster; also before the node is of one
    kChange,  // of the cluster
    // Judged once more by the state that it is planned on, so nobody has to wait for its end.
    kChangeAccess,
  };

  std::string_view call;
  Kind kind = Kind::kLook;
  Need need{};
  uint32_t operations = 1;
  bool stores = false;  // the keyspace may hold more afterwards

  [[nodiscard]] bool is_for_keys() const { return kind == Kind::kRead || kind == Kind::kWrite; }
  [[nodiscard]] bool changes() const { return kind >= Kind::kWrite; }
};

[[nodiscard]] CallDescription Describe(const kv::v1::GetRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::PutRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::DeleteRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::IncrementRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::TouchRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::BatchRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::ScanRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::WatchRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::InitRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::GetClusterStateRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::GetNodeStatusRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::CreateKeyspaceRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::AlterKeyspaceRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::DropKeyspaceRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::ListReplicasRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::MovePartitionRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::RecoverPartitionRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::TransferLeaderRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::DrainNodeRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::RunRepairRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::GetRepairStatusRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::ListConflictsRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::ListTasksRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::ExplainPartitionRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::RecoverClusterRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::GetAccessRequest& request);
[[nodiscard]] CallDescription Describe(const kv::v1::ChangeAccessRequest& request);
[[nodiscard]] CallDescription AskedForMetrics();

}  // namespace quorate

#endif  // SERVER_SERVICE_GUARD_CALL_DESCRIPTION_H_
