quorate_library(quorate_redis_execution
  SOURCES effects_chain.cc executors.cc overlay_records.cc partition_executor.cc snapshot_records.cc
  DEPENDS quorate_redis quorate_replication absl::flat_hash_set)
quorate_without_assertions(quorate_redis_execution)

quorate_test(redis_execution_test ONE_THREAD SOURCES executors_test.cc
  DEPENDS quorate_redis_execution quorate_replication_testing)
