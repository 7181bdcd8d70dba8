quorate_library(quorate_service
  SOURCES admitted_service.cc batch.cc batch_plan.cc batch_result.cc json_text.cc key_value_service.cc
          key_value_service_quorum.cc key_value_service_redis.cc key_value_service_replica.cc quorum_batch.cc quorum_values.cc
          load_tracker.cc measured_service.cc read_ahead.cc receipt.cc routing.cc scan.cc scan_merger.cc scan_token.cc
          service_context.cc transaction_plan.cc validate.cc watch_service.cc
  DEPENDS quorate_cache quorate_watch quorate_entry quorate_known_fields quorate_quorum quorate_placement quorate_errors absl::flat_hash_map
          quorate_redis_execution absl::flat_hash_set PkgConfig::XXHASH fmt::fmt)
quorate_without_assertions(quorate_service)

quorate_library(quorate_known_fields SOURCES known_fields.cc DEPENDS quorate_errors fmt::fmt)

quorate_test(service_test ONE_THREAD
  SOURCES admitted_service_test.cc batch_plan_test.cc batch_test.cc key_value_service_test.cc
          load_tracker_test.cc quorum_batch_test.cc read_ahead_test.cc request_policy_test.cc routing_test.cc
          scan_token_test.cc validate_test.cc known_fields_test.cc
  DEPENDS quorate_service quorate_storage quorate_runtime_testing)

quorate_test(scan_test SOURCES scan_test.cc
  DEPENDS quorate_service quorate_storage quorate_runtime_testing)
