// Changes of a keyspace's policy on their way.
#ifndef CLIENT_SRC_ADMIN_ALTER_CALL_H_
#define CLIENT_SRC_ADMIN_ALTER_CALL_H_

#include <cstdint>
#include <memory>
#include <string>

#include "client/src/calls/operation.h"
#include "quorate/cluster.h"

namespace quorate::client {

// `keyspace`: of the keyspaces only this one is needed; empty: all.
void ReadClusterState(std::shared_ptr<CoreParts> parts, const std::string& keyspace,
                      MonotonicTime deadline, Handler<ClusterStateResult> handler);

// A whole policy, as it shall be.
struct Alteration {
  std::string name;
  Policy policy;
  uint64_t policy_epoch = 0;  // of the one that it was made from; 0: whatever it is
  bool dry_run = false;
  MonotonicTime deadline;
};
void SendAlteration(std::shared_ptr<CoreParts> parts, const Alteration& alteration,
                    Handler<AlterKeyspaceResult> handler);

// Single knobs: reads the policy, sends it with them, and begins again where somebody else altered
// it in between. Owned by the call or the ticket that carries it on. Threads: as Operation.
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

  // Once.
  void Start() { Read(); }

 private:
  void Read();
  void OnState(const ClusterStateResult& read);
  void OnAltered(AlterKeyspaceResult result);
  // Reads again after a pause, or ends with `otherwise` where there is no time for it.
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
