quorate_library(quorate_copies
  SOURCES copy_job.cc copy_job_pages.cc copy_plan.cc keyspace_copies.cc source_reader.cc
  DEPENDS quorate_backups)

quorate_test(copy_test ONE_THREAD SOURCES copy_plan_test.cc
  DEPENDS quorate_copies quorate_runtime_testing)
