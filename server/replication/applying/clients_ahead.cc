#include "server/replication/applying/clients_ahead.h"

#include <algorithm>
#include <bit>

#include "xxhash.h"

namespace quorate {
namespace {

using internal::v1::ClientAhead;

// The stored name of a shared entry is this and one byte: the bit width of the microseconds by
// which its ids were ahead. A client id is longer.
constexpr std::string_view kShared = "shared";
constexpr char kWrongUnitFromBits = 51;  // 35 years
// More than kMembersMax and a full table together. Only ids that were not marked can reach it.
constexpr int kMembersStoredMax = 6 * ClientsAhead::kMembersMax;

bool IsShared(std::string_view name) {
  return name.size() == kShared.size() + 1 && name.starts_with(kShared);
}

bool ListsMembers(std::string_view name) {
  return IsShared(name) && name.back() < kWrongUnitFromBits;
}

uint32_t HashOf(std::string_view client) { return XXH32(client.data(), client.size(), 0); }

bool Concerns(const ClientAhead& entry, std::string_view client) {
  return !ListsMembers(entry.client_id()) ||
         std::binary_search(entry.members().begin(), entry.members().end(), HashOf(client));
}

void AddMember(uint32_t hash, ClientAhead* entry) {
  auto& members = *entry->mutable_members();
  if (ListsMembers(entry->client_id()) &&
      !std::binary_search(members.begin(), members.end(), hash)) {
    members.Add(hash);
    const auto last = members.end() - 1;
    std::rotate(std::upper_bound(members.begin(), last, hash), last, members.end());
  }
}

// Evicted times wait until no other client still sends ids that are as old.
uint64_t RetiredAtUs(const ClientAhead& client) {
  const uint64_t last_us = std::max(client.newest_us(), client.forgotten().last_us());
  const uint64_t wait_us = client.has_forgotten() ? EvictedTimes::kJoinsWithinUs : 0;
  return std::min(last_us, UINT64_MAX - wait_us) + wait_us;
}

void WidenForgotten(uint64_t first_us, uint64_t last_us, ClientAhead* client) {
  const bool is_first = !client->has_forgotten();
  internal::v1::ForgottenSpan& span = *client->mutable_forgotten();
  span.set_first_us(is_first ? first_us : std::min(span.first_us(), first_us));
  span.set_last_us(std::max(span.last_us(), last_us));
}

}  // namespace

void ClientsAhead::NoteChange(const ClientAhead& client) {
  next_due_us_ = std::min(next_due_us_, RetiredAtUs(client));
  changed_ = true;
}

void ClientsAhead::Merge(const Stored& stored) {
  for (const ClientAhead& other : stored) {
    ClientAhead& client = clients_.try_emplace(other.client_id(), other).first->second;
    client.set_newest_us(std::max(client.newest_us(), other.newest_us()));
    if (other.has_forgotten()) {
      WidenForgotten(other.forgotten().first_us(), other.forgotten().last_us(), &client);
    }
    for (const uint32_t hash : other.members()) {
      AddMember(hash, &client);
    }
    NoteChange(client);
  }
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
  NoteChange(known);
  return known;
}

std::string ClientsAhead::SharedEntryFor(uint64_t time_us) const {
  const uint64_t ahead_us = time_us - std::min(time_us, now_us_);
  return std::string(kShared) + static_cast<char>(std::bit_width(ahead_us));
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
  return !ListsMembers(name) || (found != clients_.end() && Concerns(found->second, client)) ||
         !AnyShared([&](const auto& each) { return (members_max -= each.members_size()) <= 0; });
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
  AddMember(HashOf(client), &entry);
  return true;
}

bool ClientsAhead::MayHaveEvicted(std::string_view client, uint64_t time_us) const {
  const auto has_it = [&](const ClientAhead& entry) {
    return entry.has_forgotten() && entry.forgotten().first_us() <= time_us &&
           time_us <= entry.forgotten().last_us() && Concerns(entry, client);
  };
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
    const uint64_t due_us = RetiredAtUs(each->second);
    next_due_us_ = now_us <= due_us ? std::min(next_due_us_, due_us) : next_due_us_;
    each = now_us <= due_us ? std::next(each) : Forget(each, all);
  }
}

}  // namespace quorate
