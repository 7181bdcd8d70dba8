#include "server/exchange/request_sampler.h"

#include <algorithm>

#include "common/routing_key.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {
namespace {

using internal::v1::NotesRequest;
using internal::v1::NotesResponse;
using kv::v1::ReplicaSample;
using kv::v1::RequestSample;

// Samples are listed from this age on, finished or not. Younger ones would be only the fresh ones,
// and waiting for kWaitMax would show a network partition late.
constexpr Duration kSettleTime = std::chrono::seconds(1);
// The sample of a request that takes longer than this is dropped.
constexpr Duration kSampledRequestTimeMax = std::chrono::seconds(60);

uint64_t SeriesOf(const kv::v1::Keyspace& keyspace) {
  return MixSeed(keyspace.keyspace_id(), RoutingHash(keyspace.policy().SerializeAsString()));
}

}  // namespace

RequestSampler::RequestSampler(const Parts& parts)
    : parts_(parts),
      writes_(kDrawsPerSecond, parts.seed),
      reads_(kDrawsPerSecond, ~parts.seed),
      staleness_(parts.metrics->HistogramFamily(
          {.name = "quorate_staleness_seconds",
           .help = "Time from a sampled write's acknowledgement until a replica shows it.",
           .labels = {"keyspace"}},
          LatencyScale())),
      lag_(parts.metrics->HistogramFamily(
          {.name = "quorate_replica_lag_entries",
           .help = "Entries that a follower had not confirmed when a sampled write was proposed.",
           .labels = {"keyspace"}},
          CountScale())),
      last_id_(parts.seed >> 1) {}

uint64_t RequestSampler::Open(const ClusterView& view, uint64_t group, RequestSample sample,
                              MonotonicTime now) {
  const ClusterView::Group place = view.group(group);
  if (place.placement == nullptr) {
    return 0;
  }
  sample.set_node_id(view.self().value());
  sample.set_partition(place.placement->partition());
  OpenSample open{.sample = std::move(sample),
                  .keyspace = place.keyspace->name(),
                  .series = SeriesOf(*place.keyspace),
                  .begun = now};
  for (const kv::v1::ReplicaRef& replica : place.placement->replicas()) {
    open.ReplicaOn(NodeId(replica.node_id())).clear_extra();
    open.awaited[NodeId(replica.node_id())] =
        IsQuorum(*place.keyspace) ? GroupOfOwner(ReplicaId(replica.incarnation())).value() : group;
  }
  for (const kv::v1::ReplicaRef& replica : place.placement->read_replicas()) {
    ReplicaSample& added = open.ReplicaOn(NodeId(replica.node_id()));
    added.clear_extra();
    added.set_read_replica(true);
    open.awaited[NodeId(replica.node_id())] = group;
  }
  uint64_t id = 0;
  {
    const MutexLock lock(&mutex_);
    if (open_.size() >= kOpenMax) {
      return 0;
    }
    id = ++last_id_;
    open_.emplace(id, std::move(open));
    if (std::exchange(polling_, true)) {
      return id;
    }
  }
  parts_.control->PostAt(now + kPollInterval, [this] { Poll(); });
  return id;
}

void RequestSampler::Visit(uint64_t id, auto visit) {
  const MonotonicTime now = parts_.clock->Now();
  const MutexLock lock(&mutex_);
  if (const auto found = open_.find(id); found != open_.end() && !visit(found->second, now)) {
    open_.erase(found);
  }
}

// ---- Writes.

uint64_t RequestSampler::DrawWrite(std::string_view keyspace, uint64_t group,
                                   const std::string& region) {
  const MonotonicTime now = parts_.clock->Now();
  const double weight = writes_.Draw(keyspace, now);
  if (weight == 0) {
    return 0;
  }
  RequestSample sample;
  sample.set_write(true);
  sample.set_region(region);
  sample.set_weight(weight);
  return Open(*parts_.view->Get(), group, std::move(sample), now);
}

void RequestSampler::DrawEntry(std::string_view keyspace, GroupId group, CallOptions* options,
                               Callback<WriteAnswer>* done) {
  const uint64_t id = DrawWrite(keyspace, group.value());
  if (id == 0) {
    return;
  }
  options->sampled = true;
  *done = [this, id, group, reply = std::move(*done)](absl::StatusOr<WriteAnswer> answer) mutable {
    const uint64_t index = answer.ok() && !answer->repeated ? answer->applied_index : 0;
    Visit(id, [&](OpenSample& open, MonotonicTime now) {
      open.query.set_id(WriteNotes::IdOfEntry(group, raft::LogIndex(index)));
      open.query.set_index(index);
      open.NoteStored(NodeId(open.sample.node_id()), now);
      return true;
    });
    EndWrite(id, /*keep=*/index != 0);
    reply(std::move(answer));
  };
}

void RequestSampler::OnSend(NodeId node, const internal::v1::OwnerRequest& request,
                            Callback<internal::v1::OwnerAnswer>* done) {
  internal::v1::NoteQuery query = QueryOf(request);
  Visit(request.sample(), [&](OpenSample& open, MonotonicTime now) {
    if (open.query.id() == 0) {
      open.query = query;
      open.sample.set_sent_us(open.MicrosAt(now));
    }
    // A write that is repeated under a higher version has notes of both.
    return open.query.version() == query.version();
  });
  *done = [this, node, id = request.sample(),
           reply = std::move(*done)](absl::StatusOr<internal::v1::OwnerAnswer> answer) mutable {
    Visit(id, [&](OpenSample& open, MonotonicTime now) {
      if (answer.ok() && answer->code() == 0 && !open.ReplicaOn(node).has_answered_us()) {
        open.ReplicaOn(node).set_answered_us(open.MicrosAt(now));
        open.NoteStored(node, now);
      }
      return true;
    });
    reply(std::move(answer));
  };
}

void RequestSampler::EndWrite(uint64_t id, bool keep) {
  Visit(id, [keep](OpenSample& open, MonotonicTime now) {
    open.answered = now;
    open.next_poll = now + (kPollInterval / 2);  // followers learn of the commit within a tick
    open.sample.set_latency_us(open.MicrosAt(now));
    return keep && open.query.id() != 0;
  });
}

// ---- Reads.

uint64_t RequestSampler::DrawRead(const kv::v1::GetRequest& request, MonotonicTime now) {
  const double weight = reads_.Draw(request.header().keyspace(), now);
  const auto view = weight == 0 ? nullptr : parts_.view->Get();
  const kv::v1::Keyspace* const keyspace =
      view == nullptr ? nullptr : view->keyspace(request.header().keyspace());
  if (keyspace == nullptr) {
    return 0;
  }
  const kv::v1::PartitionPlacement& placement = keyspace->partitions(static_cast<int>(
      PartitionOfKey(request.key(), RoutingRuleOf(*keyspace), keyspace->policy().partitions())));
  RequestSample sample;
  sample.set_weight(weight);
  sample.set_routed(request.header().placement_epoch() != 0);
  sample.set_leader(parts_.host->LeaderOf(GroupId(placement.group_id())).value());
  const uint64_t id = Open(*view, placement.group_id(), std::move(sample), now);
  for (const auto* const replicas : {&placement.replicas(), &placement.read_replicas()}) {
    for (int i = 0; id != 0 && i < replicas->size(); ++i) {
      Ask(NodeId(replicas->Get(i).node_id()), {}, {id});
    }
  }
  return id;
}

void RequestSampler::EndRead(uint64_t id, const kv::v1::ConsistencyReceipt* receipt) {
  Visit(id, [receipt](OpenSample& open, MonotonicTime now) {
    if (receipt == nullptr) {
      return false;
    }
    open.answered = now;
    open.next_poll = MonotonicTime::max();
    open.sample.set_region(receipt->region());
    open.sample.set_latency_us(open.MicrosAt(now));
    open.sample.set_sees_all(receipt->linearizable() ||
                             (receipt->has_age_max_ms() && receipt->age_max_ms() == 0));
    std::vector<uint64_t> used(receipt->owners().begin(), receipt->owners().end());
    used.insert(used.end(), receipt->stand_ins().begin(), receipt->stand_ins().end());
    for (const uint64_t node : used.empty() ? std::vector{receipt->node_id()} : used) {
      open.ReplicaOn(NodeId(node)).set_used(true);
    }
    return true;
  });
}

// ---- Asking the replicas.

void RequestSampler::Poll() {
  const MonotonicTime now = parts_.clock->Now();
  std::map<NodeId, std::pair<NotesRequest, Asked>> requests;
  bool goes_on = false;
  {
    const MutexLock lock(&mutex_);
    for (auto each = open_.begin(); each != open_.end();) {
      OpenSample& open = each->second;
      const Duration age = now - open.answered.value_or(open.begun);
      if (open.answered ? open.awaited.empty() || age >= kWaitMax : age >= kSampledRequestTimeMax) {
        Keep(open);
        each = open_.erase(each);
        continue;
      }
      if (open.answered && open.next_poll <= now) {
        open.next_poll = now + (age / 3);
        for (const auto& [node, group] : open.awaited) {
          auto& [request, asked] = requests[node];
          open.query.set_group_id(group);
          *request.add_queries() = open.query;
          asked.push_back(each->first);
        }
      }
      ++each;
    }
    goes_on = polling_ = !open_.empty();
  }
  for (auto& [node, request] : requests) {
    Ask(node, std::move(request.first), std::move(request.second));
  }
  if (goes_on) {
    parts_.control->PostAt(now + kPollInterval, [this] { Poll(); });
  }
}

void RequestSampler::Ask(NodeId node, NotesRequest request, Asked asked) {
  const MonotonicTime sent = parts_.clock->Now();
  auto done = [this, node, sent, asked = std::move(asked)](absl::StatusOr<NotesResponse> response) {
    if (!response.ok()) {
      return;
    }
    const MonotonicTime now = parts_.clock->Now();
    const MonotonicTime theirs{Duration(response->now_ns())};
    const MutexLock lock(&mutex_);
    const Peer fresh{.nonce = response->nonce(), .clock = ClockOffset(parts_.clock_drift_max)};
    Peer& peer = peers_.try_emplace(node, fresh).first->second;
    peer = peer.nonce == fresh.nonce ? peer : fresh;
    peer.clock.Observe(theirs, {sent, now});
    for (const uint64_t id : asked) {
      const auto found = open_.find(id);
      if (found == open_.end() || !found->second.awaited.contains(node)) {
        continue;
      }
      OpenSample& open = found->second;
      if (!open.sample.write()) {
        open.ReplicaOn(node).set_arrived_us(open.MicrosAt(peer.clock.Translate(theirs).middle()));
        open.ReplicaOn(node).set_answered_us(open.MicrosAt(now));
        open.awaited.erase(node);
      } else if (response->notes().contains(open.query.id())) {
        open.TakeNote(node, response->notes().at(open.query.id()), peer.clock);
      }
    }
  };
  parts_.notes->Ask(node, std::move(request), sent + kWaitMax, std::move(done));
}

// ---- Results.

void RequestSampler::Keep(const OpenSample& open) {
  if (!open.answered) {
    return;
  }
  while (!kept_.empty() &&
         (kept_.size() >= kKeptMax || open.begun - kept_.front().begun > kWindowMax)) {
    kept_.pop_front();
  }
  kept_.push_back({open.series, open.begun, open.sample.SerializeAsString()});
  for (const ReplicaSample& replica : open.sample.replicas()) {
    if (open.sample.write() && !replica.extra()) {
      const uint32_t acknowledged = open.sample.latency_us();
      staleness_.With({open.keyspace})
          .Record(replica.has_visible_us()
                      ? std::max(replica.visible_us(), acknowledged) - acknowledged
                      : (kWaitMax / std::chrono::microseconds(1)) + 1);
    }
    if (replica.has_lag_entries()) {
      lag_.With({open.keyspace}).Record(replica.lag_entries());
    }
  }
}

RequestSampler::Listing RequestSampler::List(const kv::v1::Keyspace& keyspace, Duration window,
                                             size_t most) const {
  const uint64_t series = SeriesOf(keyspace);
  const MonotonicTime now = parts_.clock->Now() - kSettleTime;
  Listing listing;
  const auto is_wanted = [&](const auto& each) {
    const bool wanted = each.series == series && each.begun <= now && now - each.begun <= window;
    listing.span = wanted ? std::max(listing.span, now - each.begun) : listing.span;
    return wanted;
  };
  std::vector<std::string> encoded;
  {
    const MutexLock lock(&mutex_);
    for (const Kept& kept : kept_) {
      if (is_wanted(kept)) {
        encoded.push_back(kept.encoded);
      }
    }
    for (const auto& [id, open] : open_) {
      if (open.answered && is_wanted(open)) {
        encoded.push_back(open.sample.SerializeAsString());
      }
    }
  }
  // Not every n-th: reads and writes may alternate.
  SeededRandom random(series);
  listing.samples.resize(std::min(most, encoded.size()));
  for (size_t i = 0; i < listing.samples.size(); ++i) {
    std::swap(encoded[i], encoded[i + UniformBelow(random, encoded.size() - i)]);
    RequestSample& sample = listing.samples[i];
    sample.ParseFromString(encoded[i]);
    sample.set_weight(sample.weight() * static_cast<double>(encoded.size()) /
                      static_cast<double>(listing.samples.size()));
  }
  return listing;
}

}  // namespace quorate
