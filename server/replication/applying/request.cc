#include "server/replication/applying/request.h"

#include <algorithm>
#include "common/check.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/replication/feature_level.h"
#include "server/runtime/fair_share.h"

namespace quorate {
namespace {

constexpr uint32_t kCommandFormat = 1;
constexpr size_t kTimesBytesMax = 22;  // tag and varint of each

// Appends a number in protobuf's wire form. A message is the merge of its concatenated parts, so
// the big part is encoded on the caller's thread and only this on the worker.
void AppendNumber(int field, uint64_t value, std::string* encoded) {
  encoded->push_back(static_cast<char>(field << 3));  // wire type 0, varint
  while (value >= 0x80) {
    encoded->push_back(static_cast<char>(value | 0x80));
    value >>= 7;
  }
  encoded->push_back(static_cast<char>(value));
}

}  // namespace

ReadAnswer ReadAnswerOf(std::optional<StoredValue> stored, kv::v1::ServedBy served_by) {
  ReadAnswer answer;
  answer.served_by = served_by;
  if (stored) {
    answer.found = !stored->deleted;
    answer.version = stored->version.ToBytes();
    answer.value = std::move(stored->value);
    answer.expiry_us = stored->expiry_us;
  }
  return answer;
}

Refusal Quarantined(std::string_view fault) {
  return {.reason = kv::v1::REASON_CORRUPT,
          .message = fmt::format("this replica is quarantined: {}", fault)};
}

bool OpenRequest::Claim() {
  if (claimed_.exchange(true, std::memory_order_acq_rel)) {
    return false;
  }
  if (options_.trace != nullptr) {
    options_.trace->stages.CopyFrom(stages);
  }
  return true;
}

void OpenRequest::Refuse(const Refusal& refusal) {
  if (!Claim()) {
    return;
  }
  kv::v1::ErrorDetail detail;
  detail.set_reason(refusal.reason);
  detail.set_outcome(OutcomeNow());
  detail.set_retry_delay_ms(refusal.retry_delay_ms);
  if (!refusal.leader_node.IsZero()) {
    detail.mutable_leader()->set_node_id(refusal.leader_node.value());
  }
  Finish(MakeError(detail, refusal.message));
}

WriteRequest::WriteRequest(GroupId group, internal::v1::Command command, CallOptions options,
                           Callback<WriteAnswer> done)
    : OpenRequest(group, options), command_(std::move(command)), done_(std::move(done)) {
  command_.set_format(kCommandFormat);
  command_.set_feature_level(FeatureLevelOf(command_));
  command_.clear_stamp();
  command_.clear_elapsed_us();
  bytes_ = command_.ByteSizeLong() + kTimesBytesMax;
  encoded_.reserve(bytes_);
  command_.AppendToString(&encoded_);
}

WriteRequest::~WriteRequest() {
  if (charged_) {
    charged_->fetch_sub(bytes_, std::memory_order_relaxed);
    charged_to_group_->fetch_sub(bytes_, std::memory_order_relaxed);
  }
}

bool WriteRequest::Charge(std::shared_ptr<std::atomic<size_t>> all, std::atomic<size_t>* of_group,
                          size_t most) {
  const size_t own = of_group->fetch_add(bytes_, std::memory_order_relaxed);
  // Check before adding to the total, so that a flooding group never crowds out others, even
  // briefly.
  if (MayTakeMore(own, all->load(std::memory_order_relaxed), most)) {
    const size_t before = all->fetch_add(bytes_, std::memory_order_relaxed);
    if (before == 0 || before + bytes_ <= most) {
      charged_ = std::move(all);
      charged_to_group_ = of_group;
      return true;
    }
    all->fetch_sub(bytes_, std::memory_order_relaxed);
  }
  of_group->fetch_sub(bytes_, std::memory_order_relaxed);
  return false;
}

void WriteRequest::RaiseFeatureLevel(uint32_t level) {
  command_.set_feature_level(std::max(level, command_.feature_level()));
  AppendNumber(internal::v1::Command::kFeatureLevelFieldNumber, command_.feature_level(),
               &encoded_);
}

std::shared_ptr<const std::string> WriteRequest::TakePayload(uint64_t stamp, uint64_t elapsed_us) {
  QUORATE_CHECK(!proposed());
  command_.set_stamp(stamp);
  AppendNumber(internal::v1::Command::kStampFieldNumber, stamp, &encoded_);
  if (elapsed_us > 0) {
    command_.set_elapsed_us(elapsed_us);
    AppendNumber(internal::v1::Command::kElapsedUsFieldNumber, elapsed_us, &encoded_);
  }
  return std::make_shared<const std::string>(std::move(encoded_));
}

void WriteRequest::MarkProposed(raft::Term term, raft::LogIndex index) {
  term_ = term;
  index_ = index;
  proposed_.store(true, std::memory_order_relaxed);
}

void WriteRequest::Answer(absl::StatusOr<WriteAnswer> answer) {
  if (Claim()) {
    done_(std::move(answer));
  }
}

void TransferRequest::Answer() {
  if (Claim()) {
    done_(absl::OkStatus());
  }
}

bool ReadRequest::IsWanted(MonotonicTime now) const {
  const bool left = page() != nullptr && page()->query.given_up && page()->query.given_up->load();
  return !ended() && !left && now < deadline();
}

void ReadRequest::Answer(absl::StatusOr<ReadAnswer> answer) {
  if (Claim()) {
    std::get<Get>(what_).done(std::move(answer));
  }
}

void ReadRequest::Answer(absl::StatusOr<PageAnswer> answer) {
  if (Claim()) {
    std::get<Page>(what_).done(std::move(answer));
  }
}

void ReadRequest::Answer(absl::StatusOr<std::vector<ReadAnswer>> answer) {
  if (Claim()) {
    std::get<GetMany>(what_).done(std::move(answer));
  }
}

void ReadRequest::Answer(absl::StatusOr<DigestAnswer> answer) {
  if (Claim()) {
    std::get<Digest>(what_).done(std::move(answer));
  }
}

void ReadRequest::Finish(absl::Status error) {
  std::visit([&](auto& what) { what.done(std::move(error)); }, what_);
}

}  // namespace quorate
