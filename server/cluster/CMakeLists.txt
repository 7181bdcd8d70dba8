quorate_library(quorate_cluster
  SOURCES peers/address_book.cc startup/doorkeeper.cc peers/envelope_seal.cc startup/founder.cc startup/founding.cc startup/identity.cc
          startup/joining.cc membership.cc meta_link.cc own_node.cc peers/peer_messenger.cc gossip/quiet_talk.cc
          readiness.cc startup/start_questions.cc gossip/state_news.cc controllers/steward.cc meta_recovery.cc peers/peer_states.cc
          controllers/disk_gauge.cc controllers/known_sizes.cc gossip/authorized_writes.cc controllers/quota_steward.cc controllers/stored_count.cc startup/stored_fit.cc
  DEPENDS quorate_cluster_state quorate_proto_peer quorate_errors
          quorate_runtime quorate_storage quorate_placement absl::flat_hash_map absl::status
          absl::statusor fmt::fmt)

quorate_test(cluster_test ONE_THREAD
  SOURCES peers/address_book_test.cc startup/doorkeeper_test.cc startup/founder_test.cc startup/founding_test.cc startup/identity_test.cc
          startup/joining_test.cc peers/liveness_test.cc membership_test.cc meta_link_test.cc own_node_test.cc
          peers/peer_messenger_test.cc gossip/quiet_talk_test.cc readiness_test.cc startup/start_questions_test.cc
          gossip/state_exchange_test.cc gossip/state_news_test.cc controllers/steward_test.cc state/drawn_changes.cc
          controllers/steward_disks_test.cc
  DEPENDS quorate_cluster quorate_runtime_testing)
