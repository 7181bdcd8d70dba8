#include "server/exchange/page_exchange.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "proto/error_detail.h"
#include "server/cluster/state/cluster_view.h"
#include "server/cluster/state/replica_specs.h"
#include "server/exchange/replica_reader.h"

namespace quorate {
namespace {

using internal::v1::Envelope;
using internal::v1::ReadPageRequest;
using internal::v1::ReadPageResponse;

// Caps a page, whatever the request says; see kv.v1.ScanRequest.page_bytes.
constexpr size_t kPageBytesMax = size_t{4} << 20;

ReadPageResponse AnswerOf(absl::StatusOr<PageAnswer> page) {
  ReadPageResponse response;
  if (!page.ok()) {
    if (const auto detail = DetailOf(page.status()); detail && detail->has_leader()) {
      response.set_leader_node(detail->leader().node_id());
    }
    response.set_damaged(IsOutOfService(page.status()));
    response.set_reason(absl::IsDataLoss(page.status()) ? kv::v1::REASON_CORRUPT
                                                        : ReasonOf(page.status()));
    response.set_message(std::string(page.status().message()));
    return response;
  }
  response.set_served(true);
  response.set_more(page->more);
  response.set_through(std::move(page->through));
  response.set_applied_index(page->applied_index);
  response.set_era(page->era);
  response.mutable_deleted()->Assign(page->deleted.begin(), page->deleted.end());
  for (kv::v1::ScanEntry& entry : page->entries) {
    *response.add_entries() = std::move(entry);
  }
  if (page->age) {
    response.set_age_us(
        static_cast<uint64_t>(std::chrono::ceil<std::chrono::microseconds>(*page->age).count()));
  }
  return response;
}

}  // namespace

bool IsOutOfService(const absl::Status& refusal) {
  const kv::v1::Reason reason = ReasonOf(refusal);
  return absl::IsDataLoss(refusal) || reason == kv::v1::REASON_STORE_POISONED ||
         reason == kv::v1::REASON_TOO_FEW_OWNERS;
}

ReadPageRequest PageRequestOf(GroupId group, const PageQuery& query) {
  ReadPageRequest request;
  request.set_group_id(group.value());
  request.set_begin(query.begin);
  request.set_end(query.end);
  request.set_limit(query.limit);
  request.set_page_bytes(static_cast<uint32_t>(query.bytes_max));
  request.set_keys_only(query.keys_only);
  request.set_reverse(query.order.reverse);
  request.set_reading_ms_max(static_cast<uint32_t>(
      std::chrono::ceil<std::chrono::milliseconds>(query.reading_max).count()));
  return request;
}

PageAnswer PageAnswerOf(ReadPageResponse response) {
  PageAnswer page;
  page.more = response.more();
  page.through = std::move(*response.mutable_through());
  page.applied_index = response.applied_index();
  page.era = response.era();
  page.entries.assign(std::make_move_iterator(response.mutable_entries()->begin()),
                      std::make_move_iterator(response.mutable_entries()->end()));
  page.deleted.assign(response.deleted().begin(), response.deleted().end());
  if (response.has_age_us()) {
    page.age = std::chrono::microseconds(response.age_us());
  }
  return page;
}

void PageExchange::Ask(NodeId node_id, ReadPageRequest request, MonotonicTime until,
                       Callback<ReadPageResponse> done) {
  if (!rpc_.IsLocal(node_id)) {
    rpc_.Call(node_id, std::move(request), until, std::move(done));
  } else if (absl::Status status = rpc_.SetTimeout(request, until); !status.ok()) {
    done(std::move(status));
  } else {
    Serve(request, std::move(done));
  }
}

void PageExchange::OnEnvelope(Envelope envelope) {
  rpc_.Receive(std::move(envelope), std::bind_front(&PageExchange::Serve, this));
}

bool PageExchange::IsPlacedHere(const ReadPageRequest& request) const {
  if (request.partition_group_id() == 0) {
    return true;  // the replication layer checks that this node leads the group
  }
  const auto view = view_->Get();
  const ReplicaId owner = OwnerOfGroup(GroupId(request.group_id()));
  if (IsHintOwner(owner)) {
    return TakesHints(view.get(), request.partition_group_id(), request.placement_epoch());
  }
  return view != nullptr &&
         view->HasOwner(request.partition_group_id(), owner.value(), request.placement_epoch());
}

void PageExchange::Serve(const ReadPageRequest& request, Reply reply) {
  // Undoes the increment below, even if the request is refused.
  const std::shared_ptr<void> served(serving_.get(),
                                     [serving = serving_](void*) { serving->fetch_sub(1); });
  if (serving_->fetch_add(1) >= kServingMax) {
    reply(AnswerOf(MakeError(kv::v1::REASON_QUEUE_FULL, kv::v1::OUTCOME_NOT_DONE,
                             "it is reading too many pages")));
    return;
  }
  if (!IsPlacedHere(request)) {
    reply(ReadPageResponse());
    return;
  }
  PageQuery query{.begin = request.begin(),
                  .end = request.end(),
                  .limit = std::max<uint64_t>(1, request.limit()),
                  .bytes_max = std::min<size_t>(kPageBytesMax, request.page_bytes()),
                  .keys_only = request.keys_only(),
                  .reading_max = std::chrono::milliseconds(request.reading_ms_max()),
                  .order = {.reverse = request.reverse()}};
  const MonotonicTime deadline = rpc_.DeadlineOf(request);
  if (request.from_replica()) {
    const auto bound = request.staleness_bound_ms() == 0
                           ? std::optional<Duration>()
                           : std::chrono::milliseconds(request.staleness_bound_ms());
    replicas_->ReadPage(
        GroupId(request.group_id()), std::move(query), bound, {.deadline = deadline},
        [served, reply = std::move(reply)](absl::StatusOr<PageAnswer> page) mutable {
          reply(AnswerOf(std::move(page)));
        });
    return;
  }
  ReadPageRequest asked;
  asked.set_group_id(request.group_id());
  asked.set_partition_group_id(request.partition_group_id());
  asked.set_placement_epoch(request.placement_epoch());
  // The placement is checked again after the read; OwnerExchange::Serve says why.
  host_->ReadPage(GroupId(request.group_id()), std::move(query), {.deadline = deadline},
                  [this, served, asked = std::move(asked),
                   reply = std::move(reply)](absl::StatusOr<PageAnswer> page) mutable {
                    reply(IsPlacedHere(asked) ? AnswerOf(std::move(page)) : ReadPageResponse());
                  });
}

}  // namespace quorate
