#include "tests/sim/workloads/availability_workload.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "tests/sim/cluster/plan_words.h"
#include "tests/sim/cluster/sim_backup.h"
#include "tools/kvctl/admin/health.h"
#include "tools/kvctl/backup/backup_writer.h"

namespace quorate::sim {
namespace {

constexpr char kServedRaft[] = "served";
constexpr char kServedOther[] = "served-other";
constexpr char kServedQuorum[] = "served-quorum";
constexpr char kServedSloppy[] = "served-sloppy";
constexpr char kOverloaded[] = "overloaded";
constexpr size_t kOverloadValueBytes = 8000;
constexpr uint32_t kProbingClients = 6;
constexpr uint64_t kProbedKeys = 8;
constexpr Duration kProbePause = std::chrono::milliseconds(50);
constexpr Duration kHealthAskedAfter = std::chrono::seconds(3);
// More than the knob request_rows_max of a run with this workload.
constexpr uint64_t kFloodPuts = 300;

std::string ProbedKey(uint64_t number) { return fmt::format("k{}", number % kProbedKeys); }

// A read that finds no key was served too.
absl::Status ServedStatus(const client::Result& result) {
  return result.reason == client::Reason::kKeyNotFound ? absl::OkStatus() : result.status;
}

bool SaysHealthy(kvctl::ClusterLink& link) {
  kvctl::NodeStatuses answers;
  return kvctl::AskForHealth(link, &answers).ok() &&
         kvctl::HealthOf(kvctl::FindingsOf(answers)) == kvctl::Health::kHealthy;
}

std::string TroubleName(const Trouble& trouble) {
  return !trouble.down.empty()     ? "dead_node"
         : !trouble.failed.empty() ? "failed_store"
         : !trouble.cut.empty()    ? "cut_link"
                                   : "no_fault";
}

}  // namespace

struct AvailabilityWorkload::Probe {
  const Kind* kind = nullptr;
  size_t user = 0;
  uint64_t key = 0;
  uint64_t value = 0;
  MonotonicTime began;
  bool ended = false;
  bool called_healthy = false;

  [[nodiscard]] std::string keyspace() const {
    return kind->needs_clocks ? kServedQuorum : kServedRaft;
  }
};

const std::vector<AvailabilityWorkload::Kind>& AvailabilityWorkload::Kinds() {
  using Self = AvailabilityWorkload;
  static const std::vector<Kind> kinds = {
      {.name = "get", .weight = 40, .attempt = &Self::Get},
      {.name = "put", .weight = 30, .attempt = &Self::Put, .writes = true},
      {.name = "transact", .weight = 40, .attempt = &Self::Transact, .writes = true},
      {.name = "scan", .weight = 10, .attempt = &Self::Scan},
      {.name = "quorum-get", .weight = 15, .attempt = &Self::Get, .needs_clocks = true},
      {"quorum-put", 15, &Self::Put, /*writes=*/true, /*needs_clocks=*/true},
      {.name = "sloppy-get", .weight = 30, .attempt = &Self::GetStoredKey},
      {.name = "tasks", .weight = 10, .attempt = &Self::ListTasks},
      // The library leaves a node that has fallen silent after 12 s (docs/using/library.md).
      {.name = "watch",
       .weight = 10,
       .attempt = &Self::PutWatched,
       .writes = true,
       .settles_within = std::chrono::seconds(12)},
      {.name = "backup", .weight = 4, .attempt = &Self::BackUp},
      {.name = "flood", .weight = 1, .attempt = &Self::Flood, .writes = true},
      {.name = "overload", .weight = 1, .attempt = &Self::Overload, .writes = true}};
  return kinds;
}

std::vector<Operation> DrawAvailability(const WorkloadMix& mix, SeededRandom random) {
  std::vector<std::string_view> names;
  for (const AvailabilityWorkload::Kind& kind : AvailabilityWorkload::Kinds()) {
    names.insert(names.end(), kind.weight, kind.name);
  }
  std::vector<Operation> operations = DrawMoments(mix, "availability", kProbingClients, &random);
  for (Operation& operation : operations) {
    operation.timeout = AvailabilityWorkload::kServedWithin;
    operation.words = {std::string(names[UniformBelow(random, names.size())]),
                       std::to_string(UniformBelow(random, kProbedKeys))};
  }
  return operations;
}

absl::Status PrepareAvailability(const WorkloadContext& context, kvctl::ClusterLink& link) {
  constexpr auto kQuorum = client::Replication::kQuorum;
  const std::vector<std::pair<std::string, client::Policy>> keyspaces = {
      {kServedRaft, {.partitions = 4}},
      {kServedOther, {.partitions = 1}},
      {kOverloaded, {.partitions = 1}},
      {kServedQuorum, {.replication = kQuorum, .partitions = 1, .atomic = false}},
      {kServedSloppy,
       {.replication = kQuorum,
        .partitions = 2,
        .read_quorum = client::QuorumSize::kOne,
        .write_quorum = client::QuorumSize::kAll,
        .on_partition = client::OnPartition::kSloppy}}};
  absl::Status status;
  // A new cluster tolerates no fault until its meta group has grown.
  for (int looks = 0; looks < 100 && !SaysHealthy(link); ++looks) {
    link.SleepUntil(link.Now() + 2 * kProbePause);
  }
  for (const auto& [name, policy] : keyspaces) {
    status.Update(CreateReplicated(link, *context.cluster, name, policy));
  }
  for (uint64_t key = 0, tries = 0; key < kProbedKeys && status.ok(); ++tries) {
    const auto put = link.Wait<client::WriteResult>([&](auto done) {
      link.client().Put(kServedSloppy, ProbedKey(key), "stored", {}, std::move(done));
    });
    // An owner may not have heard of the keyspace yet.
    key += put.ok() && put.receipt.stand_ins.empty() ? 1 : 0;
    status = tries < 10 * kProbedKeys ? status : absl::UnavailableError("an owner takes no write");
  }
  return status;
}

AvailabilityWorkload::AvailabilityWorkload(const WorkloadContext& context)
    : Workload(context),
      trouble_since_(context.scheduler->Now()),
      busy_(kProbingClients),
      watcher_({.scheduler = context.scheduler,
                .network = context.network,
                .cluster = context.cluster,
                .keyspace = kServedRaft,
                .address = "availability-watch",
                .on_message =
                    [this](SeenMessage* message) {
                      for (const client::WatchEvent& event : message->events) {
                        watched_ = std::max(watched_, ParseNumber(event.value).value_or(0));
                      }
                    }},
               {.range = {.prefix = "watched/"}}) {
  for (uint32_t i = 1; i <= kProbingClients; ++i) {
    clients_.push_back(MakeClient(fmt::format("availability{}", i)));
  }
}

absl::Status AvailabilityWorkload::Begin(const Operation& operation) {
  const auto kind = std::ranges::find(Kinds(), operation.words.front(), &Kind::name);
  const auto key = ParseNumber(operation.words.back());
  if (kind == Kinds().end() || !key.ok() || operation.client > clients_.size()) {
    return absl::InvalidArgumentError("no such operation: " + ToText(operation));
  }
  NoteTrouble();
  const size_t user = operation.client - 1;
  // A backup's time would count while it waits for the terminal.
  if (busy_[user] ||
      (kind->attempt == &AvailabilityWorkload::BackUp && context_.terminal->busy())) {
    ++tally_.passed_over;
    return absl::OkStatus();
  }
  busy_[user] = true;
  ++open_;
  const auto probe = std::make_shared<Probe>(Probe{.kind = &*kind,
                                                   .user = user,
                                                   .key = *key,
                                                   .value = ++values_,
                                                   .began = context_.scheduler->Now()});
  context_.scheduler->After(kHealthAskedAfter, "ask for health", kNoNode,
                            [this, probe] { AskForHealth(probe); });
  (this->*kind->attempt)(probe);
  return absl::OkStatus();
}

Duration AvailabilityWorkload::TimeLeft(const Probe& probe) const {
  return probe.began + kServedWithin - context_.scheduler->Now();
}

void AvailabilityWorkload::Get(const SharedProbe& probe) {
  clients_[probe->user]->core().Get(
      probe->keyspace(), ProbedKey(probe->key), {.timeout = TimeLeft(*probe)},
      [this, probe](const auto& result) { EndAttempt(probe, ServedStatus(result)); });
}

void AvailabilityWorkload::Put(const SharedProbe& probe) {
  clients_[probe->user]->core().Put(
      probe->keyspace(), ProbedKey(probe->key), "v", {.timeout = TimeLeft(*probe)},
      [this, probe](const auto& result) { EndAttempt(probe, result.status); });
}

void AvailabilityWorkload::Transact(const SharedProbe& probe) {
  const auto put = [&probe](const char* keyspace, uint64_t offset) {
    return client::TransactionStep{keyspace,
                                   {.kind = client::BatchOperation::Kind::kPut,
                                    .key = ProbedKey(probe->key + offset),
                                    .value = "v"}};
  };
  clients_[probe->user]->core().Transact(
      {put(kServedRaft, 0), put(kServedRaft, 3), put(kServedOther, 0)},
      {.timeout = TimeLeft(*probe)},
      [this, probe](const auto& result) { EndAttempt(probe, result.status); });
}

void AvailabilityWorkload::Scan(const SharedProbe& probe) {
  clients_[probe->user]->core().Scan(
      kServedRaft, {.prefix = "k"}, {.timeout = TimeLeft(*probe)},
      [this, probe](const auto& result) { EndAttempt(probe, result.status); });
}

void AvailabilityWorkload::GetStoredKey(const SharedProbe& probe) {
  const auto judge = [this, probe](const client::Result& result) {
    if (result.reason == client::Reason::kKeyNotFound &&
        NoteTrouble() + kSettlesWithin <= probe->began && trouble_.IsTolerated()) {
      Violate("a key that all owners hold was called absent");
    }
    EndAttempt(probe, ServedStatus(result));
  };
  client::ClientCore& core = clients_[probe->user]->core();
  // The library asks an owner, which needs no other node. Plain gRPC and HTTP ask any node.
  // Such a client goes to the next node after a failure.
  const auto machine = static_cast<uint32_t>(1 + probe->value++ % context_.cluster->size());
  if (probe->key % 2 == 0 || trouble_.down.contains(machine)) {
    return core.Get(kServedSloppy, ProbedKey(probe->key), {.timeout = TimeLeft(*probe)}, judge);
  }
  kv::v1::GetRequest request;
  request.mutable_header()->set_keyspace(kServedSloppy);
  request.set_key(ProbedKey(probe->key));
  core.CallAdmin(SimCluster::AddressOf(machine), request,
                 {.timeout = std::min<Duration>(TimeLeft(*probe), std::chrono::seconds(1))},
                 client::Handler<client::Result>(judge),
                 [](const auto& /*response*/, auto& /*result*/) {});
}

void AvailabilityWorkload::ListTasks(const SharedProbe& probe) {
  clients_[probe->user]->core().ListTasks(
      {.timeout = TimeLeft(*probe)},
      [this, probe](const auto& result) { EndAttempt(probe, result.status); });
}

void AvailabilityWorkload::PutWatched(const SharedProbe& probe) {
  if (!watcher_.open()) {
    watcher_.Open();
  }
  clients_[probe->user]->core().Put(
      kServedRaft, "watched/" + ProbedKey(probe->key), std::to_string(probe->value),
      {.timeout = TimeLeft(*probe)}, [this, probe](const auto& result) {
        result.ok() ? AwaitWatch(probe) : EndAttempt(probe, result.status);
      });
}

void AvailabilityWorkload::AwaitWatch(const SharedProbe& probe) {
  if (watched_ >= probe->value) {
    return End(probe, absl::OkStatus());
  }
  if (TimeLeft(*probe) <= Duration(0)) {
    return End(probe, absl::DeadlineExceededError("the watch has not told of the put"));
  }
  context_.scheduler->After(kProbePause, "await a watch", kNoNode,
                            [this, probe] { AwaitWatch(probe); });
}

void AvailabilityWorkload::BackUp(const SharedProbe& probe) {
  context_.terminal->Queue([this, probe](kvctl::ClusterLink& link) {
    MemoryStore store;
    kvctl::BackupWriter writer(&link, &store, {.names = {kServedRaft}, .seed = probe->value});
    absl::Status saved = writer.Save().status();
    while (!saved.ok() && TimeLeft(*probe) > Duration(0)) {
      link.SleepUntil(link.Now() + kProbePause);
      saved = writer.Save().status();
    }
    End(probe, saved);
  });
}

void AvailabilityWorkload::Flood(const SharedProbe& probe) {
  SimClient& sender = *clients_[probe->user];
  client::RequestId ahead{.sequence = probe->value};
  ahead.client_id.fill(0xab);
  ahead.cluster_time_us = static_cast<uint64_t>(sender.clock().WallNow()) + 300'000'000;
  sender.core().Put(kServedRaft, "flood", "v", {.timeout = TimeLeft(*probe), .request_id = ahead},
                    [this, probe, &sender](const client::WriteResult& result) {
                      ++counts_["request_ids_ahead"];
                      for (uint64_t i = 0; i < kFloodPuts && result.ok(); ++i) {
                        sender.core().Put(kServedRaft, "flood", "v",
                                          {.timeout = std::chrono::seconds(1)},
                                          [](const auto& /*result*/) {});
                      }
                      End(probe, absl::OkStatus());
                    });
}

void AvailabilityWorkload::Overload(const SharedProbe& probe) {
  // Real nodes put no such values in chunks. A backup releases all chunks at once, and at this byte
  // cost the few megabytes that are admitted would block a worker for seconds.
  const bool is_chunked =
      context_.cluster->replication().chunks.whole_bytes_max < kOverloadValueBytes;
  if (probe->key % 2 != 0 || is_chunked || counts_["overloads"]++ > 0) {
    return End(probe, absl::OkStatus());
  }
  context_.cluster->SetByteCost(std::chrono::microseconds(1));  // 125 such puts a second
  SendOverload(probe, /*rounds_left=*/150);
}

void AvailabilityWorkload::SendOverload(const SharedProbe& probe, int rounds_left) {
  if (rounds_left == 0) {
    context_.cluster->SetByteCost(Duration(0));
    return End(probe, absl::OkStatus());
  }
  for (uint64_t key = 0; key < kProbedKeys; ++key) {
    ++open_;
    clients_[probe->user]->core().Put(
        kOverloaded, ProbedKey(key), std::string(kOverloadValueBytes, 'v'),
        {.timeout = std::chrono::seconds(1)}, [this](const auto& /*result*/) { --open_; });
  }
  context_.scheduler->After(std::chrono::milliseconds(20), "overload", kNoNode,
                            [this, probe, rounds_left] { SendOverload(probe, rounds_left - 1); });
}

void AvailabilityWorkload::EndAttempt(const SharedProbe& probe, const absl::Status& status) {
  if (status.ok() || TimeLeft(*probe) <= 2 * kProbePause) {
    return End(probe, status);
  }
  context_.scheduler->After(kProbePause, "repeat a request", kNoNode,
                            [this, probe] { (this->*probe->kind->attempt)(probe); });
}

void AvailabilityWorkload::AskForHealth(const SharedProbe& probe) {
  if (probe->ended || context_.terminal->busy() || NoteTrouble() + kSettlesWithin > probe->began) {
    return;
  }
  ++open_;
  context_.terminal->Queue([this, probe](kvctl::ClusterLink& link) {
    probe->called_healthy = SaysHealthy(link);
    --open_;
  });
}

void AvailabilityWorkload::End(const SharedProbe& probe, const absl::Status& status) {
  probe->ended = true;
  busy_[probe->user] = false;
  --open_;
  if (probe->kind->writes) {
    CountWrite(status.ok() ? client::Outcome::kDone : client::Outcome::kUnknown);
  } else {
    CountRead(status.ok());
  }
  const bool is_settled = NoteTrouble() + probe->kind->settles_within <= probe->began;
  if (!is_settled || trouble_.slow || trouble_.distant ||
      (probe->kind->needs_clocks && context_.cluster->counts().clock_changes > 0)) {
    return;
  }
  const std::string beside = TroubleName(trouble_);
  if (status.ok()) {
    ++counts_["served_beside_" + beside];
    return;
  }
  const std::string what =
      fmt::format("{} was not served in {} s beside {} (down {}, failed {}, cut {}): {}",
                  probe->kind->name, kServedWithin.count(), beside, trouble_.down, trouble_.failed,
                  trouble_.cut, std::string(status.message()));
  if (probe->called_healthy) {
    Violate("health said healthy while " + what);
  } else if (trouble_.IsTolerated()) {
    Violate(what);
  }
}

MonotonicTime AvailabilityWorkload::NoteTrouble() {
  if (Trouble now = context_.cluster->trouble(); now != trouble_) {
    trouble_ = std::move(now);
    trouble_since_ = context_.scheduler->Now();
  }
  return trouble_since_;
}

void AvailabilityWorkload::Count(std::map<std::string, uint64_t>* counts) const {
  counts->insert(counts_.begin(), counts_.end());
}

}  // namespace quorate::sim
