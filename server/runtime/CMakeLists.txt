quorate_library(quorate_runtime
  SOURCES call_deadline.cc coroutine.cc free_port.cc log.cc metrics.cc process_stats.cc
          pressure.cc process_memory.cc production_runtime.cc request_draw.cc round_trips.cc volume.cc
  DEPENDS quorate_common absl::statusor RocksDB::rocksdb-shared spdlog::spdlog)
quorate_hot(quorate_runtime)

quorate_test(runtime_test
  SOURCES byte_rate_test.cc call_deadline_test.cc coroutine_test.cc fair_share_test.cc log_test.cc
          metrics_test.cc process_stats_test.cc process_memory_test.cc production_runtime_test.cc
          pressure_test.cc request_draw_test.cc round_trips_test.cc volume_test.cc
  DEPENDS quorate_runtime quorate_runtime_testing)

quorate_sources(quorate_grpc
  connection_corks.cc grpc_acceptor.cc grpc_completion_loop.cc grpc_listen.cc grpc_unknown_methods.cc
  silent_connections.cc socket_loop.cc spare_pollers.cc)
quorate_test(connections_test ONE_THREAD SOURCES connection_corks_test.cc silent_connections_test.cc
  DEPENDS quorate_grpc)

quorate_test(spare_pollers_test SOURCES spare_pollers_test.cc DEPENDS quorate_grpc)
quorate_test(socket_loop_test SOURCES socket_loop_test.cc DEPENDS quorate_grpc)

if(QUORATE_WITH_PROGRAMS)
  quorate_sources(quorate_kvd audit_files.cc)
endif()
quorate_test(audit_files_test ONE_THREAD SOURCES audit_files_test.cc
  DEPENDS quorate_kvd quorate_runtime_testing)

# Peer messages over gRPC.
quorate_sources(quorate_grpc peer_stream_grpc.cc peer_transport_grpc.cc resolved_names.cc)
quorate_test(peer_transport_grpc_test LABELS sockets SOURCES peer_transport_grpc_test.cc
  DEPENDS quorate_grpc)
