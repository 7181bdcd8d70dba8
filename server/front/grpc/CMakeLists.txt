# What stands between gRPC and the services.
quorate_sources(quorate_grpc
  grpc_call_context.cc grpc_incoming_call.cc grpc_pipeline_call.cc grpc_reflection.cc grpc_scan_call.cc
  grpc_server.cc grpc_watch_call.cc)
quorate_test(grpc_server_test LABELS sockets SOURCES grpc_server_test.cc
  DEPENDS quorate_grpc)
quorate_test(grpc_pipeline_call_test LABELS sockets SOURCES grpc_pipeline_call_test.cc
  DEPENDS quorate_grpc)
quorate_test(grpc_watch_call_test LABELS sockets SOURCES grpc_watch_call_test.cc
  DEPENDS quorate_grpc)
quorate_test(grpc_loop_test LABELS sockets SOURCES grpc_loop_test.cc
  DEPENDS quorate_grpc)
