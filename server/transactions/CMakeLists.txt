quorate_library(quorate_transactions
  SOURCES finished_attempts.cc keyspace_eraser.cc transaction_coordinator.cc
    transaction_queue.cc transaction_recovery.cc transactions.cc
  DEPENDS quorate_forwarding quorate_maintenance)
