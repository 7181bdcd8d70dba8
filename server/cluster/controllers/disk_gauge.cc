#include "server/cluster/controllers/disk_gauge.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "server/cluster/state/replica_specs.h"

namespace quorate {
namespace {

constexpr Duration kSizesEvery = std::chrono::seconds(10);
// The interval while the cluster state is changing, since replicas may be added or removed.
constexpr Duration kSizesSoonest = std::chrono::seconds(2);

}  // namespace

void DiskGauge::Tick() {
  auto view = parts_.view->Get();
  if (view == nullptr) {
    return;
  }
  if (parts_.space != nullptr) {
    parts_.space->Refresh();
    without_room_ = parts_.space->ReplicasWithoutRoom();
  }
  Publish(view->self());
  const bool with_sizes = SizesAreDue(*view);
  // If the volume could not be measured, retry only when replica sizes are due.
  if (measuring_ || !disk_.bytes_of || (!with_sizes && space_.total_bytes == 0)) {
    return;
  }
  measuring_ = true;
  if (with_sizes) {
    sizes_at_ = clock_->Now();
    sizes_epoch_ = view->epoch();
  }
  background_->Post([this, view = std::move(view), with_sizes] {
    auto sizes = with_sizes ? MeasureSizes(*view) : nullptr;
    const VolumeSpace space = SpaceOfVolume(env_, disk_.folder);
    const uint64_t data_bytes = with_sizes ? SizeOfDirectory(env_, disk_.folder) : 0;
    const uint64_t change_bytes = with_sizes ? MeasureChanges(*sizes) : 0;
    control_->Post(
        [this, self = view->self(), sizes = std::move(sizes), space, data_bytes, change_bytes] {
          measuring_ = false;
          space_ = space;
          if (sizes != nullptr) {
            data_bytes_ = data_bytes;
            change_bytes_ = change_bytes;
            sizes_ = sizes;
          }
          Publish(self);
        });
  });
}

bool DiskGauge::SizesAreDue(const ClusterView& view) const {
  return sizes_ == nullptr ||
         clock_->Now() - sizes_at_ >= (view.epoch() == sizes_epoch_ ? kSizesEvery : kSizesSoonest);
}

std::shared_ptr<const ReplicaBytes> DiskGauge::MeasureSizes(const ClusterView& view) const {
  auto sizes = std::make_shared<ReplicaBytes>();
  for (const ReplicaSpec& spec : SpecsOf(view.state(), view.self())) {
    (*sizes)[spec.self.value()] = disk_.bytes_of(spec.self);
  }
  return sizes;
}

uint64_t DiskGauge::MeasureChanges(const ReplicaBytes& replicas) const {
  if (!disk_.change_bytes_of || parts_.space == nullptr || !parts_.space->IsOverHalfFull()) {
    return 0;
  }
  uint64_t bytes = 0;
  for (const auto& [replica, size] : std::map(replicas.begin(), replicas.end())) {
    bytes += size == 0 ? 0 : disk_.change_bytes_of(ReplicaId(replica));
  }
  return bytes;
}

void DiskGauge::Publish(NodeId self) const {
  parts_.liveness->SetDisk(
      self, {.total_bytes = space_.total_bytes,
             .free_bytes = space_.free_bytes,
             .failed = !parts_.host->StoreHealth().ok(),
             .data_bytes = data_bytes_,
             .change_bytes = change_bytes_,
             .state = parts_.space == nullptr ? DiskState() : parts_.space->state()});
}

void DiskGauge::OnHeartbeat(const internal::v1::Envelope& envelope) const {
  const internal::v1::DiskReport& reported = envelope.heartbeat().disk();
  const uint32_t level = std::min(reported.level(), static_cast<uint32_t>(DiskLevel::kExhausted));
  const uint32_t touches = std::min(reported.touches(), static_cast<uint32_t>(TouchRoom::kNone));
  parts_.liveness->SetDisk(NodeId(envelope.from_node()),
                           {.total_bytes = reported.total_bytes(),
                            .free_bytes = reported.free_bytes(),
                            .failed = reported.failed(),
                            .state = {.level = static_cast<DiskLevel>(level),
                                      .lasting = reported.lasting(),
                                      .touches = static_cast<TouchRoom>(touches)}});
}

}  // namespace quorate
