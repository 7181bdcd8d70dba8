quorate_library(quorate_forwarding
  SOURCES forwarding_service.cc leader_search.cc forwarded_batch.cc forwarded_call.cc forwarding_context.cc
          request_exchange.cc forwarding_client.cc partition_client.cc redis_retries.cc
  DEPENDS quorate_service)

quorate_test(forwarding_test ONE_THREAD
  SOURCES forwarding_service_test.cc leader_search_test.cc redis_retries_test.cc
  DEPENDS quorate_forwarding quorate_runtime_testing)
