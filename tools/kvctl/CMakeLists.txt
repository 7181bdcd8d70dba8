# The console's page is part of the program.
file(GLOB page CONFIGURE_DEPENDS console/page/*.html console/page/*.css console/page/*.js console/page/*.svg)
list(APPEND page ${QUORATE_CHART_JS})
add_custom_command(OUTPUT page_files.cc DEPENDS ${page} console/embed.cmake VERBATIM
  COMMAND ${CMAKE_COMMAND} "-DFILES=${page}" -DOUT=page_files.cc -P ${CMAKE_CURRENT_SOURCE_DIR}/console/embed.cmake)
add_library(quorate_console_page STATIC ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc)
quorate_compile_options(quorate_console_page)

quorate_library(quorate_kvctl
  DEPENDS quorate_client quorate_json_lines quorate_man CLI11::CLI11 PkgConfig::XXHASH
          PkgConfig::LIBEDIT PkgConfig::UNPACKERS BZip2::BZip2 absl::flat_hash_map absl::strings fmt::fmt
          quorate_proto_manifest PkgConfig::TINYXML2 OpenSSL::Crypto absl::cord absl::time ${CMAKE_DL_LIBS}
          quorate_console_page PkgConfig::HTTPLIB ${QUORATE_HIREDIS} OpenSSL::SSL)
quorate_sources(quorate_kvctl BUNDLE admin
  access/access_change.cc access/access_text.cc access/auth_command.cc access/cert_command.cc
  access/cert_directory.cc access/quota_command.cc access/user_command.cc admin/balance_command.cc
  admin/cluster_command.cc admin/cluster_link.cc admin/cluster_survivor.cc admin/conflicts_command.cc
  admin/disaster_recovery.cc admin/drop_command.cc admin/health.cc admin/health_command.cc admin/init_command.cc
  admin/hint_wait.cc admin/keyspace_alter.cc admin/keyspace_command.cc admin/keyspace_sizes.cc admin/node_command.cc
  admin/node_statuses.cc admin/partition_command.cc admin/partition_move_command.cc
  admin/partition_recover_command.cc admin/partition_survivor.cc admin/policy_flags.cc admin/policy_text.cc
  admin/region_flags.cc admin/region_outlook.cc admin/repair_command.cc admin/repartition.cc
  admin/replica_statuses.cc admin/status_command.cc admin/task_rows.cc admin/tasks_command.cc admin/wait_loop.cc
  admin/what_if_command.cc measure/distribution.cc measure/measurements.cc measure/replay.cc measure/reports.cc
  measure/staleness_command.cc measure/top_command.cc measure/tuning.cc measure/tuning_plot.cc)
quorate_sources(quorate_kvctl BUNDLE data
  cli/byte_argument.cc cli/cli.cc cli/command.cc cli/command_error.cc cli/command_info.cc cli/config_file.cc
  cli/context.cc cli/context_command.cc cli/duration.cc cli/exit_code.cc cli/help_command.cc cli/man_page.cc
  cli/moment.cc cli/resolve_settings.cc cli/settings.cc cli/suggestions.cc data/batch_command.cc data/batch_input.cc
  data/del_command.cc data/event_text.cc data/export_command.cc data/get_command.cc data/incr_command.cc
  data/key_flags.cc data/load_command.cc data/lock_command.cc data/put_command.cc data/range_scanner.cc
  data/resume_file.cc data/scan_command.cc data/session_file.cc data/touch_command.cc data/watch_command.cc
  import/byte_filter.cc import/byte_source.cc import/csv_row.cc import/import_checkpoint.cc import/import_command.cc
  import/import_input.cc import/importer.cc import/json_splitter.cc import/progress.cc import/put_batcher.cc
  import/record_reader_env.cc import/record_reader_json.cc import/record_reader_redis.cc
  import/record_reader_table.cc import/sibling_put.cc import/text_stream.cc output/encoding.cc
  output/entry_printer.cc output/receipt_text.cc output/record.cc output/retry_notice.cc output/row_list.cc
  output/table.cc output/text_format.cc output/ttl_text.cc output/wait_notice.cc shell/complete_command.cc
  shell/completion.cc shell/shell_command.cc)
quorate_sources(quorate_kvctl BUNDLE apps
  backup/backup_command.cc backup/backup_run.cc backup/backup_writer.cc backup/catalog.cc backup/catalog_command.cc
  backup/cluster_reader.cc backup/encryption.cc backup/file_names.cc backup/file_store.cc backup/manifest.cc
  backup/record_file.cc backup/record_loader.cc backup/restore.cc backup/restore_command.cc backup/retention.cc
  backup/s3/aws_connection.cc backup/s3/aws_credentials.cc backup/s3/aws_profiles.cc backup/s3/libcurl.cc
  backup/s3/s3_settings.cc backup/s3/s3_signature.cc backup/s3/s3_store.cc backup/snapshot_choice.cc
  backup/record_sorter.cc backup/snapshot_scan.cc
  console/console_calls.cc console/console_command.cc console/console_server.cc console/console_settings.cc
  console/limited_server.cc console/redis_browser.cc demo/demo_cluster.cc demo/demo_command.cc demo/lab.cc
  demo/lab_clients.cc demo/peer_links.cc process/child_process.cc process/filter_program.cc process/signals.cc
  process/supervisor.cc redis/changed_keys.cc redis/copy_run.cc redis/copy_step.cc redis/key_comparison.cc
  redis/key_copier.cc redis/key_names.cc redis/key_reader.cc redis/key_scan.cc redis/redis_command.cc
  redis/redis_connection.cc redis/redis_reply.cc redis/redis_server.cc redis/redis_url.cc redis/reply_reader.cc
  redis/stream_reader.cc)
quorate_unoptimised_under_sanitizers(quorate_kvctl)
# libcurl is loaded at run time; see backup/s3/libcurl.h.
target_include_directories(quorate_kvctl SYSTEM PRIVATE ${CURL_INCLUDE_DIRS})
target_compile_definitions(quorate_kvctl PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")

quorate_binary(kvctl SOURCES main.cc DEPENDS quorate_kvctl absl::synchronization)
# As kvd: with the C library's allocator an import took a fifth more processor time.
if(NOT QUORATE_SANITIZE)
  target_link_libraries(kvctl PRIVATE PkgConfig::JEMALLOC)
endif()

quorate_test(kvctl_test ONE_THREAD
  SOURCES admin/cluster_survivor_test.cc admin/health_test.cc admin/node_statuses_test.cc
          admin/task_rows_test.cc cli/cli_test.cc cli/resolve_settings_test.cc data/batch_input_test.cc
          data/watch_test.cc import/import_input_test.cc import/importer_test.cc import/put_batcher_test.cc
          kvctl_test.cc output/ttl_text_test.cc backup/catalog_test.cc backup/record_file_test.cc
          backup/record_sorter_test.cc
          backup/s3/s3_settings_test.cc measure/tuning_test.cc admin/wait_loop_test.cc cli/moment_test.cc
          cli/command_error_test.cc output/row_list_test.cc
          redis/key_reader_test.cc redis/redis_url_test.cc redis/reply_reader_test.cc
  DEPENDS quorate_kvctl)
