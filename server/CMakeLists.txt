add_subdirectory(runtime)
add_subdirectory(runtime/tls)
add_subdirectory(placement)
add_subdirectory(storage)
add_subdirectory(redis)
add_subdirectory(redis/scripts)
add_subdirectory(cluster/state)
add_subdirectory(cluster/planning)
add_subdirectory(cluster/planning/testing)
add_subdirectory(cluster)
add_subdirectory(exchange)
add_subdirectory(quorum)
add_subdirectory(maintenance)
add_subdirectory(replication)
add_subdirectory(watch)
add_subdirectory(cache)
add_subdirectory(redis/execution)
add_subdirectory(entry)
add_subdirectory(service)
add_subdirectory(service/forwarding)
add_subdirectory(service/guard)
add_subdirectory(transactions)
add_subdirectory(jobs/backup)
add_subdirectory(jobs/copy)
add_subdirectory(admin)
add_subdirectory(front)
add_subdirectory(front/grpc)
add_subdirectory(front/http)
add_subdirectory(front/resp)

quorate_library(quorate_node SOURCES node.cc node_metrics.cc node_stores.cc
  DEPENDS quorate_admin quorate_forwarding quorate_maintenance quorate_replication quorate_storage quorate_runtime
          RocksDB::rocksdb-shared fmt::fmt)
quorate_test(node_metrics_test ONE_THREAD SOURCES node_metrics_test.cc
  DEPENDS quorate_node quorate_runtime_testing)
quorate_test(state_scale_test ONE_THREAD OPTIMISED SOURCES state_scale_test.cc
  DEPENDS quorate_admin quorate_storage quorate_runtime_testing RocksDB::rocksdb-shared)

if(NOT QUORATE_WITH_PROGRAMS)
  return()
endif()
quorate_library(quorate_node_options SOURCES options/kvd_options.cc options/config_keys.cc options/option_table.cc
          options/option_values.cc
  DEPENDS quorate_runtime absl::statusor fmt::fmt)
quorate_unoptimised_under_sanitizers(quorate_node_options)
quorate_test(node_options_test ONE_THREAD SOURCES options/connection_limits_test.cc options/kvd_options_test.cc
          options/node_size_test.cc
  DEPENDS quorate_node_options
  DEFINES QUORATE_SAMPLE_CONFIG="${PROJECT_SOURCE_DIR}/deploy/kvd.toml")

quorate_binary(kvd SOURCES main.cc
  DEPENDS quorate_audit_files quorate_node quorate_node_options quorate_peer_transport_grpc quorate_service_grpc
          quorate_service_http quorate_redis_scripts quorate_resp_server absl::synchronization)
target_compile_definitions(kvd PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")
# What one thread allocates another frees, in batches, which the C library's allocator is slow at: a
# write took a fifth more processor time. The sanitizers bring an allocator of their own.
if(NOT QUORATE_SANITIZE)
  target_link_libraries(kvd PRIVATE PkgConfig::JEMALLOC)
endif()
