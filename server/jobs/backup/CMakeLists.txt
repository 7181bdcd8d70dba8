quorate_library(quorate_backups
  SOURCES backups.cc retention_timers.cc record_loads.cc record_reads.cc replica_records.cc
    snapshot_coordinator.cc
  DEPENDS quorate_forwarding)
