# Real processes on loopback. The tests are Python's unittest, with nothing beyond the standard
# library unless they say GRPC, and take the programs from QUORATE_BIN.
find_package(Python3 REQUIRED COMPONENTS Interpreter)

quorate_binary(integration_probe SOURCES probe_grpc.cc
  DEPENDS quorate_proto_node_services quorate_storage RocksDB::rocksdb-shared fmt::fmt)

quorate_binary(read_groups SOURCES read_groups.cc
  DEPENDS quorate_client quorate_placement quorate_runtime fmt::fmt)

quorate_binary(paced_load SOURCES paced_load.cc
  DEPENDS quorate_client absl::strings fmt::fmt Threads::Threads)

quorate_binary(history_load
  SOURCES append_user.cc bank_user.cc history_load.cc history_record.cc history_user.cc merged_user.cc
    redis_user.cc register_user.cc session_user.cc set_user.cc
  DEPENDS quorate_client quorate_checkers quorate_runtime absl::strings nlohmann_json::nlohmann_json fmt::fmt
    Threads::Threads)

quorate_binary(library_driver SOURCES library_driver.cc
  DEPENDS quorate_client quorate_common quorate_proto_kv absl::strings nlohmann_json::nlohmann_json)

quorate_binary(flood_grpc SOURCES flood_grpc.cc
  DEPENDS quorate_proto_kv_service quorate_errors gRPC::grpc++ fmt::fmt Threads::Threads)

quorate_add_to_tests(integration
  cluster_sim flood_grpc history_check history_load integration_probe kvbench kvctl kvd library_driver paced_load
  quorate_share read_groups)

# quorate_python_test(NAME [ALONE] [GRPC] [SECONDS s]): ALONE is for what measures, or needs all of the machine. It
# gives the label `measuring` in place of `integration`.
# SECONDS is said of long ones, which begin first. GRPC: it imports python3-grpcio or another package that only
# Debian's own Python finds.
function(quorate_python_test name)
  cmake_parse_arguments(ARG "ALONE;GRPC" "SECONDS" "" ${ARGN})
  quorate_refuse_unknown(${name} ${ARG_UNPARSED_ARGUMENTS})
  if(NOT ARG_SECONDS)
    set(ARG_SECONDS 10)
  endif()
  set(python ${Python3_EXECUTABLE})
  if(ARG_GRPC)
    set(python /usr/bin/python3)
  endif()
  set(label integration)
  if(ARG_ALONE)
    set(label measuring)
  endif()
  add_test(NAME integration.${name}
    COMMAND ${python} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py)
  set_tests_properties(integration.${name} PROPERTIES
    LABELS ${label} TIMEOUT 1800 RUN_SERIAL ${ARG_ALONE} COST ${ARG_SECONDS}
    ENVIRONMENT QUORATE_BIN=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
endfunction()

quorate_python_test(startup_test)
quorate_python_test(cluster_recover_test SECONDS 80)
quorate_python_test(access_test GRPC SECONDS 40)
quorate_python_test(accounts_test GRPC)
quorate_python_test(any_node_test GRPC)
quorate_python_test(backup_test SECONDS 70)
quorate_python_test(s3_mock_test SECONDS 50)
quorate_python_test(children_test SECONDS 20)
quorate_python_test(completion_test)
quorate_python_test(console_test GRPC SECONDS 200)
quorate_python_test(data_test)
quorate_python_test(demo_test)
quorate_python_test(everyday_test SECONDS 25)
quorate_python_test(expiry_test SECONDS 20)
quorate_python_test(fault_limits_test)
quorate_python_test(faults_test SECONDS 150)
quorate_python_test(golden_cluster_test SECONDS 30)
quorate_python_test(golden_directory_test SECONDS 40)
quorate_python_test(growth_test SECONDS 160)
quorate_python_test(history_test)
quorate_python_test(http_data_test SECONDS 30)
quorate_python_test(import_test)
quorate_python_test(kvctl_test SECONDS 30)
quorate_python_test(kvctl_watch_test SECONDS 20)
quorate_python_test(kvbench_test ALONE)
quorate_python_test(languages_test GRPC SECONDS 50)
quorate_python_test(libraries_test GRPC SECONDS 170)
quorate_python_test(library_failover_test GRPC SECONDS 40)
quorate_python_test(links_test SECONDS 55)
quorate_python_test(mtu_test)
quorate_python_test(many_groups_test SECONDS 50)
quorate_python_test(metrics_test SECONDS 20)
quorate_python_test(move_test SECONDS 60)
quorate_python_test(nemeses_test)
quorate_python_test(policy_test SECONDS 20)
quorate_python_test(reclaim_test SECONDS 65)
quorate_python_test(regions_test GRPC SECONDS 40)
quorate_python_test(recover_test SECONDS 65)
quorate_python_test(recovery_test)
quorate_python_test(cache_test SECONDS 15)
quorate_python_test(redis_copy_test GRPC SECONDS 5)
quorate_python_test(redis_keyspace_test GRPC SECONDS 30)
quorate_python_test(refusals_test GRPC SECONDS 30)
quorate_python_test(released_test)
quorate_python_test(released_packages_test GRPC)
quorate_python_test(repair_test)
quorate_python_test(repartition_test GRPC SECONDS 60)
quorate_python_test(resp_test GRPC SECONDS 60)
quorate_python_test(sigkill_test SECONDS 70)
quorate_python_test(sigstop_test SECONDS 50)
quorate_python_test(snapshot_test)
quorate_python_test(soak_test GRPC ALONE)
set_tests_properties(integration.released_test integration.released_packages_test integration.soak_test
  PROPERTIES LABELS released)
quorate_python_test(staleness_test ALONE)
quorate_python_test(tasks_test)
quorate_python_test(tls_test GRPC SECONDS 30)
quorate_python_test(pressure_test SECONDS 70)
quorate_python_test(troubles_test SECONDS 65)
# Whichever is first fetches promtool.
set_tests_properties(integration.metrics_test integration.troubles_test PROPERTIES RESOURCE_LOCK promtool)
quorate_python_test(wait_test GRPC SECONDS 40)
quorate_python_test(watch_http_test)
quorate_python_test(threads_test ALONE)
# Of all programs that use gRPC these are the ones that the thread sanitizer watches.
set_tests_properties(integration.threads_test PROPERTIES LABELS "measuring;tsan")
quorate_add_to_tests(tsan kvd kvctl)
quorate_python_test(flood_test ALONE)
