quorate_library(quorate_kvbench
  SOURCES cpu_time.cc event_times.cc latency_histogram.cc options.cc report.cc workload.cc
  DEPENDS quorate_runtime CLI11::CLI11 nlohmann_json::nlohmann_json fmt::fmt)

quorate_library(quorate_kvbench_grpc
  SOURCES driver_grpc.cc echo_server_grpc.cc echo_target_grpc.cc etcd_target_grpc.cc
          quorate_target_grpc.cc target_grpc.cc watchers_grpc.cc
  DEPENDS quorate_kvbench quorate_proto_bench quorate_proto_kv_service quorate_errors quorate_placement quorate_grpc
          quorate_client absl::statusor)

quorate_binary(kvbench SOURCES main.cc DEPENDS quorate_kvbench_grpc absl::synchronization)

# tools/compare preloads these into the programs that it measures.
if(NOT QUORATE_SANITIZE)
  add_library(lock_times MODULE lock_times.cc)
  add_library(slow_reads MODULE slow_reads.cc)
  set_target_properties(lock_times slow_reads PROPERTIES
    PREFIX "" LIBRARY_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  add_dependencies(kvbench lock_times slow_reads)
endif()

quorate_test(kvbench_test ONE_THREAD
  SOURCES cpu_time_test.cc event_times_test.cc latency_histogram_test.cc options_test.cc
          report_test.cc timetable_test.cc workload_test.cc
  DEPENDS quorate_kvbench)
