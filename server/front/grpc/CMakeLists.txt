# What stands between gRPC and the services.
quorate_library(quorate_service_grpc
  SOURCES grpc_call_context.cc grpc_pipeline_call.cc grpc_reflection.cc grpc_scan_call.cc
          grpc_incoming_call.cc grpc_server.cc grpc_watch_call.cc
  DEPENDS quorate_front quorate_tls_port quorate_proto_kv_service quorate_proto_health
          quorate_known_fields quorate_proto_reflection quorate_errors absl::statusor)
quorate_unoptimised_under_sanitizers(quorate_service_grpc)
quorate_test(grpc_server_test LABELS integration SOURCES grpc_server_test.cc
  DEPENDS quorate_service_grpc)
quorate_test(grpc_pipeline_call_test LABELS integration SOURCES grpc_pipeline_call_test.cc
  DEPENDS quorate_service_grpc)
quorate_test(grpc_watch_call_test LABELS integration SOURCES grpc_watch_call_test.cc
  DEPENDS quorate_service_grpc)
quorate_test(grpc_loop_test LABELS integration SOURCES grpc_loop_test.cc
  DEPENDS quorate_service_grpc)
