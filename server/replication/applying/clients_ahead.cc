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

bool ClientsAhead::Admit(std::string_view client, uint64_t time_us) {
  if (clients_.size() >= kClientsMax && !clients_.contains(client)) {
    return false;
  }
  ClientAhead& known = clients_[std::string(client)];
  known.set_client_id(std::string(client));
  known.set_newest_us(std::max(known.newest_us(), time_us));
  NoteChange(known);
  return true;
}

bool ClientsAhead::Evict(std::string_view client, uint64_t time_us) {
  const auto found = clients_.find(client);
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
  if (now_us <= next_due_us_) {
    return;
  }
  next_due_us_ = UINT64_MAX;
  for (auto each = clients_.begin(); each != clients_.end();) {
    const ClientAhead& client = each->second;
    if (now_us <= RetiredAtUs(client)) {
      next_due_us_ = std::min(next_due_us_, RetiredAtUs(client));
      ++each;
      continue;
    }
    if (client.has_forgotten()) {
      all->Add(client.forgotten().first_us(), client.forgotten().last_us());
    }
    each = clients_.erase(each);
    changed_ = true;
  }
}

}  // namespace quorate
