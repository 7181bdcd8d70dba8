quorate_sources(quorate_cluster
  controllers/disk_gauge.cc controllers/known_sizes.cc controllers/load_gauge.cc controllers/placement_controller.cc
  controllers/plan_keyspace.cc controllers/quota_controller.cc controllers/stored_bytes_counter.cc
  gossip/authorized_writes.cc gossip/cluster_state_gossip.cc gossip/quiescence_gossip.cc
  gossip/redis_leader_gossip.cc local_member.cc membership.cc meta_client.cc meta_recovery.cc peers/address_book.cc
  peers/envelope_checksum.cc peers/peer_messenger.cc peers/peer_routes.cc peers/peer_states.cc readiness.cc
  startup/bootstrap_probe.cc startup/cluster_bootstrap.cc startup/identity.cc startup/join_client.cc
  startup/join_handler.cc startup/rollback_probe.cc startup/stored_state_check.cc)

quorate_test(cluster_test ONE_THREAD
  SOURCES peers/address_book_test.cc startup/join_handler_test.cc startup/bootstrap_probe_test.cc startup/cluster_bootstrap_test.cc startup/identity_test.cc
          startup/join_client_test.cc peers/liveness_test.cc membership_test.cc meta_client_test.cc local_member_test.cc
          peers/peer_messenger_test.cc peers/peer_routes_test.cc gossip/quiescence_gossip_test.cc readiness_test.cc startup/rollback_probe_test.cc
          gossip/state_exchange_test.cc gossip/cluster_state_gossip_test.cc controllers/placement_controller_test.cc state/drawn_changes.cc
          controllers/placement_controller_disks_test.cc controllers/slow_node_test.cc gossip/redis_leader_gossip_test.cc
  DEPENDS quorate_cluster quorate_runtime_testing)
