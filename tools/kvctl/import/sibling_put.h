// Imports one record into a keyspace that keeps siblings.
#ifndef TOOLS_KVCTL_IMPORT_SIBLING_PUT_H_
#define TOOLS_KVCTL_IMPORT_SIBLING_PUT_H_

#include "quorate/keyspace.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {

// Reads the key, then puts the values that it lacks one at a time, oldest first. The values thus
// keep their order, and a repeated import does not exhaust the key's sibling limit. `handler` gets
// the first failure, or else success.
void PutWithSiblings(const client::Keyspace& keyspace, const Record& record,
                     const client::WriteOptions& options,
                     client::Handler<client::WriteResult> handler);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_SIBLING_PUT_H_
