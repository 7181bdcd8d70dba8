quorate_library(quorate_cluster_state
  SOURCES cluster_delta.cc cluster_state.cc cluster_state_moves.cc cluster_state_policy.cc
          cluster_view.cc former_owners.cc keyspace_policy.cc replacements.cc meta_group.cc meta_step.cc
          meta_voters.cc move_end.cc node_conditions.cc partition_counts.cc rebuilds.cc
          rebuilds_for_space.cc
          recent_changes.cc reconciler.cc replica_specs.cc shared_keyspace.cc shared_state.cc
          state_publisher.cc state_lookup.cc step_list.cc lineage.cc state_recovery.cc disk_capacities.cc
          stored_state.cc access.cc authorize.cc balancing.cc node_timers.cc cluster_state_hidden.cc
          early_purge.cc cluster_state_copy.cc
  DEPENDS quorate_replication quorate_placement quorate_proto_internal quorate_errors
          absl::flat_hash_map absl::status absl::statusor fmt::fmt)

quorate_test(cluster_state_test ONE_THREAD
  SOURCES cluster_delta_test.cc cluster_state_moves_test.cc cluster_state_policy_test.cc
          cluster_state_test.cc drawn_changes.cc keyspace_policy_test.cc meta_voters_test.cc
          move_end_test.cc partition_counts_test.cc recent_changes_test.cc reconciler_test.cc
          rebuilds_for_space_test.cc
          reconciler_waits_test.cc replica_specs_test.cc shared_state_test.cc state_publisher_test.cc
          stored_state_test.cc replacements_test.cc lineage_test.cc disk_capacities_test.cc access_test.cc
          resize_test.cc early_purge_test.cc cluster_state_copy_test.cc
  DEPENDS quorate_cluster_state quorate_runtime_testing)
