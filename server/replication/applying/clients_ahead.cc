#include "server/replication/applying/clients_ahead.h"

#include <algorithm>
#include <bit>

#include "xxhash.h"

namespace quorate {
namespace {

using internal::v1::ClientAhead;

// The stored name of a shared entry is this and one byte: 0 for the list of hashes, or the bit
// width of the microseconds by which ids in a wrong unit were ahead. A client id is longer.
constexpr std::string_view kShared = "shared";
constexpr uint64_t kWrongUnitFromUs = uint64_t{1} << 50;  // 35 years
// More than kMembersMax and a full table together. It only stops ids that were not marked.
constexpr int kMembersStoredMax = 6 * ClientsAhead::kMembersMax;

bool IsShared(std::string_view name) {
  return name.size() == kShared.size() + 1 && name.starts_with(kShared);
}

bool ListsMembers(std::string_view name) { return IsShared(name) && name.back() == 0; }

uint32_t HashOf(std::string_view client) { return XXH32(client.data(), client.size(), 0); }

// Returns where the hash is or belongs in the entry's list, and whether it is there.
std::pair<int, bool> FindMember(const ClientAhead& entry, uint32_t hash) {
  const auto& members = entry.members();
  const auto found = std::lower_bound(members.begin(), members.end(), hash);
  return {static_cast<int>(found - members.begin()), found != members.end() && *found == hash};
}

template <class Number>
void InsertAt(int index, Number number, google::protobuf::RepeatedField<Number>* numbers) {
  numbers->Add(number);
  std::rotate(numbers->begin() + index, numbers->end() - 1, numbers->end());
}

void WidenMember(uint32_t hash, uint64_t first_us, uint64_t last_us, ClientAhead* entry) {
  if (const auto [at, is_listed] = FindMember(*entry, hash); is_listed) {
    entry->set_members_first_us(at, std::min(entry->members_first_us(at), first_us));
    entry->set_members_last_us(at, std::max(entry->members_last_us(at), last_us));
  } else {
    InsertAt(at, hash, entry->mutable_members());
    InsertAt(at, first_us, entry->mutable_members_first_us());
    InsertAt(at, last_us, entry->mutable_members_last_us());
  }
}

bool HasEvicted(const ClientAhead& entry, std::string_view client, uint64_t time_us) {
  if (!ListsMembers(entry.client_id())) {
    return entry.has_forgotten() && entry.forgotten().first_us() <= time_us &&
           time_us <= entry.forgotten().last_us();
  }
  const auto [at, is_listed] = FindMember(entry, HashOf(client));
  return is_listed && entry.members_first_us(at) <= time_us && time_us <= entry.members_last_us(at);
}

// Evicted times wait until no other client still sends ids that are as old.
uint64_t RetiredAtUs(const ClientAhead& client) {
  const uint64_t last_us = std::max(client.newest_us(), client.forgotten().last_us());
  const uint64_t wait_us = client.has_forgotten() ? EvictedTimes::kJoinsWithinUs : 0;
  return std::min(last_us, UINT64_MAX - wait_us) + wait_us;
}

// Moves the times of members that are no longer ahead to `all`. Returns when the next one is due.
uint64_t RetireMembers(uint64_t now_us, ClientAhead* entry, EvictedTimes* all) {
  uint64_t next_due_us = UINT64_MAX;
  int kept = 0;
  for (int i = 0; i < entry->members_size(); ++i) {
    const uint64_t due_us = entry->members_last_us(i) + EvictedTimes::kJoinsWithinUs;
    if (now_us > due_us) {
      all->Add(entry->members_first_us(i), entry->members_last_us(i));
      continue;
    }
    next_due_us = std::min(next_due_us, due_us);
    entry->set_members(kept, entry->members(i));
    entry->set_members_first_us(kept, entry->members_first_us(i));
    entry->set_members_last_us(kept++, entry->members_last_us(i));
  }
  entry->mutable_members()->Truncate(kept);
  entry->mutable_members_first_us()->Truncate(kept);
  entry->mutable_members_last_us()->Truncate(kept);
  return next_due_us;
}

void WidenForgotten(uint64_t first_us, uint64_t last_us, ClientAhead* client) {
  const bool is_first = !client->has_forgotten();
  internal::v1::ForgottenSpan& span = *client->mutable_forgotten();
  span.set_first_us(is_first ? first_us : std::min(span.first_us(), first_us));
  span.set_last_us(std::max(span.last_us(), last_us));
}

}  // namespace

void ClientsAhead::Merge(const Stored& stored) {
  for (const ClientAhead& other : stored) {
    ClientAhead& client = Note(other.client_id(), other.newest_us());
    if (other.has_forgotten()) {
      WidenForgotten(other.forgotten().first_us(), other.forgotten().last_us(), &client);
    }
    const int members = std::min(
        {other.members_size(), other.members_first_us_size(), other.members_last_us_size()});
    for (int i = 0; i < members; ++i) {
      WidenMember(other.members(i), other.members_first_us(i), other.members_last_us(i), &client);
    }
  }
  next_due_us_ = 0;
}

void ClientsAhead::Store(Stored* stored) const {
  stored->Clear();
  for (const auto& [id, client] : clients_) {
    *stored->Add() = client;
  }
}

ClientsAhead::Clients::iterator ClientsAhead::Forget(Clients::iterator client, EvictedTimes* all) {
  if (const ClientAhead& known = client->second; known.has_forgotten()) {
    all->Add(known.forgotten().first_us(), known.forgotten().last_us());
  }
  changed_ = true;
  return clients_.erase(client);
}

ClientAhead& ClientsAhead::Note(std::string_view name, uint64_t time_us) {
  ClientAhead& known = clients_[std::string(name)];
  known.set_client_id(std::string(name));
  known.set_newest_us(std::max(known.newest_us(), time_us));
  next_due_us_ = std::min(next_due_us_, RetiredAtUs(known));
  changed_ = true;
  return known;
}

std::string ClientsAhead::SharedEntryFor(uint64_t time_us) const {
  const uint64_t ahead_us = time_us - std::min(time_us, now_us_);
  return std::string(kShared) +
         static_cast<char>(ahead_us < kWrongUnitFromUs ? 0 : std::bit_width(ahead_us));
}

bool ClientsAhead::AnyShared(absl::FunctionRef<bool(const ClientAhead&)> holds) const {
  for (auto each = clients_.lower_bound(kShared);
       each != clients_.end() && each->first.starts_with(kShared); ++each) {
    if (IsShared(each->first) && holds(each->second)) {
      return true;
    }
  }
  return false;
}

bool ClientsAhead::HasRoom(std::string_view name, std::string_view client, int members_max) const {
  const auto found = clients_.find(name);
  return found == clients_.end() || found->second.members_size() < members_max ||
         FindMember(found->second, HashOf(client)).second;
}

bool ClientsAhead::Add(std::string_view client, uint64_t time_us) {
  const bool has_own = clients_.size() < kClientsMax || clients_.contains(client);
  const std::string name = has_own ? std::string(client) : SharedEntryFor(time_us);
  if (!HasRoom(name, client, kMembersMax)) {
    return false;
  }
  Note(name, time_us);
  return true;
}

bool ClientsAhead::Evict(std::string_view client, uint64_t time_us) {
  if (time_us <= now_us_) {
    return false;
  }
  const bool has_own = clients_.contains(client);
  const std::string name = has_own ? std::string(client) : SharedEntryFor(time_us);
  // An id that no entry covers was not marked, and must be evicted as older versions do.
  const bool is_covered =
      has_own || AnyShared([time_us](const auto& each) { return time_us <= each.newest_us(); });
  if (!is_covered || !HasRoom(name, client, kMembersStoredMax)) {
    return false;
  }
  ClientAhead& entry = Note(name, time_us);
  WidenForgotten(time_us, time_us, &entry);
  if (ListsMembers(name)) {
    WidenMember(HashOf(client), time_us, time_us, &entry);
    next_due_us_ = std::min(next_due_us_, time_us + EvictedTimes::kJoinsWithinUs);
  }
  return true;
}

void ClientsAhead::Reserve(std::string_view client, uint64_t time_us) {
  if (!clients_.contains(client)) {
    (void)Evict(client, time_us);
  }
}

bool ClientsAhead::MayHaveEvicted(std::string_view client, uint64_t time_us) const {
  const auto has_it = [&](const ClientAhead& entry) { return HasEvicted(entry, client, time_us); };
  const auto own = clients_.find(client);
  return (own != clients_.end() && has_it(own->second)) || AnyShared(has_it);
}

void ClientsAhead::Retire(uint64_t now_us, EvictedTimes* all) {
  now_us_ = now_us;
  if (now_us <= next_due_us_) {
    return;
  }
  next_due_us_ = UINT64_MAX;
  for (auto each = clients_.begin(); each != clients_.end();) {
    const int members = each->second.members_size();
    next_due_us_ = std::min(next_due_us_, RetireMembers(now_us, &each->second, all));
    changed_ = changed_ || members != each->second.members_size();
    const uint64_t due_us = RetiredAtUs(each->second);
    next_due_us_ = now_us <= due_us ? std::min(next_due_us_, due_us) : next_due_us_;
    each = now_us <= due_us ? std::next(each) : Forget(each, all);
  }
}

}  // namespace quorate
