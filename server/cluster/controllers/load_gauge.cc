#include "server/cluster/controllers/load_gauge.h"

#include <algorithm>
#include <bit>

#include "server/runtime/log.h"
#include "server/storage/log_writer.h"

namespace quorate {
namespace {

// Admission keeps a node at the edge of overload, so operators see it for a while longer.
constexpr Duration kOverloadShownFor = std::chrono::seconds(3);

uint64_t WholeMicros(Duration time) {
  return static_cast<uint64_t>(std::max(time, Duration::zero()) / std::chrono::microseconds(1));
}

// A write takes a multiple of its size for a while (DiskSpace::Take).
uint64_t WriteBytesMax(const ReportedDisk& disk) {
  constexpr uint64_t kBeyondAnyWrite = uint64_t{32} << 20;
  const uint64_t bytes = std::bit_floor(disk.free_bytes / 6);
  return disk.total_bytes == 0 || bytes >= kBeyondAnyWrite ? UINT64_MAX : bytes;
}

}  // namespace

LoadGauge::LoadGauge(const Runtime& runtime, const Parts& parts)
    : runtime_(runtime),
      parts_(parts),
      slow_metric_(runtime.metrics->GetGauge(
          {.name = "quorate_node_slow",
           .help = "1 while the node is much slower than the others, and avoids leading."})),
      disk_metric_(runtime.metrics->GetGauge({.name = "quorate_disk_level",
                                              .help = "Lack of disk space. 0: none; 1: copies are "
                                                      "refused; 2: values too; 3: all writes."})),
      overloaded_metric_(runtime.metrics->GaugeFamily(
          {.name = "quorate_overloaded",
           .help = "1 for the queue in which work has lately waited too long.",
           .labels = {"queue"}})) {}

void LoadGauge::Tick() {
  const auto view = parts_.view->Get();
  if (view == nullptr) {
    return;
  }
  const MonotonicTime now = runtime_.clock->Now();
  Measure(now);
  CompareWithPeers(*view, now);
  if (own_.slow() != slow_.is_slow()) {
    slow_.is_slow() ? LogWarning("node/slow", {{"why", slow_.reason()}})
                    : LogInfo("node/fast_again");
  }
  own_.set_slow(slow_.is_slow());
  if (slow_.NeedsProbes()) {
    Probe(now);
  }
  PublishImpaired(*view);
  slow_metric_.Set(own_.slow() ? 1 : 0);
  disk_metric_.Set(static_cast<int>(parts_.liveness->DiskOf(view->self()).state.level));
  for (size_t i = 0; i < Pressure::kQueues; ++i) {
    const auto queue = static_cast<Pressure::Queue>(i);
    overloaded_metric_.With({std::string(Pressure::NameOf(queue))})
        .Set(overloaded_ == queue ? 1 : 0);
  }
  const MutexLock lock(&mutex_);
  description_ = {
      .slow_reason = slow_.reason(),
      .overloaded_queue = std::string(overloaded_ ? Pressure::NameOf(*overloaded_) : "")};
}

void LoadGauge::Measure(MonotonicTime now) {
  const Pressure::Shortest shortest = runtime_.pressure->TakeShortest();
  if (shortest.sync) {
    own_.set_sync_us(WholeMicros(*shortest.sync));
  } else if (const auto since =
                 parts_.log == nullptr ? std::nullopt : parts_.log->OldestPending()) {
    own_.set_sync_us(std::max(own_.sync_us(), WholeMicros(now - *since)));
  }
  own_.set_apply_us(WholeMicros(shortest.apply.value_or(Duration::zero())));
  own_.set_worker_us(WholeMicros(shortest.worker.value_or(Duration::zero())));
  const Pressure::State state = runtime_.pressure->Update(now);
  // What it has heard from its peers must not come back to them.
  own_.set_overloaded(state.overloaded && state.overloaded != Pressure::Queue::kPeers);
  own_.set_delays_requests(state.delays_requests);
  if (state.overloaded || now >= overloaded_until_) {
    overloaded_ = state.overloaded;
    overloaded_until_ = now + kOverloadShownFor;
  }
}

void LoadGauge::CompareWithPeers(const ClusterView& view, MonotonicTime now) {
  std::vector<internal::v1::LoadReport> others;
  size_t slow_before = 0;
  for (const auto& [node, report] : peers_) {
    if (parts_.liveness->IsAlive(node)) {
      others.push_back(report);
      // Of two that became slow at once, the lower id stays so.
      slow_before += report.slow() && (!slow_.is_slow() || node < view.self()) ? 1 : 0;
    }
  }
  const size_t nodes = others.size() + 1;
  const auto overloaded =
      static_cast<size_t>(std::ranges::count_if(others, &internal::v1::LoadReport::overloaded));
  runtime_.pressure->SetPeers({.most_overloaded = 2 * overloaded > nodes,
                               .any_overloaded = overloaded > 0,
                               .any_delays_requests = std::ranges::any_of(
                                   others, &internal::v1::LoadReport::delays_requests)},
                              now);
  slow_.Judge(own_, others, slow_before, nodes, now);
}

void LoadGauge::Probe(MonotonicTime now) {
  if (parts_.log != nullptr && !probing_.exchange(true)) {
    parts_.log->Sync([this, now](const absl::Status& /*reported by the store*/) {
      runtime_.pressure->RecordSync(runtime_.clock->Now() - now);
      probing_ = false;
    });
  }
}

void LoadGauge::PublishImpaired(const ClusterView& view) {
  ImpairedNodes impaired;
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    const NodeId node(record.node().node_id());
    const auto peer = peers_.find(node);
    const ReportedDisk disk = parts_.liveness->DiskOf(node);
    const Impairment impairment{
        .disk = disk.state,
        .slow = node == view.self() ? own_.slow() : peer != peers_.end() && peer->second.slow(),
        .leaders_drained = record.node().leaders_drained(),
        .write_bytes_max = WriteBytesMax(disk)};
    if (node != view.self() && (disk.failed || !parts_.liveness->SeemsAlive(node))) {
      impaired[node] = {.dead = true};
    } else if (impairment != Impairment()) {
      impaired[node] = impairment;
    }
  }
  if (std::ranges::all_of(impaired, [](const auto& each) { return each.second.dead; })) {
    impaired.clear();
  }
  if (impaired != impaired_) {
    impaired_ = impaired;
    parts_.host->SetImpaired(std::move(impaired));
  }
}

void LoadGauge::OnHeartbeat(const internal::v1::Envelope& envelope) {
  peers_[NodeId(envelope.from_node())] = envelope.heartbeat().load();
}

LoadGauge::Description LoadGauge::Describe() const {
  const MutexLock lock(&mutex_);
  return description_;
}

}  // namespace quorate
