quorate_sources(quorate_grpc grpc_port.cc node_tls.cc)

quorate_test(node_tls_test SOURCES node_tls_test.cc DEPENDS quorate_grpc quorate_runtime_testing)
# A unit test in spite of its sockets, so that the sanitizers see these threads.
quorate_test(grpc_port_test SOURCES grpc_port_test.cc DEPENDS quorate_grpc)
