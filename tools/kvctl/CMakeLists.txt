# The first five read CLI11, which takes a compiler seconds: so they are compiled as one.
quorate_library(quorate_kvctl
  SOURCES cli/cli.cc cli/command_line.cc data/data_line.cc admin/keyspace_line.cc access/access_line.cc
          data/batch_command.cc data/batch_input.cc cli/byte_argument.cc process/child_process.cc
          admin/node_command.cc admin/cluster_command.cc admin/cluster_survivor.cc cli/command_info.cc shell/complete_command.cc shell/completion.cc
          cli/config_file.cc cli/context.cc cli/context_command.cc
          data/data_commands.cc demo/demo_cluster.cc demo/demo_command.cc cli/duration.cc output/encoding.cc cli/examples.cc
          cli/exit_code.cc import/import_command.cc import/import_input.cc import/importer.cc
          admin/keyspace_command.cc admin/policy_flags.cc data/load_command.cc
          cli/man_page.cc admin/partition_move_command.cc admin/node_statuses.cc admin/replica_statuses.cc admin/partition_command.cc
          admin/policy_text.cc import/progress.cc output/receipt_text.cc output/record.cc admin/partition_recover_command.cc admin/conflicts_command.cc admin/repair_command.cc cli/resolve_settings.cc data/session_file.cc cli/settings.cc admin/status_command.cc output/table.cc
          output/text_format.cc admin/task_rows.cc admin/tasks_command.cc output/ttl_text.cc
          process/signals.cc data/event_text.cc process/supervisor.cc data/lock_command.cc data/resume_file.cc data/watch_command.cc
          access/cert_command.cc access/cert_directory.cc access/access_change.cc access/access_list_commands.cc access/access_text.cc
          import/byte_filter.cc import/byte_source.cc import/csv_row.cc import/import_checkpoint.cc import/json_splitter.cc import/put_batcher.cc
          import/record_reader_env.cc import/record_reader_json.cc import/record_reader_redis.cc import/record_reader_table.cc import/text_stream.cc
          output/entry_printer.cc admin/health.cc admin/health_command.cc data/key_flags.cc data/many_keys_commands.cc
          data/range_commands.cc shell/shell_command.cc admin/stats_command.cc cli/suggestions.cc output/wait_notice.cc output/retry_notice.cc
          import/sibling_put.cc
  DEPENDS quorate_client quorate_man CLI11::CLI11 nlohmann_json::nlohmann_json PkgConfig::XXHASH
          PkgConfig::LIBEDIT PkgConfig::UNPACKERS BZip2::BZip2 absl::flat_hash_map absl::strings fmt::fmt)
target_compile_definitions(quorate_kvctl PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")

quorate_binary(kvctl SOURCES main.cc DEPENDS quorate_kvctl absl::synchronization)
# As kvd: with the C library's allocator an import took a fifth more processor time.
if(NOT QUORATE_SANITIZE)
  target_link_libraries(kvctl PRIVATE PkgConfig::JEMALLOC)
endif()

quorate_test(kvctl_test ONE_THREAD SOURCES data/batch_input_test.cc cli/cli_test.cc import/importer_test.cc kvctl_test.cc
          admin/cluster_survivor_test.cc admin/node_statuses_test.cc cli/resolve_settings_test.cc admin/task_rows_test.cc output/ttl_text_test.cc
          data/watch_test.cc admin/health_test.cc import/import_input_test.cc import/put_batcher_test.cc
  DEPENDS quorate_kvctl)
