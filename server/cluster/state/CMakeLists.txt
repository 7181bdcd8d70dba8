quorate_sources(quorate_cluster
  access.cc authorize.cc cluster_delta.cc cluster_state.cc cluster_state_copy.cc cluster_state_hidden.cc
  cluster_state_moves.cc cluster_state_policy.cc cluster_state_regions.cc cluster_view.cc former_owners.cc
  keyspace_policy.cc lineage.cc meta_group.cc partition_counts.cc recent_changes.cc replica_specs.cc
  shared_keyspace.cc shared_state.cc state_lookup.cc state_publisher.cc state_recovery.cc stored_state.cc
  upgrade_rule.cc)

quorate_test(cluster_state_test ONE_THREAD
  SOURCES access_test.cc cluster_delta_test.cc cluster_state_moves_test.cc cluster_state_policy_test.cc
          cluster_state_test.cc drawn_changes.cc keyspace_policy_test.cc lineage_test.cc
          partition_counts_test.cc recent_changes_test.cc replica_specs_test.cc shared_state_test.cc
          state_publisher_test.cc stored_state_test.cc
  DEPENDS quorate_cluster quorate_runtime_testing)
