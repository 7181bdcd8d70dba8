// Configuration that follows changes: a copy of some keys, kept by a watch. Settings that are
// changed in one atomic batch are never seen half changed.
#include <chrono>
#include <cstdlib>
#include <iostream>
#include <map>
#include <string>

#include "quorate/client.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

using Kind = qc::WatchEvent::Kind;
using Settings = std::map<std::string, std::string>;

// For one thread, which hands the settings to the others.
class Follower {
 public:
  Follower(const qc::Keyspace& config, const std::string& service)
      : watch_(config.Watch({.routing_key = service})) {}

  // Waits until the store has other settings than these, and replaces them. They stay while no node
  // answers, and while the copy is filled anew after a reset. Not done: the watch has ended.
  qc::Result AwaitChange(Settings* settings) {
    while (!whole_ || copy_ == *settings) {
      // Whole updates, not single events: the writes of a batch come in one.
      const qc::WatchUpdate update = watch_.Next();
      if (!update) {
        return update;
      }
      for (const qc::WatchEvent& event : update.events) {
        if (event.kind == Kind::kPresent || event.kind == Kind::kPut) {
          copy_[event.key] = event.value;
        } else if (event.kind == Kind::kDelete || event.kind == Kind::kExpire) {
          copy_.erase(event.key);
        } else if (event.kind == Kind::kReset) {
          copy_.clear();  // or keys would stay that were deleted in the gap
          whole_ = false;
        } else if (event.kind == Kind::kReady) {
          whole_ = true;
        }
      }
    }
    *settings = copy_;
    return {};
  }

 private:
  qc::Watch watch_;
  Settings copy_;
  bool whole_ = false;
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
    std::cerr << "usage: configuration HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace("cookbook-config", {.partitions = 1}));
  const qc::Keyspace config = (*client)->keyspace("cookbook-config");

  Follower follower(config, "shop");  // begins when it is first read
  Settings settings;
  for (const qc::BatchOperations& change :
       {qc::BatchOperations().Put("{shop}db", "alpha").Put("{shop}port", "5432"),
        qc::BatchOperations().Put("{shop}db", "beta").Put("{shop}port", "6432"),
        qc::BatchOperations().Delete("{shop}port")}) {
    Must(config.Batch(change, {.atomic = true}));  // an operator, somewhere else
    Must(follower.AwaitChange(&settings));
    std::cout << "settings:";
    for (const auto& [key, value] : settings) {
      std::cout << " " << key << "=" << value;
    }
    std::cout << "\n";
  }
}
