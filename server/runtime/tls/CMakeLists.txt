# What clients need too; nothing of it logs.
quorate_library(quorate_tls
  SOURCES certificate.cc connection_probes.cc issuer.cc tls_material.cc tls_socket.cc token.cc
  DEPENDS quorate_runtime OpenSSL::SSL OpenSSL::Crypto absl::statusor fmt::fmt)
quorate_library(quorate_tls_dial SOURCES grpc_dial.cc DEPENDS quorate_tls gRPC::grpc++)
if(NOT QUORATE_WITH_NODE)
  return()
endif()

quorate_library(quorate_tls_node SOURCES node_tls.cc DEPENDS quorate_tls)
quorate_library(quorate_tls_port SOURCES grpc_port.cc DEPENDS quorate_tls_node quorate_runtime_grpc)

quorate_test(tls_test
  SOURCES certificate_test.cc node_tls_test.cc tls_material_test.cc tls_socket_test.cc token_test.cc
  DEPENDS quorate_tls_node quorate_runtime_testing)
# A unit test in spite of its sockets, so that the sanitizers see these threads.
quorate_test(grpc_port_test SOURCES grpc_port_test.cc DEPENDS quorate_peer_transport_grpc)
