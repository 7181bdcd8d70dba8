quorate_library(quorate_passing
  SOURCES any_node_service.cc leader_search.cc passed_batch.cc passed_call.cc passing_context.cc
          request_exchange.cc request_line.cc
  DEPENDS quorate_service)

quorate_test(passing_test ONE_THREAD
  SOURCES any_node_service_test.cc leader_search_test.cc seen_window_test.cc
  DEPENDS quorate_passing quorate_runtime_testing)
