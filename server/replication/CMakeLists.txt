quorate_library(quorate_replication
  SOURCES
    change_feed.cc
    group_directory.cc
    host_metrics.cc
    orphaned_replicas.cc
    lease_view.cc
    reader_pool.cc
    retained_logs.cc
    quiet_group_index.cc
    quiescence_monitor.cc
    replica_host.cc
    replica_spec.cc
    rollback_check.cc
    applying/apply.cc
    applying/batch_writes.cc
    applying/cache_ledger.cc
    applying/change_history.cc
    applying/command_chunks.cc
    applying/command_keys.cc
    applying/data_checks.cc
    applying/expiry_index.cc
    applying/clients_ahead.cc
    applying/evicted_times.cc
    applying/key_reads.cc
    applying/key_writes.cc
    applying/owner_records.cc
    applying/page_reader.cc
    applying/prefetch.cc
    applying/record_digest.cc
    applying/recovery.cc
    applying/replica_state.cc
    applying/replica_state_copy.cc
    applying/request.cc
    applying/rewrites.cc
    applying/deduplication_table.cc
    applying/sibling_set.cc
    applying/take_over.cc
    applying/transaction_table.cc
    applying/transaction_writes.cc
    snapshots/snapshot_exchange.cc
    snapshots/snapshot_receiver.cc
    snapshots/snapshot_sender.cc
    raft_groups/append_budget.cc
    raft_groups/envelope_split.cc
    raft_groups/expiry_pace.cc
    raft_groups/expiry_schedule.cc
    raft_groups/group.cc
    raft_groups/group_locks.cc
    raft_groups/group_space.cc
    raft_groups/group_publisher.cc
    raft_groups/group_times.cc
    raft_groups/host.cc
    raft_groups/lock_waiters.cc
    raft_groups/log_compaction.cc
    raft_groups/log_truncation.cc
    raft_groups/membership_driver.cc
    raft_groups/next_membership.cc
    raft_groups/leadership_control.cc
    raft_groups/inflight_reads.cc
    raft_groups/inflight_writes.cc
    raft_groups/raft_codec.cc
    raft_groups/recent_values.cc
    raft_groups/replica_set.cc
    raft_groups/replica_status.cc
    raft_groups/sampled_entries.cc
    raft_groups/snapshot_installer.cc
    raft_groups/status_query.cc
    raft_groups/worker.cc
    raft_groups/worker_groups.cc
    raft_groups/worker_snapshots.cc
    raft_groups/group_status.cc
  DEPENDS quorate_raft quorate_storage quorate_placement quorate_runtime quorate_errors
          quorate_proto_peer quorate_proto_internal absl::btree absl::flat_hash_map
          absl::any_invocable absl::statusor PkgConfig::XXHASH fmt::fmt)
quorate_without_assertions(quorate_replication)

quorate_library(quorate_replication_testing
  SOURCES testing/test_cluster.cc
  DEPENDS quorate_replication quorate_runtime_testing)

quorate_test(replication_test ONE_THREAD
  SOURCES
    change_feed_test.cc
    orphaned_replicas_test.cc
    reader_pool_test.cc
    retained_logs_test.cc
    rollback_check_test.cc
    applying/batch_writes_test.cc
    applying/cache_ledger_test.cc
    applying/change_history_test.cc
    applying/expiry_index_test.cc
    applying/clients_ahead_test.cc
    applying/evicted_times_test.cc
    applying/key_writes_test.cc
    applying/owner_records_test.cc
    applying/deduplication_table_test.cc
    applying/request_test.cc
    applying/sibling_set_test.cc
    snapshots/snapshot_exchange_test.cc
    raft_groups/append_budget_test.cc
    raft_groups/command_times_test.cc
    raft_groups/envelope_split_test.cc
    raft_groups/expiry_schedule_test.cc
    raft_groups/group_publisher_test.cc
    raft_groups/preferred_leader_test.cc
    raft_groups/log_compaction_test.cc
    raft_groups/log_truncation_test.cc
    raft_groups/membership_driver_test.cc
    raft_groups/next_membership_test.cc
    raft_groups/leadership_control_test.cc
    raft_groups/inflight_reads_test.cc
    raft_groups/inflight_writes_test.cc
    raft_groups/raft_codec_test.cc
    raft_groups/replica_status_test.cc
    raft_groups/snapshot_installer_test.cc
    testing/cold_data_test.cc
    testing/data_checks_test.cc
    testing/fairness_test.cc
    testing/host_figures_test.cc
    testing/large_write_test.cc
    testing/leadership_test.cc
    testing/many_groups_test.cc
    testing/membership_test.cc
    testing/page_reader_test.cc
    testing/quiet_test.cc
    testing/read_index_test.cc
    testing/read_order_test.cc
    testing/replica_batch_test.cc
    testing/replica_expiry_test.cc
    testing/replica_host_test.cc
    testing/replica_increment_test.cc
    testing/replica_recovery_test.cc
    testing/replica_repeat_test.cc
    testing/replica_snapshot_test.cc
    testing/replica_truncation_test.cc
    testing/request_window_test.cc
    testing/shared_entry_test.cc
    testing/status_query_test.cc
    testing/take_over_test.cc
    testing/follower_apply_test.cc
    testing/replica_space_test.cc
  DEPENDS quorate_replication_testing quorate_raft_testing)

# Real threads.
quorate_test(replication_threads_test LABELS unit
  SOURCES lease_view_test.cc testing/replica_host_threads_test.cc
  DEPENDS quorate_replication)
