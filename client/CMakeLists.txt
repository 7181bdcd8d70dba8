# The logic alone, without gRPC: what the simulator runs.
quorate_library(quorate_client_core
  SOURCES src/alter_call.cc src/batch_call.cc src/batch_share.cc src/client_core.cc src/client_core_admin.cc src/convert.cc src/explain.cc src/explain_change.cc
          src/feature_mark.cc src/known_keyspaces.cc src/lock_call.cc src/lock_key.cc src/lock_loop.cc src/node_error.cc src/one_cluster.cc src/operation.cc src/parking.cc src/patience.cc src/policy_knobs.cc src/refresher.cc src/request_ids.cc src/result.cc
          src/printed_text.cc src/retry_policy.cc src/router.cc src/scan_call.cc src/session.cc src/split_batch.cc src/watch_call.cc src/witness.cc src/write_terms.cc
          src/access_convert.cc
  DEPENDS quorate_proto_kv_service quorate_errors quorate_tls
          absl::statusor absl::any_invocable absl::inlined_vector fmt::fmt)
target_include_directories(quorate_client_core PUBLIC include)

# What users link.
quorate_library(quorate_client
  SOURCES src/call_future.cc src/client.cc src/grpc_call.cc src/grpc_pipeline.cc src/grpc_transport.cc src/keyspace.cc
          src/grpc_watch.cc src/election.cc src/lock.cc src/scanned_entries.cc src/token_file.cc src/watch.cc
  DEPENDS quorate_client_core quorate_common_grpc absl::btree absl::flat_hash_map)

quorate_test(client_test
  SOURCES src/alter_call_test.cc src/batch_call_test.cc src/client_core_test.cc src/direct_call_test.cc
          src/grpc_pipeline_test.cc src/grpc_transport_test.cc src/known_keyspaces_test.cc
          src/patience_test.cc src/refresher_test.cc src/replica_read_test.cc src/result_test.cc src/retry_policy_test.cc src/router_test.cc src/session_test.cc src/witness_test.cc src/operation_test.cc
          src/expiry_call_test.cc src/grpc_client_test.cc src/node_error_test.cc src/split_batch_test.cc src/watch_call_test.cc
  DEPENDS quorate_client quorate_runtime_testing)
