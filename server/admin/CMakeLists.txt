quorate_sources(quorate_node
  admin_access.cc admin_alter.cc admin_backup.cc admin_change.cc admin_drop.cc admin_moves.cc admin_repair.cc
  admin_service.cc admin_tasks.cc balance_status.cc explain_partition.cc last_copies.cc observed_answers.cc
  open_tasks.cc replica_sizer.cc state_answer.cc task_history.cc task_monitor.cc what_if.cc)

quorate_test(admin_test ONE_THREAD SOURCES admin_change_test.cc explain_partition_test.cc
          last_copies_test.cc open_tasks_test.cc state_answer_test.cc
  DEPENDS quorate_node quorate_storage quorate_runtime_testing)
