#include "server/exchange/read_index_exchange.h"

#include <memory>
#include <utility>

namespace quorate {

using internal::v1::ReadIndexRequest;
using internal::v1::ReadIndexResponse;

void ReadIndexExchange::Ask(NodeId node_id, GroupId group, MonotonicTime until,
                            Callback<uint64_t> done) {
  if (rpc_.IsLocal(node_id)) {
    // The empty key finds nothing, but the leader confirms the read like any other, so its applied
    // index covers every write acknowledged earlier.
    host_->Get(group, "", {.deadline = until},
               [done = std::move(done)](absl::StatusOr<ReadAnswer> read) mutable {
                 read.ok() ? done(read->applied_index) : done(read.status());
               });
    return;
  }
  ReadIndexRequest request;
  request.set_group_id(group.value());
  rpc_.Call(node_id, std::move(request), until,
            [done = std::move(done)](absl::StatusOr<ReadIndexResponse> answer) mutable {
              if (!answer.ok()) {
                done(answer.status());
              } else if (!answer->served()) {
                done(absl::UnavailableError("it cannot confirm that it is the leader"));
              } else {
                done(answer->index());
              }
            });
}

void ReadIndexExchange::OnEnvelope(internal::v1::Envelope envelope) {
  rpc_.Receive(std::move(envelope), [this](const ReadIndexRequest& request, auto reply) {
    const std::shared_ptr<void> slot = serving_.Take(GroupId(request.group_id()));
    if (slot == nullptr) {
      reply(ReadIndexResponse());
      return;
    }
    host_->Get(GroupId(request.group_id()), "", {.deadline = rpc_.DeadlineOf(request)},
               [slot, respond = std::move(reply)](absl::StatusOr<ReadAnswer> read) {
                 ReadIndexResponse answer;
                 answer.set_served(read.ok());
                 answer.set_index(read.ok() ? read->applied_index : 0);
                 respond(std::move(answer));
               });
  });
}

}  // namespace quorate
