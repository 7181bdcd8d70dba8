#include "server/replication/applying/clients_ahead.h"

#include <algorithm>

namespace quorate {
namespace {

using internal::v1::ClientAhead;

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

void ClientsAhead::Add(std::string_view client, uint64_t time_us, EvictedTimes* all) {
  if (clients_.size() >= kClientsMax && !clients_.contains(client)) {
    const auto farthest = std::ranges::max_element(
        clients_, {}, [](const auto& each) { return each.second.newest_us(); });
    if (farthest->second.newest_us() <= time_us) {
      return;
    }
    Forget(farthest, all);
  }
  ClientAhead& known = clients_[std::string(client)];
  known.set_client_id(std::string(client));
  known.set_newest_us(std::max(known.newest_us(), time_us));
  NoteChange(known);
}

bool ClientsAhead::Evict(std::string_view client, uint64_t time_us) {
  const auto found = time_us > now_us_ ? clients_.find(client) : clients_.end();
  if (found != clients_.end()) {
    WidenForgotten(time_us, time_us, &found->second);
    NoteChange(found->second);
  }
  return found != clients_.end();
}

bool ClientsAhead::MayHaveEvicted(std::string_view client, uint64_t time_us) const {
  const auto found = clients_.find(client);
  return found != clients_.end() && found->second.has_forgotten() &&
         found->second.forgotten().first_us() <= time_us &&
         time_us <= found->second.forgotten().last_us();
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
