# The HTTP ports, which only kvd has.
if(NOT QUORATE_WITH_PROGRAMS)
  return()
endif()
quorate_sources(quorate_kvd
  http_answer.cc http_connection.cc http_connections.cc http_data_server.cc http_exchange.cc http_head.cc
  http_ready_check.cc http_request.cc http_server.cc http_text.cc http_transact.cc http_watch_call.cc
  http_watch_events.cc)
quorate_test(http_translation_test ONE_THREAD
  SOURCES http_answer_test.cc http_head_test.cc http_request_test.cc http_text_test.cc
          http_watch_events_test.cc
  DEPENDS quorate_kvd)
# A unit test in spite of its sockets, so that the sanitizers see these threads.
quorate_test(http_data_server_test SOURCES http_data_server_test.cc http_watch_call_test.cc
  DEPENDS quorate_kvd)
quorate_test(http_server_test SOURCES http_server_test.cc DEPENDS quorate_kvd)
