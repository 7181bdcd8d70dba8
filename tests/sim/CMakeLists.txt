# The simulator's base: whole nodes on virtual time, network and disks. Test binaries that use it list
# ${QUORATE_SIM_MAIN} among their sources: addresses must be fixed before anything runs.
quorate_library(quorate_sim
  SOURCES determinism.cc sim_clock.cc sim_disk.cc sim_env.cc sim_executor.cc sim_file_system.cc
          sim_network.cc sim_runtime.cc sim_scheduler.cc sim_wait.cc
  DEPENDS quorate_runtime ${CMAKE_DL_LIBS})

set(QUORATE_SIM_MAIN ${CMAKE_CURRENT_SOURCE_DIR}/sim_main.cc)

quorate_test(sim_base_test
  LABELS sim-fast
  SOURCES sim_disk_test.cc sim_env_test.cc sim_executor_test.cc sim_network_test.cc
          sim_runtime_test.cc sim_scheduler_test.cc sim_wait_test.cc snapshot_install_test.cc ${QUORATE_SIM_MAIN}
  DEPENDS quorate_sim quorate_storage)

add_subdirectory(checkers)
add_subdirectory(cluster)
add_subdirectory(workloads)

# Seeds for one workload alone, with the faults that it is for. RUN_SERIAL: it uses all processors by itself.
add_test(NAME sim_freshness COMMAND ${PROJECT_SOURCE_DIR}/tools/simulate --binary $<TARGET_FILE:cluster_sim>
  --workload freshness --seeds 32..43 --shrink-minutes 1)
set_tests_properties(sim_freshness PROPERTIES LABELS sim RUN_SERIAL TRUE TIMEOUT 900)
add_test(NAME sim_slow COMMAND ${PROJECT_SOURCE_DIR}/tools/simulate --binary $<TARGET_FILE:cluster_sim>
  --workload slow --seeds 1..5 --shrink-minutes 1)
set_tests_properties(sim_slow PROPERTIES LABELS sim RUN_SERIAL TRUE TIMEOUT 900)
add_test(NAME sim_rivals COMMAND ${PROJECT_SOURCE_DIR}/tools/simulate --binary $<TARGET_FILE:cluster_sim>
  --workload rivals --seeds 1..8 --demand --shrink-minutes 1)
set_tests_properties(sim_rivals PROPERTIES LABELS sim RUN_SERIAL TRUE TIMEOUT 900)
add_test(NAME sim_watch COMMAND ${PROJECT_SOURCE_DIR}/tools/simulate --binary $<TARGET_FILE:cluster_sim>
  --workload watch --seeds 1..12 --demand --shrink-minutes 1)
set_tests_properties(sim_watch PROPERTIES LABELS sim RUN_SERIAL TRUE TIMEOUT 900)
add_test(NAME sim_expiry COMMAND ${PROJECT_SOURCE_DIR}/tools/simulate --binary $<TARGET_FILE:cluster_sim>
  --workload expiry --seeds 1..10 --demand --shrink-minutes 1)
set_tests_properties(sim_expiry PROPERTIES LABELS sim RUN_SERIAL TRUE TIMEOUT 900)
add_test(NAME sim_lock COMMAND ${PROJECT_SOURCE_DIR}/tools/simulate --binary $<TARGET_FILE:cluster_sim>
  --workload lock --seeds 1..8 --demand --shrink-minutes 1)
set_tests_properties(sim_lock PROPERTIES LABELS sim RUN_SERIAL TRUE TIMEOUT 900)
