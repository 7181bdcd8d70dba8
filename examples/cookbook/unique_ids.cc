// Numbers that no two servers ever hand out both. Each server takes a block of them with one
// Increment, and hands these out from memory.
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <future>
#include <iostream>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "quorate/client.h"

namespace {

namespace qc = quorate::client;
using namespace std::chrono_literals;

constexpr int64_t kBlock = 100;

// For one thread. Its ids rise, with gaps; those of several Ids are in no order of time.
class Ids {
 public:
  Ids(qc::Keyspace counters, std::string name)
      : counters_(std::move(counters)), name_(std::move(name)) {}

  // After an error it may be called again.
  absl::StatusOr<int64_t> Next() {
    if (last_ == block_last_) {
      const qc::IncrementResult sum = counters_.Increment(name_, kBlock);
      if (!sum) {
        // Unknown: a block may have been taken, and stays unused. Never read the counter to find
        // out which: what it holds may be another's block.
        return sum.status;
      }
      block_last_ = sum.value;
      last_ = block_last_ - kBlock;
    }
    return ++last_;
  }

 private:
  qc::Keyspace counters_;
  std::string name_;
  int64_t last_ = 0;
  int64_t block_last_ = 0;
};

std::vector<int64_t> Serve(const qc::Keyspace& counters) {
  Ids ids(counters, "orders");
  std::vector<int64_t> given;
  for (int i = 0; i < 250; ++i) {
    const absl::StatusOr<int64_t> id = ids.Next();
    if (!id.ok()) {
      std::cerr << id.status() << "\n";
      break;
    }
    given.push_back(*id);
  }
  return given;
}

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
    std::cerr << "usage: unique_ids HOST:PORT\n";
    return 2;
  }
  Must((*client)->CreateKeyspace("cookbook-counters", {}));
  const qc::Keyspace counters = (*client)->keyspace("cookbook-counters");

  std::vector<std::future<std::vector<int64_t>>> servers(4);
  for (auto& server : servers) {
    server = std::async(std::launch::async, Serve, counters);
  }
  std::set<int64_t> different;
  for (auto& server : servers) {
    const std::vector<int64_t> given = server.get();
    std::cout << "a server handed out " << given.size() << " ids\n";
    different.insert(given.begin(), given.end());
  }
  std::cout << "different ones: " << different.size() << "\n";
}
