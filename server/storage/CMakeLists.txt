quorate_library(quorate_storage
  SOURCES apply_batch.cc data_store.cc data_store_snapshot.cc value_record.cc flush_marks.cc group_log.cc key_format.cc
          log_record.cc log_sizes.cc log_store.cc log_writer.cc lost_writes_mark.cc manifest_mark.cc
          node_records.cc replica_snapshot.cc rocks.cc rocks_metrics.cc staged_snapshot.cc state_row.cc
          data_store_gets.cc disk_space.cc data_store_sizes.cc memtable.cc memtable_index.cc space_reclaimer.cc
          deleted_ranges.cc removed_records.cc
  DEPENDS quorate_raft quorate_runtime quorate_proto_internal absl::btree absl::flat_hash_map
          absl::any_invocable absl::function_ref absl::inlined_vector absl::span
          absl::statusor RocksDB::rocksdb-shared PkgConfig::XXHASH fmt::fmt)
quorate_hot(quorate_storage)
quorate_without_assertions(quorate_storage)

quorate_test(storage_test
  SOURCES data_store_test.cc data_store_snapshot_test.cc disk_faults_test.cc value_record_test.cc log_drop_test.cc
          log_reads_test.cc log_sizes_test.cc log_store_test.cc log_writer_test.cc lost_writes_mark_test.cc
          manifest_mark_test.cc node_records_test.cc record_format_test.cc state_row_test.cc version_test.cc
          data_reads_test.cc data_store_order_test.cc memtable_index_test.cc memtable_test.cc space_reclaimer_test.cc
          disk_space_test.cc
  DEPENDS quorate_storage quorate_runtime_testing)
