// The kinds of keyspaces, and the rules of each: who sees it, who writes it, what a recovery does
// with it and when it is erased. Other code asks this file, and does not test the fields of
// kv.v1.Keyspace that tell the kinds apart. KeyspaceEraser proposes the erasures, except those
// that are part of a step of a copy.
//
// All kinds are placed, moved, repaired and recovered alike, and `kvctl health` counts them all.
// All but the first are hidden under the name NAME~ID. Clients can neither list nor use them. An
// operator sees them with `keyspace list --hidden`, and can name them in `partition` commands.
//
// Nodes use these functions when they apply the cluster state's log, so what they return for a
// released kind must never change. Any thread may call them.
#ifndef PROTO_KEYSPACE_KIND_H_
#define PROTO_KEYSPACE_KIND_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "kv/v1/placement.pb.h"

namespace quorate {

enum class KeyspaceKind : uint8_t {
  kVisible,
  kRestoring,   // a restore or a clone fills it
  kCopyTarget,  // it is being filled with the records of another
  kFormer,      // it has the partitions that another had before its cutover, for watches
  kDropped,
};

enum class Writer : uint8_t { kClients, kRestore, kCopy, kNobody };

enum class Erasure : uint8_t {
  kAfterDrop,  // a drop makes it kDropped first, if it is to be kept or has decided transactions
  kByPurge,    // only an operator knows that nobody will finish it
  kWithCopy,   // when its copy is cancelled or begins again, or its source is erased
  // When its `keep_ms` has run out, it is purged, it is in the way (early_purge.h), or the keyspace
  // whose partitions it has is erased. Its transactions are finished first.
  kAfterKeeping,
};

struct KeyspaceRules {
  std::string_view state;    // in `keyspace list --hidden`
  std::string_view subject;  // in messages, before its real name
  Writer writer = Writer::kNobody;
  bool holds_name = false;  // no other keyspace can be created under its real name
  // Nothing else has its keys. So backups may read it, and no recovery loses it without a word.
  bool has_user_data = false;
  std::string_view after_recovery;  // what follows if one of its partitions loses writes
  Erasure erasure = Erasure::kAfterDrop;
};

// In the order of KeyspaceKind.
inline constexpr std::array<KeyspaceRules, 5> kKeyspaceRules = {{
    {.state = "visible",
     .subject = "",
     .writer = Writer::kClients,
     .holds_name = true,
     .has_user_data = true,
     .after_recovery = "",
     .erasure = Erasure::kAfterDrop},
    {.state = "restoring",
     .subject = "the unfinished restore of ",
     .writer = Writer::kRestore,
     .holds_name = true,
     .after_recovery = "repeating the restore loads what is missing",
     .erasure = Erasure::kByPurge},
    {.state = "copying",
     .subject = "the copy of ",
     .writer = Writer::kCopy,
     .after_recovery = "the copy begins again",
     .erasure = Erasure::kWithCopy},
    {.state = "former",
     .subject = "the former partitions of ",
     .after_recovery = "watches that still read them start over",
     .erasure = Erasure::kAfterKeeping},
    {.state = "dropped",
     .subject = "the dropped ",
     .has_user_data = true,
     .after_recovery = "what is left can still be undropped while it is kept",
     .erasure = Erasure::kAfterKeeping},
}};

[[nodiscard]] inline KeyspaceKind KindOf(const kv::v1::Keyspace& keyspace) {
  using enum KeyspaceKind;
  const bool is_copy = keyspace.copy_of() != 0;
  if (!keyspace.dropped_name().empty()) {
    return is_copy ? kFormer : kDropped;
  }
  return is_copy ? kCopyTarget : keyspace.restoring() ? kRestoring : kVisible;
}
[[nodiscard]] constexpr const KeyspaceRules& RulesOf(KeyspaceKind kind) {
  return kKeyspaceRules.at(static_cast<size_t>(kind));
}
[[nodiscard]] inline const KeyspaceRules& RulesOf(const kv::v1::Keyspace& keyspace) {
  return RulesOf(KindOf(keyspace));
}

[[nodiscard]] inline bool IsHidden(const kv::v1::Keyspace& keyspace) {
  return KindOf(keyspace) != KeyspaceKind::kVisible;
}
[[nodiscard]] inline bool IsRestoring(const kv::v1::Keyspace& keyspace) {
  return KindOf(keyspace) == KeyspaceKind::kRestoring;
}
[[nodiscard]] inline bool IsCopyTarget(const kv::v1::Keyspace& keyspace) {
  return KindOf(keyspace) == KeyspaceKind::kCopyTarget;
}
[[nodiscard]] inline bool IsDropped(const kv::v1::Keyspace& keyspace) {
  return KindOf(keyspace) == KeyspaceKind::kDropped;
}
// The two stages of Erasure::kAfterKeeping. The second lasts until its transactions are finished.
[[nodiscard]] inline bool IsKept(const kv::v1::Keyspace& keyspace) {
  return keyspace.keep_ms() != 0;
}
[[nodiscard]] inline bool IsBeingErased(const kv::v1::Keyspace& keyspace) {
  return RulesOf(keyspace).erasure == Erasure::kAfterKeeping && !IsKept(keyspace);
}
// Returns the id of the keyspace whose future or former partitions this one has, or 0.
[[nodiscard]] inline uint64_t ParentIdOf(const kv::v1::Keyspace& keyspace) {
  return keyspace.copy_of();
}

// A hidden keyspace is named NAME~ID, which no client can choose. This returns NAME.
[[nodiscard]] inline std::string_view RealName(std::string_view name) {
  return name.substr(0, name.find('~'));
}

}  // namespace quorate

#endif  // PROTO_KEYSPACE_KIND_H_
