quorate_library(quorate_cache
  SOURCES cache_partition.cc caches.cc redis_keys.cc use_table.cc victim_chooser.cc
  DEPENDS quorate_redis quorate_replication quorate_storage quorate_errors PkgConfig::XXHASH fmt::fmt)

quorate_test(eviction_test ONE_THREAD SOURCES victim_chooser_test.cc
  DEPENDS quorate_cache quorate_runtime_testing)
