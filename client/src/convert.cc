#include "client/src/convert.h"
#include "client/src/admin/policy_knobs.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

namespace quorate::client {
namespace {

// The public enums number their values as the wire does, so a cast converts them; a value that this
// version does not know becomes the default.
template <class Public, class Wire>
Public EnumOf(Wire value, Public highest) {
  const auto number = static_cast<int>(value);
  return number < 0 || number > static_cast<int>(highest) ? Public{} : static_cast<Public>(number);
}

static_assert(static_cast<int>(Replication::kQuorum) == kv::v1::REPLICATION_QUORUM);
static_assert(static_cast<int>(Routing::kRedisCluster) == kv::v1::ROUTING_REDIS_CLUSTER);
static_assert(static_cast<int>(ScriptUse::kOff) == kv::v1::SCRIPT_USE_OFF);
static_assert(static_cast<int>(Eviction::kLfu) == kv::v1::EVICTION_LFU);
static_assert(static_cast<int>(Durability::kBuffered) == kv::v1::DURABILITY_BUFFERED);
static_assert(static_cast<int>(ReadMode::kAny) == kv::v1::READ_MODE_ANY);
static_assert(static_cast<int>(LeaseUse::kOff) == kv::v1::LEASE_USE_OFF);
static_assert(static_cast<int>(ReplicaRole::kOwner) == kv::v1::REPLICA_ROLE_OWNER);
static_assert(static_cast<int>(ServedBy::kReplica) == kv::v1::SERVED_BY_REPLICA);
static_assert(static_cast<int>(QuorumSize::kEach) == kv::v1::QUORUM_SIZE_EACH);
static_assert(static_cast<int>(OnPartition::kSloppy) == kv::v1::ON_PARTITION_SLOPPY);
static_assert(static_cast<int>(Conflict::kSiblings) == kv::v1::CONFLICT_SIBLINGS);
static_assert(static_cast<int>(ClusterTaskKind::kRestore) == kv::v1::TASK_KIND_RESTORE);

std::optional<LogPosition> PositionOf(const kv::v1::ConsistencyReceipt& receipt) {
  if (receipt.group_id() == 0) {
    return std::nullopt;
  }
  return LogPosition{.group_id = receipt.group_id(),
                     .era = receipt.era(),
                     .applied_index = receipt.applied_index()};
}

PeerView PeerViewOf(const kv::v1::PeerView& peer) {
  PeerView out{.node_id = peer.node_id(),
               .alive = peer.alive(),
               .last_heard_ms = peer.last_heard_ms(),
               .epoch = peer.epoch(),
               .other_history = peer.other_history(),
               .relay_node = peer.relay_node()};
  if (peer.has_round_trip_ms()) {
    out.round_trip = std::chrono::milliseconds(peer.round_trip_ms());
  }
  return out;
}

}  // namespace

std::optional<Version> VersionOf(std::string_view bytes) {
  Version version;
  if (bytes.size() != version.bytes.size()) {
    return std::nullopt;
  }
  std::transform(bytes.begin(), bytes.end(), version.bytes.begin(),
                 [](char byte) { return static_cast<uint8_t>(byte); });
  return version;
}

std::optional<std::chrono::milliseconds> TtlOf(uint64_t ttl_ms) {
  return ttl_ms == 0 ? std::nullopt : std::optional(std::chrono::milliseconds(ttl_ms));
}

std::optional<std::string> CurrentValueOf(const kv::v1::ErrorDetail& detail) {
  return detail.has_current_value() ? std::optional(detail.current_value()) : std::nullopt;
}

Receipt ReceiptOf(const kv::v1::ConsistencyReceipt& receipt) {
  return {
      .served_by = EnumOf(receipt.served_by(), ServedBy::kReplica),
      .node_id = receipt.node_id(),
      .linearizable = receipt.linearizable(),
      .owners = {receipt.owners().begin(), receipt.owners().end()},
      .restamped = receipt.restamped(),
      .age_max_ms = receipt.has_age_max_ms() ? std::optional(receipt.age_max_ms()) : std::nullopt,
      .stand_ins = {receipt.stand_ins().begin(), receipt.stand_ins().end()},
      .position = PositionOf(receipt),
      .region = receipt.region()};
}

ScanEntry EntryOf(kv::v1::ScanEntry&& entry) {
  ScanEntry out;
  out.key = std::move(*entry.mutable_key());
  out.value = std::move(*entry.mutable_value());
  out.version = VersionOf(entry.version()).value_or(Version{});
  out.siblings.assign(std::make_move_iterator(entry.mutable_siblings()->begin()),
                      std::make_move_iterator(entry.mutable_siblings()->end()));
  out.ttl = TtlOf(entry.ttl_ms());
  return out;
}

Node NodeOf(const kv::v1::Node& node) {
  return {.id = node.node_id(),
          .address = node.address(),
          .peer_address = node.peer_address(),
          .http_address = node.http_address(),
          .zone = node.zone(),
          .weight = node.weight(),
          .drained = node.drained(),
          .removed = node.removed(),
          .feature_level = node.feature_level(),
          .leaders_drained = node.leaders_drained(),
          .resp_address = node.resp_address(),
          .announced_zone =
              node.has_announced_zone() ? std::optional(node.announced_zone()) : std::nullopt};
}

Partition PartitionOf(const kv::v1::PartitionPlacement& placement) {
  Partition out;
  out.partition = placement.partition();
  out.group_id = placement.group_id();
  out.epoch = placement.epoch();
  out.pinned = placement.pinned();
  for (const auto& [from, to] : {std::pair(&placement.replicas(), &out.replicas),
                                 std::pair(&placement.coming(), &out.coming),
                                 std::pair(&placement.read_replicas(), &out.read_replicas)}) {
    for (const auto& replica : *from) {
      to->push_back({.node_id = replica.node_id(), .incarnation = replica.incarnation()});
    }
  }
  return out;
}

KeyspaceInfo KeyspaceOf(const kv::v1::Keyspace& keyspace) {
  KeyspaceInfo out;
  out.id = keyspace.keyspace_id();
  out.name = keyspace.name();
  out.policy = PolicyOf(keyspace.policy());
  out.policy_epoch = keyspace.policy_epoch();
  out.era = keyspace.era();
  out.backups = static_cast<uint32_t>(keyspace.backups_size());
  for (const auto& partition : keyspace.partitions()) {
    out.partitions.push_back(PartitionOf(partition));
  }
  if (keyspace.has_change() && keyspace.change().purge_floor() == 0) {
    out.change = {
        .from = PolicyOf(keyspace.change().from()),
        .to = PolicyOf(keyspace.change().to()),
        .catching_up = keyspace.change().catching_up(),
        .waits_for = {keyspace.change().waits_for().begin(), keyspace.change().waits_for().end()}};
  }
  return out;
}

ClusterSettings SettingsOf(const kv::v1::ClusterSettings& settings) {
  ClusterSettings out;
  if (settings.has_balance()) {
    out.balance = settings.balance();
  }
  if (settings.has_replace_after_ms()) {
    out.replace_after = std::chrono::milliseconds(settings.replace_after_ms());
  }
  if (settings.has_keep_dropped_ms()) {
    out.keep_dropped = std::chrono::milliseconds(settings.keep_dropped_ms());
  }
  return out;
}

ClusterState StateOf(const kv::v1::GetClusterStateResponse& state) {
  ClusterState out;
  out.cluster_id = state.cluster_id();
  out.epoch = state.epoch();
  for (const auto& node : state.nodes()) {
    out.nodes.push_back(NodeOf(node));
  }
  for (const auto& keyspace : state.keyspaces()) {
    out.keyspaces.push_back(KeyspaceOf(keyspace));
  }
  for (const auto& hint : state.leaders()) {
    out.leaders[hint.group_id()] = hint.node_id();
  }
  out.meta = PartitionOf(state.meta());
  out.settings = SettingsOf(state.settings());
  return out;
}

NodeStatus NodeStatusOf(const kv::v1::GetNodeStatusResponse& status) {
  NodeStatus out;
  out.cluster_id = status.cluster_id();
  out.node_id = status.node_id();
  out.version = status.version();
  out.boot = status.boot();
  out.ready = status.ready();
  out.not_ready_reason = status.not_ready_reason();
  out.epoch = status.epoch();
  for (const auto& peer : status.peers()) {
    out.peers.push_back(PeerViewOf(peer));
  }
  out.uptime_ms = status.uptime_ms();
  out.requests_total = status.requests_total();
  out.errors_total = status.errors_total();
  out.memory_bytes = status.memory_bytes();
  out.disk_bytes = status.disk_bytes();
  out.disk_total_bytes = status.disk_total_bytes();
  out.disk_free_bytes = status.disk_free_bytes();
  out.failures_total = status.failures_total();
  out.disk_low = status.disk_low();
  out.disk_full = status.disk_full();
  out.disk_exhausted = status.disk_exhausted();
  out.change_bytes = status.change_bytes();
  out.slow_reason = status.slow_reason();
  out.overloaded_queue = status.overloaded_queue();
  out.memory_short = status.memory_short();
  out.tls_files_refused = status.tls_files_refused();
  out.store_failed = status.store_failed();
  out.replicas = status.replicas();
  out.leaders = status.leaders();
  out.meta_leader = status.meta_leader();
  out.hints = status.hints();
  out.hints_uncounted = status.hints_uncounted();
  out.line = status.line();
  out.leads_meta = status.leads_meta();
  if (status.has_clock_offset_ms()) {
    out.clock_offset = std::chrono::milliseconds(status.clock_offset_ms());
  }
  for (const auto& setting : status.settings()) {
    out.settings.push_back(
        {.name = setting.name(), .value = setting.value(), .source = setting.source()});
  }
  for (const auto& replica : status.differing()) {
    out.differing.push_back({.keyspace = replica.keyspace(),
                             .partition = replica.partition(),
                             .node_id = replica.node_id(),
                             .index = replica.index()});
  }
  return out;
}

RepairProgress ProgressOf(const kv::v1::RepairProgress& progress) {
  RepairProgress out;
  out.keyspace = progress.keyspace();
  out.partition = progress.partition();
  out.peer_node = progress.peer_node();
  out.running = progress.running();
  out.due = progress.due();
  if (progress.has_equal_since_ms()) {
    out.equal_since = std::chrono::milliseconds(progress.equal_since_ms());
  }
  out.keys_mended = progress.keys_mended();
  out.bytes = progress.bytes();
  out.percent = progress.percent();
  out.failure = progress.failure();
  return out;
}

LostValue LostValueOf(const kv::v1::LostValue& lost) {
  return {.key = lost.key(),
          .version = VersionOf(lost.version()).value_or(Version{}),
          .value = lost.value(),
          .deleted = lost.deleted(),
          .kept_version = VersionOf(lost.kept_version()).value_or(Version{}),
          .age = std::chrono::milliseconds(lost.age_ms())};
}

ClusterTask TaskOf(const kv::v1::Task& task) {
  return {.kind = EnumOf(task.kind(), ClusterTaskKind::kRestore),
          .keyspace = task.keyspace(),
          .partition = task.has_partition() ? std::optional(task.partition()) : std::nullopt,
          .from_nodes = {task.from_nodes().begin(), task.from_nodes().end()},
          .to_nodes = {task.to_nodes().begin(), task.to_nodes().end()},
          .done = task.done(),
          .left = task.left(),
          .unit = task.unit(),
          .age = std::chrono::milliseconds(task.age_ms()),
          .idle = std::chrono::milliseconds(task.idle_ms()),
          .waits_for = task.waits_for(),
          .stuck = task.stuck(),
          .time_left = task.has_left_ms() ? std::optional(std::chrono::milliseconds(task.left_ms()))
                                          : std::nullopt};
}

ReplicaStatus ReplicaOf(const kv::v1::ReplicaStatus& replica) {
  ReplicaStatus out;
  out.keyspace = replica.keyspace();
  out.partition = replica.partition();
  out.group_id = replica.group_id();
  out.incarnation = replica.incarnation();
  out.role = EnumOf(replica.role(), ReplicaRole::kOwner);
  out.term = replica.term();
  out.leader_node = replica.leader_node();
  out.last_index = replica.last_index();
  out.commit_index = replica.commit_index();
  out.applied_index = replica.applied_index();
  out.applied_hash = replica.applied_hash();
  out.checksum = replica.checksum();
  out.records = replica.records();
  out.checksum_index = replica.checksum_index();
  out.fault = replica.fault();
  out.log_bytes = replica.log_bytes();
  out.voters.assign(replica.voters().begin(), replica.voters().end());
  out.voters_outgoing.assign(replica.voters_outgoing().begin(), replica.voters_outgoing().end());
  out.learners.assign(replica.learners().begin(), replica.learners().end());
  out.returning = replica.returning();
  out.awaiting_snapshot.assign(replica.awaiting_snapshot().begin(),
                               replica.awaiting_snapshot().end());
  out.last_term = replica.last_term();
  if (replica.has_size()) {
    out.size = ReplicaSize{.keys = replica.size().keys(),
                           .bytes = replica.size().bytes(),
                           .exact = replica.size().exact(),
                           .hits = replica.size().hits(),
                           .misses = replica.size().misses(),
                           .evictions = replica.size().evictions()};
  }
  return out;
}

void ToWire(const RequestId& id, kv::v1::RequestId* wire) {
  wire->set_client_id(id.client_id.data(), id.client_id.size());
  wire->set_sequence(id.sequence);
  wire->set_cluster_time_us(id.cluster_time_us);
}

void ToWire(const Condition& condition, kv::v1::Condition* wire) {
  if (condition.if_absent) {
    wire->set_if_absent(true);
  } else if (condition.if_version) {
    wire->set_if_version(condition.if_version->bytes.data(), condition.if_version->bytes.size());
  } else if (condition.if_present) {
    wire->set_if_present(true);
  } else if (condition.if_value) {
    wire->set_if_value(*condition.if_value);
  }
}

void ToWire(const BatchOperation& operation, kv::v1::BatchOperation* wire) {
  switch (operation.kind) {
    case BatchOperation::Kind::kGet:
      wire->mutable_get()->set_key(operation.key);
      break;
    case BatchOperation::Kind::kPut:
      wire->mutable_put()->set_key(operation.key);
      wire->mutable_put()->set_value(operation.value);
      wire->mutable_put()->set_context(operation.context);
      SetCondition(operation.condition, wire->mutable_put());
      SetTtl(operation.ttl, wire->mutable_put());
      break;
    case BatchOperation::Kind::kDelete:
      wire->mutable_delete_()->set_key(operation.key);
      wire->mutable_delete_()->set_context(operation.context);
      SetCondition(operation.condition, wire->mutable_delete_());
      break;
    case BatchOperation::Kind::kIncrement:
      wire->mutable_increment()->set_key(operation.key);
      wire->mutable_increment()->set_delta(operation.delta);
      SetTtl(operation.ttl, wire->mutable_increment());
      break;
    case BatchOperation::Kind::kTouch:
      wire->mutable_touch()->set_key(operation.key);
      SetCondition(operation.condition, wire->mutable_touch());
      SetTtl(operation.ttl, wire->mutable_touch());
      break;
    case BatchOperation::Kind::kCheck:
      wire->mutable_check()->set_key(operation.key);
      SetCondition(operation.condition, wire->mutable_check());
      break;
  }
}

}  // namespace quorate::client
