// What tests of watches share: writes that are noted, watchers, and the judge.
#ifndef TESTS_SIM_CLUSTER_WATCHING_NODES_H_
#define TESTS_SIM_CLUSTER_WATCHING_NODES_H_

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "proto/error_detail.h"
#include "tests/sim/cluster/expiring_nodes.h"
#include "tests/sim/workloads/sim_watcher.h"
#include "tests/sim/workloads/watch_judge.h"

namespace quorate::sim {

// A second base of fixtures. All is about the keyspace of ExpiringNodes.
class WatchingNodes : protected ExpiringNodes {
 protected:
  using Kind = client::WatchEvent::Kind;
  static constexpr std::chrono::milliseconds kKept = std::chrono::hours(1);
  static constexpr std::chrono::milliseconds kNotKept{0};

  WatchingNodes(uint64_t seed, uint32_t nodes) : ExpiringNodes(seed, nodes) {
    // So that no watch is served from Raft's log, and who was away needs a snapshot.
    cluster_.replication().log_keep_bytes = 4096;
  }

  void Begin(std::chrono::milliseconds changes, uint32_t partitions = 1) {
    run_.partitions = partitions;
    client::Policy policy{.replicas = 3, .partitions = partitions};
    if (changes != kNotKept) {
      policy.changes = changes;
    }
    FoundWith(policy);
  }

  // Not open yet. `watch` may be what another one has seen: it goes on from there.
  SimWatcher& Watcher(SeenWatch watch = {}, bool fail_on_gap = false) {
    watch.name = "watcher " + std::to_string(watchers_.size() + 1);
    SimWatcher::Setting setting{.scheduler = &scheduler_,
                                .network = &network_,
                                .cluster = &cluster_,
                                .keyspace = kExpiring,
                                .address = watch.name,
                                .fail_on_gap = fail_on_gap};
    return *watchers_.emplace_back(
        std::make_unique<SimWatcher>(std::move(setting), std::move(watch)));
  }
  SimWatcher& OpenedAt(uint32_t machine, SeenWatch watch = {}, bool fail_on_gap = false) {
    SimWatcher& watcher = Watcher(std::move(watch), fail_on_gap);
    watcher.OpenAt(machine);
    return watcher;
  }
  SimWatcher& ReadyAt(uint32_t machine, SeenWatch watch = {}, bool fail_on_gap = false) {
    SimWatcher& watcher = OpenedAt(machine, std::move(watch), fail_on_gap);
    EXPECT_TRUE(Told(watcher, Kind::kReady, 1)) << watcher.error();
    return watcher;
  }
  // A watch that has had the state, and was stopped.
  SeenWatch UpToNow() {
    SimWatcher& watcher = ReadyAt(1);
    watcher.Stop();
    return watcher.seen();
  }

  // Whether that comes to be within `limit`.
  bool Within(Duration limit, const std::function<bool()>& done) {
    const MonotonicTime end = scheduler_.Now() + limit;
    while (!done() && scheduler_.Now() < end) {
      scheduler_.RunFor(std::chrono::milliseconds(10));
    }
    return done();
  }
  bool Told(const SimWatcher& watcher, Kind kind, uint64_t count,
            Duration limit = std::chrono::seconds(3)) {
    return Within(limit, [&] { return watcher.seen().Count(kind) >= count; });
  }
  // Unspecified: it goes on.
  kv::v1::Reason EndOf(const SimWatcher& watcher) {
    Within(kTimeout, [&] { return !watcher.error().ok(); });
    return ReasonOf(watcher.error());
  }

  void Change(const std::string& key, size_t bytes = 0) {
    WatchedWrite write{.key = key, .begin = scheduler_.Now()};
    const std::string value = std::to_string(run_.writes.size()) + std::string(bytes, '.');
    const auto written = Write(kExpiring, key, value);
    ASSERT_TRUE(written.ok()) << written.status;
    write.value = value;
    write.end = scheduler_.Now();
    write.version = written.version;
    run_.writes.push_back(std::move(write));
  }
  // Of 23 keys, in turn.
  void ChangeSome(int count, size_t bytes = 0) {
    for (int i = 0; i < count; ++i) {
      Change(KeyOf(static_cast<int>(run_.writes.size() % 23)), bytes);
    }
  }

  // From the other nodes, but for one; not from clients.
  void CutOff(uint32_t machine, uint32_t but = 0) {
    for (uint32_t other = 1; other <= cluster_.size(); ++other) {
      if (other != machine && other != but) {
        network_.CutBothWays(SimCluster::AddressOf(machine), SimCluster::AddressOf(other));
      }
    }
  }
  // Nothing is in any memory then.
  void RestartAll() {
    CrashAll(CrashKind::kPowerLossWorst);
    StartAll();
    scheduler_.RunFor(std::chrono::seconds(5));
  }

  std::vector<client::ScanEntry> Data() {
    std::vector<client::ScanEntry> data;
    std::string token;
    do {
      const auto page = Await<client::ScanPage>([&](auto done) {
        client_.core().Scan(kExpiring, {}, {.timeout = kTimeout, .page_token = token}, done);
      });
      EXPECT_TRUE(page.ok()) << page.status;
      data.insert(data.end(), page.entries.begin(), page.entries.end());
      token = page.next_page_token;
    } while (!token.empty());
    return data;
  }
  // Within seconds it has told all that was written, as the judge demands it, with so many resets.
  void ExpectRight(SimWatcher* watcher, uint64_t resets = 0) {
    watcher->SetPace(Duration::zero());
    WatchRun run = run_;
    run.resets_allowed = true;
    run.data = Data();
    scheduler_.RunFor(std::chrono::seconds(3));
    run.watches = {watcher->seen()};
    run.watches.back().to_the_end = true;
    EXPECT_TRUE(watcher->error().ok()) << watcher->error();
    EXPECT_THAT(JudgeWatches(run).violations, testing::IsEmpty());
    EXPECT_EQ(watcher->seen().Count(Kind::kReset), resets) << watcher->seen().name;
  }
  // Where the history before it is no more: it is judged as a watch that begins there.
  void ExpectRightSinceItsLastReset(const SimWatcher& watcher) {
    SeenWatch since{.name = watcher.seen().name, .to_the_end = true};
    for (const SeenMessage& message : watcher.seen().messages) {
      since.messages.push_back({.asked = message.asked, .at = message.at, .token = message.token});
      for (const client::WatchEvent& event : message.events) {
        if (event.kind == Kind::kReset) {
          since.messages = {{.asked = message.asked, .at = message.at, .token = message.token}};
        } else {
          since.messages.back().events.push_back(event);
        }
      }
    }
    WatchRun run = run_;
    run.data = Data();
    run.watches = {since};
    EXPECT_GT(watcher.seen().Count(Kind::kReset), 0u);
    EXPECT_THAT(JudgeWatches(run).violations, testing::IsEmpty());
  }

  WatchRun run_;
  std::vector<std::unique_ptr<SimWatcher>> watchers_;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_WATCHING_NODES_H_
