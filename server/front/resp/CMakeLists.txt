if(NOT QUORATE_WITH_PROGRAMS)
  return()
endif()
quorate_sources(quorate_kvd
  blocked_command.cc channel_table.cc cluster_commands.cc connection_commands.cc error_replies.cc message_hub.cc
  native_call.cc native_command.cc parser.cc pipeline.cc port.cc push_queue.cc reply_merger.cc request_lane.cc
  requester.cc script_cache.cc sentinel_commands.cc server_commands.cc session.cc session_commands.cc
  session_transactions.cc slot_routing.cc subscriber.cc topology.cc connection.cc server.cc)
quorate_test(resp_session_test ONE_THREAD SOURCES parser_test.cc pipeline_test.cc topology_test.cc session_test.cc
  subscriber_test.cc
  DEPENDS quorate_kvd quorate_runtime_testing)
