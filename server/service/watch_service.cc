#include "server/service/watch_service.h"

#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/service/known_fields.h"
#include "server/service/routing.h"
#include "server/service/validate.h"
#include "server/watch/watches.h"

namespace quorate {
namespace {

class NodeWatchStream final : public WatchStream {
 public:
  NodeWatchStream(const ServiceContext* context, Watches* watches, absl::StatusOr<uint64_t> watch)
      : context_(context), watches_(watches), watch_(std::move(watch)) {}
  ~NodeWatchStream() override {
    if (watch_.ok()) {
      watches_->Close(*watch_);
    }
  }

  void Next(Reply<kv::v1::WatchResponse> reply) override {
    if (!watch_.ok()) {
      reply(watch_.status());
      return;
    }
    watches_->Next(*watch_, [context = context_, reply = std::move(reply)](
                                absl::StatusOr<kv::v1::WatchResponse> message) mutable {
      if (message.ok()) {
        message->mutable_header()->set_cluster_time_us(context->ClusterTimeMicros());
      }
      reply(std::move(message));
    });
  }

 private:
  const ServiceContext* const context_;
  Watches* const watches_;
  const absl::StatusOr<uint64_t> watch_;
};

absl::Status RequireWatches(const kv::v1::Keyspace& keyspace) {
  if (IsQuorum(keyspace)) {
    return MakeError(kv::v1::REASON_NEEDS_RAFT, kv::v1::OUTCOME_NOT_DONE,
                     fmt::format("watches need replication = raft: the owners of {} have no common "
                                 "order of changes",
                                 keyspace.name()));
  }
  return absl::OkStatus();
}

}  // namespace

std::unique_ptr<WatchStream> NodeWatchService::Watch(const CallContext& /*call*/,
                                                     const kv::v1::WatchRequest& request) {
  return std::make_unique<NodeWatchStream>(context_, watches_, Open(request));
}

absl::StatusOr<uint64_t> NodeWatchService::Open(const kv::v1::WatchRequest& request) const {
  const auto served = context_->view->Served();
  for (const absl::Status& status :
       {CheckAllKnown(request), CheckWatch(request), served.status()}) {
    if (!status.ok()) {
      return status;
    }
  }
  const ClusterView& view = **served;
  const auto keyspace = events_ == Events::kMessages
                            ? RequireKeyspace(view, request.header().keyspace())
                            : KeyspaceOfRequest(view, request.header());
  if (!keyspace.ok()) {
    return context_->UnlessStale(keyspace.status(), view);
  }
  RETURN_IF_ERROR(RequireWatches(**keyspace));
  if (events_ == Events::kMessages) {
    return watches_->Open(PlanMessages(**keyspace));
  }
  auto plan = PlanWatch(view.state().cluster_id(), **keyspace, request);
  return plan.ok() ? watches_->Open(*std::move(plan)) : plan.status();
}

}  // namespace quorate
