quorate_sources(quorate_node audit_trail.cc call_description.cc guard.cc guarded_services.cc rate_quotas.cc)

quorate_test(guard_test ONE_THREAD SOURCES guard_test.cc rate_quotas_test.cc
  DEPENDS quorate_node quorate_runtime_testing)
