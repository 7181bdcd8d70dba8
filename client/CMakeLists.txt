quorate_library(quorate_client
  SOURCES src/client_core.cc src/convert.cc src/printed_text.cc src/result.cc src/session.cc
          src/admin/access_convert.cc src/admin/alter_call.cc src/admin/client_core_admin.cc
          src/admin/explain.cc src/admin/explain_change.cc src/admin/policy_knobs.cc
          src/batch/batch_call.cc src/batch/client_core_transact.cc src/batch/partition_batch.cc
          src/batch/split_batch.cc
          src/calls/attempt_timeouts.cc src/calls/operation.cc src/calls/public_reason.cc
          src/calls/request_ids.cc src/calls/retry_policy.cc src/calls/scan_call.cc
          src/calls/stale_read_detector.cc src/calls/wait_list.cc src/calls/write_validation.cc
          src/lock/lock_call.cc src/lock/lock_key.cc src/lock/lock_loop.cc
          src/routing/cluster_id_check.cc src/routing/known_keyspaces.cc src/routing/refresher.cc
          src/routing/distances.cc src/routing/router.cc
          src/transport/node_error.cc
          src/watch/watch_call.cc
          src/call_future.cc src/client.cc src/keyspace.cc src/many_keys.cc src/scanned_entries.cc
          src/transaction.cc
          src/lock/election.cc src/lock/lock.cc
          src/transport/grpc_call.cc src/transport/grpc_pipeline.cc src/transport/grpc_transport.cc
          src/transport/grpc_watch.cc src/transport/token_file.cc
          src/watch/watch.cc
  DEPENDS quorate_proto_kv_service quorate_errors quorate_common_grpc absl::any_invocable absl::btree
          absl::flat_hash_map absl::inlined_vector absl::statusor fmt::fmt)
target_include_directories(quorate_client PUBLIC include)

quorate_test(client_test
  SOURCES src/client_core_test.cc src/grpc_client_test.cc src/many_keys_test.cc src/result_test.cc
          src/session_test.cc
          src/admin/alter_call_test.cc src/admin/policy_knobs_test.cc
          src/batch/batch_call_test.cc src/batch/split_batch_test.cc
          src/calls/attempt_timeouts_test.cc src/calls/direct_call_test.cc src/calls/expiry_call_test.cc
          src/calls/operation_test.cc src/calls/replica_read_test.cc src/calls/retry_policy_test.cc
          src/calls/retry_budget_test.cc
          src/calls/stale_read_detector_test.cc
          src/routing/distances_test.cc
          src/routing/known_keyspaces_test.cc src/routing/refresher_test.cc src/routing/router_test.cc
          src/transport/grpc_pipeline_test.cc src/transport/grpc_transport_test.cc
          src/transport/node_error_test.cc
          src/watch/watch_call_test.cc
  DEPENDS quorate_client quorate_runtime_testing)
