quorate_library(quorate_cluster
  SOURCES peers/address_book.cc startup/join_handler.cc peers/envelope_checksum.cc startup/bootstrap_probe.cc startup/cluster_bootstrap.cc startup/identity.cc
          startup/join_client.cc membership.cc meta_client.cc local_member.cc peers/peer_messenger.cc gossip/quiescence_gossip.cc
          readiness.cc startup/rollback_probe.cc gossip/cluster_state_gossip.cc controllers/placement_controller.cc meta_recovery.cc peers/peer_routes.cc peers/peer_states.cc
          controllers/disk_gauge.cc controllers/known_sizes.cc gossip/authorized_writes.cc controllers/quota_controller.cc controllers/stored_bytes_counter.cc startup/stored_state_check.cc
          controllers/load_gauge.cc controllers/plan_keyspace.cc gossip/redis_leader_gossip.cc
  DEPENDS quorate_planning quorate_proto_peer quorate_errors
          quorate_runtime quorate_storage quorate_placement absl::flat_hash_map absl::status
          absl::statusor fmt::fmt)

quorate_test(cluster_test ONE_THREAD
  SOURCES peers/address_book_test.cc startup/join_handler_test.cc startup/bootstrap_probe_test.cc startup/cluster_bootstrap_test.cc startup/identity_test.cc
          startup/join_client_test.cc peers/liveness_test.cc membership_test.cc meta_client_test.cc local_member_test.cc
          peers/peer_messenger_test.cc peers/peer_routes_test.cc gossip/quiescence_gossip_test.cc readiness_test.cc startup/rollback_probe_test.cc
          gossip/state_exchange_test.cc gossip/cluster_state_gossip_test.cc controllers/placement_controller_test.cc state/drawn_changes.cc
          controllers/placement_controller_disks_test.cc controllers/slow_node_test.cc gossip/redis_leader_gossip_test.cc
  DEPENDS quorate_cluster quorate_runtime_testing)
