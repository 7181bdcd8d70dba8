#include "quorate/result.h"

#include <algorithm>

#include "common/encoding.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "quorate/batch.h"

namespace quorate::client {
namespace {

std::string Hex(const std::array<uint8_t, 16>& bytes) {
  return ToHex(std::string(bytes.begin(), bytes.end()));
}

std::string ValueUnlessAbsent(const Result& read, std::string_view value,
                              std::string_view otherwise) {
  if (!read.ok() && !read.absent()) {
    throw ReadError(read);
  }
  return std::string(read.ok() ? value : otherwise);
}

}  // namespace

ReadError::ReadError(const Result& failed) : std::runtime_error(PrintedText(failed)) {}

std::string GetResult::value_or(std::string_view otherwise) const {
  return ValueUnlessAbsent(*this, value, otherwise);
}

std::string BatchOperationResult::value_or(std::string_view otherwise) const {
  return ValueUnlessAbsent(*this, value, otherwise);
}

ExactReason Result::exact_reason() const { return static_cast<ExactReason>(ReasonOf(status)); }

std::string Version::ToHex() const { return Hex(bytes); }

std::optional<Version> Version::FromHex(std::string_view hex) {
  const std::string decoded = quorate::FromHex(hex).value_or("");
  Version version;
  if (decoded.size() != version.bytes.size()) {
    return std::nullopt;
  }
  std::ranges::copy(decoded, version.bytes.begin());
  return version;
}

std::string RequestId::ToString() const {
  return fmt::format("{}-{}-{}", Hex(client_id), sequence, cluster_time_us);
}

std::optional<RequestId> RequestId::Parse(std::string_view text) {
  const auto parsed = ParseRequestIdText(text);
  if (!parsed) {
    return std::nullopt;
  }
  RequestId id{.sequence = parsed->sequence, .cluster_time_us = parsed->cluster_time_us};
  std::ranges::copy(parsed->client_id, id.client_id.begin());
  return id;
}

std::string_view ReasonName(Reason reason) {
  switch (reason) {
    case Reason::kNone:
      return "none";
    case Reason::kInvalidArgument:
      return "invalid-argument";
    case Reason::kKeyNotFound:
      return "key-not-found";
    case Reason::kKeyspaceNotFound:
      return "keyspace-not-found";
    case Reason::kKeyspaceExists:
      return "keyspace-exists";
    case Reason::kConditionFalse:
      return "condition-false";
    case Reason::kNotANumber:
      return "not-a-number";
    case Reason::kNumberOverflow:
      return "number-overflow";
    case Reason::kNotInitialised:
      return "not-initialised";
    case Reason::kNotAvailableYet:
      return "not-available-yet";
    case Reason::kRefused:
      return "refused";
    case Reason::kUnreachable:
      return "unreachable";
    case Reason::kDeadline:
      return "deadline";
    case Reason::kCannotServe:
      return "cannot-serve";
    case Reason::kOverloaded:
      return "overloaded";
    case Reason::kRequestIdExpired:
      return "request-id-expired";
    case Reason::kCorrupt:
      return "corrupt";
    case Reason::kNotAuthorised:
      return "not-authorised";
    case Reason::kInternal:
      return "internal";
    case Reason::kCancelled:
      return "cancelled";
  }
  return "internal";
}

std::string_view OutcomeName(Outcome outcome) {
  switch (outcome) {
    case Outcome::kDone:
      return "done";
    case Outcome::kNotDone:
      return "not-done";
    case Outcome::kUnknown:
      break;
  }
  return "unknown";
}

std::string_view ServedByName(ServedBy served_by) {
  switch (served_by) {
    case ServedBy::kLeaderLease:
      return "leader-lease";
    case ServedBy::kLeaderReadIndex:
      return "leader-read-index";
    case ServedBy::kCommit:
      return "commit";
    case ServedBy::kRequestMemory:
      return "request-memory";
    case ServedBy::kPartitionMerge:
      return "partition-merge";
    case ServedBy::kQuorumRead:
      return "quorum-read";
    case ServedBy::kQuorumWrite:
      return "quorum-write";
    case ServedBy::kReplica:
      return "replica";
    case ServedBy::kUnspecified:
      break;
  }
  return "unspecified";
}

}  // namespace quorate::client
