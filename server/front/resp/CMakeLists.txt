# Sessions, which do no I/O.
quorate_library(quorate_resp
  SOURCES blocked_command.cc channel_table.cc cluster_commands.cc connection_commands.cc error_replies.cc
          message_hub.cc native_call.cc native_command.cc parser.cc pipeline.cc port.cc push_queue.cc
          reply_merger.cc request_lane.cc requester.cc script_cache.cc sentinel_commands.cc server_commands.cc
          session.cc session_commands.cc session_transactions.cc slot_routing.cc subscriber.cc topology.cc
  DEPENDS quorate_front quorate_redis quorate_cluster_state fmt::fmt)
quorate_unoptimised_under_sanitizers(quorate_resp)
quorate_test(resp_session_test ONE_THREAD SOURCES parser_test.cc pipeline_test.cc topology_test.cc session_test.cc
  subscriber_test.cc
  DEPENDS quorate_resp quorate_runtime_testing)

if(NOT QUORATE_WITH_PROGRAMS)
  return()
endif()
quorate_library(quorate_resp_server SOURCES connection.cc server.cc
  DEPENDS quorate_resp quorate_runtime_grpc quorate_tls_node)
