#include "server/replication/reader_pool.h"

#include <algorithm>
#include <utility>

#include "server/runtime/fair_share.h"

namespace quorate {

ReaderPool::ReaderPool(const Runtime& runtime)
    : metrics_(runtime.metrics),
      waiting_gauge_(metrics_->GetGauge(
          {.name = "quorate_reader_queue_length", .help = "Reads that wait for a free reader."})) {
  for (Executor* const loop :
       runtime.readers.empty() ? std::vector{runtime.background} : runtime.readers) {
    readers_.emplace_back().loop = loop;
    idle_.push_back(&readers_.back());
  }
}

bool ReaderPool::HasRoom(const Queue& queue) const {
  const MutexLock lock(&mutex_);
  const auto own = queues_.find({queue.keyspace_id, queue.kind});
  return own == queues_.end() || MayTakeMore(own->second.waiting.size(), waiting_, kWaitingMax);
}

void ReaderPool::Add(const Queue& queue, Task task, bool first) {
  Reader* reader = nullptr;
  {
    const MutexLock lock(&mutex_);
    if (closed_) {
      return;
    }
    Tasks& tasks = queues_[{queue.keyspace_id, queue.kind}];
    tasks.waiting.insert(first ? tasks.waiting.begin() : tasks.waiting.end(), std::move(task));
    tasks.running_max = std::max<size_t>(
        size() * kBytesOfReader / std::max(queue.value_bytes_max, kBytesOfReader), 1);
    waiting_gauge_.Set(static_cast<int64_t>(++waiting_));
    if (idle_.empty() || tasks.running >= tasks.running_max) {
      return;
    }
    reader = idle_.back();
    idle_.pop_back();
  }
  Wake(reader);
}

// One task for each Post, because the loop may have other work.
void ReaderPool::Wake(Reader* reader) {
  reader->loop->Post(
      [self = shared_from_this(), reader] { reader->gate.Run([&] { self->RunNext(reader); }); });
}

std::map<ReaderPool::QueueId, ReaderPool::Tasks>::iterator ReaderPool::NextQueue() {
  auto queue = queues_.upper_bound(served_last_);
  for (size_t tried = 0; !closed_ && tried < queues_.size(); ++tried, ++queue) {
    queue = queue != queues_.end() ? queue : queues_.begin();
    if (!queue->second.waiting.empty() && queue->second.running < queue->second.running_max) {
      return queue;
    }
  }
  return queues_.end();
}

void ReaderPool::RunNext(Reader* reader) {
  std::map<QueueId, Tasks>::iterator queue;  // it stays while a task of it runs
  Task task;
  {
    const MutexLock lock(&mutex_);
    queue = NextQueue();
    if (queue == queues_.end()) {
      idle_.push_back(reader);
      return;
    }
    served_last_ = queue->first;
    task = std::move(queue->second.waiting.front());
    queue->second.waiting.pop_front();
    ++queue->second.running;
    waiting_gauge_.Set(static_cast<int64_t>(--waiting_));
  }
  std::exchange(task, nullptr)();
  {
    const MutexLock lock(&mutex_);
    if (--queue->second.running == 0 && queue->second.waiting.empty()) {
      queues_.erase(queue);
    }
    if (NextQueue() == queues_.end()) {
      idle_.push_back(reader);
      return;
    }
  }
  Wake(reader);
}

void ReaderPool::Close() {
  {
    const MutexLock lock(&mutex_);
    closed_ = true;
  }
  for (Reader& reader : readers_) {
    reader.gate.Close([] {});
  }
  std::map<QueueId, Tasks> dropped;
  const MutexLock lock(&mutex_);
  dropped.swap(queues_);
}

}  // namespace quorate
