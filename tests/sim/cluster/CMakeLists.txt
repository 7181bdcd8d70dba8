# Whole nodes and clients in one process.
quorate_library(quorate_sim_cluster
  SOURCES damage_injection.cc fault_injection.cc fault_schedule.cc file_harm.cc node_repair.cc partition_shape.cc plan_words.cc raft_observer.cc receipt_check.cc record_harm.cc sim_client.cc sim_cluster.cc sim_log_writer.cc sim_redis_connection.cc sim_transport.cc sim_watch_line.cc
  DEPENDS quorate_sim quorate_raft_testing quorate_node quorate_kvd quorate_redis_scripts quorate_client
          quorate_errors fmt::fmt)
quorate_hot(quorate_sim_cluster)

# Runs that are drawn from a seed, or read from text.
quorate_library(quorate_sim_run
  SOURCES advice_follower.cc agreement.cc disaster.cc draw_plan.cc fault_draw.cc lasting_fault.cc run.cc run_plan.cc run_trace.cc
          run_floors.cc run_settings.cc
  DEPENDS quorate_sim_workloads)

quorate_binary(cluster_sim SOURCES allocator.cc cluster_sim_main.cc
  DEPENDS quorate_sim_run nlohmann_json::nlohmann_json)
# The sanitizers bring an allocator of their own.
if(NOT QUORATE_SANITIZE)
  target_link_libraries(cluster_sim PRIVATE PkgConfig::JEMALLOC)
endif()

quorate_add_to_tests(sim-fast cluster_sim)

quorate_test(sim_cluster_test
  LABELS sim-fast
  SOURCES alter_test.cc balance_test.cc broken_store_test.cc buffered_owners_test.cc buffered_test.cc conflict_test.cc deleted_keys_test.cc disk_room_test.cc disk_time_test.cc expiry_judge_test.cc expiry_test.cc quorum_expiry_test.cc fault_draw_test.cc fault_injection_test.cc fault_schedule_test.cc file_damage_test.cc full_disk_test.cc
    hot_keys_test.cc
    lock_test.cc meta_outage_test.cc node_repair_test.cc outage_test.cc pacelc_test.cc partition_shape_test.cc purge_test.cc quorum_batch_test.cc receipt_check_test.cc receipt_test.cc rebuild_test.cc recover_test.cc rejoin_test.cc repair_test.cc replica_read_test.cc rivals_judge_test.cc run_plan_test.cc run_test.cc sloppy_test.cc upgrade_test.cc histories_test.cc any_node_test.cc watch_judge_test.cc watch_test.cc access_test.cc slow_link_test.cc stale_policy_test.cc transaction_test.cc ${QUORATE_SIM_MAIN}
  DEPENDS quorate_sim_run)

quorate_test(sim_backup_test
  LABELS sim-fast
  SOURCES backup_faults_test.cc backup_follow_test.cc backup_test.cc ${QUORATE_SIM_MAIN}
  DEPENDS quorate_kvctl quorate_sim_cluster)

quorate_test(sim_repartition_test
  LABELS sim-fast
  SOURCES features_meet_test.cc half_alive_test.cc repartition_faults_test.cc repartition_test.cc
          request_memory_test.cc ${QUORATE_SIM_MAIN}
  DEPENDS quorate_kvctl quorate_sim_run)

quorate_test(sim_pressure_test
  LABELS sim-fast
  SOURCES filling_disk_test.cc overload_test.cc rewrites_test.cc ${QUORATE_SIM_MAIN}
  DEPENDS quorate_kvctl quorate_sim_run)

quorate_test(sim_regions_test
  LABELS sim-fast
  SOURCES distant_copy_test.cc local_quorums_test.cc read_replicas_test.cc
          regional_placement_test.cc regions_test.cc sim_client_regions_test.cc ${QUORATE_SIM_MAIN}
  DEPENDS quorate_kvctl quorate_sim_run)

quorate_test(sim_redis_test
  LABELS sim-fast
  SOURCES redis_collections_test.cc redis_test.cc ${QUORATE_SIM_MAIN}
  DEPENDS quorate_kvctl quorate_sim_workloads)

quorate_test(sim_cache_test
  LABELS sim-fast
  SOURCES cache_test.cc ${QUORATE_SIM_MAIN}
  DEPENDS quorate_kvctl quorate_sim_workloads)

quorate_test(sim_sampling_test
  LABELS sim-fast
  SOURCES sampling_test.cc ${QUORATE_SIM_MAIN}
  DEPENDS quorate_kvctl quorate_sim_cluster)

quorate_test(sim_load_test OPTIMISED
  LABELS sim
  SOURCES allocator.cc load_test.cc ${QUORATE_SIM_MAIN}
  DEPENDS quorate_sim_run)
if(NOT QUORATE_SANITIZE)
  target_link_libraries(sim_load_test PRIVATE PkgConfig::JEMALLOC)
endif()

file(GLOB regressions CONFIGURE_DEPENDS ${PROJECT_SOURCE_DIR}/tests/regressions/*.txt)
foreach(regression ${regressions})
  get_filename_component(name ${regression} NAME_WE)
  add_test(NAME regression_${name} COMMAND cluster_sim --plan ${regression})
  set_tests_properties(regression_${name} PROPERTIES LABELS sim-fast TIMEOUT 900)
endforeach()
