quorate_sources(quorate_service
  admission.cc admission_metrics.cc admission_window.cc open_watch.cc request_entry.cc request_log.cc
  request_metrics.cc)

quorate_test(entry_test
  SOURCES admission_test.cc admission_window_test.cc incoming_request_test.cc request_metrics_test.cc
  DEPENDS quorate_service quorate_runtime_testing)
