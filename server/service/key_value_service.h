#ifndef SERVER_SERVICE_KEY_VALUE_SERVICE_H_
#define SERVER_SERVICE_KEY_VALUE_SERVICE_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/entry/services.h"
#include "server/service/batch.h"
#include "server/service/read_ahead.h"
#include "server/service/routing.h"
#include "server/service/scan.h"
#include "server/service/service_context.h"

namespace quorate {

// Serves the data API on this node, which owns it. See services.h for threads and replies. A get of
// a key in memory is answered on the calling thread, or on the one that receives its confirmation.
class NodeKeyValueService final : public KeyValueService {
 public:
  // `context` outlives it.
  explicit NodeKeyValueService(const ServiceContext* context) : context_(context) {}

  void Dispatch(const CallContext& call, const KeyValueRpc& rpc) override;

 private:
  enum class Use : uint8_t { kRead, kScan, kWrite, kBlindDelete };

  // An admitted request's destination and deadline.
  struct Admitted {
    SharedView view;
    const kv::v1::Keyspace* keyspace = nullptr;
    const kv::v1::PartitionPlacement* placement = nullptr;  // null for scans
    MonotonicTime deadline;
    RequestTrace* trace = nullptr;
    // Null if the request is not part of a session.
    std::shared_ptr<const kv::v1::SessionToken> session{};
    std::string region{};  // the client's, if the keyspace has regional quorums

    [[nodiscard]] CallOptions options() const { return {.deadline = deadline, .trace = trace}; }
    [[nodiscard]] GroupId group() const { return GroupId(placement->group_id()); }
  };

  MethodHandler<kv::v1::GetRequest> Handle;
  MethodHandler<kv::v1::BatchRequest> Handle;
  MethodHandler<kv::v1::TransactRequest> Handle;
  MethodHandler<kv::v1::ScanRequest> Handle;
  MethodHandler<internal::v1::ExecuteRequest> Handle;  // in key_value_service_redis.cc
  // Serves puts, deletes, increments and touches.
  template <class Request, class Response>
  void Handle(const CallContext& call, const Request& request, Reply<Response> reply);

  // `valid` is the result of validating the request. If it is an error, nothing else is checked.
  [[nodiscard]] absl::StatusOr<Admitted> Admit(const absl::Status& valid, const CallContext& call,
                                               const kv::v1::RequestHeader& header) const;
  [[nodiscard]] absl::StatusOr<Admitted> AdmitKey(const absl::Status& valid,
                                                  const CallContext& call, Use use,
                                                  const kv::v1::RequestHeader& header,
                                                  std::string_view key) const;
  [[nodiscard]] absl::StatusOr<Admitted> AdmitCommands(
      const CallContext& call, const internal::v1::ExecuteRequest& request) const;
  // Proposes the command of a put, delete, increment or touch.
  template <class Response>
  void Write(const Admitted& admitted, internal::v1::Command command, Reply<Response> reply) const;
  [[nodiscard]] kv::v1::BatchResponse BatchResponseOf(const ClusterView& view, bool atomic,
                                                      BatchResults results) const;
  [[nodiscard]] absl::StatusOr<ScanPlan> PlanScan(const Admitted& admitted,
                                                  const kv::v1::ScanRequest& request,
                                                  uint64_t bounds_hash) const;
  void FillHeader(std::string version, kv::v1::ConsistencyReceipt receipt,
                  kv::v1::ResponseHeader* header) const;
  // These serve quorum keyspaces (key_value_service_quorum.cc). `asked` is the request's own
  // quorum, which is either unset or at least the policy's.
  [[nodiscard]] static absl::StatusOr<QuorumPartition> QuorumPartitionOf(
      const Admitted& admitted, const kv::v1::PartitionPlacement& placement,
      kv::v1::QuorumSize asked, Use use);
  // Rejects the read modes that only raft keyspaces support.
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
  // Attaches a receipt whether or not the key exists. For `age`, see ReplicaRead.
  [[nodiscard]] absl::StatusOr<kv::v1::GetResponse> GetResponseOf(const ClusterView& view,
                                                                  std::optional<Duration> age,
                                                                  ReadAnswer answer) const;
  // These serve raft reads that a lease cannot answer at once (key_value_service_replica.cc).
  [[nodiscard]] static Duration BoundOf(const kv::v1::RequestHeader& header,
                                        const kv::v1::KeyspacePolicy& policy);
  void GetFromReplica(const Admitted& admitted, kv::v1::ReadMode mode,
                      const kv::v1::GetRequest& request, Reply<kv::v1::GetResponse> reply) const;
  void AnswerGet(const Admitted& admitted, std::optional<Duration> age, ReadAnswer answer,
                 Reply<kv::v1::GetResponse>& reply) const;
  // Returns the session token, advanced to this version of the partition.
  [[nodiscard]] static kv::v1::SessionToken NextToken(const Admitted& admitted,
                                                      const Version& partition_version);
  // Attaches that token to an error that reveals the partition's state.
  [[nodiscard]] static absl::Status InSession(const Admitted& admitted,
                                              const Version& partition_version,
                                              absl::Status refused);

  const ServiceContext* const context_;
  const std::unique_ptr<ValueSizes> value_sizes_ = std::make_unique<ValueSizes>();
};

}  // namespace quorate

#endif  // SERVER_SERVICE_KEY_VALUE_SERVICE_H_
