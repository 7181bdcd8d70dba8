// A page of a scan, asked for until there is something in it.
#ifndef CLIENT_SRC_CALLS_SCAN_CALL_H_
#define CLIENT_SRC_CALLS_SCAN_CALL_H_

#include <memory>

#include "client/src/calls/operation.h"
#include "quorate/result.h"

namespace quorate::client {

// A node's page may be empty and name a next one, where the node has only got past deleted keys so
// far. Of a quorum keyspace that one is asked for at once, by an operation of its own, which has
// all the time that an attempt has; the call's time is for all of them. What was got past is not
// lost when that ends, or the next one fails: then the page is empty, and a later call goes on from
// there. Pages of raft keyspaces are each of one moment, so an empty one is the caller's.
//
// `request` and `spec` as for a single page; the scope is not one of writes.
void StartScan(std::shared_ptr<CoreParts> parts, OperationSpec spec, kv::v1::ScanRequest request,
               Handler<ScanPage> handler);

}  // namespace quorate::client

#endif  // CLIENT_SRC_CALLS_SCAN_CALL_H_
