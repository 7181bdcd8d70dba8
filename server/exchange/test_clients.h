// Other nodes that answer as a test says.
#ifndef SERVER_EXCHANGE_TEST_CLIENTS_H_
#define SERVER_EXCHANGE_TEST_CLIENTS_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "raft/types.h"
#include "server/exchange/page_exchange.h"
#include "server/exchange/read_index_exchange.h"

namespace quorate::fakes {

// What is asked is a function, which a test may change while it goes on.
struct FakePageClient : public PageClient {
  std::function<void(NodeId node_id, internal::v1::ReadPageRequest request, MonotonicTime until,
                     Callback<internal::v1::ReadPageResponse> done)>
      ask_page;

  void Ask(NodeId node_id, internal::v1::ReadPageRequest request, MonotonicTime until,
           Callback<internal::v1::ReadPageResponse> done) override {
    ask_page(node_id, std::move(request), until, std::move(done));
  }
};

struct FakeReadIndexClient : public ReadIndexClient {
  std::function<void(NodeId node_id, GroupId group, MonotonicTime until, Callback<uint64_t> done)>
      ask_index;

  void Ask(NodeId node_id, GroupId group, MonotonicTime until, Callback<uint64_t> done) override {
    ask_index(node_id, group, until, std::move(done));
  }
};

}  // namespace quorate::fakes

#endif  // SERVER_EXCHANGE_TEST_CLIENTS_H_
