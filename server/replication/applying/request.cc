#include "server/replication/applying/request.h"

#include "common/check.h"
#include "fmt/format.h"
#include "proto/condition.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/replication/applying/command_chunks.h"
#include "server/replication/applying/command_keys.h"
#include "server/runtime/fair_share.h"

namespace quorate {
namespace {

constexpr size_t kTimesBytesMax = 40;  // all that TakePayload appends
// Limits the writes that share an entry. A larger entry would save little more.
constexpr size_t kSharedEntryBytesMax = size_t{32} << 10;

bool IsPlainPut(const internal::v1::Command& command) {
  return command.has_put() && !IsConditionSet(command.put().condition());
}

// Appends a number in protobuf's wire form. A message is the merge of its concatenated parts, so
// the big part is encoded on the caller's thread and only this on the worker.
void AppendNumber(int field, uint64_t value, std::string* encoded) {
  for (uint64_t varint : {static_cast<uint64_t>(field) << 3, value}) {  // wire type 0
    for (; varint >= 0x80; varint >>= 7) {
      encoded->push_back(static_cast<char>(varint | 0x80));
    }
    encoded->push_back(static_cast<char>(varint));
  }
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

Refusal NotLeader(NodeId leader_node) {
  return {.reason = kv::v1::REASON_NOT_LEADER,
          .message = fmt::format("the leader is node {}", leader_node.value()),
          .leader_node = leader_node};
}

Refusal ClosedForCutover() {
  return {
      .reason = kv::v1::REASON_NO_LEADER,
      .message = "the keyspace is switching to new partitions; `kvctl tasks` shows if it is stuck"};
}

Refusal ExpiryNotLogged() {
  return {.reason = kv::v1::REASON_NO_LEADER,
          .message =
              "a key may have expired, but the partition's leader cannot log that; "
              "`kvctl health` says why",
          .retry_delay_ms = 50};
}

Refusal NoRoomToApply() {
  return {.reason = kv::v1::REASON_NO_LEADER,
          .message = "this replica cannot apply its log, because its disk is full"};
}

Refusal QueueFull(std::string message) {
  return {.reason = kv::v1::REASON_QUEUE_FULL,
          .message = std::move(message),
          .retry_delay_ms = kQueueFullDelayMs};
}

Refusal NotProposed(const absl::Status& error) {
  return {
      .reason = absl::IsUnavailable(error) ? kv::v1::REASON_NO_LEADER : kv::v1::REASON_QUEUE_FULL,
      .message = std::string(error.message()),
      .retry_delay_ms = kQueueFullDelayMs};
}

Refusal TooManyReads(uint32_t retry_delay_ms) {
  return {.reason = kv::v1::REASON_QUEUE_FULL,
          .message = "too many reads wait for the disk of this node",
          .retry_delay_ms = retry_delay_ms};
}

absl::Status ErrorOf(const Refusal& refusal, kv::v1::Outcome outcome) {
  kv::v1::ErrorDetail detail;
  detail.set_reason(refusal.reason);
  detail.set_outcome(outcome);
  detail.set_retry_delay_ms(refusal.retry_delay_ms);
  detail.set_field(std::string(refusal.field));
  if (!refusal.leader_node.IsZero()) {
    detail.mutable_leader()->set_node_id(refusal.leader_node.value());
  }
  return MakeError(detail, refusal.message);
}

absl::Status RequestIdExpired() {
  return MakeError(kv::v1::REASON_REQUEST_ID_EXPIRED, kv::v1::OUTCOME_UNKNOWN,
                   "the request id is older than what the partition remembers: whether it was "
                   "applied is not known; read the key");
}

absl::Status RequestIdReused() {
  return InvalidField("header.request_id", "was used for another request");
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
  if (Claim()) {
    Finish(ErrorOf(refusal, OutcomeNow()));
  }
}

const char* OpenRequest::WhyLate() const {
  if (has_waited) {
    return "the deadline passed after a wait for a snapshot, or for a key that a transaction had "
           "locked; "
           "`kvctl tasks` names transactions that are stuck";
  }
  return is_write() ? "the deadline passed before a majority had the write"
                    : "the deadline passed before the read was confirmed";
}

WriteRequest::WriteRequest(GroupId group, internal::v1::Command command, CallOptions options,
                           Callback<WriteAnswer> done, ChunkSizes sizes)
    : OpenRequest(group, options),
      command_(std::move(command)),
      sizes_(sizes),
      done_(std::move(done)) {
  command_.set_format(kCommandFormat);
  bytes_ = Encode() + kTimesBytesMax;
}

size_t WriteRequest::Encode() {
  command_.set_feature_level(kFeatureLevelOldest);
  command_.clear_stamp();
  command_.clear_elapsed_us();
  command_.clear_wall_ms_min();
  command_.clear_wall_ms_max();
  encoded_.clear();
  const size_t bytes = command_.ByteSizeLong();
  if (bytes > sizes_.whole_bytes_max && StoresValue(command_)) {
    chunks_ = SplitIntoChunks(command_, sizes_.chunk_bytes);
  } else {
    encoded_.reserve(bytes + kTimesBytesMax);
    command_.AppendToString(&encoded_);
  }
  return bytes;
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

bool WriteRequest::Absorb(WriteRequest& next) {
  if (has_waited || next.has_waited || !(step_ || IsPlainPut(command_)) ||
      !IsPlainPut(next.command_) || bytes_ + absorbed_bytes_ + next.bytes_ > kSharedEntryBytesMax) {
    return false;
  }
  if (!chunks_.empty() || !next.chunks_.empty()) {
    return false;
  }
  // A row has one client and one time. Rising sequences keep a retry out of its first try's entry,
  // where it would not be recognized.
  const kv::v1::RequestId& id = command_.request_id();
  const kv::v1::RequestId& next_id = next.command_.request_id();
  const uint64_t sequence = step_ ? command_.batch().steps().rbegin()->sequence() : id.sequence();
  if (next_id.client_id() != id.client_id() || next_id.cluster_time_us() != id.cluster_time_us() ||
      (command_.has_request_id() && next_id.sequence() <= sequence)) {
    return false;
  }
  if (!step_) {
    AddStep(*this);
  }
  AddStep(next);
  absorbed_bytes_ += next.bytes_;
  return true;
}

void WriteRequest::AddStep(WriteRequest& from) {
  internal::v1::PutCommand* const put = from.command_.release_put();
  from.step_ = command_.batch().steps_size();
  internal::v1::BatchStep* const step = command_.mutable_batch()->add_steps();
  step->set_sequence(from.command_.request_id().sequence());
  step->set_request_digest(from.command_.request_digest());
  step->set_allocated_put(put);
}

absl::StatusOr<WriteAnswer> WriteRequest::PartOf(absl::StatusOr<WriteAnswer>& of_entry) const {
  if (!step_) {
    return std::move(of_entry);
  }
  if (!of_entry.ok()) {
    return of_entry;
  }
  WriteAnswer answer{.result = std::move(*of_entry->result.mutable_steps(*step_))};
  if (answer.result.expired_step()) {
    return RequestIdExpired();
  }
  if (answer.result.reused_step()) {
    return RequestIdReused();
  }
  answer.repeated = answer.result.repeated_step();
  return answer;
}

void WriteRequest::MarkRequestIdAhead() {
  command_.set_request_id_is_ahead(true);
  AppendNumber(internal::v1::Command::kRequestIdIsAheadFieldNumber, 1, &encoded_);
}

std::shared_ptr<const std::string> WriteRequest::TakePayload(uint64_t stamp, uint64_t elapsed_us,
                                                             CommandWallTimes wall) {
  QUORATE_CHECK(!proposed());
  if (step_) {
    command_.SerializeToString(&encoded_);
  }
  command_.set_stamp(stamp);
  AppendNumber(internal::v1::Command::kStampFieldNumber, stamp, &encoded_);
  if (elapsed_us > 0) {
    command_.set_elapsed_us(elapsed_us);
    AppendNumber(internal::v1::Command::kElapsedUsFieldNumber, elapsed_us, &encoded_);
  }
  if (wall.ms_max > 0) {
    command_.set_wall_ms_max(wall.ms_max);
    AppendNumber(internal::v1::Command::kWallMsMaxFieldNumber, wall.ms_max, &encoded_);
  }
  if (wall.ms_min > 0) {
    command_.set_wall_ms_min(wall.ms_min);
    AppendNumber(internal::v1::Command::kWallMsMinFieldNumber, wall.ms_min, &encoded_);
    // An older build must stop here, since it would go on with another group time.
    command_.set_feature_level(kStopsCountFrom);
    AppendNumber(internal::v1::Command::kFeatureLevelFieldNumber, kStopsCountFrom, &encoded_);
  }
  return std::make_shared<const std::string>(std::move(encoded_));
}

void WriteRequest::MarkProposed(raft::Term term, raft::LogIndex index) {
  term_ = term;
  index_ = index;
  proposed_.store(true, std::memory_order_relaxed);
}

void WriteRequest::Retract(WriteRequest& first) {
  if (const std::optional<int> step = std::exchange(step_, std::nullopt)) {
    command_.set_allocated_put(first.command_.mutable_batch()->mutable_steps(*step)->release_put());
  }
  Encode();
  reserved_space.reset();
  cache_room.reset();  // the wait for a lock must not hold up other keys
  proposed_.store(false, std::memory_order_relaxed);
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
