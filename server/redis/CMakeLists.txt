quorate_library(quorate_redis
  SOURCES arguments.cc bitfield_commands.cc bitmap_commands.cc
          command.cc command_table.cc expiry.cc expiry_commands.cc glob.cc
          increments.cc key_commands.cc lcs_commands.cc reply_writer.cc scan_commands.cc scan_options.cc
          publish_commands.cc script_digest.cc
          set_options.cc stored_key.cc string_commands.cc user_key.cc collections/blocking_commands.cc
          collections/collection.cc
          collections/collection_header.cc collections/hash_commands.cc collections/list_commands.cc
          collections/members.cc collections/page_store.cc collections/set_algebra.cc collections/set_commands.cc
          collections/sorted_set.cc collections/sorted_set_algebra_commands.cc collections/sorted_set_commands.cc
          collections/sorted_set_range_commands.cc collections/tree.cc collections/tree_page.cc
          streams/consumer_group.cc streams/stream.cc streams/stream_claim_commands.cc streams/stream_commands.cc
          streams/stream_group_commands.cc streams/stream_id.cc streams/stream_info_commands.cc
          streams/stream_read.cc streams/stream_replies.cc streams/stream_trim.cc
  DEPENDS quorate_common quorate_proto_internal absl::int128 OpenSSL::Crypto)
quorate_without_assertions(quorate_redis)

quorate_test(redis_commands_test ONE_THREAD
  SOURCES command_test.cc expiry_commands_test.cc glob_test.cc key_commands_test.cc reply_writer_test.cc
          scan_commands_test.cc stored_key_test.cc string_commands_test.cc collections/collection_test.cc
          collections/hash_commands_test.cc collections/list_commands_test.cc collections/members_test.cc
          collections/set_commands_test.cc collections/sorted_set_test.cc collections/tree_test.cc
          collections/blocking_commands_test.cc streams/stream_commands_test.cc
  DEPENDS quorate_redis
  DEFINES QUORATE_REDIS_PAGE="${PROJECT_SOURCE_DIR}/docs/using/redis.md")
