# What is counted and bounded of requests; without gRPC, so that it can be tested without it.
quorate_library(quorate_front
  SOURCES admission_metrics.cc open_watch.cc pending_writes.cc request_log.cc request_metrics.cc credentials.cc
  DEPENDS quorate_admission quorate_proto_internal quorate_tls)
quorate_test(front_test SOURCES pending_writes_test.cc request_metrics_test.cc
  DEPENDS quorate_front quorate_runtime_testing)

# What stands between gRPC and the services.
quorate_library(quorate_service_grpc
  SOURCES grpc_call_context.cc grpc_pipeline_call.cc grpc_reflection.cc grpc_scan_call.cc
          grpc_incoming_call.cc grpc_server.cc grpc_watch_call.cc
  DEPENDS quorate_front quorate_tls_port quorate_proto_kv_service quorate_proto_health
          quorate_known_fields quorate_proto_reflection quorate_errors absl::statusor)
quorate_test(grpc_server_test LABELS integration SOURCES grpc_server_test.cc
  DEPENDS quorate_service_grpc)
quorate_test(grpc_pipeline_call_test LABELS integration SOURCES grpc_pipeline_call_test.cc
  DEPENDS quorate_service_grpc)
quorate_test(grpc_watch_call_test LABELS integration SOURCES grpc_watch_call_test.cc
  DEPENDS quorate_service_grpc)
quorate_test(grpc_loop_test LABELS integration SOURCES grpc_loop_test.cc
  DEPENDS quorate_service_grpc)

# The HTTP ports, which only kvd has.
if(NOT QUORATE_WITH_PROGRAMS)
  return()
endif()
# What requests and answers mean.
quorate_library(quorate_http_translation
  SOURCES http_answer.cc http_request.cc http_text.cc http_transact.cc http_watch_events.cc
  ALONE http_head.cc
  DEPENDS quorate_service quorate_cluster_state quorate_errors quorate_json_lines Boost::headers fmt::fmt)
# No input may abort the node.
set_source_files_properties(http_head.cc PROPERTIES COMPILE_DEFINITIONS BOOST_DISABLE_ASSERTS)
quorate_test(http_translation_test ONE_THREAD
  SOURCES http_answer_test.cc http_head_test.cc http_request_test.cc http_text_test.cc
          http_watch_events_test.cc
  DEPENDS quorate_http_translation)
quorate_library(quorate_service_http
  SOURCES http_connection.cc http_connections.cc http_data_server.cc http_exchange.cc
          http_ready_check.cc http_server.cc http_watch_call.cc
  DEPENDS quorate_http_translation quorate_front quorate_runtime_grpc quorate_tls_node PkgConfig::HTTPLIB)
# A unit test in spite of its sockets, so that the sanitizers see these threads.
quorate_test(http_data_server_test SOURCES http_data_server_test.cc http_watch_call_test.cc
  DEPENDS quorate_service_http)
quorate_test(http_server_test SOURCES http_server_test.cc DEPENDS quorate_service_http)
