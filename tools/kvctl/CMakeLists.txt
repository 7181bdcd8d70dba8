# The first five read CLI11, which takes a compiler seconds: so they are compiled as one.
quorate_library(quorate_kvctl
  SOURCES cli.cc command_line.cc data_line.cc keyspace_line.cc access_line.cc
          batch_command.cc batch_input.cc byte_argument.cc child_process.cc
          cluster_commands.cc cluster_recover_command.cc cluster_survivor.cc command_info.cc complete_command.cc completion.cc
          config_file.cc context.cc context_commands.cc
          data_commands.cc demo_cluster.cc demo_command.cc duration.cc encoding.cc examples.cc
          exit_code.cc import_command.cc import_input.cc importer.cc
          keyspace_commands.cc keyspace_knobs.cc load_command.cc
          man_page.cc move_commands.cc node_answers.cc partition_answers.cc partition_commands.cc
          policy_text.cc progress.cc receipt_text.cc record.cc recover_command.cc conflicts_command.cc repair_commands.cc resolve.cc session_file.cc settings.cc status_command.cc table.cc
          prose.cc task_rows.cc tasks_command.cc ttl_text.cc
          caught_signals.cc event_text.cc keeper.cc lock_command.cc resume_file.cc watch_command.cc
          cert_commands.cc cert_folder.cc access_commands.cc access_list_commands.cc access_text.cc
          byte_filter.cc byte_source.cc csv_row.cc import_mark.cc json_pieces.cc put_batcher.cc
          record_reader_env.cc record_reader_json.cc record_reader_redis.cc record_reader_table.cc text_stream.cc
          entry_printer.cc health.cc health_command.cc key_flags.cc many_keys_commands.cc
          range_commands.cc shell_command.cc stats_command.cc typing_advice.cc wait_notice.cc retry_notice.cc
          sibling_put.cc
  DEPENDS quorate_client quorate_man CLI11::CLI11 nlohmann_json::nlohmann_json PkgConfig::XXHASH
          PkgConfig::LIBEDIT PkgConfig::UNPACKERS BZip2::BZip2 absl::flat_hash_map absl::strings fmt::fmt)
target_compile_definitions(quorate_kvctl PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")

quorate_binary(kvctl SOURCES main.cc DEPENDS quorate_kvctl absl::synchronization)
# As kvd: with the C library's allocator an import took a fifth more processor time.
if(NOT QUORATE_SANITIZE)
  target_link_libraries(kvctl PRIVATE PkgConfig::JEMALLOC)
endif()

quorate_test(kvctl_test ONE_THREAD SOURCES batch_input_test.cc cli_test.cc importer_test.cc kvctl_test.cc
          cluster_survivor_test.cc node_answers_test.cc resolve_test.cc task_rows_test.cc ttl_text_test.cc
          watch_test.cc health_test.cc import_input_test.cc put_batcher_test.cc
  DEPENDS quorate_kvctl)
