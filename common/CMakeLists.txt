quorate_library(quorate_common
  SOURCES address.cc burst.cc clock.cc encoding.cc event_loop.cc lent_thread.cc local_accounts.cc random.cc
          routing_key.cc step_pump.cc text_parsing.cc
  DEPENDS absl::flat_hash_map absl::btree absl::any_invocable absl::inlined_vector absl::status
          absl::statusor absl::strings PkgConfig::XXHASH fmt::fmt Threads::Threads)
quorate_hot(quorate_common)
quorate_library(quorate_runtime_testing SOURCES testing/manual_loops.cc DEPENDS quorate_common)

quorate_library(quorate_tls
  SOURCES tls/certificate.cc tls/connection_probes.cc tls/issuer.cc tls/tls_material.cc tls/tls_socket.cc
          tls/token.cc
  DEPENDS quorate_common OpenSSL::SSL OpenSSL::Crypto)
quorate_library(quorate_common_grpc SOURCES grpc_log.cc tls/grpc_dial.cc tls/grpc_exit.cc
  DEPENDS quorate_tls gRPC::grpc++)

quorate_test(common_test
  SOURCES address_test.cc burst_test.cc clock_test.cc event_loop_test.cc lent_thread_test.cc random_test.cc
          routing_key_test.cc step_pump_test.cc timer_table_test.cc text_parsing_test.cc
          backoff_test.cc periodic_task_test.cc status_macros_test.cc testing/manual_loops_test.cc
  DEPENDS quorate_runtime_testing)
quorate_test(grpc_exit_test SOURCES tls/grpc_exit_test.cc DEPENDS quorate_common_grpc)
quorate_test(tls_test
  SOURCES tls/certificate_test.cc tls/tls_material_test.cc tls/tls_socket_test.cc tls/token_test.cc
  DEPENDS quorate_tls quorate_runtime_testing)
