quorate_sources(quorate_node copy_job.cc copy_job_pages.cc copy_plan.cc keyspace_copies.cc source_reader.cc)

quorate_test(copy_test ONE_THREAD SOURCES copy_plan_test.cc
  DEPENDS quorate_node quorate_runtime_testing)
