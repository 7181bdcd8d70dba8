quorate_binary(write_golden_store SOURCES write_golden_store.cc DEPENDS quorate_storage)

quorate_test(formats_test ONE_THREAD SOURCES golden_store_test.cc
  DEPENDS quorate_cluster_state quorate_storage)
target_compile_definitions(formats_test PRIVATE
  QUORATE_GOLDEN_FOLDER="${CMAKE_CURRENT_SOURCE_DIR}")

quorate_test(api_names_test ONE_THREAD SOURCES api_names_test.cc
  DEPENDS quorate_http_translation quorate_kvctl quorate_node_options quorate_proto_kv_service
          quorate_proto_manifest)
target_compile_definitions(api_names_test PRIVATE
  QUORATE_API_NAMES="${CMAKE_CURRENT_SOURCE_DIR}/api_names.txt"
  QUORATE_METRICS_PAGE="${PROJECT_SOURCE_DIR}/docs/operating/metrics.md")
