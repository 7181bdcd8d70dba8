quorate_sources(quorate_protocols
  change_exchange.cc change_page.cc change_server.cc replica_choice.cc waiting_polls.cc watch_plan.cc watch_token.cc
  watcher.cc watches.cc)

quorate_test(watch_test ONE_THREAD
  SOURCES change_page_test.cc replica_choice_test.cc waiting_polls_test.cc watch_plan_test.cc
          watcher_test.cc
  DEPENDS quorate_protocols quorate_runtime_testing)
