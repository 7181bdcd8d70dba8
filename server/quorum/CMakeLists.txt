quorate_sources(quorate_protocols
  causal_context.cc conflict_log.cc coordinator.cc digest_tracker.cc hint_records.cc hint_store.cc hybrid_clock.cc
  latency_tracker.cc operation_parts.cc owner.cc owner_exchange.cc owner_round.cc page_read.cc placed_owners.cc
  quorum_view.cc record_range.cc repair_sweep.cc sibling_write.cc verdict.cc)

quorate_test(quorum_test ONE_THREAD OPTIMISED
  SOURCES latency_tracker_test.cc causal_context_test.cc conflict_log_test.cc coordinator_test.cc coordinator_expiry_test.cc
          digest_tracker_test.cc hint_records_test.cc hint_store_test.cc hybrid_clock_test.cc
          owner_exchange_test.cc owner_round_test.cc
          owner_test.cc page_read_test.cc placed_owners_test.cc quorum_view_test.cc
          repair_sweep_test.cc sibling_write_test.cc verdict_test.cc
  DEPENDS quorate_protocols quorate_replication_testing)
