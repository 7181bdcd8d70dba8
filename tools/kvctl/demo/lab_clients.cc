#include "tools/kvctl/demo/lab_clients.h"

#include <algorithm>
#include <cstdlib>

#include "client/src/admin/admin_call.h"
#include "fmt/format.h"
#include "tools/kvctl/demo/peer_links.h"
#include "tools/kvctl/measure/distribution.h"

namespace quorate::kvctl {
namespace {

constexpr std::chrono::milliseconds kLabReadInterval(250);
constexpr std::chrono::milliseconds kLabWriteInterval(500);
constexpr uint32_t kLabTimeoutMs = 1000;
// The node must have the time to say why it has failed.
constexpr client::AdminOptions kLabOptions{.timeout =
                                               std::chrono::milliseconds(kLabTimeoutMs + 500)};
// This limits the staleness that can be shown to about half an hour.
constexpr size_t kAcknowledgedMax = 4096;

template <class Request>
Request LabRequest(const std::string& keyspace, size_t writer) {
  Request request;
  request.mutable_header()->set_keyspace(keyspace);
  request.mutable_header()->set_timeout_ms(kLabTimeoutMs);
  request.set_key(fmt::format("written-at-node-{}", writer + 1));
  return request;
}

double MillisecondsOf(std::chrono::duration<double, std::milli> time) { return time.count(); }

}  // namespace

uint64_t LabClients::Stream::Begin(Time now, Duration interval, Random& random) {
  if (open || now < due) {
    return 0;
  }
  open = true;
  begun = now;
  due = now + UniformDuration(random, interval / 2, interval * 3 / 2);  // or all would come at once
  return ++count;
}

void LabClients::Stream::End(bool ok, double stale_ms) {
  const Time now = std::chrono::steady_clock::now();
  open = false;
  answers.push_back({now, ok, MillisecondsOf(now - begun), stale_ms});
  std::erase_if(answers, [now](const Answer& each) { return now - each.when > kReportTime; });
}

Json LabClients::Stream::Report() const {
  Distribution latencies;
  double stale_ms = 0;
  for (const Answer& answer : answers) {
    if (answer.ok) {
      latencies.Add(answer.latency_ms, 1);
      stale_ms = std::max(stale_ms, answer.stale_ms);
    }
  }
  return {{"done", latencies.size()},
          {"failed", answers.size() - latencies.size()},
          {"latency_ms", latencies.Percentile(0.5)},
          {"slow_share", latencies.FractionAbove(MillisecondsOf(2 * PeerLinks::kSlowDelay))},
          {"stale_ms", stale_ms}};
}

void LabClients::Send(const std::vector<std::string>& addresses) {
  const Time now = std::chrono::steady_clock::now();
  for (const std::string& keyspace : keyspaces_) {
    for (size_t node = 0; node < addresses.size(); ++node) {
      const Place place(keyspace, node);
      uint64_t write = 0;
      uint64_t read = 0;
      {
        const MutexLock lock(&mutex_);
        write = streams_[place].writes.Begin(now, kLabWriteInterval, random_);
        read = streams_[place].reads.Begin(now, kLabReadInterval, random_);
      }
      if (write != 0) {
        Write(place, addresses[node], write);
      }
      if (read != 0) {
        Read(place, addresses[node], (node + read) % addresses.size());
      }
    }
  }
}

void LabClients::Write(const Place& place, const std::string& address, uint64_t value) {
  auto request = LabRequest<kv::v1::PutRequest>(place.first, place.second);
  request.set_value(fmt::to_string(value));
  client::CallAdmin(*clients_[place.second % clients_.size()], address, std::move(request),
                    kLabOptions, [this, place, value](const auto& result) {
                      const MutexLock lock(&mutex_);
                      Streams& streams = streams_[place];
                      streams.writes.End(result.ok(), 0);
                      if (result.ok()) {
                        streams.acknowledged[value] = std::chrono::steady_clock::now();
                      }
                      if (streams.acknowledged.size() > kAcknowledgedMax) {
                        streams.acknowledged.erase(streams.acknowledged.begin());
                      }
                    });
}

void LabClients::Read(const Place& place, const std::string& address, size_t writer) {
  client::CallAdmin(*clients_[place.second % clients_.size()], address,
                    LabRequest<kv::v1::GetRequest>(place.first, writer), kLabOptions,
                    [this, place, writer](const auto& result) {
                      const MutexLock lock(&mutex_);
                      Stream& reads = streams_[place].reads;
                      const auto& acknowledged = streams_[{place.first, writer}].acknowledged;
                      // A read is as stale as the first write that it has missed is old.
                      const auto missed = acknowledged.upper_bound(
                          std::strtoull(result.response.value().c_str(), nullptr, 10));
                      reads.End(result.ok() || result.absent(),
                                missed == acknowledged.end()
                                    ? 0
                                    : std::max(0.0, MillisecondsOf(reads.begun - missed->second)));
                    });
}

bool LabClients::AreAllServed() {
  const auto served = [](const Stream& each) {
    return !each.answers.empty() && each.answers.back().ok;
  };
  const MutexLock lock(&mutex_);
  return std::ranges::all_of(streams_, [&served](const auto& each) {
    return served(each.second.reads) && served(each.second.writes);
  });
}

Json LabClients::Report(const std::string& keyspace, size_t node) {
  const MutexLock lock(&mutex_);
  const Streams& streams = streams_[{keyspace, node}];
  return {{"reads", streams.reads.Report()}, {"writes", streams.writes.Report()}};
}

}  // namespace quorate::kvctl
