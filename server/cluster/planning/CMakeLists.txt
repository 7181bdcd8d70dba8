quorate_sources(quorate_cluster
  balancing.cc disk_capacities.cc early_purge.cc meta_step.cc meta_voters.cc move_end.cc node_conditions.cc
  node_timers.cc placed_keyspaces.cc read_replicas.cc rebuilds.cc rebuilds_for_space.cc reconciler.cc
  replacements.cc step_list.cc)

quorate_test(planning_test ONE_THREAD
  SOURCES cluster_state_copy_test.cc disk_capacities_test.cc early_purge_test.cc meta_voters_test.cc
          move_end_test.cc rebuilds_for_space_test.cc reconciler_test.cc reconciler_waits_test.cc
          regional_placement_test.cc replacements_test.cc resize_test.cc
  DEPENDS quorate_cluster quorate_runtime_testing)
