#ifndef CLIENT_SRC_CALLS_SCAN_CALL_H_
#define CLIENT_SRC_CALLS_SCAN_CALL_H_

#include <memory>

#include "client/src/calls/operation.h"
#include "quorate/result.h"

namespace quorate::client {

// Reads one page of a scan. A node that has only skipped tombstones may return an empty page with a
// next-page token. In a quorum keyspace, the next page is then requested at once, as a new
// operation under the same deadline. If that fails or time runs out, the caller gets an empty page
// whose token keeps the progress. In a raft keyspace each page reflects one moment, so an empty
// page goes straight to the caller.
//
// `request` and `spec` describe the read of a single page.
void StartScan(std::shared_ptr<CoreParts> parts, OperationSpec spec, kv::v1::ScanRequest request,
               Handler<ScanPage> handler);

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_SCAN_CALL_H_
