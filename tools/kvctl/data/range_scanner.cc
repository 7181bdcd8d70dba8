#include "tools/kvctl/data/range_scanner.h"

#include <algorithm>
#include <cstdio>
#include <functional>
#include <string>
#include <utility>

#include "client/src/admin/policy_knobs.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/cluster_link.h"
#include "tools/kvctl/admin/hint_wait.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/cli/byte_argument.h"
#include "tools/kvctl/data/key_flags.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {
namespace {

// While the policy changes, writes under the former one still count.
const client::Policy& FormerPolicy(const client::KeyspaceInfo& keyspace) {
  return keyspace.change ? keyspace.change->from : keyspace.policy;
}

// Returns the read quorum that meets the owners of every acknowledged write.
client::QuorumSize QuorumThatMeetsWrites(const client::KeyspaceInfo& keyspace,
                                         bool may_have_hints) {
  using enum client::QuorumSize;
  const client::Policy& policy = keyspace.policy;
  const client::Policy& former = FormerPolicy(keyspace);
  if (client::HasRegionalQuorums(policy)) {
    return policy.write_quorum == kEach && former.write_quorum == kEach ? kLocal : kEach;
  }
  const uint32_t written = std::min(client::OwnersIn(policy.write_quorum, policy),
                                    client::OwnersIn(former.write_quorum, policy));
  return may_have_hints ? kAll : static_cast<client::QuorumSize>(policy.replicas + 1 - written);
}

}  // namespace

absl::Status RangeScanner::Open() {
  const Encoding encoding = context_.options().encoding;
  RETURN_IF_ERROR(ReadNamedBytes("--prefix", flags_.prefix, encoding, &range_.prefix));
  RETURN_IF_ERROR(ReadNamedBytes("--begin", flags_.begin, encoding, &range_.begin));
  RETURN_IF_ERROR(ReadNamedBytes("--end", flags_.end, encoding, &range_.end));
  RETURN_IF_ERROR(
      ReadNamedBytes("--routing-key", flags_.routing_key, encoding, &range_.routing_key));
  ASSIGN_OR_RETURN(client_, context_.Connect());
  options_.timeout = context_.options().timeout;
  options_.keys_only = flags_.keys_only;
  options_.reverse = flags_.reverse;
  return SetRead(flags_, &options_);
}

absl::Status RangeScanner::OpenForAllWrites() {
  RETURN_IF_ERROR(Open());
  const auto state = client_->GetClusterState(context_.admin_options());
  RETURN_IF_ERROR(context_.Check(state));
  // A keyspace that this state does not have yet may use Raft.
  const client::KeyspaceInfo* const known = FindKeyspace(state.state, flags_.keyspace);
  has_ttl_ = known != nullptr && known->policy.ttl > client::kNeverExpires;
  is_quorum_ = known != nullptr && known->policy.replication == client::Replication::kQuorum;
  if (!is_quorum_) {
    if (flags_.read.empty()) {
      options_.read = client::ReadMode::kLinearizable;
      way_out_ =
          context_.command() == "count" ? "; --read any accepts a replica that is behind" : "";
    }
    return absl::OkStatus();
  }
  if (!flags_.quorum.empty()) {
    return absl::OkStatus();
  }
  const client::Policy& policy = known->policy;
  kv::v1::Keyspace wire;
  client::ToWire(policy, wire.mutable_policy());
  client::ToWire(FormerPolicy(*known), wire.mutable_change()->mutable_from());
  options_.quorum = QuorumThatMeetsWrites(*known, MayHaveHints(wire));
  if (!client::ReadsSeeAllWrites(policy) || !client::ReadsSeeAllWrites(FormerPolicy(*known))) {
    way_out_ = client::HasRegionalQuorums(policy)
                   ? "; --quorum local accepts missing the keys that only other regions have"
                   : "; --quorum 1 accepts missing the keys that the policy's reads would miss";
  }
  if (!MayHaveHints(wire)) {
    return absl::OkStatus();
  }
  ClusterLink link = LinkOf(context_);
  const absl::Status delivered =
      AwaitDeliveredHints(link, known->name, wire.policy(), options_.timeout);
  return delivered.ok() ? delivered
                        : CommandError(kExitCannotServe, "cannot-serve",
                                       std::string(delivered.message()) + way_out_);
}

absl::Status RangeScanner::Run(uint32_t page_bytes,
                               const std::function<absl::Status(Entries&)>& on_page) {
  client::ScanOptions options = options_;
  options.page_bytes = page_bytes;
  options.limit = flags_.limit;
  do {
    client::ScanPage page = keyspace().Scan(range_, options);
    if (!page.ok()) {
      std::fflush(stdout);
      if (!way_out_.empty() && IsTransient(page.reason)) {
        page.status =
            absl::Status(page.status.code(), std::string(page.status.message()) + way_out_);
      }
      return context_.Check(page);
    }
    RETURN_IF_ERROR(on_page(page.entries));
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
  return absl::OkStatus();
}

absl::Status RangeScanner::Count(uint64_t* count) {
  WaitNotice notice(context_);
  return Run(0, [&](const Entries& entries) {
    *count += entries.size();
    notice.Report([count] { return fmt::format("{} keys counted so far", *count); });
    return absl::OkStatus();
  });
}

void AddRangeFlags(Command& command, ScanFlags& flags) {
  command.Argument("KEYSPACE", &flags.keyspace);
  command.Flag("--prefix", &flags.prefix, "only keys with this prefix");
  command.Flag("--begin", &flags.begin, "start of the range, inclusive").Excludes({"--prefix"});
  command.Flag("--end", &flags.end, "end of the range, exclusive").Excludes({"--prefix"});
  AddReadFlags(command, flags);
  AddQuorumFlag(command, flags);
}

}  // namespace quorate::kvctl
