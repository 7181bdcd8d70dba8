quorate_library(quorate_cluster
  SOURCES address_book.cc doorkeeper.cc envelope_seal.cc founder.cc founding.cc identity.cc
          joining.cc membership.cc meta_link.cc own_node.cc peer_messenger.cc quiet_talk.cc
          readiness.cc start_questions.cc state_news.cc steward.cc meta_recovery.cc peer_states.cc
          disk_gauge.cc known_sizes.cc authorized_writes.cc quota_steward.cc stored_count.cc stored_fit.cc
  DEPENDS quorate_cluster_state quorate_proto_peer quorate_errors
          quorate_runtime quorate_storage quorate_placement absl::flat_hash_map absl::status
          absl::statusor fmt::fmt)

quorate_test(cluster_test ONE_THREAD
  SOURCES address_book_test.cc doorkeeper_test.cc founder_test.cc founding_test.cc identity_test.cc
          joining_test.cc liveness_test.cc membership_test.cc meta_link_test.cc own_node_test.cc
          peer_messenger_test.cc quiet_talk_test.cc readiness_test.cc start_questions_test.cc
          state_exchange_test.cc state_news_test.cc steward_test.cc state/drawn_changes.cc
          steward_disks_test.cc
  DEPENDS quorate_cluster quorate_runtime_testing)
