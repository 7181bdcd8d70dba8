quorate_sources(quorate_node
  finished_attempts.cc keyspace_eraser.cc transaction_coordinator.cc transaction_queue.cc transaction_recovery.cc
  transactions.cc)
