// The data API on one node.
#ifndef SERVER_SERVICE_KEY_VALUE_SERVICE_H_
#define SERVER_SERVICE_KEY_VALUE_SERVICE_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/service/batch.h"
#include "server/service/read_ahead.h"
#include "server/service/routing.h"
#include "server/service/scan.h"
#include "server/service/service_context.h"
#include "server/service/services.h"

namespace quorate {

// Owned by the node. Threads and replies as in services.h; a lease read is answered on the calling
// thread without any hand-off.
class NodeKeyValueService final : public KeyValueService {
 public:
  // `context` outlives it.
  explicit NodeKeyValueService(const ServiceContext* context) : context_(context) {}

  void Dispatch(const CallContext& call, const KeyValueRpc& rpc) override;

 private:
  enum class Use : uint8_t { kRead, kWrite };

  // A request that may go on: where to, and until when.
  struct Admitted {
    SharedView view;
    const kv::v1::Keyspace* keyspace = nullptr;
    const kv::v1::PartitionPlacement* placement = nullptr;  // null for scans
    MonotonicTime deadline;
    RequestTrace* trace = nullptr;
    // What the session has seen; null: the request is of none.
    std::shared_ptr<const kv::v1::SessionToken> session{};

    [[nodiscard]] CallOptions terms() const { return {.deadline = deadline, .trace = trace}; }
    [[nodiscard]] GroupId group() const { return GroupId(placement->group_id()); }
  };

  MethodHandler<kv::v1::GetRequest> Handle;
  MethodHandler<kv::v1::BatchRequest> Handle;
  MethodHandler<kv::v1::ScanRequest> Handle;
  // Serves puts, deletes, increments and touches.
  template <class Request, class Response>
  void Handle(const CallContext& call, const Request& request, Reply<Response> reply);

  // `valid`: how the fields of the request were found; all else is looked at only if they are.
  [[nodiscard]] absl::StatusOr<Admitted> Admit(const absl::Status& valid, const CallContext& call,
                                               const kv::v1::RequestHeader& header) const;
  [[nodiscard]] absl::StatusOr<Admitted> AdmitKey(const absl::Status& valid,
                                                  const CallContext& call, Use use,
                                                  const kv::v1::RequestHeader& header,
                                                  std::string_view key) const;
  // Puts, deletes, increments and touches, once the command is made.
  template <class Response>
  void Write(const Admitted& admitted, internal::v1::Command command, Reply<Response> reply) const;
  [[nodiscard]] kv::v1::BatchResponse BatchResponseOf(const ClusterView& view, bool atomic,
                                                      BatchResults results) const;
  [[nodiscard]] absl::StatusOr<ScanPlan> PlanScan(const Admitted& admitted,
                                                  const kv::v1::ScanRequest& request,
                                                  uint64_t bounds_hash) const;
  void FillHeader(std::string version, kv::v1::ConsistencyReceipt receipt,
                  kv::v1::ResponseHeader* header) const;
  // Quorum keyspaces (key_value_service_quorum.cc). `asked`: the request's own wish, none or at
  // least the policy's.
  [[nodiscard]] static absl::StatusOr<QuorumPartition> QuorumPartitionOf(
      const Admitted& admitted, const kv::v1::PartitionPlacement& placement,
      kv::v1::QuorumSize asked);
  // Modes that only raft keyspaces have.
  [[nodiscard]] static absl::Status CheckQuorumMode(const Admitted& admitted,
                                                    const kv::v1::RequestHeader& header,
                                                    bool scans);
  void GetByQuorum(const Admitted& admitted, const kv::v1::GetRequest& request,
                   Reply<kv::v1::GetResponse> reply) const;
  template <class Request, class Response>
  void WriteByQuorum(const Admitted& admitted, const Request& request, Reply<Response> reply) const;
  [[nodiscard]] static absl::Status NeedsRaft(const kv::v1::Keyspace& keyspace,
                                              std::string_view what);
  void BatchByQuorum(const Admitted& admitted, const kv::v1::BatchRequest& request,
                     Reply<kv::v1::BatchResponse> reply) const;
  // How the key was read is told whether there is one or not. `age`: as ReplicaRead's.
  [[nodiscard]] absl::StatusOr<kv::v1::GetResponse> GetResponseOf(const ClusterView& view,
                                                                  std::optional<Duration> age,
                                                                  ReadAnswer answer) const;
  // Reads of raft keyspaces that no lease serves at once (key_value_service_replica.cc).
  [[nodiscard]] static Duration BoundOf(const kv::v1::RequestHeader& header,
                                        const kv::v1::KeyspacePolicy& policy);
  void GetFromReplica(const Admitted& admitted, kv::v1::ReadMode mode,
                      const kv::v1::GetRequest& request, Reply<kv::v1::GetResponse> reply) const;
  void AnswerGet(const Admitted& admitted, std::optional<Duration> age, ReadAnswer answer,
                 Reply<kv::v1::GetResponse>& reply) const;
  // What the session has seen now that an answer rests on this version of the partition.
  [[nodiscard]] static kv::v1::SessionToken NextToken(const Admitted& admitted,
                                                      const Version& partition_version);
  // The same for an error that tells something of the partition.
  [[nodiscard]] static absl::Status InSession(const Admitted& admitted,
                                              const Version& partition_version,
                                              absl::Status refused);

  const ServiceContext* const context_;
  const std::unique_ptr<ValueSizes> value_sizes_ = std::make_unique<ValueSizes>();
};

}  // namespace quorate

#endif  // SERVER_SERVICE_KEY_VALUE_SERVICE_H_
