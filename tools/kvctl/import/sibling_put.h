// Imports one record into a keyspace that keeps siblings.
#ifndef TOOLS_KVCTL_IMPORT_SIBLING_PUT_H_
#define TOOLS_KVCTL_IMPORT_SIBLING_PUT_H_

#include "quorate/keyspace.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {

// Reads the key, then puts the record's values that it lacks, one after the other and the oldest
// first. So the values keep their order, and a second import does not use up the key's room for
// siblings. `handler` gets the first failure, or else success.
void PutWithSiblings(const client::Keyspace& keyspace, const Record& record,
                     const client::WriteOptions& options,
                     client::Handler<client::WriteResult> handler);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_SIBLING_PUT_H_
