quorate_library(quorate_guard
  SOURCES call_description.cc audit_trail.cc guard.cc guarded_services.cc rate_quotas.cc
  DEPENDS quorate_service)

quorate_test(guard_test ONE_THREAD SOURCES guard_test.cc rate_quotas_test.cc
  DEPENDS quorate_guard quorate_runtime_testing)
