quorate_sources(quorate_protocols
  note_exchange.cc open_sample.cc page_exchange.cc read_index_exchange.cc replica_reader.cc request_sampler.cc)

quorate_test(exchange_test ONE_THREAD
  SOURCES peer_rpc_test.cc pending_rpcs_test.cc replay_window_test.cc replica_reader_test.cc
  DEPENDS quorate_protocols quorate_runtime_testing)
