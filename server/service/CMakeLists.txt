quorate_sources(quorate_service
  admitted_service.cc batch.cc batch_plan.cc batch_result.cc json_text.cc key_value_service.cc
  key_value_service_quorum.cc key_value_service_redis.cc key_value_service_replica.cc load_tracker.cc
  measured_service.cc quorum_batch.cc quorum_values.cc read_ahead.cc receipt.cc routing.cc scan.cc scan_merger.cc
  scan_token.cc service_context.cc transaction_plan.cc validate.cc watch_service.cc)

quorate_sources(quorate_service known_fields.cc)

quorate_test(service_test ONE_THREAD
  SOURCES admitted_service_test.cc batch_plan_test.cc batch_test.cc key_value_service_test.cc
          load_tracker_test.cc quorum_batch_test.cc read_ahead_test.cc request_policy_test.cc routing_test.cc
          scan_token_test.cc validate_test.cc known_fields_test.cc
  DEPENDS quorate_service quorate_storage quorate_runtime_testing)

quorate_test(scan_test SOURCES scan_test.cc
  DEPENDS quorate_service quorate_storage quorate_runtime_testing)
