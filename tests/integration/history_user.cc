#include "tests/integration/history_user.h"

#include <algorithm>
#include <future>
#include <set>
#include <thread>
#include <utility>

namespace quorate {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using std::chrono::steady_clock;

constexpr milliseconds kPause{200};
// Nodes look at their hints twice a second.
constexpr int kLooksWithoutHints = 10;

bool KeepsHints(client::Client* client, const std::string& address) {
  std::promise<bool> keeps;
  client->NodeStatusAsync(
      address, {.timeout = seconds(2)}, [&keeps](const client::NodeStatusResult& result) {
        keeps.set_value(!result.ok() || result.node.hints_uncounted || result.node.hints > 0);
      });
  return keeps.get_future().get();
}

}  // namespace

HistoryUser::HistoryUser(HistoryRecord* record, HistoryTarget target, uint64_t seed)
    : record_(record), random_(seed), process_(record->NewNumber()), target_(std::move(target)) {
  Reconnect();
}

void HistoryUser::Reconnect() {
  client_ = client::Client::Connect({.endpoints = target_.endpoints}).value();
}

void HistoryUser::RunUntil(const std::atomic<bool>& stopped) {
  while (!stopped) {
    std::this_thread::sleep_for(UniformDuration(random_, milliseconds(0), milliseconds(20)));
    Next(UniformDuration(random_, milliseconds(300), seconds(3)));
  }
}

client::BatchResult HistoryUser::Atomically(const client::BatchOperations& operations,
                                            const client::TransactionOptions& options) {
  if (!is_spread()) {
    return keyspace().Batch(
        operations, {.timeout = options.timeout, .atomic = true, .request_id = options.request_id});
  }
  std::vector<client::TransactionStep> steps;
  for (const client::BatchOperation& operation : operations.all()) {
    steps.push_back({target_.keyspace, operation});
  }
  return client_->Transact(steps, options);
}

void HistoryUser::AwaitHints() {
  const auto begin = steady_clock::now();
  for (int looks = 0; looks < kLooksWithoutHints; ++looks) {
    if (steady_clock::now() - begin > kPatience) {
      record_->AddViolation("nodes still keep writes for others");
      return;
    }
    std::this_thread::sleep_for(kPause);
    const client::ClusterStateResult cluster = client_->GetClusterState();
    if (!cluster.ok()) {
      looks = -1;
    }
    std::set<std::string> addresses;  // a lost node's may be that of the one in its place
    for (const client::Node& node : cluster.state.nodes) {
      if (!node.removed) {
        addresses.insert(node.address);
      }
    }
    for (const std::string& address : addresses) {
      if (KeepsHints(client_.get(), address)) {
        looks = -1;
      }
    }
  }
}

std::chrono::nanoseconds HistoryUser::PatienceLeft() {
  const auto now = steady_clock::now();
  if (!looks_since_) {
    looks_since_ = now;
  }
  return std::max<std::chrono::nanoseconds>(kPause, *looks_since_ + kPatience - now);
}

void HistoryUser::ReadEach(const std::vector<std::string>& keys,
                           const std::function<bool(const std::string& key)>& read) {
  for (const std::string& key : keys) {
    while (!read(key)) {
      if (PatienceLeft() <= kPause) {
        record_->AddViolation("cannot be read at the end: " + key);
        return;
      }
      std::this_thread::sleep_for(kPause);
    }
  }
}

}  // namespace quorate
