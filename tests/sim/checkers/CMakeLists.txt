# What decides whether clients saw what they were promised: for the simulator and for real processes.
quorate_library(quorate_checkers
  SOURCES append.cc append_lists.cc bank.cc check_history.cc counter.cc dependency_graph.cc history.cc
    history_lines.cc linearizability.cc pair.cc positions.cc recency.cc register_operations.cc register_search.cc set.cc
    siblings.cc redis.cc redis_model.cc redis_request.cc
  DEPENDS quorate_runtime fmt::fmt nlohmann_json::nlohmann_json)

quorate_binary(history_check SOURCES history_check.cc DEPENDS quorate_checkers)

quorate_test(checkers_test OPTIMISED
  SOURCES append_random_test.cc append_test.cc bank_test.cc check_history_test.cc counter_random_test.cc
    counter_test.cc history_test.cc linearizability_random_test.cc linearizability_test.cc pair_test.cc
    positions_test.cc recency_test.cc redis_test.cc set_test.cc siblings_test.cc
  DEPENDS quorate_checkers)
