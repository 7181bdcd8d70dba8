#include "server/front/resp/pipeline.h"

#include <algorithm>
#include <utility>

#include "common/routing_key.h"

namespace quorate::resp {
namespace {

// Beyond these, only the lane of the next reply sends a request.
constexpr size_t kLanesInFlightMax = 16;
constexpr size_t kEarlyReplyBytesMax = size_t{1} << 20;

}  // namespace

void Pipeline::Add(internal::v1::RedisCommand& command, Pending pending, size_t bytes,
                   bool linearizable) {
  const auto take_reply = [this](size_t place, std::string_view reply) {
    TakeReplyTo(place, reply);
  };
  RequestLane::Parts parts{parts_.port, parts_.loop, parts_.client, parts_.owner, take_reply};
  const uint32_t partition = PartitionOfSlot(command.slot(), partitions_);
  RequestLane& lane = lanes_.try_emplace(partition, std::move(parts)).first->second;
  lane.Add(command, {.place = size(), .access = pending.access, .may_block = pending.may_block},
           linearizable);
  entries_.push_back({.pending = std::move(pending), .lane = &lane});
  command_bytes_ += bytes;
}

void Pipeline::Answer(std::string_view encoded) {
  if (empty()) {
    parts_.output->Append(encoded);
  } else {
    entries_.back().later_replies += encoded;
    command_bytes_ += encoded.size();
  }
}

void Pipeline::Advance() {
  if (empty()) {
    if (lanes_.size() > 1) {
      lanes_.clear();  // an idle connection should take little memory
    }
    return;
  }
  sealed_ = true;
  entries_[answered_].lane->Advance();
  size_t in_flight = RequestsInFlight();
  for (auto& [partition, lane] : lanes_) {
    if (!lane.in_flight() && in_flight < kLanesInFlightMax && early_bytes_ < kEarlyReplyBytesMax) {
      lane.Advance();
      in_flight += lane.in_flight() ? 1 : 0;
    }
  }
}

void Pipeline::Stop() {
  for (auto& [partition, lane] : lanes_) {
    lane.Stop();
  }
}

void Pipeline::EndInput() {
  if (!empty()) {
    entries_[answered_].lane->EndInput();
  }
}

void Pipeline::Unblock(bool with_error) {
  if (!empty()) {
    entries_[answered_].lane->Unblock(with_error);
  }
}

void Pipeline::Drop() {
  lanes_.clear();
  Clear();
}

size_t Pipeline::ReplyBytes() const {
  return early_bytes_ + parts_of_reply_.bytes() +
         (empty() ? 0 : entries_[answered_].lane->reply_bytes());
}

size_t Pipeline::RequestsInFlight() const {
  return static_cast<size_t>(
      std::ranges::count_if(lanes_, [](const auto& lane) { return lane.second.in_flight(); }));
}

void Pipeline::TakeReplyTo(size_t place, std::string_view reply) {
  if (place != answered_) {
    entries_[place].early_reply = reply;
    early_bytes_ += reply.size();
    return;
  }
  WriteNext(reply);
  while (answered_ < size() && !entries_[answered_].early_reply.empty()) {
    early_bytes_ -= entries_[answered_].early_reply.size();
    WriteNext(std::exchange(entries_[answered_].early_reply, {}));
  }
  if (answered_ == size()) {
    Clear();
  }
}

void Pipeline::WriteNext(std::string_view reply) {
  const Entry& entry = entries_[answered_++];
  if (entry.pending.continues) {
    parts_of_reply_.Add(reply);
    return;
  }
  std::string merged;
  if (!parts_of_reply_.empty()) {
    parts_of_reply_.Add(reply);
    reply = merged = parts_of_reply_.Take(entry.pending.access != internal::v1::REDIS_ACCESS_READ);
  }
  parts_.owner->OnReply(entry.pending, reply);
  parts_.output->Append(reply);
  parts_.output->Append(entry.later_replies);
}

void Pipeline::Clear() {
  entries_ = std::vector<Entry>();
  answered_ = command_bytes_ = early_bytes_ = 0;
  sealed_ = false;
}

}  // namespace quorate::resp
