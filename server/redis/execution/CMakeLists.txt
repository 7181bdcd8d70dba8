quorate_sources(quorate_protocols
  effects_chain.cc executors.cc large_reads.cc orphan_finder.cc overlay_records.cc page_sweeper.cc page_sweepers.cc
  partition_executor.cc snapshot_records.cc waiter_table.cc wakeup_exchange.cc)

quorate_test(redis_execution_test ONE_THREAD SOURCES waiter_table_test.cc executors_test.cc
  DEPENDS quorate_protocols quorate_replication_testing)
