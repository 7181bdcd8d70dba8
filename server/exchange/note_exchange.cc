#include "server/exchange/note_exchange.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "server/replication/applying/sibling_set.h"

namespace quorate {
namespace {

using internal::v1::NoteQuery;
using internal::v1::NotesRequest;
using internal::v1::NotesResponse;
using internal::v1::WriteNote;

constexpr Duration kReadTimeout = std::chrono::seconds(2);

bool Shows(const ReadAnswer& read, const NoteQuery& query) {
  if (query.seen().empty()) {
    return read.applied_index >= query.index() && read.version >= query.version();
  }
  // A record of siblings with a higher version need not hold the write.
  const SeenWrites seen = SiblingSet::FromRecord(read.value).value_or(SiblingSet()).seen();
  return std::ranges::all_of(SeenIn(query.seen()), [&seen](const auto& dot) {
    return seen.contains(dot.first) && seen.at(dot.first) >= dot.second;
  });
}

void NoteVisible(MonotonicTime now, WriteNote* note) {
  if (note->visible_ns() == 0) {
    note->set_visible_ns(NanosOf(now));
  }
}

}  // namespace

NoteQuery QueryOf(const internal::v1::OwnerRequest& request) {
  NoteQuery query;
  query.set_id(request.sample());
  query.set_key(request.merge().key());
  query.set_version(request.merge().version());
  if (request.merge().siblings()) {
    StoreSeen(SiblingSet::FromRecord(request.merge().value()).value_or(SiblingSet()).seen(),
              query.mutable_seen());
  }
  return query;
}

void NoteExchange::Ask(NodeId node, NotesRequest request, MonotonicTime until,
                       Callback<NotesResponse> done) {
  rpc_.IsLocal(node) ? done(Serve(request))
                     : rpc_.Call(node, std::move(request), until, std::move(done));
}

void NoteExchange::OnEnvelope(internal::v1::Envelope envelope) {
  rpc_.Receive(std::move(envelope),
               [this](const NotesRequest& request, auto reply) { reply(Serve(request)); });
}

NotesResponse NoteExchange::Serve(const NotesRequest& request) {
  NotesResponse response;
  for (const NoteQuery& query : request.queries()) {
    WriteNote& answer = (*response.mutable_notes())[query.id()];
    notes_->Visit(query.id(), [&answer](const WriteNote& note) { answer = note; });
    if (answer.visible_ns() == 0) {
      ReadReplica(query);
    }
  }
  response.set_nonce(nonce_);
  response.set_now_ns(NanosOf(clock_->Now()));
  return response;
}

void NoteExchange::ReadReplica(NoteQuery query) {
  const GroupId group(query.group_id());
  std::string key = query.key();
  const MonotonicTime begun = clock_->Now();
  host_->GetApplied(group, std::move(key), 0, {.deadline = begun + kReadTimeout, .sampled = true},
                    [this, begun, query = std::move(query)](absl::StatusOr<ReadAnswer> read) {
                      if (!read.ok()) {
                        return;
                      }
                      const bool shows = Shows(*read, query);
                      const MonotonicTime now = clock_->Now();
                      notes_->Visit(query.id(), [&](WriteNote& note) {
                        shows ? NoteVisible(now, &note)
                              : note.set_absent_ns(std::max(note.absent_ns(), NanosOf(begun)));
                      });
                    });
}

void NoteExchange::NoteMerge(const internal::v1::OwnerRequest& request,
                             absl::AnyInvocable<void(internal::v1::OwnerAnswer)>* done) {
  const uint64_t id = request.sample();
  const MonotonicTime arrived = clock_->Now();
  notes_->Visit(id, [arrived](WriteNote& note) {
    note.set_arrived_ns(note.arrived_ns() == 0 ? NanosOf(arrived) : note.arrived_ns());
  });
  // Read repair, or a later write, may have been faster.
  NoteQuery query = QueryOf(request);
  query.set_group_id(GroupOfOwner(ReplicaId(request.owner())).value());
  ReadReplica(std::move(query));
  *done = [this, id, reply = std::move(*done)](internal::v1::OwnerAnswer answer) mutable {
    const MonotonicTime now = clock_->Now();
    notes_->Visit(id, [&](WriteNote& note) {
      if (answer.code() == 0 && note.durable_ns() == 0) {
        note.set_durable_ns(NanosOf(now));
        NoteVisible(now, &note);
      }
    });
    reply(std::move(answer));
  };
}

}  // namespace quorate
