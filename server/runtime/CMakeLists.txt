# The client library's users need neither spdlog nor RocksDB.
set(node_sources)
set(rocksdb)
set(spdlog)
if(QUORATE_WITH_NODE)
  set(node_sources log.cc production_runtime.cc volume.cc)
  set(rocksdb RocksDB::rocksdb-shared)
  set(spdlog spdlog::spdlog)
endif()
quorate_library(quorate_runtime
  SOURCES address.cc burst.cc call_time.cc clock.cc event_loop.cc free_port.cc lent_thread.cc metrics.cc
          process_figures.cc process_memory.cc random.cc step_pump.cc typed_text.cc
  ALONE ${node_sources}
  DEPENDS absl::flat_hash_map absl::btree absl::any_invocable absl::inlined_vector absl::status
          absl::statusor ${rocksdb} fmt::fmt ${spdlog} Threads::Threads)

quorate_library(quorate_runtime_testing SOURCES testing/manual_loops.cc DEPENDS quorate_runtime)

quorate_test(runtime_test
  SOURCES burst_test.cc byte_rate_test.cc call_time_test.cc clock_test.cc event_loop_test.cc fair_share_test.cc
          lent_thread_test.cc log_test.cc metrics_test.cc process_figures_test.cc
          process_memory_test.cc production_runtime_test.cc random_test.cc step_pump_test.cc
          address_test.cc timer_table_test.cc typed_text_test.cc volume_test.cc testing/manual_loops_test.cc
  DEPENDS quorate_runtime quorate_runtime_testing)

# Apart, because of what it costs to compile: for the gRPC adapters only.
quorate_library(quorate_runtime_grpc
  SOURCES grpc_acceptor.cc grpc_completion_loop.cc grpc_listen.cc grpc_log.cc grpc_unknown_methods.cc
          connection_corks.cc silent_connections.cc
  DEPENDS quorate_runtime gRPC::grpc++)
quorate_test(connections_test ONE_THREAD SOURCES connection_corks_test.cc silent_connections_test.cc
  DEPENDS quorate_runtime_grpc)

if(NOT QUORATE_WITH_NODE)
  return()
endif()
quorate_library(quorate_audit_files SOURCES audit_files.cc DEPENDS quorate_runtime)
quorate_test(audit_files_test ONE_THREAD SOURCES audit_files_test.cc
  DEPENDS quorate_audit_files quorate_runtime_testing)

# Peer messages over gRPC.
quorate_library(quorate_peer_transport_grpc
  SOURCES peer_stream_grpc.cc peer_transport_grpc.cc resolved_names.cc
  DEPENDS quorate_tls_dial quorate_tls_port quorate_proto_peer absl::statusor)
quorate_test(peer_transport_grpc_test LABELS integration SOURCES peer_transport_grpc_test.cc
  DEPENDS quorate_peer_transport_grpc)
