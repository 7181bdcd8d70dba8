quorate_library(quorate_redis_execution
  SOURCES effects_chain.cc executors.cc large_reads.cc orphan_finder.cc overlay_records.cc page_sweeper.cc
          page_sweepers.cc partition_executor.cc snapshot_records.cc waiter_table.cc wakeup_exchange.cc
  DEPENDS quorate_cluster quorate_cluster_state quorate_redis quorate_replication absl::flat_hash_set)
quorate_without_assertions(quorate_redis_execution)

quorate_test(redis_execution_test ONE_THREAD SOURCES waiter_table_test.cc executors_test.cc
  DEPENDS quorate_cache quorate_redis_execution quorate_replication_testing)
