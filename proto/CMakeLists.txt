quorate_proto(quorate_proto_kv
  MESSAGES kv/v1/admin.proto kv/v1/errors.proto kv/v1/key_value.proto kv/v1/placement.proto kv/v1/receipt.proto
           kv/v1/rpc_status.proto)
quorate_proto(quorate_proto_kv_service SERVICES kv/v1/admin.proto kv/v1/key_value.proto DEPENDS quorate_proto_kv)
quorate_proto(quorate_proto_internal
  MESSAGES internal/v1/caller.proto internal/v1/cluster_state.proto internal/v1/command.proto internal/v1/peer.proto
           internal/v1/redis.proto internal/v1/siblings.proto
  DEPENDS quorate_proto_kv)
# What a node serves beside the public API.
quorate_proto(quorate_proto_node_services
  MESSAGES grpc/health/v1/health.proto grpc/reflection/v1alpha/reflection.proto
  SERVICES grpc/health/v1/health.proto grpc/reflection/v1alpha/reflection.proto internal/v1/peer.proto
  DEPENDS quorate_proto_internal)
# What kvbench speaks beside Quorate's own API.
quorate_proto(quorate_proto_bench
  MESSAGES bench/echo.proto bench/etcd.proto SERVICES bench/echo.proto bench/etcd.proto)

quorate_library(quorate_errors SOURCES error_detail.cc grpc_status.cc keyspace_load.cc keyspace_settings.cc
          regions.cc session_token.cc
  DEPENDS quorate_proto_kv fmt::fmt absl::status absl::cord absl::strings gRPC::grpc++)

quorate_test(proto_test ONE_THREAD SOURCES method_test.cc
  DEPENDS quorate_errors quorate_proto_kv_service absl::statusor)

if(QUORATE_WITH_PROGRAMS)
  quorate_proto(quorate_proto_manifest MESSAGES internal/v1/manifest.proto DEPENDS quorate_proto_kv)
  quorate_library(quorate_json_lines SOURCES json_lines.cc
    DEPENDS quorate_common quorate_proto_kv nlohmann_json::nlohmann_json)
endif()
