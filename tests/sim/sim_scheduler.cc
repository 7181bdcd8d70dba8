#include "tests/sim/sim_scheduler.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace quorate::sim {
namespace {

// Virtual time does not begin at zero, so that "a second ago" exists from the start.
constexpr MonotonicTime kStart{std::chrono::hours(1)};

// FNV-1a over words of eight bytes: paths of files are long, and there are thousands a second.
uint64_t HashText(std::string_view text) {
  constexpr uint64_t kPrime = 0x100000001b3u;
  uint64_t hash = 0xcbf29ce484222325u ^ text.size();
  while (text.size() >= sizeof(uint64_t)) {
    uint64_t word = 0;
    std::memcpy(&word, text.data(), sizeof(word));
    hash = (hash ^ word) * kPrime;
    hash ^= hash >> 32;
    text.remove_prefix(sizeof(word));
  }
  for (const char c : text) {
    hash = (hash ^ static_cast<unsigned char>(c)) * kPrime;
  }
  return hash;
}

}  // namespace

SimScheduler::SimScheduler(uint64_t seed) : seed_(seed), now_(kStart), hash_(MixSeed(seed, 0)) {}

SeededRandom SimScheduler::RandomFor(std::string_view name, uint32_t node, MonotonicTime since) {
  const auto began = static_cast<uint64_t>(since.time_since_epoch().count());
  const uint64_t stream = MixSeed(seed_ ^ HashText(name), MixSeed(began, node));
  return SeededRandom(MixSeed(stream, streams_[stream]++));
}

void SimScheduler::At(MonotonicTime when, const char* label, uint32_t node, Task task) {
  if (free_.empty()) {
    free_.push_back(events_.size());
    events_.emplace_back();
  }
  const size_t place = free_.back();
  free_.pop_back();
  events_[place] = {label, node, std::move(task)};
  heap_.push_back({std::max(when, now_), next_sequence_++, place});
  std::push_heap(heap_.begin(), heap_.end(), Later());
}

bool SimScheduler::RunOne() {
  if (heap_.empty()) {
    return false;
  }
  std::pop_heap(heap_.begin(), heap_.end(), Later());
  {
    const Due due = heap_.back();
    heap_.pop_back();
    Event event = std::move(events_[due.event]);
    free_.push_back(due.event);
    now_ = due.when;
    ++events_run_;
    last_ = {event.label, event.node};
    Note(event.label, event.node, static_cast<uint64_t>(now_.time_since_epoch().count()));
    running_ = true;
    event.task();
    running_ = false;
    last_.taken = std::exchange(taken_, Duration::zero());
  }
  if (after_event_) {
    after_event_();
  }
  return true;
}

void SimScheduler::RunUntil(MonotonicTime end) {
  while (!heap_.empty() && heap_.front().when <= end) {
    RunOne();
  }
  now_ = std::max(now_, end);
}

bool SimScheduler::RunUntilTrue(const std::function<bool()>& done, Duration limit) {
  const MonotonicTime end = now_ + limit;
  while (!done()) {
    if (heap_.empty() || heap_.front().when > end) {
      now_ = end;
      return false;
    }
    RunOne();
  }
  return true;
}

void SimScheduler::Note(std::string_view label, uint32_t node, uint64_t value) {
  hash_ = MixSeed(hash_ ^ HashText(label), MixSeed(value, node));
}

}  // namespace quorate::sim
