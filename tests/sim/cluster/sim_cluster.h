// Several whole nodes in one process, on simulated machines.
#ifndef TESTS_SIM_CLUSTER_SIM_CLUSTER_H_
#define TESTS_SIM_CLUSTER_SIM_CLUSTER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "server/node.h"
#include "tests/sim/cluster/fault_schedule.h"
#include "tests/sim/cluster/sim_transport.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_runtime.h"
#include "tests/sim/sim_scheduler.h"

namespace quorate::sim {

struct SimRedisPort;

struct FaultCounts {
  uint64_t crashes = 0;
  uint64_t crashes_at_disk = 0;
  uint64_t clean_stops = 0;
  uint64_t restarts = 0;
  uint64_t partitions = 0;
  uint64_t pauses = 0;
  uint64_t link_changes = 0;
  uint64_t clock_changes = 0;
  uint64_t failed_syncs = 0;
  uint64_t flips = 0;
  uint64_t full_disks = 0;
  // Of these, the nodes that ran into it and said so.
  uint64_t full_disks_told = 0;
  // Wall clocks set back while their node was down.
  uint64_t clocks_back_at_restart = 0;
  // After its disk was damaged a node refused to start, and said what helps; and how often nodes
  // got an empty disk.
  uint64_t starts_refused = 0;
  uint64_t nodes_replaced = 0;
  // Leases that had run out when their node went on after a pause, so that it refused a read.
  uint64_t leases_refused = 0;

  // Faults that met somebody, by their first word (fault_schedule.h); what only heals is not here.
  std::map<std::string, uint64_t> injected;

  [[nodiscard]] uint64_t Total() const {
    uint64_t total = 0;
    for (const auto& [kind, count] : injected) {
      total += count;
    }
    return total;
  }
};

// One node's disk that has not kept what it was given (fault_schedule.h says when that may happen).
struct DiskDamage {
  uint32_t node = 0;  // 0: there is none
  // False: it is going to happen, when all others have heard of what the node holds.
  bool done = false;
  // The disk does not show what is missing, only the other nodes can tell.
  bool hidden = false;
  // And nothing else may go wrong until they have told.
  bool undisturbed = false;
  // The node has got an empty disk, and nothing to refuse a start for.
  bool replaced = false;
  // What was damaged, while the node has it.
  std::string file{};
  // Nodes that were damaged at the same time, each in a group of its own. They are next.
  std::vector<uint32_t> others{};
};

// What is wrong with the machines and the links just now.
struct Trouble {
  // Whether the manual promises that every request is served: one thing is wrong at most.
  [[nodiscard]] bool IsTolerated() const {
    return !slow && down.size() + failed.size() + cut.size() <= 1;
  }

  static constexpr double kDistantMsMax = 100;

  std::set<uint32_t> down{};    // not running, paused, stopping or cut from all others
  std::set<uint32_t> failed{};  // running with a disk that takes no writes
  // Pairs of the other nodes between which one direction or both are cut.
  std::set<std::pair<uint32_t, uint32_t>> cut{};
  // Links or disks are slow or unreliable, a disk has lost data, a link is cut and relays are off,
  // or an upgrade waits for a node. Then no time is promised.
  bool slow = false;
  // All links delay messages a little, and lose none. No time is promised, but no node seems dead.
  bool distant = false;
  // Grows with each fault, also with one that leaves the rest as it is.
  uint64_t changes = 0;

  friend bool operator==(const Trouble&, const Trouble&) = default;
};

// What nodes announce to stand for a release that is upgraded by a full stop (upgrade_rule.h).
inline constexpr uint32_t kOlderLevel = 21;

// Nodes 1..N, each on a machine of its own, the founders in everybody's --join. Owned by the test;
// one thread, all calls from outside the nodes' tasks.
class SimCluster {
 public:
  SimCluster(SimScheduler* scheduler, SimNetwork* network, uint32_t nodes,
             const SimThreads& threads = {});
  ~SimCluster();
  SimCluster(const SimCluster&) = delete;
  SimCluster& operator=(const SimCluster&) = delete;

  // Starts the process on machine `node`. An error means that the node refused its own folder.
  absl::Status Start(uint32_t node);
  void Crash(uint32_t node, CrashKind kind);
  // As SIGTERM: the node hands over what it leads and stops. Then `kind` befalls the machine.
  void Stop(uint32_t node, CrashKind kind);
  // Does what the fault says; one that does not fit (a crash of a crashed node) is passed over.
  absl::Status Inject(const Fault& fault);
  // Whether Inject would pass it over, because a node recovers from a loss that only its peers
  // know.
  [[nodiscard]] bool HoldsBack(const Fault& fault) const;
  // Ends all faults and starts what is down, but for those of `dead`: they are down from now on.
  absl::Status HealAll(const std::set<uint32_t>& dead = {});
  // What an operator does where a disk is lost: its node starts with an empty folder, as another
  // one that joins. A node that runs is killed.
  absl::Status Replace(uint32_t node);
  [[nodiscard]] const DiskDamage& damage() const { return damage_; }
  // The damaged node has asked all others what they remember of it.
  void EndUndisturbed() { damage_.undisturbed = false; }
  // All that the damaged node held is whole again. When that is so of all of them, the next disk
  // may fail.
  void EndDamage();
  // Crashes nodes whose armed crash has fired. After each event.
  void CollectArmedCrashes();
  // After an event with this machine's replica at the head of a group in a joint configuration.
  void SawJointLeader(uint32_t node);
  // From now on no fsync of a write-ahead log makes anything durable: as a log writer that does not
  // sync.
  void LieAboutLogSyncs();

  [[nodiscard]] uint32_t size() const { return static_cast<uint32_t>(machines_.size()); }
  // So many of the first machines found the cluster; by default all. Set before any is started.
  [[nodiscard]] uint32_t founders() const { return founders_; }
  void SetFounders(uint32_t founders) { founders_ = founders; }
  void SetZone(uint32_t node, std::string zone) { At(node).zone = std::move(zone); }
  [[nodiscard]] bool IsRunning(uint32_t node) const { return At(node).node != nullptr; }
  // It runs, is not about to stop, and its disk is neither slowed nor failing.
  [[nodiscard]] bool IsWell(uint32_t node);
  [[nodiscard]] Trouble trouble();
  // Null while it is down.
  [[nodiscard]] Node* node(uint32_t node) { return At(node).node.get(); }
  [[nodiscard]] SimRuntime& machine(uint32_t node) { return *At(node).runtime; }
  [[nodiscard]] static std::string AddressOf(uint32_t node);
  [[nodiscard]] std::vector<std::string> Addresses() const;
  [[nodiscard]] SimServer Resolve(const std::string& address);
  // Null until a SimRedisConnection opens it.
  std::shared_ptr<SimRedisPort>& redis_port(uint32_t node) { return At(node).redis_port; }
  // From now on clients' requests for keys are not routed: Detour says where they arrive.
  void SetUnrouted(bool on) { unrouted_ = on; }
  // The next machine that runs after the one of `address`. Empty: clients route.
  [[nodiscard]] std::string Detour(const std::string& address) const;
  // For tests of what notices a broken store: clients reach the service that this returns for a
  // node's own, for one request. Null: the node's own.
  using Front = std::function<KeyValueService*(KeyValueService*)>;
  void SetFront(Front front) { front_ = std::move(front); }
  // The newest cluster state that a running node has; null: there is none.
  [[nodiscard]] std::shared_ptr<const ClusterView> NewestView() const;
  [[nodiscard]] const SimScheduler& scheduler() const { return *scheduler_; }
  // Grows whenever a process starts or ends.
  [[nodiscard]] uint64_t lives() const { return lives_; }
  [[nodiscard]] const FaultCounts& counts() const { return counts_; }
  // What nodes that start from now on are given.
  ReplicaHost::Options& replication() { return replication_; }
  void SetRelays(bool on) {
    membership_.relay_after = on ? MembershipTiming().relay_after : Duration::zero();
  }
  WatchLimits& watch_limits() { return watch_limits_; }
  // The same: of each of a node's stores. Small by default: more flushes and compactions to crash
  // in, and less to search; where much is written that is most of the work.
  void SetWriteBuffer(size_t bytes) { write_buffer_bytes_ = bytes; }
  // 0: as small as the write buffer allows.
  void SetCache(size_t bytes) { cache_bytes_ = bytes; }
  // Whether nodes that start from now on compact to free space.
  void SetReclaims(bool on) { reclaims_ = on; }
  // What a worker takes for each byte that it hands to the log, on leaders and followers.
  void SetByteCost(Duration cost) { byte_cost_ = cost; }
  // The same: what they say of their ports.
  void SetRequiresTls(bool on) { requires_tls_ = on; }
  // Whom all nodes take clients for from now on.
  void SetCaller(std::shared_ptr<const internal::v1::Caller> caller) {
    caller_ = std::move(caller);
  }
  // Of nodes that start from now on. Owners are equal soon after the faults, or long after the run.
  void SetRepair(bool on) { repair_.interval = std::chrono::seconds(on ? 2 : 100'000); }
  [[nodiscard]] bool repairs() const { return repair_.interval < std::chrono::minutes(1); }
  // A counter of the nodes' metrics, summed up over all nodes and lives; one of kSummed.
  [[nodiscard]] uint64_t Sum(const std::string& metric) const;

 private:
  struct Machine {
    std::unique_ptr<SimRuntime> runtime;
    std::shared_ptr<RequestEntry> entry{};  // the process's; outlives its node
    std::unique_ptr<Node> node;
    std::shared_ptr<ServedWatches> watches{};    // ends before its node
    std::shared_ptr<SimRedisPort> redis_port{};  // so does this
    bool started_before = false;
    std::string zone{};
  };

  Machine& At(uint32_t node) { return machines_.at(node - 1); }
  [[nodiscard]] const Machine& At(uint32_t node) const { return machines_.at(node - 1); }
  void EndStop(uint32_t node, CrashKind kind);
  // Ends its errors, and no damage.
  void MendDisk(uint32_t node);
  // fault_injection.cc. These say whether the fault met anybody.
  [[nodiscard]] uint32_t TargetOf(const Fault& fault);
  // Who leads this partition of the oldest keyspace; 0: nobody.
  [[nodiscard]] uint32_t LeaderOf(uint32_t partition);
  bool InjectOn(const Fault& fault, uint32_t node);
  bool InjectCrash(const Fault& fault, uint32_t node);
  bool InjectPartition(const Fault& fault, uint32_t node);
  void HealLinks(const Fault& fault, uint32_t node);
  bool InjectLinks(const Fault& fault);
  bool InjectClock(const Fault& fault, uint32_t node);
  bool InjectDisk(const Fault& fault, uint32_t node);
  // damage_injection.cc.
  bool InjectDamage(const Fault& fault, uint32_t node);
  bool InjectHiddenLoss(const Fault& fault, uint32_t node);
  void LoseHidden(const Fault& fault, uint32_t node);
  // How the machine may lose power now, where it should lose it so.
  CrashKind Affordable(uint32_t node, CrashKind kind);
  bool HarmEach(const Fault& fault);
  // Whether the other nodes hold a majority of every group.
  [[nodiscard]] bool CanSpareOne() const;
  [[nodiscard]] bool AllAreWell() const;
  absl::Status AfterRefusal(uint32_t node, const absl::Status& refused);
  bool Pause(uint32_t node);
  absl::Status StartAndCrash(uint32_t node, uint64_t operations);
  // Every second client sees this node only, the others all but this one.
  void DivideClients(uint32_t node);
  // As links_ says.
  void SetLinks();
  absl::Status Resume(uint32_t node);
  // Groups that a node reads from under its lease at this moment.
  std::set<GroupId> LeasesOn(uint32_t node);

  SimScheduler* const scheduler_;
  SimNetwork* const network_;
  std::vector<Machine> machines_;
  uint32_t founders_;
  // Nodes that were given a failing fsync in their present life.
  std::set<uint32_t> failing_syncs_;
  // And those whose disk is full.
  std::set<uint32_t> full_disks_;
  std::set<uint32_t> broken_disks_;      // that report errors
  std::set<uint32_t> unreadable_disks_;  // of these, those that do so for reads
  std::set<uint32_t> crashes_at_send_;   // armed
  std::set<uint32_t> stopping_;          // that hand over
  DiskDamage damage_;
  uint64_t joint_events_left_ = 0;    // until a crash; 0: none is armed
  LinkRule links_;                    // between nodes
  std::set<std::string> slow_links_;  // the faults of links that are in force, but for cuts
  struct Paused {
    MonotonicTime since;  // by its own clock
    std::set<GroupId> leases;
  };
  std::map<uint32_t, Paused> paused_;
  FaultCounts counts_;
  uint64_t lives_ = 0;
  RepairOptions repair_{.interval = std::chrono::seconds(2),
                        .retry_interval = std::chrono::seconds(1)};
  PurgeOptions purge_{.interval = std::chrono::seconds(3),
                      .keep = std::chrono::seconds(1),
                      .poll_interval = std::chrono::milliseconds(500)};
  ReplicaHost::Options replication_ = NodeOptions().replication;
  // A script cuts links to keep nodes apart, so relays are off unless a test asks for them.
  MembershipTiming membership_{.relay_after = Duration::zero()};
  WatchLimits watch_limits_;
  size_t write_buffer_bytes_ = size_t{256} << 10;
  size_t cache_bytes_ = 0;
  std::map<std::string, uint64_t> of_past_lives_;
  Front front_;
  bool unrouted_ = false;
  bool reclaims_ = false;
  Duration byte_cost_{0};
  bool requires_tls_ = false;
  std::shared_ptr<const internal::v1::Caller> caller_;
};

// Counts the times that a node stood still in the middle of a task.
[[nodiscard]] uint64_t StallsIn(SimCluster* cluster);
// Counts the blocks that power losses left unwritten before others.
[[nodiscard]] uint64_t HolesIn(SimCluster* cluster);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_SIM_CLUSTER_H_
