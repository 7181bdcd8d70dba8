#include "tests/sim/workloads/sim_watcher.h"

#include <algorithm>
#include <array>
#include <utility>

#include "client/src/watch/watch_call.h"
#include "tests/sim/cluster/sim_watch_line.h"

namespace quorate::sim {
namespace {

client::Version VersionOfBytes(const std::string& bytes) {
  client::Version version;
  std::copy_n(bytes.begin(), std::min(bytes.size(), version.bytes.size()), version.bytes.begin());
  return version;
}

SeenMessage AsSeen(const kv::v1::WatchResponse& response) {
  using Kind = client::WatchEvent::Kind;
  // In the order of WatchEventKind.
  constexpr std::array kKinds = {Kind::kPut,     Kind::kDelete, Kind::kExpire,
                                 Kind::kPresent, Kind::kReady,  Kind::kReset};
  SeenMessage message{
      .token = response.resume_token(),
      .stalled = {response.stalled_partitions().begin(), response.stalled_partitions().end()}};
  for (const kv::v1::WatchEvent& sent : response.events()) {
    client::WatchEvent& event = message.events.emplace_back();
    event.kind = kKinds.at(static_cast<size_t>(sent.kind()) - 1);
    event.key = sent.key();
    event.value = sent.value();
    event.version = VersionOfBytes(sent.version());
    event.partition = sent.partition();
    event.as_of = VersionOfBytes(sent.as_of());
  }
  return message;
}

}  // namespace

SimWatcher::SimWatcher(Setting setting, SeenWatch watch)
    : setting_(std::move(setting)), seen_(std::move(watch)) {}

void SimWatcher::Open() {
  Begin();
  clients_.push_back(std::make_unique<SimClient>(
      setting_.scheduler, setting_.network, setting_.cluster, setting_.address,
      setting_.cluster->Addresses(), setting_.scheduler->RandomFor(setting_.address).Next()));
  client::WatchOptions options;
  options.from_now = seen_.from_now;
  options.resume_token = Token();
  options.fail_on_gap = setting_.fail_on_gap;
  options.keys_only = seen_.keys_only;
  call_ = clients_.back()->core().Watch(setting_.keyspace, seen_.range, options);
  Ask();
}

void SimWatcher::OpenAt(uint32_t machine) {
  Begin();
  kv::v1::WatchRequest request;
  request.mutable_header()->set_keyspace(setting_.keyspace);
  request.set_key(seen_.range.key);
  request.set_prefix(seen_.range.prefix);
  request.set_begin(seen_.range.begin);
  request.set_end(seen_.range.end);
  request.set_routing_key(seen_.range.routing_key);
  request.set_from_now(seen_.from_now);
  request.set_resume_token(Token());
  request.set_fail_on_gap(setting_.fail_on_gap);
  request.set_keys_only(seen_.keys_only);
  line_ = OpenWatchLine({.scheduler = setting_.scheduler,
                         .network = setting_.network,
                         .client = setting_.address,
                         .address = SimCluster::AddressOf(machine),
                         .resolve = [cluster = setting_.cluster](
                                        const std::string& at) { return cluster->Resolve(at); },
                         .message_bytes_max = SIZE_MAX},
                        request);
  Ask();
}

void SimWatcher::Begin() {
  Stop();
  life_ = std::make_shared<bool>();
  error_ = absl::OkStatus();
  asked_ = setting_.scheduler->Now();
}

void SimWatcher::Stop() {
  life_.reset();
  resting_ = false;
  line_.reset();
  if (const auto call = std::exchange(call_, nullptr)) {
    call->Cancel();
    clients_.back()->core().Close();
  }
}

void SimWatcher::SetPace(Duration pace) {
  pace_ = pace;
  AskWhenDue();
}

std::string SimWatcher::Token() const {
  return seen_.messages.empty() ? "" : seen_.messages.back().token;
}

void SimWatcher::Ask() {
  resting_ = false;
  const std::weak_ptr<bool> life = life_;
  if (line_ != nullptr) {
    line_->Next([this, life](const absl::StatusOr<kv::v1::WatchResponse>& response) {
      if (!life.expired()) {
        Take(response.status(), response.ok() ? AsSeen(*response) : SeenMessage());
      }
    });
    return;
  }
  call_->Next([this, life](client::WatchUpdate update) {
    if (!life.expired()) {
      Take(update.status, {.events = std::move(update.events),
                           .token = std::move(update.resume_token),
                           .stalled = std::move(update.stalled_partitions)});
    }
  });
}

void SimWatcher::AskWhenDue() {
  if (!resting_) {
    return;
  }
  setting_.scheduler->At(seen_.messages.back().at + pace_, "watcher asks", kNoNode,
                         [this, life = std::weak_ptr<bool>(life_)] {
                           if (!life.expired() && resting_ &&
                               setting_.scheduler->Now() >= seen_.messages.back().at + pace_) {
                             Ask();
                           }
                         });
}

void SimWatcher::Take(const absl::Status& status, SeenMessage message) {
  if (!status.ok()) {
    error_ = status;
    life_.reset();
    return;
  }
  message.asked = asked_;
  message.at = setting_.scheduler->Now();
  if (setting_.on_message) {
    setting_.on_message(&message);
  }
  seen_.messages.push_back(std::move(message));
  resting_ = true;
  AskWhenDue();
}

}  // namespace quorate::sim
