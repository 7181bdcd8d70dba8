# What is counted and bounded of requests; without gRPC, so that it can be tested without it.
quorate_library(quorate_front
  SOURCES admission_metrics.cc open_watch.cc pending_writes.cc request_log.cc request_metrics.cc credentials.cc
  DEPENDS quorate_admission quorate_proto_internal quorate_tls)
quorate_test(front_test SOURCES pending_writes_test.cc request_metrics_test.cc
  DEPENDS quorate_front quorate_runtime_testing)
