# The simulator's base: whole nodes on virtual time, network and disks. Test binaries that use it list
# ${QUORATE_SIM_MAIN} among their sources: addresses must be fixed before anything runs.
quorate_library(quorate_sim
  SOURCES determinism.cc sim_clock.cc sim_disk.cc sim_env.cc sim_executor.cc sim_file_system.cc
          sim_network.cc sim_runtime.cc sim_scheduler.cc sim_wait.cc
  DEPENDS quorate_runtime protobuf::libprotobuf ${CMAKE_DL_LIBS})
quorate_hot(quorate_sim)

set(QUORATE_SIM_MAIN ${CMAKE_CURRENT_SOURCE_DIR}/sim_main.cc)

quorate_test(sim_base_test
  LABELS sim-fast
  SOURCES sim_disk_test.cc sim_env_test.cc sim_executor_test.cc sim_network_test.cc
          sim_runtime_test.cc sim_scheduler_test.cc sim_wait_test.cc snapshot_install_test.cc ${QUORATE_SIM_MAIN}
  DEPENDS quorate_sim quorate_storage)

add_subdirectory(checkers)
add_subdirectory(cluster)
add_subdirectory(workloads)

# add_seeds(NAME FEW ALL OPTION…) runs tools/simulate with these options: on the seeds FEW in the check, and on ALL
# in the full check. A few seeds cannot reach every rare event, so only the full check passes --demand on.
function(add_seeds name few all)
  set(simulate ${PROJECT_SOURCE_DIR}/tools/simulate --binary $<TARGET_FILE:cluster_sim> --shrink-minutes 2 ${ARGN})
  add_test(NAME ${name} COMMAND ${simulate} --seeds ${all})
  # It uses all processors by itself.
  set_tests_properties(${name} PROPERTIES LABELS sim-all-seeds RUN_SERIAL TRUE TIMEOUT 3600)
  list(REMOVE_ITEM simulate --demand)
  add_test(NAME ${name}_few COMMAND ${simulate} --seeds ${few} --jobs 1)
  set_tests_properties(${name}_few PROPERTIES LABELS sim-few-seeds COST 30 TIMEOUT 900)
endfunction()

# The mixed simulation.
add_seeds(sim_seeds 1..16 1..200 --demand)
# A build that does not sync must be noticed.
add_seeds(sim_mutant_without_fsync 1..3 1..10 --set lying_log_syncs=1 --kind crash,crash-all --twice-every 0
  --expect-failure)
# Each of these runs one workload, with the faults that it is for.
add_seeds(sim_freshness 32..33 32..43 --workload freshness)
add_seeds(sim_redis 1..6 1..100 --workload redis)
add_seeds(sim_regions 1..4 1..40 --workload regions)
add_seeds(sim_slow 1 1..5 --workload slow)
