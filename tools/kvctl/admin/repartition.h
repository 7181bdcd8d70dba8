// The part of `kvctl keyspace alter` that copies a keyspace into new partitions.
#ifndef TOOLS_KVCTL_ADMIN_REPARTITION_H_
#define TOOLS_KVCTL_ADMIN_REPARTITION_H_

#include "kv/v1/admin.pb.h"
#include "tools/kvctl/cli/context.h"

namespace quorate::kvctl {

struct Repartition {
  kv::v1::RepartitionKeyspaceRequest request{};
  bool dry_run = false;
  bool wait = false;
};

absl::Status RunRepartition(Context& context, client::Client* client, const Repartition& asked);
// Waits while the keyspace is being copied.
absl::Status AwaitAnyCopy(Context& context, client::Client* client, const std::string& name);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_REPARTITION_H_
