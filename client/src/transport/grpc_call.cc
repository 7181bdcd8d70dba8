#include "client/src/transport/grpc_call.h"

#include <algorithm>

#include "common/address.h"
#include "fmt/format.h"
#include "proto/regions.h"

namespace quorate::client {
namespace {

// Relative to gRPC's own monotonic clock, so that a jump of the wall clock changes nothing.
gpr_timespec FromNow(Duration left) {
  return gpr_time_from_nanos(std::max<int64_t>(left.count(), 0), GPR_TIMESPAN);
}

// A call that waits for its channel checks for cancellation this often.
constexpr Duration kConnectWait = std::chrono::milliseconds(100);
// Shorter than the attempt's timeout, so that the caller learns that nothing was sent.
constexpr Duration kConnectTimeMax = std::chrono::milliseconds(900);
// The same for one that waits to hear why it cannot connect.
constexpr Duration kFindingWait = std::chrono::milliseconds(2);

std::string ProxyAdvice(const std::string& address) {
  const std::string variable = IsLoopback(address) ? "" : ProxyVariable();
  return variable.empty() ? "" : variable + " is set, and is used unless no_proxy names the host";
}

}  // namespace

void GrpcCalls::Run(std::unique_ptr<GrpcCall> call) {
  call->set_owner(this);
  bool closed = false;
  {
    MutexLock lock(&mutex_);
    closed = closed_;
    if (!closed) {
      calls_.insert(call.get());
    }
  }
  if (closed) {
    call->Deliver(NeverSent("the client was closed"));
    return;
  }
  GrpcCall* const running = call.release();
  absl::Status failure;
  if (!running->Begin(queue_, clock_->Now(), &failure)) {
    End(running, failure);
  }
}

void GrpcCalls::Advance(GrpcCall* call, bool ok) {
  absl::Status failure;
  if (!call->Advance(queue_, ok, clock_->Now(), &failure)) {
    End(call, failure);
  }
}

void GrpcCalls::End(GrpcCall* call, const absl::Status& failure) {
  // Removed only after its handler has returned, so that Close waits for the handlers too.
  call->Deliver(failure);
  {
    MutexLock lock(&mutex_);
    calls_.erase(call);
    if (closed_ && calls_.empty()) {
      ended_.NotifyAll();
    }
  }
  delete call;
}

void GrpcCalls::Close() {
  MutexLock lock(&mutex_);
  closed_ = true;
  for (GrpcCall* call : calls_) {
    call->BreakOff();
  }
  while (!calls_.empty()) {
    ended_.Wait(&mutex_);
  }
}

bool GrpcCall::Begin(grpc::CompletionQueue* queue, MonotonicTime now, absl::Status* failure) {
  if (cancelled_.load()) {
    *failure = NeverSent("the client was closed");
    return false;
  }
  if (connect_until_ == MonotonicTime()) {
    connect_until_ = now + std::min((deadline_ - now) / (shares_time_ ? 2 : 1), kConnectTimeMax);
  }
  const Duration left = deadline_ - now;
  if (now >= connect_until_) {
    *failure = NeverSent("no connection in time");
    return false;
  }
  // gRPC gets it only once there is a connection: what never left is then known to be not done.
  const grpc_connectivity_state state = node_->channel->GetState(/*try_to_connect=*/true);
  switch (state) {
    case GRPC_CHANNEL_READY:
      started_ = true;
      if (deadline_ != MonotonicTime::max()) {
        context_.set_deadline(FromNow(left));
      }
      if (token_ = node_->token->Current(); token_ != nullptr) {
        context_.AddMetadata("authorization", *token_);
      }
      if (!node_->region.empty()) {
        context_.AddMetadata(kRegionMetadata, node_->region);
      }
      Start(queue);
      return true;
    case GRPC_CHANNEL_TRANSIENT_FAILURE:
    case GRPC_CHANNEL_SHUTDOWN: {
      const ConnectionProbes::Finding finding = node_->probes->Ask(node_->address);
      if (finding.is_pending && AwaitsCause() && now + 2 * kFindingWait < connect_until_) {
        node_->channel->NotifyOnStateChange(state, FromNow(kFindingWait), queue, tag());
        return true;
      }
      const std::string cause = finding.cause.empty() ? ProxyAdvice(node_->address) : finding.cause;
      *failure =
          NeverSent("cannot connect" + (cause.empty() ? "; is kvd running there?" : ": " + cause));
      return false;
    }
    default:
      node_->channel->NotifyOnStateChange(
          state, FromNow(std::min(connect_until_ - now, kConnectWait)), queue, tag());
      return true;
  }
}

bool GrpcCall::Advance(grpc::CompletionQueue* queue, bool ok, MonotonicTime now,
                       absl::Status* failure) {
  return started_ ? Proceed(ok) : Begin(queue, now, failure);
}

void GrpcScanCall::Start(grpc::CompletionQueue* queue) {
  // Prepared first: the event of a call that is started may come before its reader is returned.
  reader_ = node().key_value->PrepareAsyncScan(context(), request_, queue);
  reader_->StartCall(tag());
}

bool GrpcScanCall::Proceed(bool ok) {
  switch (step_) {
    case Step::kStarting:
      if (ok) {
        step_ = Step::kReading;
        reader_->Read(&response_, tag());
        return true;
      }
      step_ = Step::kFinishing;
      reader_->Finish(&status_, tag());
      return true;
    case Step::kReading:
      got_page_ = ok;
      step_ = Step::kFinishing;
      reader_->Finish(&status_, tag());
      return true;
    case Step::kFinishing:
      break;
  }
  return false;
}

void GrpcScanCall::Deliver(const absl::Status& failure) {
  if (!failure.ok()) {
    done_(failure);
  } else if (!status_.ok()) {
    done_(StatusOfCall(status_));
  } else if (!got_page_) {
    done_(absl::InternalError("the scan ended without a page"));
  } else {
    done_(std::move(response_));
  }
}

}  // namespace quorate::client
