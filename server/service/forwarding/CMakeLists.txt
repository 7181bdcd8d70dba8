quorate_sources(quorate_service
  forwarded_batch.cc forwarded_call.cc forwarding_client.cc forwarding_context.cc forwarding_service.cc
  leader_search.cc partition_client.cc redis_retries.cc request_exchange.cc)

quorate_test(forwarding_test ONE_THREAD
  SOURCES forwarding_service_test.cc leader_search_test.cc redis_retries_test.cc
  DEPENDS quorate_service quorate_runtime_testing)
