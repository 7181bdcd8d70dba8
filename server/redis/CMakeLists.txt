quorate_library(quorate_redis
  SOURCES arguments.cc bitmap_commands.cc command.cc command_table.cc expiry.cc expiry_commands.cc glob.cc
          key_commands.cc lcs_commands.cc reply_writer.cc scan_commands.cc set_options.cc stored_key.cc
          string_commands.cc user_key.cc
  DEPENDS quorate_common quorate_proto_internal)
quorate_without_assertions(quorate_redis)

quorate_test(redis_commands_test ONE_THREAD
  SOURCES command_test.cc expiry_commands_test.cc glob_test.cc key_commands_test.cc reply_writer_test.cc
          scan_commands_test.cc stored_key_test.cc string_commands_test.cc
  DEPENDS quorate_redis
  DEFINES QUORATE_REDIS_PAGE="${PROJECT_SOURCE_DIR}/docs/using/redis.md")
