#include "tools/kvctl/backup/snapshot_scan.h"

#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <utility>

#include "common/random.h"
#include "common/routing_key.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/keyspace_settings.h"
#include "tools/kvctl/backup/backup_run.h"
#include "tools/kvctl/backup/cluster_reader.h"
#include "tools/kvctl/backup/record_loader.h"
#include "tools/kvctl/backup/record_sorter.h"

namespace quorate::kvctl {
namespace {

constexpr size_t kSortMemoryBytes = size_t{64} << 20;
// A recovery or a repartitioning makes the reading begin again.
constexpr int kSnapshotScansMax = 3;
// A keyspace has 16 jobs at most. Exports, running or killed, must leave some for backups.
constexpr int kJobsWithExportMax = 12;

std::string SortDirectory() {
  const char* const named = std::getenv("TMPDIR");
  return named != nullptr && *named != '\0' ? named : "/var/tmp";  // /tmp may be memory
}

absl::StatusOr<Manifest> ReadMoment(ClusterLink* link, const std::string& keyspace,
                                    const client::ScanRange& range, RecordSorter* sorter) {
  Manifest state;
  state.add_names(keyspace);
  const ClusterReader::Options options{
      .begin = range.prefix.empty() ? range.begin : range.prefix,
      .end = range.prefix.empty() ? range.end : PrefixEnd(range.prefix)};
  const auto add = [sorter](const SavedKeyspace& /*source*/, kv::v1::RecordPage page) {
    for (kv::v1::StoredRecord& record : *page.mutable_records()) {
      RETURN_IF_ERROR(sorter->Add(std::move(record)));
    }
    return absl::OkStatus();
  };
  ClusterReader reader(link, &state, KernelSeed() | 1, add, options);
  RETURN_IF_ERROR(reader.Begin());
  const absl::Status status =
      reader.jobs_most() <= kJobsWithExportMax
          ? reader.ReadSnapshot()
          : absl::FailedPreconditionError(fmt::format(
                "{} has {} other exports and backups, running or killed; see `kvctl backup jobs`",
                keyspace, reader.jobs_most() - 1));
  reader.Abandon();
  RETURN_IF_ERROR(status.ok() ? reader.CheckAllFound() : status);
  return state;
}

absl::Status PassPages(const Manifest& moment, RecordSorter* sorter, uint32_t page_bytes,
                       const TakePage& on_page) {
  const SavedKeyspace& source = moment.keyspaces(0);
  const RoutingRule rule = RoutingRuleOf(source.policy());
  const absl::Time time = TimeOfCopy(moment, source);
  Entries page;
  size_t bytes = 0;
  RETURN_IF_ERROR(sorter->Drain([&](kv::v1::StoredRecord record) {
    if (record.expiry_us() != 0) {
      CountExpiryFromCursor(source, HashOfKey(record.key(), rule), &record);
    }
    if (record.deleted()) {
      return absl::OkStatus();
    }
    bytes += sizeof(client::ScanEntry) + BytesOf(record);
    client::ScanEntry& entry = page.emplace_back();
    entry.key = std::move(*record.mutable_key());
    entry.value = std::move(*record.mutable_value());
    entry.siblings.assign(record.siblings().begin(), record.siblings().end());
    if (record.ttl_ms() != 0) {
      entry.ttl = std::chrono::milliseconds(record.ttl_ms());
    }
    if (bytes < page_bytes) {
      return absl::OkStatus();
    }
    bytes = 0;
    Entries full = std::exchange(page, {});
    return on_page(full, time);
  }));
  return on_page(page, time);
}

}  // namespace

absl::Status ScanSnapshot(Context& context, const std::string& keyspace,
                          const client::ScanRange& range, uint32_t page_bytes,
                          const TakePage& on_page) {
  BackupRun run(context);
  ASSIGN_OR_RETURN(ClusterLink* const link, run.Connect(0, context.options().timeout));
  for (int scan = 1;; ++scan) {
    RecordSorter sorter(SortDirectory(), kSortMemoryBytes);
    const auto source = ReadMoment(link, keyspace, range, &sorter);
    run.EndProgress();
    if (source.ok()) {
      return run.Classify(PassPages(*source, &sorter, page_bytes, on_page));
    }
    if (ReasonOf(source.status()) != kv::v1::REASON_CHANGES_GONE || scan == kSnapshotScansMax) {
      ErrorReport report = ReportOf(run.Classify(source.status()));
      report.message += "; --no-snapshot exports page by page, and may cut a transaction";
      return CommandError(report);
    }
  }
}

}  // namespace quorate::kvctl
