#include "server/service/scan.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/state_lookup.h"
#include "server/exchange/page_exchange.h"
#include "server/exchange/replica_reader.h"

namespace quorate {
namespace {

using internal::v1::ReadPageRequest;
using internal::v1::ReadPageResponse;

// An evenly spread page needs 1/n of it from each partition; twice that makes a short share, which
// would end the page early, rare.
size_t ShareBytes(const ScanPlan& plan, size_t bytes_min) {
  const size_t even = 2 * plan.page_bytes / std::max<size_t>(1, plan.partitions.size());
  return std::min(plan.page_bytes, std::max(bytes_min, even));
}

// Keys are placed by hash, so the number that one partition adds to a page varies by about the root
// of its mean. Three times that on top is rarely too few. It takes two keys to show that a page
// holds only one.
uint64_t ShareEntries(const ScanPlan& plan) {
  // Longer pages usually end at their byte limit, which ShareBytes divides.
  constexpr uint64_t kShortScanEntriesMax = 1024;
  if (plan.limit > kShortScanEntriesMax) {
    return plan.limit;
  }
  const double mean = static_cast<double>(plan.limit) / static_cast<double>(plan.partitions.size());
  return std::min(plan.limit,
                  static_cast<uint64_t>(std::max(2.0, std::ceil(mean + 3 * std::sqrt(mean)))));
}

// Returns whether a replica that refuses for this reason has a fault other than not being the
// leader.
bool IsFaultOfReplica(kv::v1::Reason reason) {
  return reason == kv::v1::REASON_QUEUE_FULL || reason == kv::v1::REASON_CORRUPT ||
         reason == kv::v1::REASON_STORE_POISONED || reason == kv::v1::REASON_TOO_STALE;
}

absl::Status WhyNotServed(const ReadPageResponse& response) {
  return IsFaultOfReplica(response.reason())
             ? MakeError(response.reason(), kv::v1::OUTCOME_NOT_DONE, response.message())
             : MakeError(kv::v1::REASON_NOT_LEADER, kv::v1::OUTCOME_NOT_DONE,
                         "it does not lead the partition");
}

// An unavailable partition gives the same reason as for a get. Anything else is a timeout.
kv::v1::Reason ReasonOfLastRefusal(const absl::Status& why) {
  const kv::v1::Reason reason = DetailOf(why).value_or(kv::v1::ErrorDetail()).reason();
  if (reason == kv::v1::REASON_NO_LEADER || reason == kv::v1::REASON_NOT_LEADER) {
    return kv::v1::REASON_NO_LEADER;
  }
  return reason == kv::v1::REASON_TOO_FEW_OWNERS || IsFaultOfReplica(reason)
             ? reason
             : kv::v1::REASON_DEADLINE;
}

}  // namespace

void ScanOperation::Run(const ServiceContext* context, ScanPlan plan, Callback<PageAnswer> done) {
  const MonotonicTime deadline = plan.deadline;
  std::shared_ptr<ScanOperation> operation(
      new ScanOperation(context, std::move(plan), std::move(done)));
  {
    const MutexLock lock(&operation->mutex_);
    // The timer holds the operation: it is answered even if everybody else has let go of it.
    operation->timer_ = context->control->PostAt(deadline, [operation] {
      operation->Finish(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                                  "the deadline passed before all partitions answered"));
    });
  }
  operation->Pump();
}

ScanOperation::ScanOperation(const ServiceContext* context, ScanPlan plan,
                             Callback<PageAnswer> done)
    : context_(context),
      plan_(std::move(plan)),
      share_bytes_(ShareBytes(plan_, kShareBytesMin)),
      begun_(context->clock->Now()),
      given_up_(plan_.given_up ? plan_.given_up : std::make_shared<std::atomic<bool>>(false)),
      search_until_(begun_ + std::min(kSearchTime, (plan_.deadline - begun_) / 2)),
      merger_({.entries_max = plan_.limit, .bytes_max = plan_.page_bytes}, plan_.order),
      done_(std::move(done)) {}

std::optional<ScanOperation::Share> ScanOperation::NextShare() {
  if (next_ < plan_.partitions.size()) {
    const size_t partition = next_++;
    return Share{.partition = partition,
                 .limit = ShareEntries(plan_),
                 .search_until = SearchTimeBefore(plan_.partitions.size() - next_)};
  }
  if (inflight_ == 0 && to_read_again_.empty()) {
    const MonotonicTime now = context_->clock->Now();
    // Half of the time that is left must suffice, at the pace so far.
    const Duration spare = std::max(Duration::zero(), plan_.deadline - now) / 2;
    const Duration round =
        std::max<Duration>((now - begun_) / RoundsOf(next_), std::chrono::microseconds(1));
    to_read_again_ = merger_.RemoveShortPages(static_cast<size_t>(spare / round) * kParallelMax);
    search_until_ = now + std::min(kSearchTime / 2, spare);
  }
  if (to_read_again_.empty()) {
    return std::nullopt;
  }
  const size_t partition = to_read_again_.extract(to_read_again_.begin()).value();
  return Share{.partition = partition,
               .limit = plan_.limit,
               .search_until = SearchTimeBefore(to_read_again_.size())};
}

PageAnswer ScanOperation::TakePage() {
  PageAnswer page = merger_.Take();
  page.age = age_;
  if (plan_.partitions.size() == 1 && plan_.quorum.empty()) {
    page.applied_index = position_.index;
    page.group = GroupId(plan_.partitions.front()->group_id());
    page.era = position_.era;
  }
  page.owners = std::move(owners_);
  page.stand_ins = std::move(stand_ins_);
  page.region = std::move(region_);
  return page;
}

void ScanOperation::Pump() {
  while (true) {
    std::optional<Share> share;
    PageAnswer page;
    {
      const MutexLock lock(&mutex_);
      if (pumping_ || merger_.taken() || finished_ || inflight_ == kParallelMax) {
        return;
      }
      share = NextShare();
      if (share) {
        pumping_ = true;
        ++inflight_;
      } else if (inflight_ > 0) {
        return;
      } else {
        page = TakePage();  // several threads may see the end of the last share; one gets here
      }
    }
    if (!share) {
      Finish(std::move(page));
      return;
    }
    share->node = FirstNodeOf(share->partition);
    Fetch(*share);
    // Loop again, because answers that arrived meanwhile left their follow-up work to this call.
    const MutexLock lock(&mutex_);
    pumping_ = false;
  }
}

NodeId ScanOperation::FirstNodeOf(size_t partition) const {
  const kv::v1::PartitionPlacement& placement = *plan_.partitions[partition];
  const NodeId leader = context_->host->LeaderOf(GroupId(placement.group_id()));
  if (!plan_.from_replicas && !leader.IsZero() && SeemsAlive(leader)) {
    return leader;
  }
  const std::vector<NodeId> nodes = CandidatesOf(placement);
  const NodeId self = plan_.view->self();
  return plan_.from_replicas && std::ranges::count(nodes, self) != 0 ? self
                                                                     : LiveNodeFrom(nodes, 0);
}

std::vector<NodeId> ScanOperation::CandidatesOf(const kv::v1::PartitionPlacement& placement) const {
  std::vector<NodeId> nodes = NodesThatServe(placement, plan_.from_replicas);
  if (plan_.from_replicas && context_->liveness != nullptr) {
    context_->liveness->round_trips().SortNearestFirst(nodes);
  }
  return nodes;
}

bool ScanOperation::SeemsAlive(NodeId node_id) const {
  return context_->liveness == nullptr || context_->liveness->SeemsAlive(node_id);
}

// A request to a dead node costs a whole attempt timeout, and a scan of many partitions would pay
// that many times over.
NodeId ScanOperation::LiveNodeFrom(const std::vector<NodeId>& nodes, size_t first) const {
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (const NodeId node = nodes[(first + i) % nodes.size()]; SeemsAlive(node)) {
      return node;
    }
  }
  return nodes.empty() ? NodeId() : nodes[first % nodes.size()];
}

MonotonicTime ScanOperation::SearchTimeBefore(size_t later_shares) const {
  const MonotonicTime now = context_->clock->Now();
  return now + std::max(Duration::zero(), search_until_ - now) / RoundsOf(1 + later_shares);
}

PageQuery ScanOperation::QueryOf(const Share& share) {
  // Allow some time even if none is left, so that every page makes progress.
  const Duration reading =
      std::max<Duration>(share.search_until - context_->clock->Now(), std::chrono::milliseconds(1));
  PageQuery query{.begin = plan_.begin,
                  .end = plan_.end,
                  .limit = share.limit,
                  .bytes_max = share_bytes_,
                  .keys_only = plan_.keys_only,
                  .reading_max = reading,
                  .given_up = given_up_,
                  .order = plan_.order};
  if (!share.after.empty()) {
    plan_.order.ResumeAfterKey(share.after, &query);
  }
  const MutexLock lock(&mutex_);
  if (merger_.horizon()) {
    plan_.order.EndWith(*merger_.horizon(), &query);
  }
  return query;
}

void ScanOperation::Fetch(const Share& share) {
  if (given_up_->load()) {
    Finish(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                     "the request for the page was cancelled or timed out"));
    return;
  }
  const kv::v1::PartitionPlacement& placement = *plan_.partitions[share.partition];
  PageQuery query = QueryOf(share);
  const MonotonicTime until =
      std::min(plan_.deadline, context_->clock->Now() + kAttemptTimeout.Delay(share.attempts));
  auto self = shared_from_this();
  if (!plan_.quorum.empty()) {
    // Use the whole timeout: the coordinator asks all owners, so a retry could do no better.
    context_->coordinator->ReadPage(
        plan_.quorum[share.partition], std::move(query), plan_.deadline,
        [self, share](absl::StatusOr<PageAnswer> page) { self->OnPage(share, std::move(page)); });
    return;
  }
  if (plan_.from_replicas) {
    FetchFromReplica(share, std::move(query), until);
    return;
  }
  if (share.node == plan_.view->self()) {
    context_->host->ReadPage(
        GroupId(placement.group_id()), std::move(query), {.deadline = until},
        [self, share](absl::StatusOr<PageAnswer> page) { self->OnPage(share, std::move(page)); });
    return;
  }
  FetchFromNode(share, PageRequestOf(GroupId(placement.group_id()), query), until);
}

void ScanOperation::FetchFromReplica(const Share& share, PageQuery query, MonotonicTime until) {
  const GroupId group(plan_.partitions[share.partition]->group_id());
  if (share.node == plan_.view->self()) {
    context_->replica_reader->ReadPage(
        group, std::move(query), plan_.bound, {.deadline = until},
        [self = shared_from_this(), share](absl::StatusOr<PageAnswer> page) {
          self->OnPage(share, std::move(page));
        });
    return;
  }
  ReadPageRequest request = PageRequestOf(group, query);
  request.set_from_replica(true);
  if (plan_.bound) {
    request.set_staleness_bound_ms(static_cast<uint32_t>(
        std::chrono::duration_cast<std::chrono::milliseconds>(*plan_.bound).count()));
  }
  FetchFromNode(share, std::move(request), until);
}

void ScanOperation::FetchFromNode(const Share& share, ReadPageRequest request,
                                  MonotonicTime until) {
  context_->pages->Ask(
      share.node, std::move(request), until,
      [self = shared_from_this(), share](absl::StatusOr<ReadPageResponse> response) {
        if (!response.ok()) {
          self->Retry(share, NodeId(), response.status());
        } else if (!response->served()) {
          self->Retry(share, NodeId(response->leader_node()), WhyNotServed(*response));
        } else {
          self->OnPage(share, PageAnswerOf(*std::move(response)));
        }
      });
}

void ScanOperation::OnPage(Share share, absl::StatusOr<PageAnswer> page) {
  if (!page.ok()) {
    const auto detail = DetailOf(page.status());
    if (detail && detail->known_beforehand()) {
      Finish(page.status());  // too few owners: the client decides whether to wait for them
      return;
    }
    Retry(share, NodeId(detail && detail->has_leader() ? detail->leader().node_id() : 0),
          page.status());
    return;
  }
  bool sound = false;
  bool goes_on = false;
  {
    const MutexLock lock(&mutex_);
    if (finished_) {
      return;
    }
    // Also of a page that only got past deleted keys: the answer rests on all of them.
    age_ = age_ && page->age ? std::optional(std::max(*age_, *page->age)) : std::nullopt;
    position_ = {.era = page->era, .index = page->applied_index};
    owners_.merge(page->owners);
    stand_ins_.merge(page->stand_ins);
    region_ = std::max(region_, page->region);
    goes_on = ShouldContinue(share, *page);
    if (goes_on) {
      share.after = std::move(page->through);
    } else {
      // An owner's page may have reached its limit with expired values, which are not shown.
      const bool is_provisional = share.limit < plan_.limit &&
                                  (!plan_.quorum.empty() || page->entries.size() >= share.limit);
      sound = merger_.Add(share.partition, *std::move(page), is_provisional);
      // A share that is asked for again keeps its place.
      inflight_ -= sound ? 1 : 0;
    }
  }
  if (goes_on) {
    // Owners count values that have expired, so a small limit would get past a few at a time.
    constexpr uint64_t kLimitOfSearch = 1024;
    share.limit = share.limit < plan_.limit ? plan_.limit : std::max(plan_.limit, kLimitOfSearch);
    share.attempts = 0;
    // Through the loop: there may be many such pages.
    context_->control->Post([self = shared_from_this(), share] { self->Fetch(share); });
    return;
  }
  if (!sound) {
    Retry(share, NodeId(), absl::InternalError("it reported more keys but returned none"));
    return;
  }
  Pump();
}

bool ScanOperation::ShouldContinue(const Share& share, const PageAnswer& page) const {
  return !plan_.quorum.empty() && page.more && page.entries.empty() && !page.through.empty() &&
         (share.after.empty() || plan_.order(share.after, page.through)) &&
         (!merger_.horizon() || plan_.order(page.through, *merger_.horizon())) &&
         context_->clock->Now() < share.search_until;
}

void ScanOperation::Retry(Share share, NodeId leader, const absl::Status& why) {
  const kv::v1::PartitionPlacement& placement = *plan_.partitions[share.partition];
  if (const auto view = context_->view->Get();
      view != nullptr && view->epoch() > plan_.view->epoch()) {
    if (const kv::v1::Keyspace* const keyspace = view->group(placement.group_id()).keyspace;
        keyspace == nullptr || IsHidden(*keyspace)) {
      Finish(MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                       "the keyspace was dropped or got new partitions: ask for the page again"));
      return;
    }
  }
  const NodeId asked = share.node;
  ++share.attempts;
  // A weak read does not wait for a leader that may be cut off.
  if (!leader.IsZero() && leader != asked && (!plan_.from_replicas || SeemsAlive(leader))) {
    share.node = leader;
  } else {
    const std::vector<NodeId> nodes = CandidatesOf(placement);
    share.node = LiveNodeFrom(nodes, share.attempts);
    if (plan_.from_replicas && share.node == asked && share.attempts == 1) {
      share.node = LiveNodeFrom(nodes, 0);  // it was asked out of turn, for being this node
    }
  }
  const MonotonicTime now = context_->clock->Now();
  if (now + kRetryDelay >= plan_.deadline) {
    Finish(
        MakeError(ReasonOfLastRefusal(why), kv::v1::OUTCOME_NOT_DONE,
                  fmt::format("partition {} did not answer in time; last error from node {}: {}",
                              placement.partition(), asked.value(), std::string(why.message()))));
    return;
  }
  // A first hint is followed at once. Through the loop, so that answers on the calling thread do
  // not nest.
  const MonotonicTime when = share.attempts == 1 && !leader.IsZero() ? now : now + kRetryDelay;
  context_->control->PostAt(when, [self = shared_from_this(), share] { self->Fetch(share); });
}

void ScanOperation::Finish(absl::StatusOr<PageAnswer> page) {
  std::optional<Callback<PageAnswer>> done;
  TimerId timer = 0;
  {
    const MutexLock lock(&mutex_);
    if (finished_) {
      return;
    }
    finished_ = true;
    done = std::move(done_);
    timer = timer_;
  }
  context_->control->Cancel(timer);
  // Only on failure, because the stream's next page shares the flag.
  if (!page.ok()) {
    given_up_->store(true);
  }
  (*done)(std::move(page));
}

}  // namespace quorate
