quorate_library(quorate_tls_node SOURCES node_tls.cc DEPENDS quorate_tls quorate_runtime)
quorate_library(quorate_tls_port SOURCES grpc_port.cc DEPENDS quorate_tls_node quorate_runtime_grpc)

quorate_test(node_tls_test SOURCES node_tls_test.cc DEPENDS quorate_tls_node quorate_runtime_testing)
# A unit test in spite of its sockets, so that the sanitizers see these threads.
quorate_test(grpc_port_test SOURCES grpc_port_test.cc DEPENDS quorate_peer_transport_grpc)
