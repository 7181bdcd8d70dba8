#ifndef SERVER_EXCHANGE_NOTE_EXCHANGE_H_
#define SERVER_EXCHANGE_NOTE_EXCHANGE_H_

#include <cstdint>

#include "internal/v1/peer.pb.h"
#include "server/exchange/peer_rpc.h"
#include "server/replication/replica_host.h"
#include "server/replication/write_notes.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Returns the query for a sampled merge, without its group.
[[nodiscard]] internal::v1::NoteQuery QueryOf(const internal::v1::OwnerRequest& request);

// Sends and serves requests for the notes of sampled writes. A write can reach a replica without
// its flag: as a hint, by repair or in a snapshot. So a request for an unfinished note also reads
// the replica, which repairs nothing and wakes no group. The next request gets the result.
//
// The node owns it. Thread-safe; callbacks run as in PendingRpcs.
class NoteExchange : public EnvelopeReceiver {
 public:
  // The pointers must outlive it.
  NoteExchange(const Runtime& runtime, PeerMessenger* messenger, ReplicaHost* host,
               WriteNotes* notes, uint64_t nonce)
      : clock_(runtime.clock),
        host_(host),
        notes_(notes),
        nonce_(nonce),
        rpc_(runtime.clock, runtime.workers[0], messenger, nonce) {}

  // `node` may be this one, which answers at once.
  void Ask(NodeId node, internal::v1::NotesRequest request, MonotonicTime until,
           Callback<internal::v1::NotesResponse> done);
  void OnEnvelope(internal::v1::Envelope envelope) override;
  // Notes that a sampled merge has arrived at its owner, and makes `done` note its end.
  void NoteMerge(const internal::v1::OwnerRequest& request,
                 absl::AnyInvocable<void(internal::v1::OwnerAnswer)>* done);

 private:
  [[nodiscard]] internal::v1::NotesResponse Serve(const internal::v1::NotesRequest& request);
  // Reads the replica, and notes whether it shows the write.
  void ReadReplica(internal::v1::NoteQuery query);

  const Clock* const clock_;
  ReplicaHost* const host_;
  WriteNotes* const notes_;
  const uint64_t nonce_;
  PeerRpc<&internal::v1::Envelope::mutable_notes_request,
          &internal::v1::Envelope::mutable_notes_response>
      rpc_;
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_NOTE_EXCHANGE_H_
