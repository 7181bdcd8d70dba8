# Sessions, which do no I/O.
quorate_library(quorate_resp
  SOURCES connection_commands.cc error_replies.cc native_call.cc native_command.cc parser.cc port.cc
          requester.cc server_commands.cc session.cc session_commands.cc
  DEPENDS quorate_front quorate_redis quorate_cluster_state fmt::fmt)
quorate_unoptimised_under_sanitizers(quorate_resp)
quorate_test(resp_session_test ONE_THREAD SOURCES parser_test.cc session_test.cc
  DEPENDS quorate_resp quorate_runtime_testing)

if(NOT QUORATE_WITH_PROGRAMS)
  return()
endif()
quorate_library(quorate_resp_server SOURCES connection.cc server.cc
  DEPENDS quorate_resp quorate_runtime_grpc quorate_tls_node)
