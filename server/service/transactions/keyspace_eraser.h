#ifndef SERVER_SERVICE_TRANSACTIONS_KEYSPACE_ERASER_H_
#define SERVER_SERVICE_TRANSACTIONS_KEYSPACE_ERASER_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "kv/v1/admin.pb.h"
#include "server/service/transactions/step_sender.h"

namespace quorate {

// Erases dropped keyspaces that are no longer kept, on the meta leader. A commit record may be all
// that says that writes in other keyspaces must be applied. So it first closes each partition,
// which then commits nothing more, and waits until none has such a record. A new leader begins
// again.
//
// Transactions owns it. It runs on the control loop.
class KeyspaceEraser {
 public:
  // `sender` must outlive it.
  explicit KeyspaceEraser(StepSender* sender) : sender_(sender) {}

  // Makes another try for each such keyspace, unless one is running.
  void Poll();
  [[nodiscard]] std::vector<kv::v1::Task> Tasks() const;

 private:
  struct Job {
    std::string name;
    MonotonicTime since;
    size_t partitions = 0;
    std::set<GroupId> open{};
    std::string why{};
    CoroutineScope scope;
  };

  Coroutine<> Erase(uint64_t keyspace_id, Job* job);
  Coroutine<> Close(GroupId group, Job* job);

  StepSender* const sender_;
  std::map<uint64_t /*keyspace*/, Job> jobs_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_TRANSACTIONS_KEYSPACE_ERASER_H_
