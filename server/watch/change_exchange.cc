#include "server/watch/change_exchange.h"

#include <utility>

#include "server/watch/change_server.h"

namespace quorate {
namespace {

// The way to another node is Raft's too, and drops what does not fit.
constexpr size_t kQueuedBytesMax = size_t{4} << 20;

}  // namespace

uint64_t ChangeExchange::Ask(NodeId node_id, internal::v1::ChangesRequest request, Done done) {
  const uint64_t question = ++last_;
  open_.emplace(question, std::move(done));
  if (node_id == messenger_->node_id()) {
    server_->Serve(std::move(request), [this, question](internal::v1::ChangesResponse response) {
      End(question, std::move(response));
    });
    return question;
  }
  request.set_question(question);
  internal::v1::Envelope envelope;
  *envelope.mutable_changes_request() = std::move(request);
  messenger_->Send(node_id, std::move(envelope));
  return question;
}

void ChangeExchange::End(uint64_t question, internal::v1::ChangesResponse response) {
  if (auto open = open_.extract(question)) {
    open.mapped()(std::move(response));
  }
}

void ChangeExchange::OnEnvelope(internal::v1::Envelope envelope) {
  loop_.Post([this, envelope = std::move(envelope)]() mutable {
    if (envelope.has_changes_response()) {
      const uint64_t question = envelope.changes_response().question();
      End(question, std::move(*envelope.mutable_changes_response()));
      return;
    }
    internal::v1::ChangesRequest& request = *envelope.mutable_changes_request();
    auto reply = [this, asker = NodeId(envelope.from_node()), question = request.question(),
                  cursor = request.cursor()](internal::v1::ChangesResponse response) {
      // The answer waits behind what is queued, which paces the asker.
      if (!response.events().empty() && messenger_->WayTo(asker).queued_bytes > kQueuedBytesMax) {
        response.clear_events();
        *response.mutable_cursor() = cursor;
        response.set_more(true);
      }
      response.set_question(question);
      internal::v1::Envelope answer;
      *answer.mutable_changes_response() = std::move(response);
      messenger_->Send(asker, std::move(answer));
    };
    server_->Serve(std::move(request), std::move(reply));
  });
}

}  // namespace quorate
