// The calls that change a keyspace's policy.
#ifndef CLIENT_SRC_ADMIN_ALTER_CALL_H_
#define CLIENT_SRC_ADMIN_ALTER_CALL_H_

#include <cstdint>
#include <memory>
#include <string>

#include "client/src/calls/operation.h"
#include "client/src/client_core.h"
#include "quorate/cluster.h"

namespace quorate::client {

// Fetches the cluster state with only `keyspace`, or with all keyspaces if that is empty.
void ReadClusterState(std::shared_ptr<CoreParts> parts, const std::string& keyspace,
                      MonotonicTime deadline, Handler<ClusterStateResult> handler,
                      HiddenKinds* hidden = nullptr);

// A request to replace a keyspace's whole policy.
struct Alteration {
  std::string name;
  Policy policy;
  uint64_t policy_epoch = 0;  // the epoch that `policy` was derived from; 0 skips the check
  bool dry_run = false;
  MonotonicTime deadline;
};
void SendAlteration(std::shared_ptr<CoreParts> parts, const Alteration& alteration,
                    Handler<AlterKeyspaceResult> handler);

// Changes single settings by read-modify-write, and starts over after a concurrent change. It is
// owned by its pending call or wait-list entry. The threading rules of Operation apply.
class AlterCall final : public std::enable_shared_from_this<AlterCall> {
 public:
  struct Spec {
    std::string name;
    PolicyKnobs knobs;
    bool dry_run = false;
    MonotonicTime deadline;
  };
  AlterCall(std::shared_ptr<CoreParts> parts, Spec spec, Handler<AlterKeyspaceResult> handler)
      : parts_(std::move(parts)), spec_(std::move(spec)), handler_(std::move(handler)) {}

  // Call this once.
  void Start() { Read(); }

 private:
  void Read();
  void OnState(const ClusterStateResult& read);
  void OnAltered(AlterKeyspaceResult result);
  // Reads again after a backoff, or ends with `otherwise` if the deadline is too close.
  void ReadLater(AlterKeyspaceResult otherwise);

  const std::shared_ptr<CoreParts> parts_;
  const Spec spec_;
  Handler<AlterKeyspaceResult> handler_;
  Policy from_;
  int round_ = 0;
  int lookups_ = 0;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_ADMIN_ALTER_CALL_H_
