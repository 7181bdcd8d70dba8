quorate_binary(write_golden_store SOURCES write_golden_store.cc DEPENDS quorate_storage)

quorate_test(formats_test ONE_THREAD SOURCES golden_store_test.cc
  DEPENDS quorate_cluster quorate_storage)
target_compile_definitions(formats_test PRIVATE
  QUORATE_GOLDEN_FOLDER="${CMAKE_CURRENT_SOURCE_DIR}")

quorate_test(proto_fields_test ONE_THREAD SOURCES proto_fields_test.cc
  DEPENDS quorate_proto_kv_service quorate_proto_manifest fmt::fmt)
target_compile_definitions(proto_fields_test PRIVATE
  QUORATE_PROTO_FIELDS="${CMAKE_CURRENT_SOURCE_DIR}/proto_fields.txt")
