// The calls of Keyspace that are composed of batches and scans.
#include <algorithm>
#include <iterator>
#include <utility>

#include "client/src/admin/policy_knobs.h"
#include "client/src/calls/operation.h"
#include "client/src/client_core.h"
#include "client/src/wait.h"
#include "common/encoding.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "quorate/keyspace.h"

namespace quorate::client {
namespace {

constexpr uint64_t kPageEntriesDefault = 100;

BatchResult BatchOfKeys(const Keyspace& keyspace, BatchOperation::Kind kind,
                        const std::vector<std::string>& keys, const BatchOptions& options) {
  BatchOperations operations;
  for (const std::string& key : keys) {
    operations.Add({.kind = kind, .key = key});
  }
  return keys.empty() ? BatchResult() : keyspace.Batch(operations, options);
}

// A cursor is base64url without padding (RFC 4648, section 5).
std::string CursorOf(std::string_view page_token) {
  std::string cursor = ToBase64(page_token);
  std::erase(cursor, '=');
  std::ranges::replace(cursor, '+', '-');
  std::ranges::replace(cursor, '/', '_');
  return cursor;
}

absl::StatusOr<std::string> PageTokenOf(std::string cursor) {
  std::ranges::replace(cursor, '-', '+');
  std::ranges::replace(cursor, '_', '/');
  cursor.append((4 - cursor.size() % 4) % 4, '=');
  return FromBase64(cursor);
}

// Scans in a mode that sees all acknowledged writes, and leaves that mode in `options`.
ScanPage ScanNewest(ClientCore& core, const Keyspace& keyspace, const ScanRange& range,
                    ScanOptions* options) {
  ScanPage page = keyspace.Scan(range, *options);
  if (page.reason != Reason::kInvalidArgument || options->read != ReadMode::kLinearizable) {
    return page;
  }
  // A quorum keyspace refuses that mode. There, the owners read must overlap those of any write.
  const auto known = Wait<ClusterStateResult>(core, [&](auto handler) {
    core.GetKeyspaceState(keyspace.name(), {.timeout = options->timeout}, std::move(handler));
  });
  options->read = ReadMode::kDefault;
  options->quorum = QuorumSize::kAll;
  for (const KeyspaceInfo& each : known.state.keyspaces) {
    if (each.name == keyspace.name() && HasRegionalQuorums(each.policy)) {
      options->quorum = QuorumSize::kEach;
    } else if (each.name == keyspace.name()) {
      const Policy& older = each.change ? each.change->from : each.policy;
      const bool may_have_hints = each.policy.on_partition == OnPartition::kSloppy ||
                                  older.on_partition == OnPartition::kSloppy;
      const auto written = std::min(OwnersIn(each.policy.write_quorum, each.policy),
                                    OwnersIn(older.write_quorum, each.policy));
      // With `all`, the node waits for the hints.
      options->quorum = may_have_hints
                            ? QuorumSize::kAll
                            : static_cast<QuorumSize>(each.policy.replicas + 1 - written);
    }
  }
  return keyspace.Scan(range, *options);
}

}  // namespace

BatchResult Keyspace::GetMany(const std::vector<std::string>& keys,
                              const BatchOptions& options) const {
  return BatchOfKeys(*this, BatchOperation::Kind::kGet, keys, options);
}

DeleteManyResult Keyspace::DeleteMany(const std::vector<std::string>& keys,
                                      const BatchOptions& options) const {
  DeleteManyResult result{BatchOfKeys(*this, BatchOperation::Kind::kDelete, keys, options)};
  result.count = static_cast<uint64_t>(
      std::ranges::count_if(result.operations, &BatchOperationResult::existed));
  return result;
}

DeletePrefixResult Keyspace::DeletePrefix(std::string_view prefix,
                                          std::chrono::nanoseconds timeout) const {
  if (prefix.empty()) {
    return Refused<DeletePrefixResult>(
        InvalidField("prefix", "must not be empty, because that would delete all keys"));
  }
  ScanOptions scan{.timeout = timeout, .limit = kBatchOperationsMax, .keys_only = true};
  scan.read = ReadMode::kLinearizable;
  DeletePrefixResult result;
  bool may_have_deleted = false;
  int attempts = 0;
  do {
    ScanPage page = ScanNewest(*core_, *this, {.prefix = std::string(prefix)}, &scan);
    if (page.entries.empty() && !scan.page_token.empty() &&
        page.next_page_token == scan.page_token) {
      page = Refused<ScanPage>(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                                         "the scan made no progress within the timeout"));
    }
    std::vector<std::string> keys;
    std::ranges::transform(page.entries, std::back_inserter(keys), &ScanEntry::key);
    // With siblings, a delete at fewer owners would miss values that the scan has found.
    const DeleteManyResult deleted = DeleteMany(keys, {.timeout = timeout, .quorum = scan.quorum});
    may_have_deleted |= std::ranges::any_of(
        deleted.operations, [](const Result& each) { return each.outcome != Outcome::kNotDone; });
    static_cast<Result&>(result) = page.ok() ? static_cast<const Result&>(deleted) : page;
    result.count += deleted.count;
    attempts += page.attempts + deleted.attempts;
    scan.page_token = std::move(page.next_page_token);
  } while (result.ok() && !scan.page_token.empty());
  result.attempts = attempts;
  if (!result.ok() && may_have_deleted) {
    result.outcome = Outcome::kUnknown;
    result.status = absl::Status(
        result.status.code(),
        fmt::format("some keys may be deleted, and calling again is safe; the last request: {}",
                    std::string(result.status.message())));
  }
  return result;
}

CursorPage Keyspace::Page(const ScanRange& range, std::string_view cursor,
                          const ScanOptions& options) const {
  const auto page_token = PageTokenOf(std::string(cursor));
  if (!page_token.ok()) {
    return Refused<CursorPage>(
        InvalidField("cursor", "is not valid; pass the cursor of the previous page, unchanged"));
  }
  if (!options.page_token.empty()) {
    return Refused<CursorPage>(InvalidField("page_token", "is for Scan; Page takes a cursor"));
  }
  const MonotonicTime deadline = core_->DeadlineAfter(options.timeout);
  const uint64_t limit = options.limit == 0 ? kPageEntriesDefault : options.limit;
  ScanOptions scan = options;
  scan.page_token = *page_token;
  CursorPage whole;
  do {
    scan.limit = limit - whole.entries.size();
    scan.timeout = ExactTimeout(deadline - core_->Now());
    ScanPage part = Scan(range, scan);
    part.attempts += whole.attempts;
    static_cast<Result&>(whole) = static_cast<const Result&>(part);
    if (!part.ok()) {
      whole.entries.clear();
      return whole;
    }
    std::ranges::move(part.entries, std::back_inserter(whole.entries));
    scan.page_token = std::move(part.next_page_token);
  } while (whole.entries.size() < limit && !scan.page_token.empty());
  whole.cursor = CursorOf(scan.page_token);
  return whole;
}

}  // namespace quorate::client
