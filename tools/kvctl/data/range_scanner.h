// Paging through a key range, for scan, count, export and del --prefix.
#ifndef TOOLS_KVCTL_DATA_RANGE_SCANNER_H_
#define TOOLS_KVCTL_DATA_RANGE_SCANNER_H_

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tools/kvctl/data/key_flags.h"

namespace quorate::kvctl {

struct ScanFlags : ReadFlags {
  std::string keyspace;
  std::string prefix;
  std::string begin;
  std::string end;
  std::string routing_key;
  uint64_t limit = 0;
  bool reverse = false;
  std::string format;  // export
  bool keys_only = false;
  bool show_ttl = false;
  bool receipt = false;
};

void AddRangeFlags(Command& command, ScanFlags& flags);

using Entries = std::vector<client::ScanEntry>;

// Runs one command's scans.
class RangeScanner {
 public:
  RangeScanner(Context& context, ScanFlags flags) : context_(context), flags_(std::move(flags)) {}

  absl::Status Open();
  // Like Open, for scans that must find every acknowledged write unless a flag asks for less.
  absl::Status OpenForAllWrites();
  // Passes each page to `on_page` until that fails or the limit is reached. May be called again.
  absl::Status Run(uint32_t page_bytes, const std::function<absl::Status(Entries&)>& on_page);
  absl::Status Count(uint64_t* count);

  [[nodiscard]] const client::ScanRange& range() const { return range_; }
  [[nodiscard]] client::QuorumSize quorum() const { return options_.quorum; }
  // These two are valid only after OpenForAllWrites. The ttl is the keyspace's default.
  [[nodiscard]] bool is_quorum() const { return is_quorum_; }
  [[nodiscard]] bool has_ttl() const { return has_ttl_; }
  [[nodiscard]] client::Keyspace keyspace() const { return client_->keyspace(flags_.keyspace); }

 private:
  Context& context_;
  ScanFlags flags_;
  client::Client* client_ = nullptr;
  client::ScanRange range_;
  client::ScanOptions options_;
  bool is_quorum_ = false;
  bool has_ttl_ = false;
  std::string way_out_;  // ends the message of a scan that found too few replicas
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_RANGE_SCANNER_H_
