quorate_library(quorate_admin
  SOURCES admin_access.cc admin_alter.cc admin_backup.cc admin_change.cc admin_drop.cc admin_moves.cc admin_repair.cc
          admin_service.cc observed_answers.cc
          admin_tasks.cc explain_partition.cc last_copies.cc open_tasks.cc
          replica_sizer.cc state_answer.cc task_monitor.cc task_history.cc balance_status.cc what_if.cc
  DEPENDS quorate_guard quorate_maintenance quorate_copies quorate_transactions)
quorate_unoptimised_under_sanitizers(quorate_admin)

quorate_test(admin_test ONE_THREAD SOURCES admin_change_test.cc explain_partition_test.cc
          last_copies_test.cc open_tasks_test.cc state_answer_test.cc
  DEPENDS quorate_admin quorate_storage quorate_runtime_testing)
