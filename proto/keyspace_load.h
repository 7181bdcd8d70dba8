#ifndef PROTO_KEYSPACE_LOAD_H_
#define PROTO_KEYSPACE_LOAD_H_

#include "kv/v1/receipt.pb.h"

namespace quorate {

// Adds all rates of `part`, multiplied by `factor`, to those of `sum`. Equal keys are merged.
void AddLoad(const kv::v1::KeyspaceLoad& part, double factor, kv::v1::KeyspaceLoad* sum);

}  // namespace quorate

#endif  // PROTO_KEYSPACE_LOAD_H_
