#include "server/replication/applying/deduplication_table.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/check.h"

namespace quorate {

using internal::v1::AppliedResult;
using internal::v1::RequestRow;

DeduplicationTable::DeduplicationTable(const Bounds& bounds, EvictedTimes forgotten)
    : bounds_(bounds), evicted_(std::move(forgotten)) {}

size_t DeduplicationTable::AnswerBytes(const AppliedResult& answer) {
  constexpr size_t kStepBytes = 64;  // about what a step without a value takes
  size_t bytes = answer.response().size();
  for (const AppliedResult& step : answer.steps()) {
    bytes += kStepBytes + step.value().size();
  }
  return bytes;
}

bool DeduplicationTable::IsValid(const kv::v1::RequestId& id) {
  return id.client_id().size() == 16;
}

DeduplicationTable::Key DeduplicationTable::KeyOf(const kv::v1::RequestId& id, uint64_t sequence) {
  Key key;
  std::copy_n(id.client_id().data(), key.client.size(), key.client.data());
  key.sequence = sequence;
  return key;
}

AppliedResult DeduplicationTable::AnswerOf(const Row& row) {
  if (row.whole) {
    return *row.whole;
  }
  AppliedResult answer;
  if (row.has_version) {
    answer.set_version(row.version.data(), row.version.size());
  }
  if (row.response_bytes != 0) {
    answer.set_response(row.version.data(), row.response_bytes);
  }
  answer.set_condition_false(row.condition_false);
  answer.set_existed(row.existed);
  if (row.has_number) {
    answer.set_number(row.number);
  }
  answer.set_not_a_number(row.not_a_number);
  answer.set_number_overflow(row.number_overflow);
  return answer;
}

void DeduplicationTable::Insert(const RequestRow& row, uint64_t record) {
  if (row.step_sequences().empty()) {
    InsertOne(row, record, 0, row.result());
    return;
  }
  const int steps = std::min(row.step_sequences_size(), row.result().steps_size());
  for (int i = 0; i < steps; ++i) {
    InsertOne(row, record, i, row.result().steps(i));
  }
}

void DeduplicationTable::InsertOne(const RequestRow& from, uint64_t record, int step,
                                   const AppliedResult& answer) {
  Row row;
  row.key = KeyOf(from.request_id(), from.step_sequences().empty() ? from.request_id().sequence()
                                                                   : from.step_sequences(step));
  row.digest = step < from.digests_size() ? from.digests(step) : 0;
  row.cluster_time_us = from.request_id().cluster_time_us();
  row.applied_at_age_us = from.applied_at_age_us();
  row.index = from.index();
  row.record = record;
  row.has_version = answer.version().size() == row.version.size();
  if (row.has_version) {
    std::copy_n(answer.version().data(), row.version.size(), row.version.data());
  }
  row.condition_false = answer.condition_false();
  row.existed = answer.existed();
  row.has_number = answer.has_number();
  row.number = answer.number();
  row.not_a_number = answer.not_a_number();
  row.number_overflow = answer.number_overflow();
  if (answer.steps_size() > 0 || answer.answer_too_large() || answer.absent() ||
      answer.response().size() > row.version.size()) {
    row.whole = std::make_unique<AppliedResult>(answer);
    bytes_ += AnswerBytes(answer);
    messages_ += 1 + answer.steps_size();
  } else {
    row.response_bytes =
        static_cast<uint8_t>(answer.response().copy(row.version.data(), row.version.size()));
  }
  number_of_[row.key] = first_number_ + rows_.size();
  rows_.push_back(std::move(row));
}

void DeduplicationTable::Restore(const RequestRow& row, uint64_t record) {
  if (IsValid(row.request_id())) {
    Insert(row, record);
  }
}

DeduplicationTable::Lookup DeduplicationTable::Find(const kv::v1::RequestId& id) const {
  return Find(id, id.sequence());
}

DeduplicationTable::Lookup DeduplicationTable::Find(const kv::v1::RequestId& id,
                                                    uint64_t sequence) const {
  const auto found = number_of_.find(KeyOf(id, sequence));
  if (found != number_of_.end()) {
    const Row& row = rows_[found->second - first_number_];
    return {.verdict = Verdict::kRepeat, .first_answer = AnswerOf(row), .digest = row.digest};
  }
  const bool expired = evicted_.Contains(id.cluster_time_us()) ||
                       ahead_.MayHaveEvicted(id.client_id(), id.cluster_time_us());
  return {.verdict = expired ? Verdict::kExpired : Verdict::kNew, .first_answer = {}};
}

internal::v1::CarriedRequests DeduplicationTable::Newest(size_t bytes_max, uint64_t now_us) const {
  internal::v1::CarriedRequests carried;
  auto row = rows_.rbegin();
  for (size_t bytes = 0; row != rows_.rend(); ++row) {
    RequestRow whole;
    whole.mutable_request_id()->set_client_id(row->key.client.data(), row->key.client.size());
    whole.mutable_request_id()->set_sequence(row->key.sequence);
    whole.mutable_request_id()->set_cluster_time_us(row->cluster_time_us);
    *whole.mutable_result() = AnswerOf(*row);
    if (row->digest != 0) {
      whole.add_digests(row->digest);
    }
    if (bytes += whole.ByteSizeLong(); bytes > bytes_max) {
      break;
    }
    *carried.add_rows() = std::move(whole);
  }
  std::reverse(carried.mutable_rows()->begin(), carried.mutable_rows()->end());
  EvictedTimes forgotten = evicted_;
  ClientsAhead ahead = ahead_;
  ahead.Retire(now_us, &forgotten);
  for (auto kept = rows_.rbegin(); kept != row; ++kept) {
    ahead.Reserve(kept->key.client_id(), kept->cluster_time_us);
  }
  for (; row != rows_.rend(); ++row) {
    if (!ahead.Evict(row->key.client_id(), row->cluster_time_us)) {
      forgotten.Add(row->cluster_time_us);
    }
  }
  ahead.Store(carried.mutable_ahead());
  forgotten.Store(carried.mutable_forgotten());
  return carried;
}

bool DeduplicationTable::IsTooOld(uint64_t age_us) const {
  const auto age_max_us = static_cast<uint64_t>(bounds_.age_max.count());
  return age_max_us > 0 && age_us > oldest_us() && age_us - oldest_us() > age_max_us;
}

void DeduplicationTable::EvictOldest() {
  const Row& oldest = rows_.front();
  if (!ahead_.Evict(oldest.key.client_id(), oldest.cluster_time_us)) {
    evicted_.Add(oldest.cluster_time_us);
  }
  if (oldest.whole) {
    bytes_ -= AnswerBytes(*oldest.whole);
    messages_ -= 1 + oldest.whole->steps_size();
  }
  number_of_.erase(oldest.key);
  rows_.pop_front();
  ++first_number_;
}

void DeduplicationTable::EvictOldestEntry(std::vector<uint64_t>* emptied) {
  const uint64_t index = rows_.front().index;
  const uint64_t holder = rows_.front().record;
  while (!rows_.empty() && rows_.front().index == index) {
    EvictOldest();
  }
  if (rows_.empty() || rows_.front().record != holder) {
    emptied->push_back(holder);
  }
  // The map never shrinks by itself.
  if (number_of_.capacity() > 4 * number_of_.size()) {
    number_of_ = {number_of_.begin(), number_of_.end()};
  }
}

std::vector<uint64_t> DeduplicationTable::Remember(const RequestRow& row, uint64_t record) {
  QUORATE_CHECK(IsValid(row.request_id()));
  Insert(row, record);
  std::vector<uint64_t> emptied;
  for (size_t entries = 0;
       !rows_.empty() && rows_.front().index != row.index() &&
       (IsOverfull() || (entries < kEvictionsByAgeMax && IsTooOld(row.applied_at_age_us())));
       ++entries) {
    EvictOldestEntry(&emptied);
  }
  return emptied;
}

std::vector<uint64_t> DeduplicationTable::Trim(uint64_t before_us) {
  std::vector<uint64_t> emptied;
  while (!rows_.empty() && oldest_us() < before_us) {
    EvictOldestEntry(&emptied);
  }
  return emptied;
}

size_t DeduplicationTable::MemoryBytes() const {
  // The map's capacity depends on addresses, and a simulation must not. So this assumes that the
  // map is half full.
  constexpr size_t kRowBytes = sizeof(Row) + (2 * sizeof(decltype(number_of_)::value_type));
  return (rows_.size() * kRowBytes) + (messages_ * sizeof(AppliedResult)) + bytes_;
}

}  // namespace quorate
