quorate_library(quorate_entry
  SOURCES admission.cc admission_metrics.cc admission_window.cc open_watch.cc request_entry.cc request_log.cc
          request_metrics.cc
  DEPENDS quorate_runtime quorate_errors quorate_proto_internal fmt::fmt)

quorate_test(entry_test
  SOURCES admission_test.cc admission_window_test.cc incoming_request_test.cc request_metrics_test.cc
  DEPENDS quorate_entry quorate_runtime_testing)
