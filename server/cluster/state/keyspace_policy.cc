#include "server/cluster/state/keyspace_policy.h"

#include <algorithm>
#include <string>

#include "fmt/format.h"
#include "google/protobuf/unknown_field_set.h"
#include "proto/error_detail.h"
#include "server/replication/expiry_time.h"

namespace quorate {
namespace {

using kv::v1::KeyspacePolicy;

absl::Status CheckQuorum(const KeyspacePolicy& policy, std::string_view field,
                         kv::v1::QuorumSize size) {
  const uint32_t owners = OwnersIn(size, policy.replicas());
  if (owners >= 1 && owners <= policy.replicas()) {
    return absl::OkStatus();
  }
  return InvalidField(std::string(field),
                      fmt::format("must be one, quorum, all, or a number up to the {} replicas",
                                  policy.replicas()));
}

absl::Status CheckQuorumKeyspace(const KeyspacePolicy& policy) {
  const uint32_t replicas = policy.replicas();
  if (replicas > kQuorumReplicasMax) {
    return InvalidField("policy.replicas",
                        fmt::format("must be 1 to {}, not {}", kQuorumReplicasMax, replicas));
  }
  for (const auto& [field, size] : {std::pair("policy.read_quorum", policy.read_quorum()),
                                    std::pair("policy.write_quorum", policy.write_quorum())}) {
    if (absl::Status status = CheckQuorum(policy, field, size); !status.ok()) {
      return status;
    }
  }
  const uint32_t read = OwnersIn(policy.read_quorum(), replicas);
  const uint32_t write = OwnersIn(policy.write_quorum(), replicas);
  if (policy.atomic() && (read + write <= replicas || 2 * write <= replicas)) {
    return InvalidField(
        "policy.atomic",
        fmt::format("needs every read and every write to meet the last write: read_quorum {} and "
                    "write_quorum {} of {} replicas do not; use quorum for both",
                    read, write, replicas));
  }
  if (policy.on_partition() != kv::v1::ON_PARTITION_STRICT && !IsSloppy(policy)) {
    return InvalidField("policy.on_partition", "unknown value; use strict or sloppy");
  }
  if (policy.atomic() && IsSloppy(policy)) {
    return InvalidField("policy.atomic",
                        "needs on_partition = strict: what stands in for owners on two sides of a "
                        "partition does not meet");
  }
  if (policy.conflict() != kv::v1::CONFLICT_LWW && !KeepsSiblings(policy)) {
    return InvalidField("policy.conflict", "unknown value; use lww or siblings");
  }
  if (KeepsSiblings(policy) && policy.value_bytes_max() > kSiblingValueBytesMax) {
    return InvalidField("policy.value_bytes_max",
                        fmt::format("with conflict = siblings at most {} (2 MiB), not {}: all "
                                    "concurrent values of a key are read together",
                                    kSiblingValueBytesMax, policy.value_bytes_max()));
  }
  if (policy.atomic() && KeepsSiblings(policy)) {
    return InvalidField("policy.atomic",
                        "needs conflict = lww: a register has one value, siblings are several");
  }
  if (IsBuffered(policy) && (policy.atomic() || KeepsSiblings(policy))) {
    return InvalidField("policy.durability",
                        policy.atomic()
                            ? "atomic needs fsync: an owner that lost power may not know "
                              "the last version any more"
                            : "conflict = siblings needs fsync: an owner that lost power "
                              "might name two writes alike");
  }
  if (policy.read() != kv::v1::READ_MODE_LINEARIZABLE || policy.staleness_bound_ms() != 0) {
    return InvalidField(
        policy.staleness_bound_ms() != 0 ? "policy.staleness_bound_ms" : "policy.read",
        "is for replication = raft; here read_quorum and atomic say what a read "
        "may return");
  }
  return absl::OkStatus();
}

absl::Status CheckReplication(const KeyspacePolicy& policy) {
  if (policy.replication() == kv::v1::REPLICATION_QUORUM) {
    return CheckQuorumKeyspace(policy);
  }
  if (policy.replication() != kv::v1::REPLICATION_RAFT) {
    return InvalidField("policy.replication", "unknown value; use raft or quorum");
  }
  if (policy.on_partition() != kv::v1::ON_PARTITION_UNSPECIFIED) {
    return InvalidField("policy.on_partition",
                        "is for replication = quorum; with raft the side with a majority goes on");
  }
  if (policy.conflict() != kv::v1::CONFLICT_UNSPECIFIED) {
    return InvalidField("policy.conflict", "is for replication = quorum; with raft none can arise");
  }
  if (policy.atomic() || policy.read_quorum() != kv::v1::QUORUM_SIZE_UNSPECIFIED ||
      policy.write_quorum() != kv::v1::QUORUM_SIZE_UNSPECIFIED) {
    const char* const field = policy.atomic() ? "policy.atomic"
                              : policy.read_quorum() != kv::v1::QUORUM_SIZE_UNSPECIFIED
                                  ? "policy.read_quorum"
                                  : "policy.write_quorum";
    return InvalidField(field, "is for replication = quorum; raft is always atomic, by a majority");
  }
  const uint32_t replicas = policy.replicas();
  if (replicas != 1 && replicas != 3 && replicas != 5 && replicas != 7) {
    return InvalidField("policy.replicas", fmt::format("must be 1, 3, 5 or 7, not {}", replicas));
  }
  return absl::OkStatus();
}

absl::Status CheckShape(const KeyspacePolicy& policy) {
  const uint32_t partitions = policy.partitions();
  if (partitions > kPartitionsMax || (partitions & (partitions - 1)) != 0) {
    return InvalidField("policy.partitions", fmt::format("must be a power of two, 1..{}, not {}",
                                                         kPartitionsMax, partitions));
  }
  if (policy.routing() != kv::v1::ROUTING_TAG && policy.routing() != kv::v1::ROUTING_WHOLE) {
    return InvalidField("policy.routing", "unknown value; use tag or whole");
  }
  if (policy.value_bytes_max() > kValueBytesMax) {
    return InvalidField("policy.value_bytes_max",
                        fmt::format("must be at most {} (16 MiB), not {}", kValueBytesMax,
                                    policy.value_bytes_max()));
  }
  return absl::OkStatus();
}

absl::Status CheckPromises(const KeyspacePolicy& policy) {
  if (!kv::v1::ReadMode_IsValid(policy.read())) {
    return InvalidField("policy.read", "unknown value; use linearizable, bounded, session or any");
  }
  if (policy.staleness_bound_ms() != 0 && policy.read() != kv::v1::READ_MODE_BOUNDED) {
    return InvalidField("policy.staleness_bound_ms", "is for read = bounded");
  }
  if (policy.staleness_bound_ms() > kStalenessBoundMsMax) {
    return InvalidField("policy.staleness_bound_ms",
                        fmt::format("must be at most {} (an hour), not {}", kStalenessBoundMsMax,
                                    policy.staleness_bound_ms()));
  }
  if (policy.durability() != kv::v1::DURABILITY_FSYNC &&
      policy.durability() != kv::v1::DURABILITY_BUFFERED) {
    return InvalidField("policy.durability", "unknown value; use fsync or buffered");
  }
  if (policy.lease() != kv::v1::LEASE_USE_ON && policy.lease() != kv::v1::LEASE_USE_OFF) {
    return InvalidField("policy.lease", "unknown value; use on or off");
  }
  return absl::OkStatus();
}

absl::Status CheckOwnTtl(const KeyspacePolicy& policy) {
  return CheckTtl("policy.ttl_ms", policy.ttl_ms(), policy);
}

absl::Status CheckChanges(const KeyspacePolicy& policy) {
  const uint64_t changes_ms = policy.changes_ms();
  if (changes_ms != 0 && policy.replication() == kv::v1::REPLICATION_QUORUM) {
    return InvalidField("policy.changes_ms",
                        "is for replication = raft; owners have no common order of changes");
  }
  if (changes_ms != 0 && (changes_ms < 1000 || changes_ms > kTtlMsMax)) {
    return InvalidField(
        "policy.changes_ms",
        fmt::format("must be 0 (off), or 1000 to {} (100 years), not {}", kTtlMsMax, changes_ms));
  }
  return absl::OkStatus();
}

KeyspacePolicy WithDefaults(KeyspacePolicy policy) {
  if (policy.changes_ms() == 0) {
    policy.clear_changes_ms();
  }
  if (policy.ttl_ms() == 0) {
    policy.clear_ttl_ms();  // as in the state of a version that knows none
  }
  if (policy.replication() == kv::v1::REPLICATION_UNSPECIFIED) {
    policy.set_replication(kv::v1::REPLICATION_RAFT);
  }
  if (policy.replicas() == 0) {
    policy.set_replicas(kReplicasDefault);
  }
  if (policy.partitions() == 0) {
    policy.set_partitions(kPartitionsDefault);
  }
  if (policy.routing() == kv::v1::ROUTING_UNSPECIFIED) {
    policy.set_routing(kv::v1::ROUTING_TAG);
  }
  if (policy.read() == kv::v1::READ_MODE_UNSPECIFIED) {
    policy.set_read(kv::v1::READ_MODE_LINEARIZABLE);
  }
  if (policy.read() == kv::v1::READ_MODE_BOUNDED && policy.staleness_bound_ms() == 0) {
    policy.set_staleness_bound_ms(kStalenessBoundMsDefault);
  }
  if (policy.durability() == kv::v1::DURABILITY_UNSPECIFIED) {
    policy.set_durability(kv::v1::DURABILITY_FSYNC);
  }
  if (policy.value_bytes_max() == 0) {
    policy.set_value_bytes_max(kValueBytesDefault);
  }
  if (policy.lease() == kv::v1::LEASE_USE_UNSPECIFIED) {
    policy.set_lease(kv::v1::LEASE_USE_ON);
  }
  if (policy.replication() == kv::v1::REPLICATION_QUORUM) {
    if (policy.read_quorum() == kv::v1::QUORUM_SIZE_UNSPECIFIED) {
      policy.set_read_quorum(kv::v1::QUORUM_SIZE_QUORUM);
    }
    if (policy.write_quorum() == kv::v1::QUORUM_SIZE_UNSPECIFIED) {
      policy.set_write_quorum(kv::v1::QUORUM_SIZE_QUORUM);
    }
    if (policy.on_partition() == kv::v1::ON_PARTITION_UNSPECIFIED) {
      policy.set_on_partition(kv::v1::ON_PARTITION_STRICT);
    }
    if (policy.conflict() == kv::v1::CONFLICT_UNSPECIFIED) {
      policy.set_conflict(kv::v1::CONFLICT_LWW);
    }
  }
  return policy;
}

}  // namespace

absl::Status CheckKeyspaceName(std::string_view field, std::string_view name) {
  const auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.';
  };
  if (name.empty() || name.size() > kKeyspaceNameBytesMax ||
      !std::all_of(name.begin(), name.end(), allowed) || name == "." || name == "..") {
    return InvalidField(std::string(field),
                        fmt::format("a keyspace's name is 1..{} of a-z, A-Z, 0-9, \"-\", \"_\", "
                                    "\".\"; this one has {} bytes",
                                    kKeyspaceNameBytesMax, name.size()));
  }
  return absl::OkStatus();
}

absl::StatusOr<KeyspacePolicy> PolicyAskedFor(const KeyspacePolicy& asked) {
  const google::protobuf::UnknownFieldSet& unknown = asked.GetReflection()->GetUnknownFields(asked);
  if (!unknown.empty()) {
    return NotAvailableYet("policy",
                           fmt::format("the setting with number {}", unknown.field(0).number()));
  }
  return CompletePolicy(asked);
}

absl::StatusOr<KeyspacePolicy> CompletePolicy(const KeyspacePolicy& asked) {
  // This also runs on every node when a change is applied: defaults or checks that differ between
  // two versions of the program would leave two cluster states.
  KeyspacePolicy policy = WithDefaults(asked);
  for (const auto check :
       {CheckReplication, CheckShape, CheckPromises, CheckOwnTtl, CheckChanges}) {
    if (absl::Status status = check(policy); !status.ok()) {
      return status;
    }
  }
  return policy;
}

absl::Status CheckTtl(std::string_view field, uint64_t ttl_ms, const KeyspacePolicy& policy) {
  if (ttl_ms > kTtlMsMax) {
    return InvalidField(std::string(field),
                        fmt::format("must be at most {} (100 years), not {}", kTtlMsMax, ttl_ms));
  }
  if (ttl_ms == 0 || (!policy.atomic() && !KeepsSiblings(policy))) {
    return absl::OkStatus();
  }
  return InvalidField(
      std::string(field),
      policy.atomic()
          ? "a ttl does not go with atomic: clocks that differ would let a value come back once "
            "it was read as gone; use replication = raft"
          : "a ttl does not go with conflict = siblings, whose values are stored as one; use lww, "
            "or replication = raft");
}

bool IsQuorum(const kv::v1::Keyspace& keyspace) {
  return keyspace.policy().replication() == kv::v1::REPLICATION_QUORUM;
}

uint32_t OwnersIn(kv::v1::QuorumSize size, uint32_t replicas) {
  switch (size) {
    case kv::v1::QUORUM_SIZE_UNSPECIFIED:
    case kv::v1::QUORUM_SIZE_QUORUM:
      return replicas / 2 + 1;
    case kv::v1::QUORUM_SIZE_ALL:
      return replicas;
    default:
      return static_cast<uint32_t>(size);
  }
}

absl::Status CheckEnoughNodes(const KeyspacePolicy& policy, size_t nodes) {
  if (policy.replicas() > nodes) {
    return InvalidField(
        "policy.replicas",
        fmt::format("{} replicas need {} nodes, the cluster has {}: add nodes or ask for fewer "
                    "replicas",
                    policy.replicas(), policy.replicas(), nodes));
  }
  return absl::OkStatus();
}

bool SamePolicy(const KeyspacePolicy& a, const KeyspacePolicy& b) {
  // A knob that is missing here cannot be altered: it would seem to be as asked for already.
  return a.replication() == b.replication() && a.replicas() == b.replicas() &&
         a.partitions() == b.partitions() && a.routing() == b.routing() && a.read() == b.read() &&
         a.durability() == b.durability() && a.value_bytes_max() == b.value_bytes_max() &&
         a.lease() == b.lease() && a.staleness_bound_ms() == b.staleness_bound_ms() &&
         a.read_quorum() == b.read_quorum() && a.write_quorum() == b.write_quorum() &&
         a.atomic() == b.atomic() && IsSloppy(a) == IsSloppy(b) &&
         KeepsSiblings(a) == KeepsSiblings(b) && a.ttl_ms() == b.ttl_ms() &&
         a.changes_ms() == b.changes_ms();
}

KeyspacePolicy StricterOf(const KeyspacePolicy& a, const KeyspacePolicy& b) {
  // What is not compared below is as in `b` at once: only what cannot be altered (CheckAlteration),
  // or promises nothing, may be left out.
  KeyspacePolicy policy = b;
  policy.set_value_bytes_max(std::min(a.value_bytes_max(), b.value_bytes_max()));
  if (!IsBuffered(a)) {
    policy.set_durability(a.durability());
  }
  if (b.replication() == kv::v1::REPLICATION_QUORUM) {
    const auto larger = [&b](kv::v1::QuorumSize one, kv::v1::QuorumSize other) {
      return OwnersIn(one, b.replicas()) > OwnersIn(other, b.replicas()) ? one : other;
    };
    policy.set_read_quorum(larger(a.read_quorum(), b.read_quorum()));
    policy.set_write_quorum(larger(a.write_quorum(), b.write_quorum()));
    policy.set_atomic(a.atomic() || b.atomic());
    if (policy.atomic()) {
      policy.clear_ttl_ms();
    }
    policy.set_on_partition(IsSloppy(a) && IsSloppy(b) ? kv::v1::ON_PARTITION_SLOPPY
                                                       : kv::v1::ON_PARTITION_STRICT);
    return policy;
  }
  // Nothing is dropped while the change can still be taken back.
  if (a.changes_ms() > b.changes_ms()) {
    policy.set_changes_ms(a.changes_ms());
  }
  if (a.lease() == kv::v1::LEASE_USE_OFF) {
    policy.set_lease(kv::v1::LEASE_USE_OFF);
  }
  if (a.read() == b.read()) {
    policy.set_staleness_bound_ms(std::min(a.staleness_bound_ms(), b.staleness_bound_ms()));
    return policy;
  }
  const bool one_is_any = a.read() == kv::v1::READ_MODE_ANY || b.read() == kv::v1::READ_MODE_ANY;
  const KeyspacePolicy& stricter = a.read() == kv::v1::READ_MODE_ANY ? b : a;
  policy.set_read(one_is_any ? stricter.read() : kv::v1::READ_MODE_LINEARIZABLE);
  policy.set_staleness_bound_ms(one_is_any ? stricter.staleness_bound_ms() : 0);
  return policy;
}

absl::Status CheckAlteration(const KeyspacePolicy& from, const KeyspacePolicy& to) {
  const std::pair<const char*, bool> fixed[] = {
      {"policy.replication", from.replication() != to.replication()},
      {"policy.partitions", from.partitions() != to.partitions()},
      {"policy.routing", from.routing() != to.routing()},
      {"policy.conflict", KeepsSiblings(from) != KeepsSiblings(to)}};
  for (const auto& [field, changed] : fixed) {
    if (changed) {
      return InvalidField(field,
                          "is fixed when the keyspace is created: make another one and copy the "
                          "data (kvctl scan, kvctl import)");
    }
  }
  if (from.replicas() != to.replicas()) {
    return NotAvailableYet("policy.replicas",
                           "another number of replicas for a keyspace that is there");
  }
  return absl::OkStatus();
}

}  // namespace quorate
