// Reads one moment of a key range as a backup does, and returns it as a scan does.
#ifndef TOOLS_KVCTL_BACKUP_SNAPSHOT_SCAN_H_
#define TOOLS_KVCTL_BACKUP_SNAPSHOT_SCAN_H_

#include <cstdint>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tools/kvctl/data/range_scanner.h"

namespace quorate::kvctl {

// Gets a page, and the time of day from which its ttls count.
using TakePage = std::function<absl::Status(Entries& entries, absl::Time ttls_from)>;

// For a raft keyspace. `on_page` gets its first page once the cluster has been read, and at least
// one. The range has a prefix or bounds, but not both.
absl::Status ScanSnapshot(Context& context, const std::string& keyspace,
                          const client::ScanRange& range, uint32_t page_bytes,
                          const TakePage& on_page);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_SNAPSHOT_SCAN_H_
