quorate_sources(quorate_node
  backups.cc record_loads.cc record_reads.cc replica_records.cc retention_timers.cc snapshot_coordinator.cc)
