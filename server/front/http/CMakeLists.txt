# The HTTP ports, which only kvd has.
if(NOT QUORATE_WITH_PROGRAMS)
  return()
endif()
# What requests and answers mean.
quorate_library(quorate_http_translation
  SOURCES http_answer.cc http_request.cc http_text.cc http_transact.cc http_watch_events.cc
  ALONE http_head.cc
  DEPENDS quorate_service quorate_cluster_state quorate_errors quorate_json_lines Boost::headers fmt::fmt)
# No input may abort the node.
set_source_files_properties(http_head.cc PROPERTIES COMPILE_DEFINITIONS BOOST_DISABLE_ASSERTS)
quorate_test(http_translation_test ONE_THREAD
  SOURCES http_answer_test.cc http_head_test.cc http_request_test.cc http_text_test.cc
          http_watch_events_test.cc
  DEPENDS quorate_http_translation)
quorate_library(quorate_service_http
  SOURCES http_connection.cc http_connections.cc http_data_server.cc http_exchange.cc
          http_ready_check.cc http_server.cc http_watch_call.cc
  DEPENDS quorate_http_translation quorate_front quorate_runtime_grpc quorate_tls_node PkgConfig::HTTPLIB)
quorate_unoptimised_under_sanitizers(quorate_service_http)
# A unit test in spite of its sockets, so that the sanitizers see these threads.
quorate_test(http_data_server_test SOURCES http_data_server_test.cc http_watch_call_test.cc
  DEPENDS quorate_service_http)
quorate_test(http_server_test SOURCES http_server_test.cc DEPENDS quorate_service_http)
