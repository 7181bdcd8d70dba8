quorate_library(quorate_raft
  SOURCES
    apply_queue.cc
    configuration.cc
    election.cc
    handlers.cc
    handlers_election.cc
    handlers_replication.cc
    heartbeat_rounds.cc
    lives.cc
    membership_rules.cc
    message_rules.cc
    next_ready.cc
    outbox.cc
    persist_tracker.cc
    progress.cc
    quorum.cc
    raft_core.cc
    raft_core_leader.cc
    raft_core_membership.cc
    raft_core_quiet.cc
    raft_core_ready.cc
    raft_core_snapshot.cc
    raft_log.cc
    raft_node.cc
    reads.cc
    replication.cc
    role_state.cc
    leadership_transfer.cc
    unstable_log.cc
    withdrawal.cc
  DEPENDS absl::status absl::statusor fmt::fmt)
quorate_hot(quorate_raft)

# What tests of the core, and simulations above it, share.
quorate_library(quorate_raft_testing
  SOURCES testing/invariants.cc testing/memory_log.cc testing/test_cluster.cc
  DEPENDS quorate_raft)
quorate_hot(quorate_raft_testing)

quorate_test(raft_test ONE_THREAD OPTIMISED
  SOURCES
    chunk_pace_test.cc
    configuration_test.cc
    disk_lag_test.cc election_test.cc
    testing/invariants_test.cc
    lives_test.cc
    membership_rules_test.cc
    message_rules_test.cc
    next_ready_test.cc
    persist_tracker_test.cc
    pitfalls_test.cc
    quiescence_test.cc
    quorum_test.cc
    random_test.cc
    replication_test.cc
    testing/scenario.cc
    testing/scenario_commands.cc
    testing/scenario_expect.cc
    testing/scenario_test.cc
    slow_disk_test.cc
    role_state_test.cc
    leadership_transfer_test.cc
    wait_clock_test.cc
    withdrawal_test.cc
  DEPENDS quorate_raft_testing
  DEFINES QUORATE_RAFT_SCENARIOS="${PROJECT_SOURCE_DIR}/tests/scenarios/raft")
