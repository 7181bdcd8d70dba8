#include "tools/kvctl/data/range_scanner.h"

#include <cstdio>
#include <functional>
#include <utility>

#include "fmt/format.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/data/key_flags.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {

int RangeScanner::Open(bool newest) {
  bool failed = false;
  range_.prefix = ReadBytes(context_, "--prefix", flags_.prefix, &failed);
  range_.begin = ReadBytes(context_, "--begin", flags_.begin, &failed);
  range_.end = ReadBytes(context_, "--end", flags_.end, &failed);
  range_.routing_key = ReadBytes(context_, "--routing-key", flags_.routing_key, &failed);
  client_ = failed ? nullptr : context_.Connect();
  if (client_ == nullptr) {
    return kExitUsage;
  }
  if (newest) {
    const auto state = client_->GetClusterState(context_.admin_options());
    if (!state.ok()) {
      return context_.Fail(state);
    }
    // A keyspace that this state does not have yet may use Raft.
    const client::KeyspaceInfo* const known = FindKeyspace(state.state, flags_.keyspace);
    has_ttl_ = known != nullptr && known->policy.ttl > client::kNeverExpires;
    if (flags_.read.empty() &&
        (known == nullptr || known->policy.replication != client::Replication::kQuorum)) {
      flags_.read = "linearizable";
    }
  }
  options_.timeout = context_.options().timeout;
  options_.keys_only = flags_.keys_only;
  options_.reverse = flags_.reverse;
  const absl::Status status = SetRead(flags_, &options_);
  return status.ok() ? kExitDone : context_.FailUsage(status);
}

int RangeScanner::Run(uint32_t page_bytes, const std::function<int(Entries&)>& on_page) {
  client::ScanOptions options = options_;
  options.page_bytes = page_bytes;
  options.limit = flags_.limit;
  do {
    client::ScanPage page = keyspace().Scan(range_, options);
    if (!page.ok()) {
      std::fflush(stdout);
      return context_.Fail(page);
    }
    if (const int code = on_page(page.entries); code != kExitDone) {
      return code;
    }
    if (flags_.receipt && context_.json()) {
      const Json json = {{"receipt", ReceiptJson(page.receipt)}, {"attempts", page.attempts}};
      fmt::print(stderr, "{}\n", json.dump());
    } else if (flags_.receipt) {
      PrintReceipt(page.receipt, page.attempts);
    }
    if (flags_.limit > 0 && page.entries.size() >= options.limit) {
      break;
    }
    options.limit -= flags_.limit > 0 ? page.entries.size() : 0;
    options.page_token = std::move(page.next_page_token);
  } while (!options.page_token.empty() && std::ferror(stdout) == 0);
  return kExitDone;
}

int RangeScanner::Count(uint64_t* count) {
  WaitNotice notice(context_);
  return Run(0, [&](const Entries& entries) {
    *count += entries.size();
    notice.Report([count] { return fmt::format("{} keys counted so far", *count); });
    return kExitDone;
  });
}

void AddRangeFlags(Command& command, ScanFlags& flags) {
  command.Argument("KEYSPACE", &flags.keyspace);
  command.Flag("--prefix", &flags.prefix, "only keys with this prefix");
  command.Flag("--begin", &flags.begin, "start of the range, inclusive").Excludes({"--prefix"});
  command.Flag("--end", &flags.end, "end of the range, exclusive").Excludes({"--prefix"});
  AddReadFlags(command, flags);
}

}  // namespace quorate::kvctl
