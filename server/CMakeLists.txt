# These libraries span several directories, which add their sources with quorate_sources. A few large ones compile
# much faster than one for each directory. tools/tidy keeps the layers inside them apart.
quorate_library(quorate_cluster
  DEPENDS quorate_errors quorate_placement quorate_replication absl::flat_hash_map absl::statusor fmt::fmt)
quorate_library(quorate_protocols DEPENDS quorate_cluster quorate_redis absl::flat_hash_set PkgConfig::XXHASH)
quorate_library(quorate_service DEPENDS quorate_protocols)
quorate_library(quorate_node DEPENDS quorate_service)
foreach(library cluster protocols service node)
  quorate_without_assertions(quorate_${library})
endforeach()
quorate_unoptimised_under_sanitizers(quorate_node)
# The ports for gRPC clients and peers, and what other ports share with them.
quorate_library(quorate_grpc
  DEPENDS quorate_common_grpc quorate_proto_kv_service quorate_proto_node_services quorate_service)
quorate_unoptimised_under_sanitizers(quorate_grpc)
if(QUORATE_WITH_PROGRAMS)
  # What kvd has beyond the node that applications link: options, audit files, and the HTTP and Redis ports.
  quorate_library(quorate_kvd DEPENDS quorate_grpc quorate_json_lines Boost::headers PkgConfig::HTTPLIB)
  quorate_unoptimised_under_sanitizers(quorate_kvd)
  # No input may abort the node.
  target_compile_definitions(quorate_kvd PRIVATE BOOST_DISABLE_ASSERTS)
endif()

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

quorate_sources(quorate_node node.cc node_metrics.cc node_stores.cc)
quorate_test(node_metrics_test ONE_THREAD SOURCES node_metrics_test.cc
  DEPENDS quorate_node quorate_runtime_testing)
quorate_test(state_scale_test ONE_THREAD OPTIMISED SOURCES state_scale_test.cc
  DEPENDS quorate_node quorate_storage quorate_runtime_testing RocksDB::rocksdb-shared)

if(NOT QUORATE_WITH_PROGRAMS)
  return()
endif()
quorate_sources(quorate_kvd
  options/config_keys.cc options/kvd_options.cc options/option_table.cc options/option_values.cc)
quorate_test(node_options_test ONE_THREAD SOURCES options/connection_limits_test.cc options/kvd_options_test.cc
          options/node_size_test.cc
  DEPENDS quorate_kvd
  DEFINES QUORATE_SAMPLE_CONFIG="${PROJECT_SOURCE_DIR}/deploy/kvd.toml")

quorate_binary(kvd SOURCES main.cc
  DEPENDS quorate_kvd quorate_node quorate_grpc quorate_redis_scripts absl::synchronization)
target_compile_definitions(kvd PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")
# What one thread allocates another frees, in batches, which the C library's allocator is slow at: a
# write took a fifth more processor time. The sanitizers bring an allocator of their own.
if(NOT QUORATE_SANITIZE)
  target_link_libraries(kvd PRIVATE PkgConfig::JEMALLOC)
endif()
