#include "server/quorum/owner_exchange.h"

#include <utility>

#include "server/cluster/state/replica_specs.h"
#include "server/quorum/hint_records.h"
#include "server/quorum/owner.h"

namespace quorate {
namespace {

using internal::v1::Envelope;
using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;
using internal::v1::ReadPageRequest;
using internal::v1::ReadPageResponse;

OwnerAnswer NotOwned() {
  return RefusedFor(absl::StatusCode::kFailedPrecondition,
                    "it is not an owner in the requested placement");
}

OwnerAnswer NotInTime() {
  OwnerAnswer answer =
      RefusedFor(absl::StatusCode::kDeadlineExceeded, "this node has not stored it in time");
  answer.set_unknown(true);
  return answer;
}

// Such a request is answered when a write is stored, however long the disk takes (ServeOwner).
bool WaitsForAWrite(const OwnerRequest& request) {
  return request.has_merge() || request.has_sibling_write() ||
         !request.request_id().client_id().empty();
}

}  // namespace

void OwnerExchange::Ask(NodeId node_id, OwnerRequest request, MonotonicTime until,
                        Callback<OwnerAnswer> done) {
  if (rpc_.IsLocal(node_id)) {
    Serve(std::move(request), until, std::move(done));
    return;
  }
  std::shared_ptr<void> slot = asking_.Take(GroupId(request.group_id()));
  if (slot == nullptr) {
    done(absl::ResourceExhaustedError("too many requests to the partition's owners are pending"));
    return;
  }
  // The callback holds the slot until the call ends, answered or not.
  rpc_.Call(node_id, std::move(request), until,
            [slot = std::move(slot), done = std::move(done)](
                absl::StatusOr<OwnerAnswer> answer) mutable { done(std::move(answer)); });
}

void OwnerExchange::AskPage(const QuorumPartition& partition, const QuorumPartition::Owner& owner,
                            const PageQuery& query, MonotonicTime until,
                            Callback<PageAnswer> done) {
  const bool stands_in = owner.stands_in;
  const ReplicaId target = stands_in ? HintOwnerOf(owner.node) : owner.replica;
  ReadPageRequest request =
      PageRequestOf(GroupOfOwner(target), stands_in ? HintsFor(partition.group, query) : query);
  request.set_partition_group_id(partition.group);
  request.set_placement_epoch(partition.placement_epoch);
  pages_->Ask(owner.node, std::move(request), until,
              [stands_in, done = std::move(done)](absl::StatusOr<ReadPageResponse> page) mutable {
                if (!page.ok()) {
                  done(page.status());
                } else if (page->damaged()) {
                  done(absl::DataLossError("it is damaged"));
                } else if (!page->served()) {
                  done(absl::UnavailableError("it is not an owner in the requested placement"));
                } else {
                  PageAnswer answer = PageAnswerOf(*std::move(page));
                  done(stands_in ? PartitionPageOf(std::move(answer)) : std::move(answer));
                }
              });
}

void OwnerExchange::OnEnvelope(Envelope envelope) {
  rpc_.Receive(std::move(envelope), [this](OwnerRequest&& request, auto&& reply) {
    if ((request.has_merge() || request.has_sibling_write()) &&
        IsDuplicate(reply.received, reply.number)) {
      return;
    }
    const MonotonicTime deadline = rpc_.DeadlineOf(request);
    Serve(std::move(request), deadline, std::forward<decltype(reply)>(reply));
  });
}

bool OwnerExchange::IsDuplicate(const Envelope& received, uint64_t number) {
  const MutexLock lock(&mutex_);
  ReplayWindow& seen = seen_[NodeId(received.from_node())];
  return !seen.FollowBoot(received.boot()) || !seen.IsNew(number - received.nonce());
}

bool OwnerExchange::IsPlacedHere(const Target& target) const {
  const auto view = view_->Get();
  return view != nullptr && view->HasOwner(target.group, target.owner, target.placement_epoch) &&
         (!target.fence || view->group(target.group).placement->epoch() == target.placement_epoch);
}

void OwnerExchange::Serve(OwnerRequest request, MonotonicTime deadline,
                          absl::AnyInvocable<void(OwnerAnswer)> done) {
  const Target target{.group = request.group_id(),
                      .owner = request.owner(),
                      .placement_epoch = request.placement_epoch(),
                      .fence = request.has_fence()};
  const bool read = request.has_read();
  if (!request.stand_in() && !IsPlacedHere(target)) {
    done(NotOwned());
    return;
  }
  std::shared_ptr<void> served = serving_.Take(GroupId(request.group_id()));
  if (served == nullptr) {
    done(RefusedFor(absl::StatusCode::kResourceExhausted, "it has too many requests in progress"));
    return;
  }
  done = [served = std::move(served), done = std::move(done)](OwnerAnswer answer) mutable {
    done(std::move(answer));
  };
  // A stalled disk can block the write indefinitely. Release the caller and its slot by the
  // deadline anyway.
  if (WaitsForAWrite(request)) {
    // Remote callers time out by themselves.
    const bool own = request.rpc_id() == 0;
    const auto number = waiting_.Open(
        deadline, [own, done = std::move(done)](absl::StatusOr<OwnerAnswer> answer) mutable {
          if (answer.ok() || own) {
            done(answer.ok() ? *std::move(answer) : NotInTime());
          }
        });
    if (!number) {
      return;
    }
    done = [this, number = *number](OwnerAnswer answer) {
      waiting_.End(number, std::move(answer));
    };
  }
  if (request.stand_in()) {
    hints_->Serve(std::move(request), deadline, std::move(done));
    return;
  }
  if (request.sample() != 0) {
    notes_->NoteMerge(request, &done);
  }
  // If the process paused between the placement check and the read, it may have read a value that
  // the new owners have since replaced. Merges are fenced when they are applied.
  ServeOwner(host_, clock_, std::move(request), deadline,
             [this, target, read, done = std::move(done)](OwnerAnswer answer) mutable {
               done(read && !IsPlacedHere(target) ? NotOwned() : std::move(answer));
             },
             {.conflicts = conflicts_, .merges = &merges_});
}

}  // namespace quorate
