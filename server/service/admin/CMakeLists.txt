quorate_library(quorate_admin
  SOURCES admin_alter.cc admin_change.cc admin_moves.cc admin_repair.cc admin_service.cc
          admin_tasks.cc plan_keyspace.cc state_answer.cc
  DEPENDS quorate_service quorate_upkeep)

quorate_test(admin_test ONE_THREAD SOURCES admin_change_test.cc state_answer_test.cc
  DEPENDS quorate_admin quorate_storage quorate_runtime_testing)
