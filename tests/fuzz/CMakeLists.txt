# Fuzz targets of our decoders (docs/internals/testing.md). Small ones, so one program each: a crash is
# then one decoder's.
if(NOT QUORATE_FUZZ)
  return()
endif()

set(sim ${PROJECT_SOURCE_DIR}/tests/sim/cluster)
set(kvctl ${PROJECT_SOURCE_DIR}/tools/kvctl)
set(raft ${PROJECT_SOURCE_DIR}/raft)
set(client ${PROJECT_SOURCE_DIR}/client)

quorate_fuzz(backup_files
  SOURCES backup_files_fuzz.cc ${kvctl}/backup/encryption.cc ${kvctl}/backup/file_names.cc
          ${kvctl}/backup/manifest.cc ${kvctl}/backup/record_file.cc ${kvctl}/import/byte_filter.cc
          ${kvctl}/import/json_splitter.cc ${kvctl}/import/text_stream.cc ${kvctl}/output/encoding.cc
          ${kvctl}/output/text_format.cc ${kvctl}/process/child_process.cc ${kvctl}/process/filter_program.cc
  DEPENDS quorate_client quorate_json_lines quorate_proto_manifest OpenSSL::Crypto absl::time
          PkgConfig::UNPACKERS BZip2::BZip2)
quorate_fuzz(client_text SOURCES client_text_fuzz.cc ${client}/src/result.cc ${kvctl}/cli/duration.cc
  DEPENDS absl::status fmt::fmt quorate_errors quorate_runtime)
target_include_directories(client_text_fuzz PRIVATE ${client}/include)
quorate_fuzz(envelope SOURCES envelope_fuzz.cc DEPENDS quorate_storage)
quorate_fuzz(key_format SOURCES key_format_fuzz.cc DEPENDS quorate_storage)
quorate_fuzz(kvctl_encoding
  SOURCES kvctl_encoding_fuzz.cc ${kvctl}/output/encoding.cc ${kvctl}/output/record.cc ${kvctl}/output/ttl_text.cc
          ${kvctl}/import/byte_source.cc ${kvctl}/import/csv_row.cc ${kvctl}/import/import_input.cc
          ${kvctl}/import/json_splitter.cc ${kvctl}/import/record_reader_env.cc
          ${kvctl}/import/record_reader_json.cc ${kvctl}/import/record_reader_redis.cc
          ${kvctl}/import/record_reader_table.cc ${kvctl}/import/text_stream.cc ${kvctl}/import/byte_filter.cc
          ${kvctl}/output/text_format.cc ${kvctl}/output/table.cc
  DEPENDS quorate_runtime absl::flat_hash_map nlohmann_json::nlohmann_json PkgConfig::XXHASH
          PkgConfig::UNPACKERS BZip2::BZip2 quorate_json_lines)
target_include_directories(kvctl_encoding_fuzz PRIVATE ${client}/include)
quorate_fuzz(log_record SOURCES log_record_fuzz.cc DEPENDS quorate_storage)
quorate_fuzz(node_records SOURCES node_records_fuzz.cc DEPENDS quorate_storage)
quorate_fuzz(raft_scenario
  SOURCES raft_scenario_fuzz.cc ${raft}/testing/scenario.cc ${raft}/testing/scenario_commands.cc
          ${raft}/testing/scenario_expect.cc
  DEPENDS quorate_raft_testing)
quorate_fuzz(resp SOURCES resp_fuzz.cc DEPENDS quorate_kvd quorate_runtime_testing)
quorate_fuzz(routing_key SOURCES routing_key_fuzz.cc DEPENDS quorate_placement)
quorate_fuzz(run_plan DICTIONARY run_plan.dict
  SOURCES run_plan_fuzz.cc ${sim}/fault_schedule.cc ${sim}/plan_words.cc ${sim}/run_plan.cc
          ${PROJECT_SOURCE_DIR}/tests/sim/workloads/operation.cc
  DEPENDS quorate_sim absl::statusor fmt::fmt)
quorate_fuzz(scan_token SOURCES scan_token_fuzz.cc DEPENDS quorate_service quorate_storage)
quorate_fuzz(request SOURCES request_fuzz.cc
  DEPENDS quorate_service quorate_storage quorate_runtime_testing)
quorate_fuzz(peer_envelope SOURCES peer_envelope_fuzz.cc DEPENDS quorate_cluster quorate_replication)
quorate_fuzz(command SOURCES command_fuzz.cc DEPENDS quorate_replication quorate_cluster)
