quorate_sources(quorate_protocols
  consistency_checker.cc deduplication_trimmer.cc hinted_handoff.cc owner_stream.cc policy_changer.cc
  file_eraser.cc repair_scheduler.cc tombstone_purger.cc)

quorate_test(maintenance_test ONE_THREAD
  SOURCES consistency_checker_test.cc deduplication_trimmer_test.cc hinted_handoff_test.cc owner_stream_test.cc
          file_eraser_test.cc purge_requests_test.cc
  DEPENDS quorate_protocols quorate_storage quorate_runtime_testing RocksDB::rocksdb-shared)
