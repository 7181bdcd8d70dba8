#include "server/replication/replica_host.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "common/check.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/replication/applying/apply.h"
#include "server/replication/applying/command_keys.h"
#include "server/replication/applying/in_place_get.h"
#include "server/replication/host_context.h"
#include "server/replication/raft_groups/raft_codec.h"
#include "server/replication/raft_groups/replica_set.h"
#include "server/replication/raft_groups/status_query.h"
#include "server/replication/raft_groups/worker.h"
#include "server/replication/read_barrier.h"
#include "server/replication/snapshots/snapshot_exchange.h"
#include "server/runtime/log.h"
#include "server/storage/data_store.h"
#include "server/storage/log_store.h"
#include "server/storage/node_records.h"
#include "server/storage/version.h"

namespace quorate {
namespace {

// A follower that takes longer to apply the leader's index, or to read, leaves the read to that.
constexpr Duration kFollowerReadTimeMax = std::chrono::milliseconds(100);

// Makes every failure of a read a refusal that names the leader.
void RedirectFailures(NodeId leader, ReadRequest::What* what) {
  std::visit(
      [leader](auto& read) {
        read.done = [leader, done = std::move(read.done)](auto answer) mutable {
          answer.ok() ? done(std::move(answer))
                      : done(ErrorOf(NotLeader(leader), kv::v1::OUTCOME_NOT_DONE));
        };
      },
      *what);
}

// Wires workers, apply loops and directory together.
class ReplicaHostImpl final : public ReplicaHost {
 public:
  ReplicaHostImpl(const Runtime& runtime, const Options& options, const Parts& parts)
      : context_(std::make_shared<HostContext>(runtime, options, parts)),
        pages_(std::make_shared<PageReader>(context_.get())),
        barrier_(std::make_shared<ReadBarrier>(context_)) {
    QUORATE_CHECK(!runtime.workers.empty() && !runtime.apply.empty());
    // Capturing `this` is safe: the exchange makes no calls after its Close returns.
    snapshots_ = std::make_shared<SnapshotExchange>(
        context_,
        SnapshotExchange::Sinks{
            .ended =
                [this](const SnapshotRoute& route, std::optional<raft::LogIndex> index,
                       std::shared_ptr<void> log_hold) {
                  replicas_->WorkerOf(route.group)
                      ->EnqueueSnapshotSent(route, index, std::move(log_hold));
                },
            .arrived =
                [this](ArrivedSnapshot arrived) {
                  replicas_->WorkerOf(arrived.route.group)->EnqueueSnapshot(std::move(arrived));
                }});
    context_->snapshots = snapshots_.get();
    for (size_t i = 0; i < runtime.workers.size(); ++i) {
      auto applier =
          std::make_shared<Applier>(runtime.apply[i % runtime.apply.size()], context_, pages_);
      workers_.push_back(std::make_shared<Worker>(i, context_, std::move(applier)));
      workers_.back()->Start();
    }
    replicas_ = std::make_shared<ReplicaSet>(context_, workers_);
    if (context_->caches != nullptr) {
      context_->caches->Attach(this);
    }
  }
  ~ReplicaHostImpl() override { Stop(); }

  void Listen(std::vector<ReplicaListener*> listeners) override {
    context_->listeners = std::move(listeners);
  }
  void SetReplicas(std::vector<ReplicaSpec> specs) override { replicas_->Set(std::move(specs)); }
  void SetFeatureLevel(uint32_t level) override { context_->feature_level = level; }
  void SetImpaired(ImpairedNodes nodes) override {
    for (const auto& worker : workers_) {
      worker->Enqueue(Worker::Control([nodes](Worker& on) { on.SetImpaired(nodes); }));
    }
  }
  void HandOverLeadership(absl::AnyInvocable<void()> done) override;
  void TransferLeadership(GroupId group, NodeId node, CallOptions options,
                          absl::AnyInvocable<void(absl::Status)> done) override {
    replicas_->WorkerOf(group)->Enqueue(
        std::make_shared<TransferRequest>(group, node, options, std::move(done)));
  }
  void Stop() override;
  void OnRemembered(const PeerMemory& memory) override;
  void StepRaft(NodeId from_node, std::vector<internal::v1::RaftMessage> messages) override;
  void StepSnapshot(NodeId from_node, internal::v1::SnapshotMessage message) override;
  void StepBarrier(NodeId from_node, const internal::v1::BarrierMessage& message) override {
    barrier_->OnMessage(from_node, message);
  }
  void Write(GroupId group, internal::v1::Command command, CallOptions options,
             Callback<WriteAnswer> done) override;
  void ProposeCluster(internal::v1::ClusterCommand command, MonotonicTime deadline,
                      absl::AnyInvocable<void(absl::Status)> done) override;
  std::optional<ReadAnswer> TryLeaseGet(GroupId group, std::string_view key) override {
    return LeaseGet(*context_, group, key);
  }
  void Get(GroupId group, std::string key, CallOptions options, Callback<ReadAnswer> done) override;
  void GetApplied(GroupId group, std::string key, uint64_t from_index, CallOptions options,
                  Callback<ReadAnswer> done) override;
  void GetMany(GroupId group, std::vector<std::string> keys, size_t bytes_max, CallOptions options,
               Callback<std::vector<ReadAnswer>> done) override;
  void ReadPage(GroupId group, PageQuery query, CallOptions options,
                Callback<PageAnswer> done) override;
  void Digest(GroupId group, CallOptions options, Callback<DigestAnswer> done) override;
  void ReadChanges(Task read) override {
    context_->readers->Post({.kind = ReaderPool::Kind::kChanges}, std::move(read));
  }
  std::optional<ReplicaView> TryLeaseView(GroupId group) override;
  std::optional<ReplicaView> TryUnconfirmedView(GroupId group) override;
  absl::StatusOr<ReplicaView> ViewAfter(const ReadAnswer& read) override {
    return ViewInService(read.group, read.replica);
  }
  void PostRead(GroupId group, bool slow, Task read) override;
  absl::Status ReportUnreadable(GroupId group, ReplicaId replica,
                                const absl::Status& why) override {
    context_->NoteUnreadable(group, replica, why);
    return MakeError(kv::v1::REASON_CORRUPT, kv::v1::OUTCOME_NOT_DONE, std::string(why.message()));
  }
  [[nodiscard]] QuietDigest LedQuietly(NodeId node) const override {
    return context_->led_quietly.Digest(node);
  }
  [[nodiscard]] QuietDigest FollowedQuietly(NodeId node) const override {
    return context_->followed_quietly.Digest(node);
  }
  [[nodiscard]] std::vector<QuietGroup> ListFollowedQuietly(NodeId node) const override {
    return context_->followed_quietly.List(node);
  }
  [[nodiscard]] std::vector<NodeId> QuietLeaders() const override {
    return context_->followed_quietly.Nodes();
  }
  [[nodiscard]] std::vector<QuietGroup> NotLedFor(
      NodeId node, const std::vector<QuietGroup>& groups) const override;
  void SuspectLeadersOn(NodeId node) override {
    SuspectLeadersOf(context_->followed_quietly.List(node));
  }
  void SuspectLeadersOf(const std::vector<QuietGroup>& groups) override {
    Wake(groups, &Group::SuspectLeader);
  }
  void WakeQuietWith(NodeId node) override {
    SuspectLeadersOn(node);
    Wake(context_->led_quietly.List(node), &Group::Wake);
  }
  [[nodiscard]] NodeId LeaderOf(GroupId group) const override;
  [[nodiscard]] std::map<GroupId, NodeId> Leaders() const override {
    return context_->directory.Leaders();
  }
  [[nodiscard]] uint64_t LedTerm(GroupId group) const override {
    const GroupSlot* const slot = context_->directory.Find(group);
    return slot == nullptr ? 0 : slot->led_term.load();
  }
  [[nodiscard]] std::map<GroupId, TransactionRecords> Transactions() const override {
    return context_->transactions.List(context_->directory);
  }
  [[nodiscard]] std::vector<DamagedReplica> Damaged() const override {
    return context_->damaged.List();
  }
  [[nodiscard]] bool AllStarted() const override { return context_->starting == 0; }
  [[nodiscard]] absl::Status StoreHealth() const override { return context_->StoreHealth(); }
  void ListReplicas(bool checksum, Callback<std::vector<kv::v1::ReplicaStatus>> done) override {
    ListReplicasFor({.checksum = checksum}, std::move(done));
  }
  void ListReplicasFor(StatusOptions options,
                       Callback<std::vector<kv::v1::ReplicaStatus>> done) override;
  [[nodiscard]] HostStats Stats() const override {
    return {.replicas = context_->directory.Stats(),
            .pending_write_bytes = context_->write_bytes.load(std::memory_order_relaxed)};
  }
  [[nodiscard]] uint64_t ClusterTimeMicros() const override;
  void Inspect(const Inspector& inspector) const override {
    for (const auto& worker : workers_) {
      worker->Inspect(inspector);
    }
  }

 private:
  // Serves a linearizable read, with a pass of the barrier if it gets one.
  void Read(GroupId group, CallOptions options, ReadRequest::What what);
  void Enqueue(std::shared_ptr<ReadRequest> request);
  // Returns null unless the local replica leads, and may serve reads.
  [[nodiscard]] std::shared_ptr<const Standing> LeadersStanding(GroupId group) const;
  void EnqueueWhenCacheHasRoom(std::shared_ptr<WriteRequest> request);
  [[nodiscard]] ReplicaView ViewOf(const GroupSlot& slot, ReplicaId replica) const;
  [[nodiscard]] absl::StatusOr<ReplicaView> ViewInService(GroupId group, ReplicaId replica) const;
  void Wake(const std::vector<QuietGroup>& groups, Worker::WakeCall call);

  const std::shared_ptr<HostContext> context_;
  const std::shared_ptr<PageReader> pages_;
  const std::shared_ptr<ReadBarrier> barrier_;
  std::vector<std::shared_ptr<Worker>> workers_;
  std::shared_ptr<ReplicaSet> replicas_;
  std::shared_ptr<SnapshotExchange> snapshots_;
  OpenQueries queries_;
};

void ReplicaHostImpl::HandOverLeadership(absl::AnyInvocable<void()> done) {
  // Held by every worker's task and then by every group under way; the last to let go is done.
  struct UnderWay {
    explicit UnderWay(absl::AnyInvocable<void()> the_done) : done(std::move(the_done)) {}
    ~UnderWay() { done(); }
    absl::AnyInvocable<void()> done;
  };
  const auto under_way = std::make_shared<UnderWay>(std::move(done));
  for (const auto& worker : workers_) {
    worker->Enqueue(Worker::Control([under_way](Worker& on) { on.HandOver(under_way); }));
  }
}

void ReplicaHostImpl::Stop() {
  replicas_->Stop();
  // Close the workers first. They also fail their requests that the other loops hold.
  for (const auto& worker : workers_) {
    worker->Close();
  }
  barrier_->Close();
  for (const auto& worker : workers_) {
    worker->applier().Close();
  }
  context_->readers->Close();
  pages_->Close();
  snapshots_->Close();
  queries_.Close();
  if (context_->caches != nullptr) {
    context_->caches->SetReplicas({});
  }
}

void ReplicaHostImpl::OnRemembered(const PeerMemory& memory) {
  if (context_->rollback_check.Take(memory)) {
    const RolledBackDisk found = context_->rollback_check.Found();
    LogError("node/rolled_back", {{"seen_by", memory.node.value()},
                                  {"batch_seen", memory.batch},
                                  {"what",
                                   "this node has lost data that it reported as durable: its "
                                   "replicas are rebuilt from the others where that is safe"}});
    workers_[0]->applier().Post([context = context_, found] {
      if (absl::Status status = NodeRecords(context->log).SaveRolledBack(found); !status.ok()) {
        context->Poison(status);
      }
    });
  }
  // Whatever it remembers: one more has answered, and replicas that are held may begin.
  for (const auto& worker : workers_) {
    worker->Enqueue(Worker::Control([](Worker& on) { on.RecheckRollback(); }));
  }
}

void ReplicaHostImpl::StepRaft(NodeId from_node, std::vector<internal::v1::RaftMessage> messages) {
  struct Share {
    std::vector<GroupMessage> messages;
    size_t bytes = 0;
  };
  std::vector<Share> shares(workers_.size());
  for (internal::v1::RaftMessage& wire : messages) {
    const size_t bytes = sizeof(GroupMessage) + wire.ByteSizeLong();
    auto decoded = DecodeRaftMessage(std::move(wire));
    if (!decoded.ok()) {
      LogWarning("peer/malformed_raft_message",
                 {{"from", from_node.value()}, {"error", std::string(decoded.status().message())}});
      continue;
    }
    Share& share = shares[replicas_->WorkerIndexOf(decoded->group)];
    share.messages.push_back(*std::move(decoded));
    share.bytes += bytes;
  }
  for (size_t i = 0; i < shares.size(); ++i) {
    if (!shares[i].messages.empty()) {
      workers_[i]->EnqueuePeers(std::move(shares[i].messages), shares[i].bytes);
    }
  }
}

void ReplicaHostImpl::StepSnapshot(NodeId from_node, internal::v1::SnapshotMessage message) {
  if (message.has_offer()) {
    replicas_->WorkerOf(GroupId(message.group_id()))
        ->EnqueueSnapshotOffer(from_node, std::move(message));
  } else {
    snapshots_->OnMessage(from_node, std::move(message));
  }
}

// ---- Requests.

void ReplicaHostImpl::Write(GroupId group, internal::v1::Command command, CallOptions options,
                            Callback<WriteAnswer> done) {
  if (command.has_request_id() && !DeduplicationTable::IsValid(command.request_id())) {
    done(InvalidField("header.request_id.client_id", "must have 16 bytes"));
    return;
  }
  auto request = std::make_shared<WriteRequest>(group, std::move(command), options, std::move(done),
                                                context_->options.chunks);
  request->stages.Mark(RequestStage::kHandedOver, context_->Now());
  // The request keeps the context's counters alive. Without a slot, the worker will refuse it.
  GroupSlot* const slot = context_->directory.Find(group);
  if (slot != nullptr && !BypassesLimits(request->command()) &&
      !request->Charge({context_, &context_->write_bytes}, &slot->write_bytes,
                       context_->options.pending_write_bytes_max)) {
    request->Refuse(QueueFull("too many bytes of pending writes in this partition or node"));
    return;
  }
  // Redis commands have waited before they ran, since their effects must stay in order.
  if (slot != nullptr && slot->is_cache && StoresValue(request->command()) &&
      !request->command().has_effects()) {
    EnqueueWhenCacheHasRoom(std::move(request));
    return;
  }
  replicas_->WorkerOf(group)->Enqueue(std::move(request));
}

void ReplicaHostImpl::EnqueueWhenCacheHasRoom(std::shared_ptr<WriteRequest> request) {
  const WriteRequest& write = *request;
  context_->caches->AwaitRoom(
      write.group(), write.bytes(), write.deadline(),
      [this, request = std::move(request)](absl::StatusOr<CacheKeeper::Room> room) {
        if (room.ok()) {
          request->cache_room = *std::move(room);
          replicas_->WorkerOf(request->group())->Enqueue(request);
        } else {
          request->Answer(room.status());
        }
      });
}

void ReplicaHostImpl::ProposeCluster(internal::v1::ClusterCommand command, MonotonicTime deadline,
                                     absl::AnyInvocable<void(absl::Status)> done) {
  internal::v1::Command wrapped;
  *wrapped.mutable_cluster() = std::move(command);
  Write(GroupId(0), std::move(wrapped), {.deadline = deadline},
        [done = std::move(done)](const absl::StatusOr<WriteAnswer>& answer) mutable {
          done(answer.status());
        });
}

void ReplicaHostImpl::Get(GroupId group, std::string key, CallOptions options,
                          Callback<ReadAnswer> done) {
  Read(group, options, ReadRequest::Get{.key = std::move(key), .done = std::move(done)});
}

void ReplicaHostImpl::GetApplied(GroupId group, std::string key, uint64_t from_index,
                                 CallOptions options, Callback<ReadAnswer> done) {
  // A follower's worker first hands over the entries that wait for its next tick.
  if (auto standing = options.in_place ? LeadersStanding(group) : nullptr) {
    const ReadPass pass{.standing = std::move(standing), .index = raft::LogIndex(from_index)};
    if (auto answer = GetWithPass(*context_, group, key, pass, kv::v1::SERVED_BY_REPLICA)) {
      done(*std::move(answer));
      return;
    }
  }
  auto request = std::make_shared<ReadRequest>(
      group, options, ReadRequest::Get{.key = std::move(key), .done = std::move(done)});
  request->applied_from = raft::LogIndex(from_index);
  Enqueue(std::move(request));
}

void ReplicaHostImpl::GetMany(GroupId group, std::vector<std::string> keys, size_t bytes_max,
                              CallOptions options, Callback<std::vector<ReadAnswer>> done) {
  Read(group, options,
       ReadRequest::GetMany{
           .keys = std::move(keys), .bytes_max = bytes_max, .done = std::move(done)});
}

void ReplicaHostImpl::ReadPage(GroupId group, PageQuery query, CallOptions options,
                               Callback<PageAnswer> done) {
  ReadRequest::Page page{.query = std::move(query), .done = std::move(done)};
  page.query.applied_from ? Enqueue(std::make_shared<ReadRequest>(group, options, std::move(page)))
                          : Read(group, options, std::move(page));
}

void ReplicaHostImpl::Read(GroupId group, CallOptions options, ReadRequest::What what) {
  auto serve = [this, group, options,
                what = std::move(what)](std::optional<ReadPass> pass) mutable {
    if (auto* const get = std::get_if<ReadRequest::Get>(&what); get && pass && options.in_place) {
      if (auto answer = GetWithPass(*context_, group, get->key, *pass, pass->served_by())) {
        get->done(*std::move(answer));
        return;
      }
    }
    if (pass && !pass->standing->leads) {
      options.deadline = std::min(options.deadline, context_->Now() + kFollowerReadTimeMax);
      RedirectFailures(pass->standing->asked.front().second, &what);
    }
    auto request = std::make_shared<ReadRequest>(group, options, std::move(what));
    request->pass = std::move(pass);
    Enqueue(std::move(request));
  };
  barrier_->Await(group, options, std::move(serve));
}

void ReplicaHostImpl::Digest(GroupId group, CallOptions options, Callback<DigestAnswer> done) {
  Enqueue(
      std::make_shared<ReadRequest>(group, options, ReadRequest::Digest{.done = std::move(done)}));
}

void ReplicaHostImpl::Enqueue(std::shared_ptr<ReadRequest> request) {
  request->stages.Mark(RequestStage::kHandedOver, context_->Now());
  replicas_->WorkerOf(request->group())->Enqueue(std::move(request));
}

ReplicaView ReplicaHostImpl::ViewOf(const GroupSlot& slot, ReplicaId replica) const {
  // The time is read after the snapshot, so that it covers all that the snapshot has hidden.
  return {.data = std::make_shared<const DataSnapshot>(context_->data->Snapshot()),
          .replica = replica,
          .now_us = std::max(context_->GroupTimeOf(slot), slot.expired_through_us.load())};
}

std::optional<ReplicaView> ReplicaHostImpl::TryLeaseView(GroupId group) {
  const GroupSlot* const slot = context_->directory.Find(group);
  if (slot == nullptr) {
    return std::nullopt;
  }
  return ReadUnderLease(
             slot->lease, [this] { return context_->Now(); },
             [&](const LeaseView& lease) {
               return slot->closed || slot->misses_stop
                          ? std::nullopt
                          : std::optional(ViewOf(*slot, lease.replica));
             })
      .value_or(std::nullopt);
}

std::shared_ptr<const Standing> ReplicaHostImpl::LeadersStanding(GroupId group) const {
  const GroupSlot* const slot = context_->directory.Find(group);
  auto standing = slot == nullptr ? nullptr : slot->standing.load();
  return standing != nullptr && standing->leads ? standing : nullptr;
}

std::optional<ReplicaView> ReplicaHostImpl::TryUnconfirmedView(GroupId group) {
  const auto standing = LeadersStanding(group);
  if (standing == nullptr) {
    return std::nullopt;
  }
  auto view = ViewInService(group, standing->replica);
  return view.ok() ? std::optional(*std::move(view)) : std::nullopt;
}

absl::StatusOr<ReplicaView> ReplicaHostImpl::ViewInService(GroupId group, ReplicaId replica) const {
  const GroupSlot& slot = *context_->directory.Find(group);
  if (slot.closed || slot.misses_stop) {
    return ErrorOf(slot.closed ? ClosedForCutover() : ExpiryNotLogged(), kv::v1::OUTCOME_NOT_DONE);
  }
  ReplicaView view = ViewOf(slot, replica);
  // A replica leaves service before its data is deleted.
  if (const auto standing = slot.standing.load(); !standing || standing->replica != replica) {
    return MakeError(kv::v1::REASON_WRONG_NODE, kv::v1::OUTCOME_NOT_DONE,
                     "the replica here has left service");
  }
  return view;
}

void ReplicaHostImpl::PostRead(GroupId group, bool slow, Task read) {
  using enum ReaderPool::Kind;
  constexpr size_t kSlowShare = 8;  // slow tasks get one of this many readers
  ReaderPool::Queue queue = context_->QueueOf(slow ? kPages : kGets, group);
  queue.value_bytes_max = slow ? kSlowShare * ReaderPool::kBytesOfReader : queue.value_bytes_max;
  context_->readers->Post(queue, std::move(read));
}

// ---- Quiet groups.

std::vector<QuietGroup> ReplicaHostImpl::NotLedFor(NodeId node,
                                                   const std::vector<QuietGroup>& groups) const {
  std::vector<QuietGroup> denied;
  for (const QuietGroup& group : groups) {
    if (context_->led_quietly.Holds(node, group)) {
      continue;
    }
    // A leader that is awake tells its followers by itself.
    const GroupSlot* const slot = context_->directory.Find(group.group);
    const bool awake_leader =
        slot != nullptr && slot->stats.role == kv::v1::REPLICA_ROLE_LEADER && !slot->stats.quiet;
    if (!awake_leader) {
      denied.push_back(group);
    }
  }
  return denied;
}

void ReplicaHostImpl::Wake(const std::vector<QuietGroup>& groups, Worker::WakeCall call) {
  std::vector<std::vector<QuietGroup>> shares(workers_.size());
  for (const QuietGroup& group : groups) {
    shares[replicas_->WorkerIndexOf(group.group)].push_back(group);
  }
  for (size_t i = 0; i < shares.size(); ++i) {
    if (!shares[i].empty()) {
      workers_[i]->Enqueue(Worker::Control(
          [share = std::move(shares[i]), call](Worker& on) { on.Wake(share, call); }));
    }
  }
}

NodeId ReplicaHostImpl::LeaderOf(GroupId group) const {
  const GroupSlot* const slot = context_->directory.Find(group);
  return slot == nullptr ? NodeId() : slot->leader_node.load(std::memory_order_relaxed);
}

void ReplicaHostImpl::ListReplicasFor(StatusOptions options,
                                      Callback<std::vector<kv::v1::ReplicaStatus>> done) {
  auto query = queries_.Open(std::move(options), std::move(done));
  if (query != nullptr) {
    CollectStatus(context_, workers_, std::move(query));
  }
}

uint64_t ReplicaHostImpl::ClusterTimeMicros() const {
  const uint64_t stamp = context_->newest_stamp.load(std::memory_order_relaxed);
  // Before the first stamp of a new node there is only the wall clock.
  return StampToMicros(stamp != 0 ? stamp : StampFromMicros(context_->runtime.clock->WallNow()));
}

}  // namespace

std::unique_ptr<ReplicaHost> ReplicaHost::Create(const Runtime& runtime, const Options& options,
                                                 const Parts& parts) {
  return std::make_unique<ReplicaHostImpl>(runtime, options, parts);
}

}  // namespace quorate
