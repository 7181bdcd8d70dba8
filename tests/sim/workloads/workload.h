// A kind of use that clients make of a cluster: what they may be told to do, how they do it, and
// what is demanded of the answers. Each is found by its name in WorkloadKinds().
#ifndef TESTS_SIM_WORKLOADS_WORKLOAD_H_
#define TESTS_SIM_WORKLOADS_WORKLOAD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "common/random.h"
#include "quorate/options.h"
#include "quorate/result.h"
#include "tests/sim/checkers/history.h"
#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/cluster/sim_cluster.h"
#include "tests/sim/workloads/operation.h"
#include "tests/sim/workloads/sim_terminal.h"

namespace quorate::sim {

// What operations are drawn for.
struct WorkloadMix {
  Duration length = std::chrono::seconds(60);
  // Between two operations of the whole workload, on average.
  Duration gap = std::chrono::milliseconds(20);
  Duration timeout_max = std::chrono::seconds(3);
  uint32_t nodes = 3;
  uint32_t late_nodes = 0;
  uint32_t partitions = 4;
};

// Where it is played. All outlive the workload.
struct WorkloadContext {
  SimScheduler* scheduler = nullptr;
  SimNetwork* network = nullptr;
  SimCluster* cluster = nullptr;
  SimTerminal* terminal = nullptr;  // for workloads that run kvctl's code
  std::string keyspace = "registers";
  // Of keyspaces that the workload makes, where they may go without fsync.
  client::Durability durability = client::Durability::kFsync;
  // Some node goes down for good. Of two owners the other one then serves no more once it restarts,
  // since nobody is left to say what it had promised: a keyspace needs three.
  bool one_dies = false;
  // Of the keyspace.
  uint32_t partitions = 1;
  // Its number of partitions changes during the run.
  bool repartitions = false;
  // For how long the keyspace keeps its changes; 0: it does not.
  Duration changes{};
  // Is told how operations ended, for people to read. May be null.
  std::function<void(const std::string&)> trace{};
};

// Operations by how they ended. Reads of absent keys are ok, and writes are all that may change
// something: counted apart, since a store that refuses every write still reads well.
struct Tally {
  uint64_t reads_ok = 0;
  uint64_t writes_ok = 0;
  uint64_t fail = 0;
  uint64_t info = 0;         // of unknown outcome
  uint64_t passed_over = 0;  // the client was busy
};

// Owns its clients, each a process of its own on the network. Owned by the test; one thread.
class Workload {
 public:
  explicit Workload(WorkloadContext context)
      : context_(std::move(context)), began_(context_.scheduler->Now()) {}
  virtual ~Workload() = default;
  Workload(const Workload&) = delete;
  Workload& operator=(const Workload&) = delete;

  // Begins one operation, or passes it over. An error: there is no such operation.
  virtual absl::Status Begin(const Operation& operation) = 0;
  // After each event of the simulation, from outside the nodes' tasks.
  virtual void AfterEvent() {}
  // No call is under way.
  [[nodiscard]] virtual bool Idle() const = 0;
  // Faults have ended: nothing new is begun, and calls under way end by their deadlines.
  void Stop() { stopped_ = true; }
  [[nodiscard]] bool stopped() const { return stopped_; }
  // After Stop, when idle: ends what was begun and needs more than one call, and is idle when that
  // is through.
  virtual void Settle() {}
  // After Settle, when idle and all nodes are up: reads all that was written, linearizably. Each of
  // these reads must be served, and joins what is judged.
  void ReadAll() {
    last_reads_ = true;
    history_.BeginFinal();
    ReadEverything();
  }
  // What is wrong with the answers, a line each. At the end.
  [[nodiscard]] std::vector<std::string> Violations() const;
  // Adds how often things happened that a batch of runs must have seen, by name.
  virtual void Count(std::map<std::string, uint64_t>* counts) const = 0;
  [[nodiscard]] const Tally& tally() const { return tally_; }
  // What its clients saw, where that has a form in docs/internals/formats.md. Times count from its
  // making.
  [[nodiscard]] const History& history() const { return history_; }

 protected:
  // On the one clock of all workloads: since they were made.
  [[nodiscard]] std::chrono::nanoseconds Now() const { return context_.scheduler->Now() - began_; }
  // A client that knows all nodes.
  [[nodiscard]] std::unique_ptr<SimClient> MakeClient(const std::string& name) const;
  // Polls the meta leader until it lists no task that `matters`, and then calls `done`.
  void AwaitTasks(SimClient* client, const std::function<bool(const client::ClusterTask&)>& matters,
                  const std::function<void()>& done);
  // Sends an atomic batch, or with `across` a transaction.
  void SendAtomically(SimClient* sender, const client::BatchOperations& operations, bool across,
                      Duration timeout, client::Handler<client::BatchResult> handler) const;
  void CountRead(bool served);
  // `outcome` of a write.
  void CountWrite(client::Outcome outcome);
  // Begins an operation in a process of its own, now if it does not say when; returns its number in
  // the history.
  size_t BeginOperation(HistoryEntry entry);
  // Ends a write or deletion of one key: in the history, the tally and the trace.
  void EndWrite(size_t operation, const client::WriteResult& result);
  // The same of a read with these options, with how old it says to be. One that is older than it
  // was asked to be is a violation. False: it was not served.
  bool EndRead(size_t operation, const client::ReadOptions& options,
               const client::GetResult& result);
  void Trace(const std::string& line) const {
    if (context_.trace) {
      context_.trace(line);
    }
  }
  [[nodiscard]] bool traced() const { return context_.trace != nullptr; }

  virtual void ReadEverything() {}
  // Notes what is wrong as soon as it is seen. Judge returns what only the end shows.
  void Violate(std::string what);
  [[nodiscard]] virtual std::vector<std::string> Judge() const { return {}; }

  const WorkloadContext context_;
  Tally tally_;
  History history_;

 private:
  // Told of a run.
  static constexpr size_t kNotedMax = 10;
  // How much longer a time may truly be than a node's clock says.
  [[nodiscard]] double Stretch() const;

  const MonotonicTime began_;
  std::vector<std::string> noted_;
  uint64_t processes_ = 0;
  bool stopped_ = false;
  bool last_reads_ = false;
  uint64_t last_reads_unserved_ = 0;
};

// One row of WorkloadKinds(). That row is all that a workload needs to join the mixed simulation.
struct WorkloadKind {
  std::string_view name;
  // Its own pace, between two operations. 0: it shares the clients' time with the others.
  Duration gap{};
  // Operations in order of time.
  std::vector<Operation> (*draw)(const WorkloadMix& mix, SeededRandom random);
  std::unique_ptr<Workload> (*make)(const WorkloadContext& context);
  // Of all runs, those that it takes part in where it has its own pace. 0: those that name it.
  double share = 1;
  // Named alone, it has these kinds of faults (none: all may come), and brings these workloads.
  std::vector<std::string> faults{};
  std::vector<std::string> brings{};
  // Whenever it takes part, these knobs are set, and each of the others has one of its values. It
  // is not drawn for a run that was asked for with other values of the first.
  std::vector<std::pair<std::string, uint64_t>> knobs{};
  std::vector<std::pair<std::string, std::vector<uint64_t>>> drawn_knobs{};
  // These are not drawn beside it.
  std::vector<std::string_view> excludes{};
  bool transacts = false;  // across partitions
  // Runs before the first fault. May be null.
  absl::Status (*prepare)(const WorkloadContext& context, kvctl::ClusterLink& link) = nullptr;
  bool judges_time = false;  // as in FaultMixOptions
  bool holds_locks = false;  // so clocks drift only within the bound, even without leases
};

template <class Kind, auto... kArguments>
std::unique_ptr<Workload> MakeWorkload(const WorkloadContext& context) {
  return std::make_unique<Kind>(context, kArguments...);
}

// All there are, in a fixed order.
[[nodiscard]] const std::vector<WorkloadKind>& WorkloadKinds();
// Null when there is none of that name.
[[nodiscard]] const WorkloadKind* FindWorkload(std::string_view name);

// For the draw functions: the moments of a workload's operations, each with a client drawn from
// 1..clients and a time-out; the words are to be filled in.
[[nodiscard]] std::vector<Operation> DrawMoments(const WorkloadMix& mix, std::string_view workload,
                                                 uint32_t clients, SeededRandom* random);

// Begins each operation at its time from now on, in order, until the workload is stopped or one
// makes no sense: that goes to `refused`. `find` says whose it is.
class OperationPlayer {
 public:
  OperationPlayer(SimScheduler* scheduler, std::vector<Operation> operations,
                  std::function<Workload*(const std::string&)> find,
                  std::function<void(const absl::Status&)> refused);
  OperationPlayer(const OperationPlayer&) = delete;
  OperationPlayer& operator=(const OperationPlayer&) = delete;

  void Stop() { stopped_ = true; }

 private:
  void Arm();

  SimScheduler* const scheduler_;
  const MonotonicTime began_;
  const std::vector<Operation> operations_;
  const std::function<Workload*(const std::string&)> find_;
  const std::function<void(const absl::Status&)> refused_;
  size_t next_ = 0;
  bool stopped_ = false;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_WORKLOADS_WORKLOAD_H_
