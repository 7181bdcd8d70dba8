#ifndef SERVER_REPLICATION_READER_POOL_H_
#define SERVER_REPLICATION_READER_POOL_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "common/mutex.h"
#include "server/replication/gate.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Runs the reads that may wait for the disk, many at once, on Runtime::readers. Each keyspace has a
// queue for each kind of read, and the queues take turns, so a full one delays another by one read.
// The reader that became idle last is used first, so that the others need no thread.
//
// The HostContext and the tasks on the loops share ownership. Thread-safe.
class ReaderPool : public std::enable_shared_from_this<ReaderPool> {
 public:
  enum class Kind : uint8_t { kGets, kPrefetches, kPages, kChanges };
  struct Queue {
    Kind kind = Kind::kGets;
    uint64_t keyspace_id = 0;  // 0 for pages and changes, which wait in queues of their own
    size_t value_bytes_max = 0;
  };
  // A queue whose values may be n times this large gets one n-th of the readers, to bound memory.
  static constexpr size_t kBytesOfReader = size_t{1} << 20;
  // Limits the waiting tasks of all queues. One queue gets half of it at most (fair_share.h).
  static constexpr size_t kWaitingMax = 16384;

  explicit ReaderPool(const Runtime& runtime);

  [[nodiscard]] size_t size() const { return readers_.size(); }
  // Ask this before posting new work, unless that has a limit of its own.
  [[nodiscard]] bool HasRoom(const Queue& queue) const;
  // The task should be short. It is dropped after Close.
  void Post(const Queue& queue, Task task) { Add(queue, std::move(task), /*first=*/false); }
  // Posts the rest of a task's work. It goes first, so that few reads hold partial answers.
  void PostRest(const Queue& queue, Task task) { Add(queue, std::move(task), /*first=*/true); }
  // Waits for the running tasks and destroys the others, with any snapshots that they hold.
  void Close();

 private:
  struct Reader {
    Executor* loop = nullptr;
    Gate gate{};
  };
  struct Tasks {
    std::deque<Task> waiting{};
    size_t running = 0;
    size_t running_max = 1;
  };
  using QueueId = std::pair<uint64_t, Kind>;

  void Add(const Queue& queue, Task task, bool first);
  void Wake(Reader* reader);
  // Runs on the reader's loop, inside its gate.
  void RunNext(Reader* reader);
  // Returns the next queue in turn with a task that may run, or the end.
  [[nodiscard]] std::map<QueueId, Tasks>::iterator NextQueue()
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  std::deque<Reader> readers_;
  const std::shared_ptr<MetricsRegistry> metrics_;
  Gauge& waiting_gauge_;

  mutable Mutex mutex_;
  std::vector<Reader*> idle_ ABSL_GUARDED_BY(mutex_);
  std::map<QueueId, Tasks> queues_ ABSL_GUARDED_BY(mutex_);  // those with tasks
  QueueId served_last_ ABSL_GUARDED_BY(mutex_){};
  size_t waiting_ ABSL_GUARDED_BY(mutex_) = 0;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_READER_POOL_H_
