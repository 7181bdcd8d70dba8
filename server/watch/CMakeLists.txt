quorate_library(quorate_watch
  SOURCES change_exchange.cc change_page.cc change_server.cc replica_choice.cc waiting_polls.cc
          watch_plan.cc watch_token.cc watcher.cc watches.cc
  DEPENDS quorate_cluster_state quorate_exchange quorate_replication PkgConfig::XXHASH fmt::fmt)

quorate_test(watch_test ONE_THREAD
  SOURCES change_page_test.cc replica_choice_test.cc waiting_polls_test.cc watch_plan_test.cc
          watcher_test.cc
  DEPENDS quorate_watch quorate_runtime_testing)
