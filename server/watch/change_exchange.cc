#include "server/watch/change_exchange.h"

#include <utility>

#include "server/watch/change_server.h"

namespace quorate {
namespace {

using internal::v1::ChangesRequest;
using internal::v1::ChangesResponse;

// Raft shares the send queue to a node, and a full queue drops messages.
constexpr size_t kQueuedBytesMax = size_t{4} << 20;

}  // namespace

uint64_t ChangeExchange::Ask(NodeId node_id, ChangesRequest request, Done done) {
  const uint64_t number = rpc_.OpenUnbounded(std::move(done));
  if (rpc_.IsLocal(node_id)) {
    server_->Serve(std::move(request), [this, number](ChangesResponse response) {
      rpc_.End(number, std::move(response));
    });
  } else {
    rpc_.Send(node_id, number, std::move(request));
  }
  return number;
}

void ChangeExchange::OnEnvelope(internal::v1::Envelope envelope) {
  loop_.Post([this, envelope = std::move(envelope)]() mutable {
    rpc_.Receive(std::move(envelope), [this](ChangesRequest&& request, const auto& call) {
      auto reply = [this, peer = NodeId(call.received.from_node()), number = call.number,
                    cursor = request.cursor()](ChangesResponse response) {
        // The empty reply waits in the same queue, which paces the watcher.
        if (!response.events().empty() &&
            messenger_->LinkStateOf(peer).queued_bytes > kQueuedBytesMax) {
          response.clear_events();
          *response.mutable_cursor() = cursor;
          response.set_more(true);
        }
        rpc_.Reply(peer, number, std::move(response));
      };
      server_->Serve(std::move(request), std::move(reply));
    });
  });
}

}  // namespace quorate
