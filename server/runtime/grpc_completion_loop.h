// Threads that wait on a gRPC completion queue, and what they call.
#ifndef SERVER_RUNTIME_GRPC_COMPLETION_LOOP_H_
#define SERVER_RUNTIME_GRPC_COMPLETION_LOOP_H_

#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/mutex.h"
#include "server/runtime/runtime.h"

namespace quorate {

// A pending gRPC operation, whose address is its completion tag. Proceed is called once on a loop
// thread when the operation ends. It must not block, and may delete the object.
class GrpcTag {
 public:
  virtual void Proceed(bool ok) = 0;

 protected:
  ~GrpcTag() = default;
};

class GrpcWork;
class SparePollers;

// Owns a completion queue and its threads. One thread is the default, since on few cores a second
// costs more in hand-offs than it gains. For the same reason a process should use one loop for all
// its gRPC work: polling threads share one set of sockets, and each event that one finds wakes
// another to continue polling (gRPC's epoll1 engine).
//
// gRPC aborts the process if an operation starts on a queue that is shut down. So every user counts
// its operations in a GrpcWork, and awaits their end before the loop stops.
class GrpcCompletionLoop {
 public:
  // Creates a loop that any number of servers and channels can share. gRPC aborts if the process
  // has already created a gRPC server, or sets gRPC's global callbacks elsewhere. It reports its
  // delays to `runtime`, if given, which must outlive it.
  GrpcCompletionLoop(size_t threads, const std::string& name, const Runtime* runtime = nullptr);
  // Creates a loop for the one server that `builder` will build.
  GrpcCompletionLoop(grpc::ServerBuilder& builder, size_t threads, const std::string& name);
  // Calls Stop.
  ~GrpcCompletionLoop();
  GrpcCompletionLoop(const GrpcCompletionLoop&) = delete;
  GrpcCompletionLoop& operator=(const GrpcCompletionLoop&) = delete;

  [[nodiscard]] grpc::ServerCompletionQueue* queue() const { return queue_.get(); }

  // Builds and starts a server that accepts calls on this loop's queue; null if gRPC refuses.
  // Unknown methods get UNIMPLEMENTED, counted in `work`. Before the loop stops, shut the server
  // down, await `work` and destroy the server. Not thread-safe.
  [[nodiscard]] std::unique_ptr<grpc::Server> Start(grpc::ServerBuilder& builder, GrpcWork* work);

  // Joins the threads. All work must have ended and all servers be shut down. Must not be called
  // from a loop thread. Idempotent.
  void Stop();

 private:
  // Extra state for each server started here.
  struct Joined;

  GrpcCompletionLoop(std::unique_ptr<grpc::ServerCompletionQueue> queue, bool shared,
                     size_t threads, const std::string& name, const Runtime* runtime);
  // Polls until the queue is shut down, or a spare poller is no longer needed.
  void Run(const std::string& name, const Runtime* runtime, bool is_spare);
  // Handles this event and others that are ready, and counts them.
  void RunPass(void* tag, bool ok, std::atomic<uint64_t>* count);

  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  const bool shared_;
  std::vector<std::unique_ptr<Joined>> joined_;
  std::unique_ptr<SparePollers> spares_;  // only with a runtime
  std::vector<std::thread> threads_;
};

// Counts one owner's pending work on a loop. Call Begin before starting an operation, and End on a
// loop thread when no more will follow. The owner calls AwaitEnd before it is destroyed.
class GrpcWork {
 public:
  explicit GrpcWork(GrpcCompletionLoop* loop) : loop_(loop) {}
  ~GrpcWork();
  GrpcWork(const GrpcWork&) = delete;
  GrpcWork& operator=(const GrpcWork&) = delete;

  [[nodiscard]] GrpcCompletionLoop* loop() const { return loop_; }
  [[nodiscard]] grpc::ServerCompletionQueue* queue() const { return loop_->queue(); }

  void Begin();
  void End();
  // Must not be called from a loop thread.
  void AwaitEnd();

 private:
  GrpcCompletionLoop* const loop_;
  Mutex mutex_;
  CondVar idle_;
  size_t under_way_ ABSL_GUARDED_BY(mutex_) = 0;
};

// Calls a function periodically on a loop's threads. Calls never overlap.
class GrpcTicker final : public GrpcTag {
 public:
  // The first call comes after `pause`, and each returns the delay before the next. `work` outlives
  // the ticker.
  GrpcTicker(GrpcWork* work, Duration pause, std::function<Duration()> tick);
  // Call Stop and GrpcWork::AwaitEnd first.
  ~GrpcTicker() = default;
  GrpcTicker(const GrpcTicker&) = delete;
  GrpcTicker& operator=(const GrpcTicker&) = delete;

  // Stops ticking and lets the ticker's work end. A tick may still be running. Idempotent.
  void Stop();

  void Proceed(bool ok) override;

 private:
  void SetAlarm(Duration pause) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  GrpcWork* const work_;
  const std::function<Duration()> tick_;

  Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  grpc::Alarm alarm_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_GRPC_COMPLETION_LOOP_H_
