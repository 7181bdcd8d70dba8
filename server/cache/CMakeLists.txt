quorate_sources(quorate_protocols cache_partition.cc caches.cc redis_keys.cc use_table.cc victim_chooser.cc)

quorate_test(eviction_test ONE_THREAD SOURCES victim_chooser_test.cc
  DEPENDS quorate_protocols quorate_runtime_testing)
