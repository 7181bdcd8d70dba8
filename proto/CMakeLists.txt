quorate_proto(quorate_proto_kv PROTOS kv/v1/placement.proto kv/v1/receipt.proto
  kv/v1/errors.proto kv/v1/rpc_status.proto)
quorate_proto(quorate_proto_kv_service GRPC PROTOS kv/v1/key_value.proto kv/v1/admin.proto
  DEPENDS quorate_proto_kv)
quorate_proto(quorate_proto_internal PROTOS internal/v1/cluster_state.proto internal/v1/command.proto
    internal/v1/siblings.proto internal/v1/caller.proto internal/v1/redis.proto
  DEPENDS quorate_proto_kv_service)
quorate_proto(quorate_proto_health GRPC PROTOS grpc/health/v1/health.proto)
quorate_proto(quorate_proto_reflection GRPC PROTOS grpc/reflection/v1alpha/reflection.proto)
quorate_proto(quorate_proto_peer GRPC PROTOS internal/v1/peer.proto
  DEPENDS quorate_proto_internal)
# What kvbench speaks beside Quorate's own API.
quorate_proto(quorate_proto_bench GRPC PROTOS bench/echo.proto bench/etcd.proto)

quorate_library(quorate_errors SOURCES error_detail.cc grpc_status.cc keyspace_load.cc keyspace_settings.cc
          regions.cc session_token.cc
  DEPENDS quorate_proto_kv fmt::fmt absl::status absl::cord absl::strings gRPC::grpc++)

quorate_test(proto_test ONE_THREAD SOURCES method_test.cc
  DEPENDS quorate_errors quorate_proto_kv_service absl::statusor)

if(QUORATE_WITH_PROGRAMS)
  quorate_proto(quorate_proto_manifest PROTOS internal/v1/manifest.proto DEPENDS quorate_proto_kv_service)
  quorate_library(quorate_json_lines SOURCES json_lines.cc
    DEPENDS quorate_common quorate_proto_kv_service nlohmann_json::nlohmann_json)
endif()
