# The parts that several protocols share.
quorate_sources(quorate_grpc client_socket.cc credentials.cc pending_writes.cc)
quorate_test(front_test SOURCES pending_writes_test.cc DEPENDS quorate_grpc quorate_runtime_testing)
