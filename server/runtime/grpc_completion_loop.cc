#include "server/runtime/grpc_completion_loop.h"

#include <grpc/grpc.h>
#include <grpc/support/time.h>
#include <pthread.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <mutex>

#include "common/burst.h"
#include "common/check.h"
#include "common/lent_thread.h"
#include "server/runtime/grpc_unknown_methods.h"
#include "server/runtime/spare_pollers.h"

namespace quorate {
namespace {

constexpr size_t kEventsTogether = 64;
constexpr size_t kSparePollers = 5;
constexpr int kSpareWaitMs = 100;

// Measures how long a thread has not slept. gRPC does not tell how long a message lay in its
// socket, but none has lain there for longer than that.
class BusyTime {
 public:
  explicit BusyTime(const Runtime* runtime) : runtime_(runtime) {}

  void BeforeWait() {
    if (runtime_ == nullptr) {
      return;
    }
    wait_began_ = runtime_->clock->Now();
    runtime_->pressure->RecordPass(std::min(busy_since_, wait_began_),
                                   std::min(pass_began_, wait_began_), wait_began_);
    if (wait_began_ - usage_at_ > kPrecision) {
      usage_ = Usage::Now();
      usage_at_ = wait_began_;
    }
  }
  void AfterWait() {
    if (runtime_ == nullptr) {
      return;
    }
    pass_began_ = runtime_->clock->Now();
    if (usage_at_ != wait_began_ && pass_began_ - wait_began_ <= kPrecision) {
      return;
    }
    // gRPC reads the sockets during the wait, which takes long for large messages.
    const Usage usage = Usage::Now();
    pass_began_ =
        std::max(wait_began_, pass_began_ - (usage.processor_time - usage_.processor_time));
    busy_since_ = usage.sleeps != usage_.sleeps ? pass_began_ : busy_since_;
  }

 private:
  struct Usage {
    static Usage Now() {
      rusage own{};
      getrusage(RUSAGE_THREAD, &own);
      return {
          .sleeps = own.ru_nvcsw,
          .processor_time = std::chrono::seconds(own.ru_utime.tv_sec + own.ru_stime.tv_sec) +
                            std::chrono::microseconds(own.ru_utime.tv_usec + own.ru_stime.tv_usec)};
    }

    int64_t sleeps = 0;
    Duration processor_time{0};
  };

  // Shorter times are not worth a system call.
  static constexpr Duration kPrecision = std::chrono::microseconds(500);

  const Runtime* const runtime_;
  MonotonicTime busy_since_ = MonotonicTime::max();
  MonotonicTime pass_began_ = MonotonicTime::max();
  MonotonicTime wait_began_;
  Usage usage_;
  MonotonicTime usage_at_;
};

// The queue that the server being built on this thread joins.
thread_local grpc_completion_queue* joined_queue = nullptr;

// gRPC's only hook between creating a server and starting it, when a queue can still be added.
class QueueJoiner final : public grpc::Server::GlobalCallbacks {
 public:
  void PreSynchronousRequest(grpc::ServerContext*) override {}
  void PostSynchronousRequest(grpc::ServerContext*) override {}
  void PreServerStart(grpc::Server* server) override {
    if (joined_queue == nullptr) {
      return;
    }
    grpc_server_register_completion_queue(server->c_server(), joined_queue, nullptr);
  }
};

std::unique_ptr<grpc::ServerCompletionQueue> MakeQueue() {
  // Has to come before the process's first server; gRPC keeps it for ever.
  static std::once_flag once;
  std::call_once(once, [] { grpc::Server::SetGlobalCallbacks(new QueueJoiner); });
  return grpc::ServerBuilder().AddCompletionQueue();
}

}  // namespace

struct GrpcCompletionLoop::Joined {
  // With a shared loop: gRPC requires each server to have its own queue, which stays unused.
  std::unique_ptr<grpc::ServerCompletionQueue> unused;
  GrpcUnknownMethods unknown_methods;
};

GrpcCompletionLoop::GrpcCompletionLoop(size_t threads, const std::string& name,
                                       const Runtime* runtime)
    : GrpcCompletionLoop(MakeQueue(), /*shared=*/true, threads, name, runtime) {}

GrpcCompletionLoop::GrpcCompletionLoop(grpc::ServerBuilder& builder, size_t threads,
                                       const std::string& name)
    : GrpcCompletionLoop(builder.AddCompletionQueue(), /*shared=*/false, threads, name, nullptr) {}

GrpcCompletionLoop::GrpcCompletionLoop(std::unique_ptr<grpc::ServerCompletionQueue> queue,
                                       bool shared, size_t threads, const std::string& name,
                                       const Runtime* runtime)
    : queue_(std::move(queue)), shared_(shared) {
  if (runtime != nullptr) {
    spares_ = std::make_unique<SparePollers>(
        kSparePollers, [this, name, runtime] { Run(name + "_spare", runtime, /*is_spare=*/true); });
  }
  for (size_t i = 0; i < std::max<size_t>(threads, 1); ++i) {
    threads_.emplace_back([this, name, runtime] { Run(name, runtime, /*is_spare=*/false); });
  }
}

GrpcCompletionLoop::~GrpcCompletionLoop() { Stop(); }

std::unique_ptr<grpc::Server> GrpcCompletionLoop::Start(grpc::ServerBuilder& builder,
                                                        GrpcWork* work) {
  auto joined = std::make_unique<Joined>();
  joined->unknown_methods.Register(builder);
  if (shared_) {
    joined->unused = builder.AddCompletionQueue();
    joined_queue = queue_->cq();
  }
  std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  joined_queue = nullptr;
  if (server) {
    joined->unknown_methods.Accept(work);
    joined_.push_back(std::move(joined));
  }
  return server;
}

void GrpcCompletionLoop::Stop() {
  if (threads_.empty()) {
    return;
  }
  if (spares_ != nullptr) {
    spares_->Stop();
  }
  queue_->Shutdown();
  for (std::thread& thread : threads_) {
    thread.join();
  }
  threads_.clear();
  for (const auto& joined : joined_) {
    if (!joined->unused) {
      continue;
    }
    // gRPC wants every queue shut down and emptied before it goes.
    joined->unused->Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (joined->unused->Next(&tag, &ok)) {
    }
  }
  joined_.clear();
}

void GrpcCompletionLoop::Run(const std::string& name, const Runtime* runtime, bool is_spare) {
  pthread_setname_np(pthread_self(), name.substr(0, 15).c_str());
  void* tag = nullptr;
  bool ok = false;
  BusyTime busy(runtime);
  std::atomic<uint64_t> unwatched{0};
  std::atomic<uint64_t>* const count = spares_ == nullptr ? &unwatched : spares_->Watch();
  const gpr_timespec wait = is_spare ? gpr_time_from_millis(kSpareWaitMs, GPR_TIMESPAN)
                                     : gpr_inf_future(GPR_CLOCK_REALTIME);
  while (!is_spare || spares_->needed()) {
    busy.BeforeWait();
    const auto status = queue_->AsyncNext(&tag, &ok, wait);
    if (status == grpc::CompletionQueue::SHUTDOWN) {
      return;
    }
    busy.AfterWait();
    if (status == grpc::CompletionQueue::GOT_EVENT) {
      RunPass(tag, ok, count);
    }
  }
}

void GrpcCompletionLoop::RunPass(void* tag, bool ok, std::atomic<uint64_t>* count) {
  // Neither what this event begins nor the worker may wait for a thread that reads large messages.
  if (spares_ != nullptr && spares_->needed()) {
    static_cast<GrpcTag*>(tag)->Proceed(ok);
    count->fetch_add(1, std::memory_order_relaxed);
    return;
  }
  // Handle all ready events before the visits, so that their tasks run in one turn.
  const LentThread lent;
  // Gives one frame per peer. It holds responses back, so it ends before visits, which may block.
  const Burst burst;
  size_t events = 0;
  do {
    static_cast<GrpcTag*>(tag)->Proceed(ok);
    count->fetch_add(1, std::memory_order_relaxed);
  } while (++events < kEventsTogether &&
           queue_->AsyncNext(&tag, &ok, gpr_inf_past(GPR_CLOCK_MONOTONIC)) ==
               grpc::CompletionQueue::GOT_EVENT);
}

GrpcWork::~GrpcWork() {
  MutexLock lock(&mutex_);
  QUORATE_CHECK(under_way_ == 0);
}

void GrpcWork::Begin() {
  MutexLock lock(&mutex_);
  ++under_way_;
}

void GrpcWork::End() {
  MutexLock lock(&mutex_);
  QUORATE_CHECK(under_way_ > 0);
  if (--under_way_ == 0) {
    // Notify under the lock: once it is released, the waiter may destroy this object.
    idle_.NotifyAll();
  }
}

void GrpcWork::AwaitEnd() {
  MutexLock lock(&mutex_);
  while (under_way_ > 0) {
    idle_.Wait(&mutex_);
  }
}

GrpcTicker::GrpcTicker(GrpcWork* work, Duration pause, std::function<Duration()> tick)
    : work_(work), tick_(std::move(tick)) {
  work_->Begin();
  MutexLock lock(&mutex_);
  SetAlarm(pause);
}

void GrpcTicker::Stop() {
  MutexLock lock(&mutex_);
  stopped_ = true;
  alarm_.Cancel();
}

void GrpcTicker::Proceed(bool ok) {
  const Duration pause = ok ? tick_() : Duration::zero();
  {
    MutexLock lock(&mutex_);
    if (!stopped_) {
      SetAlarm(pause);
      return;
    }
  }
  // After unlocking, because the ticker may be destroyed as soon as its work has ended.
  work_->End();
}

void GrpcTicker::SetAlarm(Duration pause) {
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(pause).count();
  alarm_.Set(work_->queue(),
             gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(ms, GPR_TIMESPAN)),
             this);
}

}  // namespace quorate
