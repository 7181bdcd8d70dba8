# A whole node for applications' unit tests; its header is client/include/quorate/testing/.
quorate_library(quorate_local_node
  SOURCES faulty_key_value_service.cc local_node.cc
  DEPENDS quorate_node quorate_grpc quorate_client)
target_compile_definitions(quorate_local_node PRIVATE QUORATE_VERSION="${PROJECT_VERSION}")

quorate_test(local_node_test
  SOURCES local_node_expiry_test.cc local_node_lock_test.cc local_node_test.cc
          local_node_transaction_test.cc local_node_watch_test.cc
  DEPENDS quorate_local_node)
