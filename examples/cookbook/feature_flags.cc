// Feature flags that are asked in memory and rolled out by percent. A watch with a callback keeps
// them up to date; while the cluster is away, the last known ones hold.
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <map>
#include <mutex>
#include <string>

#include "quorate/client.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

using Kind = qc::WatchEvent::Kind;

// Any thread may ask. A flag that is not known is off.
class Flags {
 public:
  explicit Flags(const qc::Keyspace& flags)
      : watch_(flags.WatchAsync({}, {}, [this](const qc::WatchUpdate& update) { Take(update); })) {}

  bool IsOn(const std::string& flag, const std::string& user) {
    uint32_t hash = 2166136261;  // FNV-1a: unlike std::hash, the same in every build
    for (const unsigned char c : flag + "/" + user) {
      hash = (hash ^ c) * 16777619;
    }
    const std::lock_guard lock(mutex_);
    return static_cast<int>(hash % 100) < PercentOf(flag);
  }

  // Whether the flag has come to this within a minute.
  bool Await(const std::string& flag, int percent) {
    std::unique_lock lock(mutex_);
    return changed_.wait_for(lock, 1min, [&] { return PercentOf(flag) == percent; });
  }

 private:
  int PercentOf(const std::string& flag) { return known_.contains(flag) ? known_[flag] : 0; }

  // On a thread of the library, so it must not wait for anything slow.
  void Take(const qc::WatchUpdate& update) {
    if (!update) {
      std::cerr << "flags stay as they are from now on: " << update << "\n";
    }
    for (const qc::WatchEvent& event : update.events) {
      if (event.kind == Kind::kPresent || event.kind == Kind::kPut) {
        copy_[event.key] = std::atoi(event.value.c_str());
      } else if (event.kind == Kind::kDelete || event.kind == Kind::kExpire) {
        copy_.erase(event.key);
      } else if (event.kind == Kind::kReset) {
        copy_.clear();
        whole_ = false;  // or all flags would be off until they have come again
      } else if (event.kind == Kind::kReady) {
        whole_ = true;
      }
    }
    if (whole_ && !update.events.empty()) {
      const std::lock_guard lock(mutex_);
      known_ = copy_;
      changed_.notify_all();
    }
  }

  std::map<std::string, int> copy_;  // these two are the callback's alone
  bool whole_ = false;
  std::mutex mutex_;  // guards known_
  std::condition_variable changed_;
  std::map<std::string, int> known_;
  qc::Subscription watch_;  // last: it ends before what the callback uses is destroyed
};

// The demonstration ends at what is not done, or unknown, and says which.
void Must(const qc::Result& result) {
  if (!result) {
    std::cerr << result << "\n";
    std::_Exit(1);
  }
}

}  // namespace

int main(int argc, char** argv) {
  const auto client =
      qc::Client::Connect({.endpoints = {argc == 2 ? argv[1] : ""}, .default_timeout = 1min});
  if (!client.ok()) {
    std::cerr << "usage: feature_flags HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace("cookbook-flags", {.partitions = 1}));
  const qc::Keyspace flags = (*client)->keyspace("cookbook-flags");

  Flags here(flags);
  for (const int percent : {25, 100, 0}) {
    // An operator, somewhere else.
    Must(percent > 0 ? flags.Put("new-cart", std::to_string(percent)) : flags.Delete("new-cart"));
    if (!here.Await("new-cart", percent)) {
      std::cerr << "the change has not arrived\n";
      return 1;
    }
    int on = 0;
    for (int user = 0; user < 1000; ++user) {
      on += here.IsOn("new-cart", std::to_string(user)) ? 1 : 0;
    }
    std::cout << percent << " %: on for " << on << " of 1000 users\n";
  }
}
