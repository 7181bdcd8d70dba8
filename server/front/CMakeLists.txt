# The parts that several protocols share.
quorate_library(quorate_front SOURCES client_socket.cc credentials.cc pending_writes.cc
  DEPENDS quorate_entry quorate_tls_node)
quorate_test(front_test SOURCES pending_writes_test.cc DEPENDS quorate_front quorate_runtime_testing)
